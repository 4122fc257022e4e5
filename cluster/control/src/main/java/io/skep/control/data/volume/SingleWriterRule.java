package io.skep.control.data.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.volume.VolumeWriters;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a second writer of a pinned volume pending where the volume allows only one. Skep nodes recognize a database by
 * its files. For Docker Engines, which do not, the names of the images have to do.
 */
final class SingleWriterRule {

    private static final Pattern DATABASE_IMAGE = Pattern.compile(
            "([^@]*/)?(postgres|postgresql|postgis|pgvector|timescaledb|redis|valkey|keydb)([:@][^/]*)?");

    private SingleWriterRule() {}

    /** Returns why a task must not start on a node while another task writes to the volume there, or null. */
    static @Nullable VolumeObstacle exclusion(ClusterState state, VolumeRecord volume, Task task, String nodeId) {
        List<NamedMount> own = written(task, volume);
        if (own.isEmpty()) {
            return null;
        }
        // The index has no order, and the reason must not change between passes.
        return DataUsers.activeTasks(state, volume.getName()).stream()
                .filter(other -> other.getNodeId().equals(nodeId) && TaskStates.isDesired(other))
                .flatMap(other -> Stream.ofNullable(conflict(state, volume, task, own, other)))
                .min(Comparator.comparing(VolumeObstacle::cause))
                .orElse(null);
    }

    private static @Nullable VolumeObstacle conflict(
            ClusterState state, VolumeRecord volume, Task task, List<NamedMount> own, Task other) {
        for (NamedMount theirs : written(other, volume)) {
            for (NamedMount mount : own) {
                if (!subpath(mount).equals(subpath(theirs))) {
                    continue;
                }
                boolean labelled = VolumeWriters.allowOne(labels(mount)) || VolumeWriters.allowOne(labels(theirs));
                if (labelled || (isServer(task, mount) && isServer(other, theirs) && !checksFiles(state, other))) {
                    return new VolumeObstacle(
                            WaitingReason.OTHER_WRITER,
                            "volume " + volume.getName()
                                    + (labelled ? " is labelled for one writer" : " holds a database") + ", and task "
                                    + DisplayFormat.name(other) + " writes to it",
                            new Hint("run one task that writes to it", ""),
                            new Hint("give each task its own volume", ""));
                }
            }
        }
        return null;
    }

    private static List<NamedMount> written(Task task, VolumeRecord volume) {
        return NamedMount.of(task).stream()
                .filter(mount -> mount.isWriter() && mount.name().equals(volume.getName()))
                .toList();
    }

    private static String subpath(NamedMount mount) {
        return mount.mount().getVolumeOptions().getSubpath();
    }

    private static Map<String, String> labels(NamedMount mount) {
        return mount.mount().getVolumeOptions().getLabelsMap();
    }

    private static boolean isServer(Task task, NamedMount mount) {
        return !VolumeWriters.allowMany(labels(mount))
                && DATABASE_IMAGE
                        .matcher(task.getSpec().getContainer().getImage())
                        .matches();
    }

    private static boolean checksFiles(ClusterState state, Task task) {
        return NodeCapabilities.isSkep(state.nodes().get(task.getNodeId()));
    }
}
