package io.skep.api.engine;

import io.skep.common.text.ShellWords;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Optional;

/**
 * Warns that a volume of this engine only has the name of a volume that is pinned to another node. Only managers know
 * that. It reads their local state, so containers need no quorum.
 */
public final class PinnedElsewhere {
    private final ClusterProvider clusterProvider;

    public PinnedElsewhere(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    List<String> warnings(ContainerRecord container) {
        return container.getMountsList().stream()
                .filter(mount -> mount.getType().equals("volume"))
                .map(MountPoint::getName)
                .distinct()
                .flatMap(name -> warning(name).stream())
                .toList();
    }

    Optional<String> warning(String name) {
        ClusterAccess cluster = clusterProvider.clusterOrNull();
        if (cluster == null) {
            return Optional.empty();
        }
        ClusterState state = cluster.localState();
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null
                || volume.getKind() != VolumeRecord.Kind.PINNED
                || volume.getNodeId().isEmpty()
                || volume.getNodeId().equals(clusterProvider.nodeId())) {
            return Optional.empty();
        }
        return Optional.of("volume " + name + " is pinned to node " + VolumeRecords.ownerName(state, volume)
                + ", so this node's volume of that name does not have its current data; run the container on that"
                + " node, or copy the data with: skep volume export " + ShellWords.quote(name) + " DIR");
    }
}
