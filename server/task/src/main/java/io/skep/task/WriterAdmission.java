package io.skep.task;

import io.skep.agent.exec.TaskFailure;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.MountLabels;
import io.skep.common.VolumeWriters;
import io.skep.common.label.SkepLabel;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.task.DatabaseKind.DataDirectory;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a task from starting beside another writer of a directory that allows only one: a volume with the label
 * {@link SkepLabel#VOLUME_WRITERS}, or a volume or bind source with the data of a {@link DatabaseKind}.
 *
 * <p>The node decides, because only it sees the files and the image, and whether a container still runs. Thread-safe.
 */
final class WriterAdmission {

    /** Counts a container as a writer while it starts. */
    interface Permit extends AutoCloseable {
        @Override
        void close();
    }

    private final Supplier<List<ContainerRecord>> containers;
    private final Function<String, Map<String, String>> volumeLabels;

    /** The IDs of the containers with a permit. */
    private final Set<String> starting = new HashSet<>();

    WriterAdmission(Supplier<List<ContainerRecord>> containers, Function<String, Map<String, String>> volumeLabels) {
        this.containers = containers;
        this.volumeLabels = volumeLabels;
    }

    /**
     * Admits a container that is about to start.
     *
     * @throws TaskFailure of the waiting kind, which names the other writer
     */
    Permit admit(ContainerRecord container) throws TaskFailure {
        List<MountPoint> written = written(container);
        if (written.isEmpty()) {
            return () -> {};
        }
        // The files are read without the lock, as a bind source may be on a server that hangs.
        for (ContainerRecord other : enter(container)) {
            for (MountPoint mount : written) {
                String conflict = conflict(container, mount, other);
                if (conflict != null) {
                    leave(container);
                    throw TaskFailure.waiting(
                            isPredecessor(container, other)
                                    ? WaitingReason.PREDECESSOR_WRITES
                                    : WaitingReason.OTHER_WRITER,
                            "waits: " + conflict);
                }
            }
        }
        return () -> leave(container);
    }

    /** Returns the mount points at which a container would be a second writer. */
    Set<String> occupied(ContainerRecord container) {
        List<ContainerRecord> others = others(container);
        return written(container).stream()
                .filter(mount -> others.stream().anyMatch(other -> conflict(container, mount, other) != null))
                .map(mount -> MountLabels.normalized(mount.getDestination()))
                .collect(Collectors.toSet());
    }

    private synchronized List<ContainerRecord> enter(ContainerRecord container) {
        starting.add(container.getId());
        return others(container);
    }

    /** Returns the other containers that run or are starting. */
    private synchronized List<ContainerRecord> others(ContainerRecord container) {
        return containers.get().stream()
                .filter(other -> !other.getId().equals(container.getId())
                        && (starting.contains(other.getId()) || VolumeUsers.isRunning(other)))
                .toList();
    }

    private synchronized void leave(ContainerRecord container) {
        starting.remove(container.getId());
    }

    private static List<MountPoint> written(ContainerRecord container) {
        return container.getMountsList().stream()
                .filter(mount -> mount.getWritable()
                        && (isVolume(mount) || mount.getType().equals("bind")))
                .toList();
    }

    private static boolean isVolume(MountPoint mount) {
        return mount.getType().equals("volume");
    }

    private @Nullable String conflict(ContainerRecord container, MountPoint mount, ContainerRecord other) {
        for (MountPoint theirs : written(other)) {
            String reason = isSameDirectory(mount, theirs) ? whyOneWriter(container, mount, other, theirs) : null;
            if (reason != null) {
                return (isVolume(mount) ? "volume " + mount.getName() : "directory " + mount.getSource()) + " "
                        + reason + ", and container " + VolumeUsers.name(other) + " writes to it; "
                        + advice(container, other);
            }
        }
        return null;
    }

    private static boolean isSameDirectory(MountPoint one, MountPoint other) {
        return (isVolume(one) && isVolume(other))
                ? one.getName().equals(other.getName()) && one.getSubpath().equals(other.getSubpath())
                : directory(one).equals(directory(other));
    }

    private static Path directory(MountPoint mount) {
        return Path.of(mount.getSource(), mount.getSubpath()).normalize();
    }

    private @Nullable String whyOneWriter(
            ContainerRecord container, MountPoint mount, ContainerRecord other, MountPoint theirs) {
        List<Map<String, String>> declared = List.of(mountLabels(container, mount), mountLabels(other, theirs));
        if (declared.stream().noneMatch(VolumeWriters::allowOne)
                && declared.stream().anyMatch(VolumeWriters::allowMany)) {
            return null;
        }
        // A volume keeps the labels of the mount that created it, so its own "many" would also cover two servers.
        if (declared.stream().anyMatch(VolumeWriters::allowOne)
                || (isVolume(mount) && VolumeWriters.allowOne(volumeLabels.apply(mount.getName())))) {
            return "is labelled for one writer";
        }
        DataDirectory own = DatabaseKind.configuredIn(container, mount);
        DataDirectory others = DatabaseKind.configuredIn(other, theirs);
        if (own != null && others != null && !own.path().equals(others.path())) {
            return null;
        }
        DatabaseKind database = own != null ? own.kind() : others != null ? others.kind() : null;
        if (database == null && !mount.getSource().isEmpty()) {
            database = DatabaseKind.storedIn(directory(mount), isVolume(mount));
        }
        return database == null
                ? null
                : "holds a " + database.displayName() + " database, which a second server would corrupt";
    }

    private static Map<String, String> mountLabels(ContainerRecord container, MountPoint point) {
        return container.getHostConfig().getMountsList().stream()
                .filter(mount -> isVolume(point) && mount.getSource().equals(point.getName()))
                .map(mount -> mount.getVolumeOptions().getLabelsMap())
                .findFirst()
                .orElse(Map.of());
    }

    private static String advice(ContainerRecord container, ContainerRecord other) {
        if (!label(container, "service.id").equals(label(other, "service.id"))) {
            return "stop that container, or mount it read-only in the one that is not the server";
        }
        return isPredecessor(container, other)
                ? VolumeWriters.AWAITS_PREDECESSOR
                : "run one replica, or give each replica its own volume";
    }

    private static boolean isPredecessor(ContainerRecord container, ContainerRecord other) {
        return label(container, "service.id").equals(label(other, "service.id"))
                && slot(container).equals(slot(other));
    }

    /** A task is named SERVICE.SLOT.ID. */
    private static String slot(ContainerRecord container) {
        String name = label(container, "task.name");
        return name.substring(0, name.lastIndexOf('.') + 1);
    }

    private static String label(ContainerRecord container, String name) {
        return container.getConfig().getLabelsOrDefault(TaskContainer.LABEL + name, "");
    }
}
