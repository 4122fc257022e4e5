package io.skep.task.data.path;

import io.skep.engine.copy.TreeMirror;
import io.skep.engine.volume.VolumeStaging;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The copies of host paths from before a safe update. Each lies in {@code .skep-copies-HASH/ID} on its path's file
 * system, so a restore is a rename: in the daemon's data if possible, because builds, git and archives would find it in
 * a project, and otherwise beside the path. Inside a mount point the new version could change the copy, so that one is
 * in the daemon's data, and is copied back.
 *
 * <p>A checkpoint appears only when it is complete. A restore first renames its marker file and at last takes its data,
 * so it continues after a crash and cannot happen twice.
 */
public final class HostPathCheckpoints {
    private static final String UNUSED = "unused";
    private static final String USED = "used";
    private static final String DELETED = ".deleted";
    private static final String PROBE = ".skep-probe";

    /** The size of the marker, which a restore truncates to make space on a full disk. */
    private static final int RESERVE_BYTES = 256 << 10;

    private final Path ofMountPoints;
    private final Path ofSameFileSystem;

    HostPathCheckpoints(Path ofMountPoints) {
        this.ofMountPoints = ofMountPoints;
        this.ofSameFileSystem = ofMountPoints.resolveSibling("local-checkpoints");
    }

    /** Returns the directory in which to stage a checkpoint. */
    public Path location(BoundPath path) throws IOException {
        if (path.isMountPoint()) {
            return ofMountPoints;
        }
        return canRenameInto(path.workDirectory()) ? ofSameFileSystem : path.workDirectory();
    }

