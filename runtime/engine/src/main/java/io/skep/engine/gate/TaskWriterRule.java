package io.skep.engine.gate;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.VolumeWriters;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a new task from starting beside any other writer of a mount that allows only one: a volume with the label
 * {@link SkepLabel#VOLUME_WRITERS}, or a volume or bind source with the data of a {@link DatabaseKind}.
 *
 * <p>Unlike {@link SecondServerRule}, it does not ask what the containers run. A task that is refused only waits, so a
 * doubt can count against it.
 */
final class TaskWriterRule implements StartRule {
    private final Function<String, @Nullable Volume> volumes;

    TaskWriterRule(Function<String, @Nullable Volume> volumes) {
        this.volumes = volumes;
    }

    @Override
    public List<StartRefusal> check(ContainerRecord container, List<ContainerRecord> others) {
        // A backup tool may restart a task's container while it has the volume mounted.
        if (!Writers.isTask(container) || container.getState().hasStartedAt()) {
            return List.of();
        }
        List<StartRefusal> refusals = new ArrayList<>();
        for (ContainerRecord other : others) {
            for (MountPoint theirs : Writers.mounts(other)) {
                for (MountPoint mount : Writers.mounts(container)) {
                    String why = isSameDirectory(mount, theirs) ? whyOneWriter(container, mount, other, theirs) : null;
                    if (why != null) {
                        refusals.add(Writers.secondWriter(container, mount, why, other));
                    }
                }
            }
        }
        return refusals;
    }

    private static boolean isSameDirectory(MountPoint one, MountPoint other) {
        return (Writers.isVolume(one) && Writers.isVolume(other))
                ? one.getName().equals(other.getName()) && one.getSubpath().equals(other.getSubpath())
                : directory(one).equals(directory(other));
    }

    private static Path directory(MountPoint mount) {
        return Path.of(mount.getSource(), mount.getSubpath()).normalize();
    }

    private @Nullable String whyOneWriter(
            ContainerRecord container, MountPoint mount, ContainerRecord other, MountPoint theirs) {
        Map<String, String> ownLabels = Writers.declaredLabels(container, mount);
        Map<String, String> theirLabels = Writers.declaredLabels(other, theirs);
        if (Writers.mayShare(ownLabels, theirLabels)) {
            return null;
        }
        // A volume keeps the labels of the mount that created it, so its own "many" would also cover two servers.
        Volume volume = Writers.isVolume(mount) ? volumes.apply(mount.getName()) : null;
        if (VolumeWriters.allowOne(ownLabels)
                || VolumeWriters.allowOne(theirLabels)
                || (volume != null && VolumeWriters.allowOne(volume.getLabelsMap()))) {
            return "is labelled for one writer";
        }
        DatabaseServer own = configuredIn(container, mount);
        DatabaseServer others = configuredIn(other, theirs);
        if (own != null
                && others != null
                && !Writers.below(mount, own.directory()).equals(Writers.below(theirs, others.directory()))) {
            return null;
        }
        DatabaseKind database = own != null ? own.kind() : others != null ? others.kind() : null;
        if (database == null && !mount.getSource().isEmpty()) {
            database = DatabaseKind.storedIn(directory(mount), Writers.isVolume(mount));
        }
        return database == null ? null : database.hazard();
    }

    /** Returns the server that a container's configuration would put in a mount, which may be empty yet, or null. */
    private static @Nullable DatabaseServer configuredIn(ContainerRecord container, MountPoint mount) {
        DatabaseServer server = DatabaseServer.suggestedBy(container.getConfig());
        return server != null
                        && Writers.mountOf(container, server.directory())
                                .filter(mount::equals)
                                .isPresent()
                ? server
                : null;
    }
}
