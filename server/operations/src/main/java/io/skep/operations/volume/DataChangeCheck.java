package io.skep.operations.volume;

import io.skep.apitypes.stack.StackCheckResult.Rejection;
import io.skep.control.data.ledger.DataAdvice;
import io.skep.control.data.ledger.DataChange;
import io.skep.control.data.ledger.DataChanges;
import io.skep.control.data.ledger.DataPlace;
import io.skep.operations.ClusterProvider;
import io.skep.operations.volume.NodeContents.PlaceOnNode;
import io.skep.store.ClusterState;
import io.skep.wire.DataContent;
import io.skep.wire.Service;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Finds the data that a deployment leaves behind. It asks nodes only if a mount changes. */
public final class DataChangeCheck {
    private static final int CHANGES_MAX = 100;
    private static final int PATHS_MAX = 100;

    private final ClusterProvider clusterProvider;

    /** A change that leaves data behind, or may do so if its node cannot tell. */
    public record Warning(DataChange change, String message) {}

    /** @param clusterProvider provides the unfiltered cluster, because a stack's data may be on a hidden node */
    DataChangeCheck(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    /** Returns the state that {@link #ofService} needs from before the command. */
    public ClusterState state() {
        return clusterProvider.cluster().localState();
    }

    /** Returns the messages for a service that has just been created or updated. */
    public List<String> ofService(ClusterState before, String serviceId) throws InterruptedException {
        Service service = state().services().get(serviceId);
        return service == null
                ? List.of()
                : warnings(before, DataChanges.ofService(before, service)).stream()
                        .map(Warning::message)
                        .toList();
    }

    /**
     * Returns the warnings for a stack that the caller may deploy.
     *
     * @param visible the caller's view of the present state
     */
    public List<Warning> ofStack(ClusterState visible, List<Service> services) throws InterruptedException {
        ClusterState state = state();
        return warnings(state, DataChanges.ofStack(state, visible, services));
    }

    /** Checks the new volumes of a stack that the caller may deploy. */
    public NewVolumeCheck.Result newVolumes(List<Service> services) throws InterruptedException {
        return NewVolumeCheck.of(clusterProvider.cluster(), services);
    }

    /** Returns the rejections of volumes whose driver or options a stack that the caller may deploy would change. */
    public List<Rejection> changedVolumes(List<Service> services) throws InterruptedException {
        return VolumeOptionCheck.of(clusterProvider.cluster(), services);
    }

    private List<Warning> warnings(ClusterState state, List<DataChange> all) throws InterruptedException {
        Set<PlaceOnNode> keys = new HashSet<>();
        for (DataChange change : all) {
            keys.add(new PlaceOnNode(change.nodeId(), change.from()));
            if (change.to() != null) {
                keys.add(new PlaceOnNode(change.nodeId(), change.to()));
            }
        }
        Map<PlaceOnNode, DataContent> contents =
                keys.isEmpty() ? Map.of() : NodeContents.ask(clusterProvider.cluster(), state, keys);
        List<Warning> warnings = new ArrayList<>();
        Set<List<Object>> told = new HashSet<>();
        for (DataChange change : all) {
            DataContent from = contents.get(new PlaceOnNode(change.nodeId(), change.from()));
            DataContent to = change.to() == null ? null : contents.get(new PlaceOnNode(change.nodeId(), change.to()));
            boolean copied = from != null
                    && to != null
                    && !from.getFingerprint().isEmpty()
                    && from.getFingerprint().equals(to.getFingerprint());
            if ((from == null || (from.getHasData() && !copied))
                    && warnings.size() < CHANGES_MAX
                    && told.add(List.of(change.subject(), change.from()))) {
                warnings.add(new Warning(change, DataAdvice.message(state, change, from != null && from.getFile())));
            }
        }
        return warnings;
    }

    /** Returns those of some normalized host paths that have files on a node, or may have on a file server. */
    public Set<String> pathsWithFiles(Collection<String> paths) throws InterruptedException {
        ClusterState state = state();
        Set<PlaceOnNode> keys = new HashSet<>();
        paths.stream()
                .limit(PATHS_MAX)
                .forEach(path -> state.nodes()
                        .values()
                        .forEach(node -> keys.add(new PlaceOnNode(node.getId(), new DataPlace(path, "")))));
        Set<String> found = new TreeSet<>();
        if (!keys.isEmpty()) {
            NodeContents.ask(clusterProvider.cluster(), state, keys).forEach((key, content) -> {
                if (content.getHasData()) {
                    found.add(key.place().source());
                }
            });
            NodePaths.survey(clusterProvider.cluster(), state.nodes().values(), Set.copyOf(paths)).stream()
                    .filter(path -> path.getShared())
                    .forEach(path -> found.add(path.getPath()));
        }
        return found;
    }
}
