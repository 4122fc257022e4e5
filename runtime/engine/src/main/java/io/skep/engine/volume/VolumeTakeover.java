package io.skep.engine.volume;

import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Turns a container's anonymous volume into a named one, without copying. The container may be running, because its
 * mount follows the renamed directory. After a crash at any step, a second call completes the work.
 */
public final class VolumeTakeover {
    private VolumeTakeover() {}

    /**
     * Moves the data of a mount into a volume that is absent or empty. One that has data stays as it is.
     *
     * @param recorder stores the changed mount in the container, and returns whether that is running
     */
    public static void run(
            Volumes volumes,
            String containerId,
            MountPoint anonymous,
            CreateVolume named,
            Predicate<MountPoint> recorder)
            throws IOException {
        Volume volume = volumes.create(named);
        Path from = Path.of(anonymous.getSource());
        Path to = Path.of(volume.getMountpoint());
        if (Files.exists(from)) {
            try (Stream<Path> entries = Files.list(to)) {
                if (entries.findAny().isPresent()) {
                    return;
                }
            }
            Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
            try (FileChannel directory = FileChannel.open(Objects.requireNonNull(to.getParent()))) {
                directory.force(true);
            }
        }
        volumes.addReference(volume.getName(), containerId);
        if (recorder.test(anonymous.toBuilder()
                .setName(volume.getName())
                .setSource(volume.getMountpoint())
                .setAnonymous(false)
                .build())) {
            volumes.resume(volume.getName(), containerId, Map.of("container", containerId));
        }
        volumes.unmount(anonymous.getName(), containerId);
        volumes.removeReference(anonymous.getName(), containerId);
        if (!volumes.isUsed(anonymous.getName())) {
            volumes.remove(anonymous.getName(), true);
        }
    }
}
