package io.skep.control.data.ledger;

import io.skep.common.text.ShellWords;
import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.model.Constraints;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.DataUse;
import io.skep.wire.HostPathCopy;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Says in the response to a service's creation or update that a task waits for its data, or will start without it. */
public final class DataPlacementWarnings {
    private static final int WARNINGS_MAX = 10;

    private DataPlacementWarnings() {}

    /** Returns the warnings for a service, given the state after its command. */
    public static List<String> of(ClusterState state, Service service) {
        if (state.dataRecords().size() == 0) {
            return List.of();
        }
        Map<String, String> deleted = DeletedHostPaths.warnings(state, service);
        Set<String> warnings = new LinkedHashSet<>(deleted.values());
        Set<DataMount> mounts = new LinkedHashSet<>();
        for (Task task : state.tasksOfService(service.getId())) {
            if (TaskStates.isGlobal(service) || !TaskStates.isDesired(task) || !DataMount.mayHaveAny(task)) {
                continue;
            }
            VolumeObstacle obstacle = new DataPlacement(state, task).unavailableNode();
            if (obstacle != null) {
                warnings.add("the task waits: " + obstacle.message());
            } else {
                mounts.addAll(DataMount.of(service, task.getSlot()));
            }
        }
        mounts.removeIf(mount -> deleted.containsKey(mount.source()));
        for (DataMount mount : mounts) {
            for (DataUse use : DataRecords.uses(state, mount.source())) {
                String warning = mount.isSameAs(use) && DataRecords.isLatestCopy(use)
                        ? warning(state, service, mount, use)
                        : null;
                if (warning != null) {
                    warnings.add(warning);
                }
            }
        }
        return warnings.stream().sorted().limit(WARNINGS_MAX).toList();
    }

    private static @Nullable String warning(ClusterState state, Service service, DataMount mount, DataUse use) {
        String title = DataRecords.title(mount.source());
        String name = DataRecords.nodeName(state, use);
        HostPathCopy copy = HostPathCopies.on(HostPathCopies.record(state, mount.source()), use.getNodeId());
        if (use.getMissing()
                && !mount.disposable()
                && copy != null
                && copy.getState().getHasFiles()
                && !copy.getState().getTemporary()) {
            return title + " no longer exists on node " + name
                    + ", so the task waits unless another node has files there; to start without them, run: skep volume release "
                    + ShellWords.quote(mount.source());
        } else if (use.getMissing()) {
            return title + " no longer exists on node " + name + ", so " + mount.target()
                    + " starts without the data that it had there";
        }
        if (DataRecords.pinning(state, mount.source(), use) != null
                || !DataRecords.latestCopies(state, mount.source()).contains(use)) {
            return null;
        }
        Node node = state.nodes().get(use.getNodeId());
        String unavailability = DataPlacement.unavailability(state, use);
        if (node != null
                && !Constraints.match(Constraints.of(service.getSpec().getTask().getPlacement()), node)) {
            return title + " has its data on node " + name + ", which the service's constraints exclude, so "
                    + mount.target() + " starts without that data";
        }
        return mount.perNode() && !DataRecords.isActive(use) && unavailability != null
                ? title + " has a replica's data on node " + name + ", which " + unavailability
                        + ", so the replicas start without that data"
                : null;
    }
}
