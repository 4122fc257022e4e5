package io.skep.engine.volume;

import io.skep.common.volume.OldData;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The checkpoints of local volumes: copies of their data from before a safe update. Each is a directory
 * {@code checkpoints/ID} beside the data, so it is deleted with its volume.
 *
 * <p>Every step is a durable rename, and can be repeated after a crash. A checkpoint appears only when it is complete.
 * A restore takes its data and leaves its directory, so it cannot happen twice. Thread-safe.
 */
public final class VolumeCheckpoints {
    private static final String DELETED = ".deleted-";

    /** A file that is deleted to make space for a restore or a removal on a full disk. */
    private static final String RESERVE = "reserve";

    private static final int RESERVE_BYTES = 2 << 20;

    /** In a replica, names the restore that has begun, because the volume with the replaced data does not fail over. */
    private static final String RESTORED_BY = "restored-by";

    private final Volumes volumes;
    private final NameLocks locks = new NameLocks();

    VolumeCheckpoints(Volumes volumes) {
        this.volumes = volumes;
    }

    /** Returns whether a volume has a checkpoint, restored or not. */
    public boolean exists(Volume volume, String id) throws IOException {
        return VolumeGeneration.appliesTo(volume) && Files.isDirectory(directory(volume, id));
    }

    /** Returns whether a volume has a checkpoint that has not been restored. */
    public boolean isRestorable(Volume volume, String id) throws IOException {
        return Files.isDirectory(data(volume, id));
    }

    /** Returns the place of a checkpoint's data. */
    public Path data(Volume volume, String id) throws IOException {
        return directory(volume, id).resolve(LocalDriver.DATA);
    }

    /** Makes a checkpoint of a {@linkplain VolumeStaging staged} directory, whose content is on disk. */
    public void add(Volume volume, String id, Path staged) throws IOException {
        Path complete = Files.createTempDirectory(staged.resolveSibling("."), ".complete");
        try (var _ = locks.lock(volume.getName());
                OpenDirectory in = OpenDirectory.of(complete);
                OpenFile reserve = in.createFile(RESERVE)) {
            var _ = reserve.allocate(0, RESERVE_BYTES);
            Files.setAttribute(Files.createDirectories(directory(volume)), "unix:mode", 0700);
            rename(staged, complete.resolve(LocalDriver.DATA));
            DiskSync.directory(directory(volume).resolveSibling("."));
            rename(complete, directory(volume, id));
        }
    }

    /**
     * Makes an existing checkpoint the data of its volume, which no running container may use. Between the two renames
     * the volume has no data, so no task can start on it.
     *
     * @param keptSuffix for the name of the new volume that gets the replaced data
     * @return false if a restore with another suffix has used the checkpoint, so that this one changed nothing
     */
    public boolean restore(Volume volume, String id, String keptSuffix) throws IOException {
        Path data = Path.of(volume.getMountpoint());
        String kept = OldData.volumeName(volume.getName(), keptSuffix);
        Path mark = directory(volume, id).resolve(RESTORED_BY);
        try (var _ = locks.lock(volume.getName())) {
            if (!isRestorable(volume, id)) {
                // The earlier attempt may have ended before its sync.
                DiskSync.directory(data.resolveSibling("."));
                return Files.exists(mark) ? Files.readString(mark).equals(keptSuffix) : volumes.find(kept) != null;
            }
            releaseReserve(directory(volume, id));
            if (ReplicaData.includes(volume)) {
                AtomicFiles.write(mark, keptSuffix.getBytes(StandardCharsets.UTF_8));
            }
            if (Files.exists(data) && ReplicaData.includes(volume)) {
                volumes.replicas().moveOut(volume, data, () -> keptDirectory(kept));
            } else if (Files.exists(data) && ExternalData.includes(volume)) {
                rename(data, ExternalData.createBeside(volumes, volume, kept));
            } else if (Files.exists(data)) {
                rename(data, keptDirectory(kept));
            } else if (!ReplicaData.includes(volume) && volumes.find(kept) == null) {
                // It tells a repetition which restore has used the checkpoint.
                var _ = keptDirectory(kept);
            }
            rename(directory(volume, id).resolve(LocalDriver.DATA), data);
            return true;
        }
    }

    /** Deletes the volume with the data that a restore replaced, unless someone has put it to use. */
    public void discardReplaced(String name, String keptSuffix) {
        Volume kept = volumes.find(OldData.volumeName(name, keptSuffix));
        if (kept != null
                && Volumes.isOldData(kept)
                && !VolumeGeneration.isMarked(kept)
                && !volumes.isUsed(kept.getName())) {
            volumes.remove(kept.getName(), true);
        }
    }

    /** Returns the directory of an empty volume, which an interrupted restore may have created already. */
    private Path keptDirectory(String first) throws IOException {
        String name = first;
        for (int count = 2; !isVacant(name); count++) {
            name = first + "-" + count;
        }
        Path data = Path.of(volumes.create(CreateVolume.newBuilder()
                        .setName(name)
                        .setDriver(Volumes.LOCAL)
                        .build())
                .getMountpoint());
        DiskSync.directory(data.resolveSibling(".."));
        return data;
    }

    private boolean isVacant(String name) throws IOException {
        Volume volume = volumes.find(name);
        return volume == null
                || (VolumeGeneration.appliesTo(volume)
                        && !volumes.isUsed(name)
                        && VolumeStaging.isEmpty(Path.of(volume.getMountpoint())));
    }

    /** Deletes the checkpoints with matching IDs, unless the volume has no other data. */
    public void discard(Volume volume, Predicate<String> ids) throws IOException {
        try (var _ = locks.lock(volume.getName())) {
            if (!VolumeGeneration.appliesTo(volume)
                    || VolumeGeneration.hasLostData(volume)
                    || !Files.isDirectory(directory(volume))) {
                return;
            }
            try (Stream<Path> checkpoints = Files.list(directory(volume))) {
                for (Path checkpoint : checkpoints.toList()) {
                    String name = String.valueOf(checkpoint.getFileName());
                    if (name.startsWith(DELETED) || ids.test(name)) {
                        Path deleted = checkpoint.resolveSibling(DELETED + UUID.randomUUID());
                        releaseReserve(checkpoint);
                        rename(checkpoint, deleted);
                        AtomicFiles.deleteTree(deleted);
                    }
                }
            }
        }
    }

    private static void releaseReserve(Path checkpoint) throws IOException {
        AtomicFiles.delete(checkpoint.resolve(RESERVE));
    }

    private static void rename(Path from, Path to) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        DiskSync.directory(to.resolveSibling("."));
        DiskSync.directory(from.resolveSibling("."));
    }

    static Path directory(Volume volume) {
        return Path.of(volume.getMountpoint()).resolveSibling("checkpoints");
    }

    private static Path directory(Volume volume, String id) throws IOException {
        VolumeStaging.requireValidId(id);
        return directory(volume).resolve(id);
    }
}