    /** It tries, because bind mounts, quotas and encryption also prevent a rename within one file system. */
    private synchronized boolean canRenameInto(Path directory) {
        try {
            Path probe = Files.createDirectories(ofSameFileSystem.resolve(PROBE));
            Files.delete(Files.move(probe, directory.resolve(PROBE), StandardCopyOption.ATOMIC_MOVE));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private static Path directory(Path location, VolumeClaim claim) throws IOException {
        Path directory = location.resolve(".skep-copies-" + HostPathStaging.fileName(claim.getName()));
        var _ = HostPathStaging.existsPrivately(directory);
        return directory;
    }

    private Path directory(VolumeClaim claim, String id) throws IOException {
        BoundPath path = BoundPath.ofMissing(claim.getHostPath());
        String name = HostPathStaging.fileName(id);
        if (path.isMountPoint()) {
            return directory(ofMountPoints, claim).resolve(name);
        }
        Path parent = path.workDirectory();
        Path local = directory(ofSameFileSystem, claim).resolve(name);
        // The path may have gone to another disk since.
        return Files.exists(local)
                        && Files.exists(parent)
                        && Files.getAttribute(local, "unix:dev").equals(Files.getAttribute(parent, "unix:dev"))
                ? local
                : directory(parent, claim).resolve(name);
    }

    /** Returns whether a path has a checkpoint, restored or not. It has none while its disk is missing. */
    public boolean exists(VolumeClaim claim, String id) throws IOException {
        return HostPathStaging.existsPrivately(directory(claim, id));
    }

    public boolean isRestorable(VolumeClaim claim, String id) throws IOException {
        return Files.exists(data(claim, id));
    }

    /** Returns the place of a checkpoint's data. */
    public Path data(VolumeClaim claim, String id) throws IOException {
        return directory(claim, id).resolve(HostPathStaging.TREE);
    }

    /** Makes a checkpoint of a staging directory, whose content is on disk. */
    public void add(VolumeClaim claim, String id, Path staging) throws IOException {
        Path checkpoint =
                directory(Objects.requireNonNull(staging.getParent()), claim).resolve(HostPathStaging.fileName(id));
        Files.write(staging.resolve(UNUSED), new byte[RESERVE_BYTES]);
        DiskSync.directory(staging);
        HostPathStaging.createPrivate(Objects.requireNonNull(checkpoint.getParent()));
        PathSwap.rename(staging, checkpoint);
    }

    /**
     * Makes an existing checkpoint the data of its path, which no running container may use.
     *
     * @return false if a restore with another suffix has used the checkpoint, so that this one changed nothing
     */
    public boolean restore(VolumeClaim claim, String id, String keptSuffix) throws IOException {
        if (!keptSuffix.matches("\\.\\w[\\w-]*")) {
            throw new IOException("invalid suffix \"" + keptSuffix + "\"");
        }
        BoundPath path = BoundPath.ofMissing(claim.getHostPath());
        Path checkpoint = directory(claim, id);
        Path data = checkpoint.resolve(HostPathStaging.TREE);
        Path used = checkpoint.resolve(USED + keptSuffix);
        Path work = path.workDirectory().resolve(".skep-restore-" + checkpoint.getFileName());
        if (Files.exists(data)) {
            path.requireNoMountsBelow();
            for (Path marker : PathSwap.entries(checkpoint, name -> name.equals(UNUSED) || name.startsWith(USED))) {
                Files.write(marker, new byte[0], StandardOpenOption.TRUNCATE_EXISTING, LinkOption.NOFOLLOW_LINKS);
                PathSwap.rename(marker, used);
            }
            if (path.isMountPoint()) {
                PathSwap.replace(path, copyBack(data, work), keptSuffix);
                PathSwap.rename(data, checkpoint.resolve(DELETED));
            } else {
                PathSwap.replace(path, data, keptSuffix);
            }
        }
        // An earlier attempt may have ended before these steps.
        DiskSync.directory(checkpoint);
        AtomicFiles.deleteTree(work);
        AtomicFiles.deleteTree(checkpoint.resolve(DELETED));
        DiskSync.directory(path.workDirectory());
        return Files.exists(used);
    }

    private static Path copyBack(Path data, Path work) throws IOException {
        Path complete = work.resolve("complete");
        if (HostPathStaging.existsPrivately(work)
                && (Files.exists(complete) || Files.exists(PathSwap.installing(complete)))) {
            return complete;
        }
        AtomicFiles.deleteTree(work);
        HostPathStaging.createPrivate(work);
        try (TreeMirror mirror =
                new TreeMirror(new TreeMap<>(Map.of(HostPathStaging.TREE, data)), work, InstantSource.system())) {
            var _ = mirror.begin();
            mirror.pass(true, _ -> {});
        } catch (IOException e) {
            AtomicFiles.deleteTree(work);
            throw e;
        }
        PathSwap.rename(work.resolve(HostPathStaging.TREE), complete);
        return complete;
    }

    public void discard(VolumeClaim claim, String id) throws IOException {
        discardMatching(claim, HostPathStaging.fileName(id)::equals);
    }

    public void discardApartFrom(VolumeClaim claim, List<String> ids) throws IOException {
        discardMatching(
                claim, name -> ids.stream().map(HostPathStaging::fileName).noneMatch(name::equals));
    }

    /** Spares a checkpoint whose restore is unfinished, because the path then has no complete data. */
    private synchronized void discardMatching(VolumeClaim claim, Predicate<String> names) throws IOException {
        Path beside = Objects.requireNonNull(
                BoundPath.ofMissing(claim.getHostPath()).real().getParent());
        for (Path location : List.of(ofMountPoints, ofSameFileSystem, beside)) {
            Path directory = directory(location, claim);
            AtomicFiles.deleteTree(directory.resolve(DELETED));
            for (Path checkpoint : PathSwap.entries(directory, names)) {
                if (Files.exists(checkpoint.resolve(UNUSED))
                        || !Files.exists(checkpoint.resolve(HostPathStaging.TREE))) {
                    PathSwap.rename(checkpoint, directory.resolve(DELETED));
                    AtomicFiles.deleteTree(directory.resolve(DELETED));
                }
            }
            if (Files.isDirectory(directory) && VolumeStaging.isEmpty(directory)) {
                Files.delete(directory);
            }
        }
    }
}
