package io.skep.control.balance;

import io.skep.control.volume.MountData;
import io.skep.control.volume.NamedMount;
import io.skep.store.ClusterState;
import io.skep.wire.Mount;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import org.jspecify.annotations.Nullable;

/**
 * Data that a task mounts and that outlives it.
 *
 * @param name the name of the volume, or the path on the host
 */
public record TaskData(String name, Location kind) {
    /** Where the data is. */
    public enum Location {
        PINNED,
        SHARED,
        /** In a volume of the node that is not pinned. */
        LOCAL,
        /** In a writable directory or file of the host. */
        BIND,
        /** With a volume plugin or on a file server. */
        REMOTE
    }

    /** Returns the data of a mount, or null if the task cannot persist anything there. */
    static @Nullable TaskData of(ClusterState state, Task task, Mount mount) {
        return switch (MountData.of(mount)) {
            // Unlike backups and safe updates, this counts sockets and system files.
            case MountData.HostBind host -> host.writable() ? new TaskData(host.source(), Location.BIND) : null;
            case MountData.Named _ -> ofVolume(state, task, mount);
            case MountData.External external ->
                external.hasName()
                        ? new TaskData(mount.getSource(), external.isNodeDirectory() ? Location.LOCAL : Location.REMOTE)
                        : null;
            case MountData.Anonymous _, MountData.InMemory _, MountData.Pipe _, MountData.Unsupported _ -> null;
        };
    }

    private static @Nullable TaskData ofVolume(ClusterState state, Task task, Mount mount) {
        NamedMount named = NamedMount.of(task).stream()
                .filter(each -> each.mount().equals(mount))
                .findFirst()
                .orElse(null);
        if (named == null) {
            // The name differs by node or task.
            return new TaskData(mount.getSource(), Location.LOCAL);
        }
        VolumeRecord volume = state.volumes().get(named.name());
        if (volume != null) {
            return new TaskData(
                    named.name(), volume.getKind() == VolumeRecord.Kind.PINNED ? Location.PINNED : Location.SHARED);
        }
        return named.isEphemeral() ? null : new TaskData(named.name(), Location.LOCAL);
    }

    /** Returns whether a replacement on another node would not find the data. */
    boolean staysOnNode() {
        return kind == Location.LOCAL || kind == Location.BIND;
    }
}
