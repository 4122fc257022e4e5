package io.skep.control.data.volume;

import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.DataRecord;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The place of a task's data in one mount, with the name of its volume or its path on the host. */
public record MountStorage(String name, Location kind) {
    /** The kinds of storage. */
    public enum Location {
        /** On the node that its record names. This includes replicated volumes, and host paths with a record. */
        PINNED,
        SHARED,
        /** In a volume of the node that is not pinned. */
        LOCAL,
        HOST,
        /** With a volume plugin or on a file server. */
        REMOTE
    }

    /** Returns where a task's data in a mount is, or null if it has none to lose. */
    public static @Nullable MountStorage of(ClusterState state, Task task, MountData data) {
        String name = NamedMount.of(task).stream()
                .filter(named -> named.mount().equals(data.mount()))
                .map(NamedMount::name)
                .findFirst()
                .orElse(null);
        for (VolumeRecord volume : VolumePlacement.of(state, task).volumes()) {
            if (volume.getName().equals(name)) {
                return new MountStorage(
                        volume.getName(), VolumeRecords.isShared(volume) ? Location.SHARED : Location.PINNED);
            }
        }
        Service service = state.services().get(task.getServiceId());
        // A change of labels replaces no task.
        Annotations labels = service == null
                ? task.getServiceAnnotations()
                : service.getSpec().getAnnotations();
        String source = data.mount().getSource().isEmpty()
                ? "anonymous volume at " + data.target()
                : data.mount().getSource();
        return switch (data) {
            // Another task has written what a reader finds in a named volume.
            case MountData.Named _ ->
                data.isEphemeral() ? null : new MountStorage(name == null ? source : name, Location.LOCAL);
            case MountData.Anonymous _ ->
                data.isWritableData() && !data.isDisposable(labels) ? new MountStorage(source, Location.LOCAL) : null;
            case MountData.HostPath host -> data.isWritableData() && !data.isEphemeral() ? onHost(state, host) : null;
            case MountData.External _ -> new MountStorage(source, Location.REMOTE);
            case MountData.InMemory _, MountData.SystemFile _ -> null;
        };
    }

    private static MountStorage onHost(ClusterState state, MountData.HostPath host) {
        DataRecord data = state.dataRecords().get(host.path());
        return new MountStorage(
                host.isFixed() ? host.path() : host.source(),
                data != null && data.getShared() ? Location.REMOTE : Location.HOST);
    }

    /** Returns the data of a task that a replacement on another node would start without. */
    public static List<MountStorage> leftBehind(ClusterState state, Task task) {
        return MountData.of(task).stream()
                .flatMap(data -> Stream.ofNullable(of(state, task, data)))
                .filter(MountStorage::staysOnNode)
                .distinct()
                .toList();
    }

    /** Returns whether a task writes data that its replacement on another node continues with. */
    public static boolean takesDataAlong(ClusterState state, Task task) {
        return MountData.of(task).stream()
                .filter(MountData::isWritableData)
                .flatMap(data -> Stream.ofNullable(of(state, task, data)))
                .anyMatch(storage -> !storage.staysOnNode());
    }

    /** Returns whether a replacement may start on another node, where it does not find the data. */
    public boolean staysOnNode() {
        return kind == Location.LOCAL || kind == Location.HOST;
    }
}
