package io.skep.engine.volume;

import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.shipped.ShippedVolume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * Makes the data of one local volume that of another, without copying. No running container may use either.
 *
 * <p>The target loses its data directory, gets its new generation, and then the source's directory. Each step is
 * durable and can be repeated, and no task starts on a pinned volume that lacks its directory.
 */
public final class VolumeHandover {
    private final Volumes volumes;
    private final String sourceName;
    private final CreateVolume target;
    private final VolumeGeneration generation;

    /**
     * Prepares a handover.
     *
     * @param target is created if necessary
     * @param generation a mark that the target has never had
     */
    public VolumeHandover(Volumes volumes, String sourceName, CreateVolume target, VolumeGeneration generation) {
        this.volumes = volumes;
        this.sourceName = sourceName;
        this.target = target;
        this.generation = generation;
    }

    /** Returns whether the target has the data. */
    public boolean isDone() throws IOException {
        Volume source = volumes.find(sourceName);
        Volume volume = volumes.find(target.getName());
        return (source == null || VolumeGeneration.hasLostData(source))
                && volume != null
                && !VolumeGeneration.hasLostData(volume)
                && generation.equals(VolumeGeneration.of(volume));
    }

    /**
     * Moves the data, and leaves the source without its directory. If it throws, the source still has the data.
     *
     * @param keptName the new volume that gets the target's data, unless that is empty
     */
    public void run(String keptName) throws IOException {
        Volume source = volumes.find(sourceName);
        if (source == null || VolumeGeneration.hasLostData(source)) {
            throw new IOException("volume " + sourceName + " is missing");
        }
        Path from = data(source);
        Volume volume = create(source, target);
        Path to = data(volume);
        if (ExternalData.includes(source) != ExternalData.includes(volume)) {
            throw new IOException("volume " + target.getName() + " exists on another disk than " + sourceName
                    + "; choose another name");
        }
        if (Files.isDirectory(to) && !VolumeStaging.isEmpty(to)) {
            // A rename replaces only an empty directory.
            Path kept = data(
                    create(volume, CreateVolume.newBuilder().setName(keptName).build()));
            Files.move(to, kept, StandardCopyOption.ATOMIC_MOVE);
            syncParent(kept);
        }
        Files.deleteIfExists(to);
        syncParent(to);
        generation.mark(volume);
        ShippedVolume.copyIndexes(from, to);
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Gives the target, which has the data, the source's copies from before safe updates too. */
    public void moveCheckpoints() throws IOException {
        Volume source = volumes.find(sourceName);
        Path from = source == null ? null : VolumeCheckpoints.directory(source);
        if (from != null && Files.isDirectory(from)) {
            Path to = VolumeCheckpoints.directory(volumes.require(target.getName()));
            // These are of the target's former generation, which no rollback restores.
            AtomicFiles.deleteTree(to);
            Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
            syncParent(to);
        }
    }

    /** Writes the last step to disk. */
    public void sync() throws IOException {
        syncParent(data(volumes.require(target.getName())));
    }

    private Volume create(Volume neighbour, CreateVolume request) throws IOException {
        Volume volume = ExternalData.createBeside(volumes, neighbour, request);
        DiskSync.directory(data(volume).resolveSibling(".."));
        return volume;
    }

    private static Path data(Volume volume) throws IOException {
        if (!VolumeGeneration.appliesTo(volume)) {
            throw new IOException("volume " + volume.getName() + " is shared or has a driver or a device");
        }
        return Path.of(volume.getMountpoint());
    }

    private static void syncParent(Path path) throws IOException {
        DiskSync.directory(path.resolveSibling("."));
    }
}
