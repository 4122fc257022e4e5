package io.skep.engine.volume;

import io.skep.common.volume.OldData;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The local volumes whose data is on another disk than the engine's, because a standby's copy has become the volume
 * there. Such a volume has a second directory, {@code skep-installed/NAME}, with everything but its record. While that
 * disk is not mounted, the volume counts as having lost its data.
 */
public final class ExternalData {
    public static final String DIRECTORY = "skep-installed";

    private ExternalData() {}

    public static boolean includes(Volume volume) {
        return VolumeGeneration.appliesTo(volume) && isData(Path.of(volume.getMountpoint()));
    }

    /** Returns whether a path is the data in such a directory. */
    public static boolean isData(Path path) {
        return path.endsWith(LocalDriver.DATA)
                && path.resolve("../..").normalize().endsWith(DIRECTORY);
    }

    static Path home(Volume volume) {
        return Objects.requireNonNull(Path.of(volume.getMountpoint()).getParent());
    }

    /** Returns where the data belongs in a directory that is to become a volume's. */
    public static Path dataIn(Path home) {
        return home.resolve(LocalDriver.DATA);
    }

    /** Returns a volume. A missing one is created on the disk of another, so that data can be renamed between them. */
    public static Volume createBeside(Volumes volumes, Volume other, CreateVolume request) throws IOException {
        if (includes(other) && volumes.find(request.getName()) == null) {
            LocalDriver.validate(request.getName(), Map.of());
            Path home = Files.createTempDirectory(
                    Objects.requireNonNull(home(other).getParent()), OldData.volumeName(request.getName(), "-"));
            LocalDriver.createDirectories(home);
            DiskSync.directory(home.resolveSibling("."));
            attach(volumes, request, home);
        }
        return volumes.create(request.toBuilder().setDriver(Volumes.LOCAL).build());
    }

    /** Returns the data directory of such a volume without labels. */
    public static Path createBeside(Volumes volumes, Volume other, String name) throws IOException {
        Path data = Path.of(createBeside(
                        volumes, other, CreateVolume.newBuilder().setName(name).build())
                .getMountpoint());
        DiskSync.directory(data.resolveSibling(".."));
        return data;
    }

    /** Moves the data of any local volume to a new one on the same disk. Returns whether it had some. */
    public static boolean setAside(Volumes volumes, Volume volume, String keptName) throws IOException {
        Path data = Path.of(volume.getMountpoint());
        if (VolumeGeneration.hasLostData(volume) || VolumeStaging.isEmpty(data)) {
            return false;
        }
        Path kept = createBeside(volumes, volume, keptName);
        Files.move(data, kept, StandardCopyOption.ATOMIC_MOVE);
        DiskSync.directory(kept.resolveSibling("."));
        DiskSync.directory(data.resolveSibling("."));
        return true;
    }

    /** Makes a directory in {@link #DIRECTORY} that of a volume, where it is. A former volume is deleted. */
    public static void attach(Volumes volumes, CreateVolume request, Path home) throws IOException {
        replace(volumes, request, dataIn(home), null);
    }

    /** Like {@link #attach} for a directory on the engine's own disk, which becomes an ordinary volume. */
    public static void moveIn(Volumes volumes, CreateVolume request, Path home) throws IOException {
        replace(volumes, request, null, home);
    }

    /** See {@link Volumes#replaceLocal}. */
    private static void replace(Volumes volumes, CreateVolume request, @Nullable Path data, @Nullable Path home)
            throws IOException {
        Volume former = volumes.find(request.getName());
        volumes.replaceLocal(request.getName(), request.getLabelsMap(), data, home);
        if (former != null && includes(former)) {
            AtomicFiles.deleteTree(home(former));
        }
    }
}
