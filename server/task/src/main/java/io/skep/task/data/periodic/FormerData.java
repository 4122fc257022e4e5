package io.skep.task.data.periodic;

import io.skep.common.EngineException;
import io.skep.common.volume.OldData;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.copy.TreeFingerprint;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.gate.DatabaseKind;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.HostPath;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.lease.SourceLeases;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.KeptFiles;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.SourceRecords.SentData;
import io.skep.wire.StandbyRecord.Root;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The data that a node still has after another one has taken it over. It stays in place until a copy is installed
 * there, unless it becomes the base of the reverse copy. That keeps each file which it replaces.
 */
final class FormerData {
    private static final Logger LOG = LoggerFactory.getLogger(FormerData.class);
    private static final int NAMES_MAX = 20;
    /** Less than this is sent again, so that the old data stays whole. */
    private static final long SEED_BYTES_MIN = 256L << 20;
    /** In a copy's directory: the replaced files of data that has no writes of its own. */
    private static final String SUPERSEDED = "superseded";

    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final ClaimedPaths paths;
    private final SourceLeases leases;

    FormerData(Supplier<Volumes> volumes, Supplier<VolumeUsers> users, ClaimedPaths paths, SourceLeases leases) {
        this.leases = leases;
        this.volumes = volumes;
        this.users = users;
        this.paths = paths;
    }

    private @Nullable Path find(VolumeClaim claim) throws IOException {
        if (!claim.getHostPath().isEmpty()) {
            Path real = HostPath.resolve(Path.of(claim.getHostPath()));
            return Files.exists(real) ? real : null;
        }
        Volume volume = volumes.get().find(claim.getName());
        VolumeGeneration mark = volume == null ? null : VolumeGeneration.of(volume);
        return volume != null
                        && mark != null
                        && mark.uid().equals(claim.getUid())
                        && !VolumeGeneration.hasLostData(volume)
                ? Path.of(volume.getMountpoint())
                : null;
    }

    /** Names the files that have changed since a time. Only the message depends on the clocks, not what is kept. */
    Optional<KeptFiles> describe(VolumeClaim claim, Instant since) throws IOException {
        KeptFiles.Builder kept =
                KeptFiles.newBuilder().setVolume(claim.getName()).setLocation(ClaimedPaths.source(claim));
        Path root = find(claim);
        if (root != null) {
            Files.walkFileTree(root, new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                    FileTime changed;
                    try {
                        changed = (FileTime) Files.getAttribute(file, "unix:ctime", LinkOption.NOFOLLOW_LINKS);
                    } catch (IOException e) {
                        return visitFileFailed(file, e);
                    }
                    if (changed.toInstant().isAfter(since)
                            && kept.setNewerFiles(kept.getNewerFiles() + 1).getNewerFiles() <= NAMES_MAX) {
                        kept.addNewerNames(
                                String.valueOf(file.equals(root) ? file.getFileName() : root.relativize(file)));
                    }
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException failure) {
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFileFailed(Path file, IOException failure) {
                    // A failing disk may be the reason for the failover.
                    return FileVisitResult.CONTINUE;
                }
            });
        }
        // A machine that was reinstalled has nothing.
        return root == null ? Optional.empty() : Optional.of(kept.build());
    }

    /** Notes that the copy of an order has taken over from this node. */
    void supersede(VolumeClaim claim, PeriodicOrder order) throws IOException {
        SentData sent = leases.sentData(claim.getName());
        boolean hasAll = sent.getCopyId().equals(order.getLocation().getId())
                && sent.getPass() <= order.getPass()
                && !order.getCopyChanged();
        leases.setSentData(
                claim.getName(), sent.toBuilder().setSuperseded(hasAll).build());
    }

    /** Returns whether the old data is exactly what another node has continued, so that nobody needs it. */
    boolean hasNoOwnWrites(VolumeClaim claim, PeriodicOrder order) throws IOException {
        SentData sent = leases.sentData(claim.getName());
        Path root = sent.getSuperseded() || order.getReplaceList().contains(claim.getName()) ? find(claim) : null;
        return root != null && new TreeFingerprint().of(root).equals(Optional.of(sent.getFingerprint()));
    }

    /** Decides whether the old data becomes the base of a new copy, and where the replaced files go. */
    void planSeed(PeriodicOrder order, VolumeClaim claim, Root.Builder root) throws IOException {
        boolean moved = order.getReplaceList().contains(claim.getName());
        Path old = moved || order.getLocation().getHome() ? find(claim) : null;
        Path directory = Path.of(root.getDirectory());
        if (old == null || !Files.isDirectory(old) || !StandbyPlaces.isOnSameDisk(old, directory) || isUsed(claim)) {
            return;
        }
        boolean isVolume = claim.getHostPath().isEmpty();
        if (moved && (isVolume || ExternalData.isData(old))) {
            root.setKept(directory.resolve(SUPERSEDED).toString());
        } else if (!isLibrary(old)) {
            return;
        } else if (isVolume) {
            String name = volumes.get().staging().keptName(claim.getName());
            root.setKeptVolume(name)
                    .setKept(ExternalData.createBeside(
                                    volumes.get(), volumes.get().require(claim.getName()), name)
                            .toString());
        } else {
            root.setKept(PathSwap.unused(PathSwap.kept(new BoundPath(old), OldData.replacedSuffix()))
                    .toString());
        }
        root.setSeed(old.toString());
    }

    private boolean isUsed(VolumeClaim claim) throws IOException {
        return !(claim.getHostPath().isEmpty()
                        ? users.get().running(claim.getName(), _ -> true)
                        : paths.users(claim, _ -> true))
                .isEmpty();
    }

    /** A database's changed files are useless without the others, and an owner works in a project's directory. */
    private static boolean isLibrary(Path directory) throws IOException {
        return DatabaseKind.storedIn(directory, true) == null
                && PathSwap.entries(directory, name -> name.matches("ibdata1|WiredTiger|(docker-)?compose\\.ya?ml"))
                        .isEmpty()
                && TreeSize.of(new BoundPath(directory).asTree()).bytes() >= SEED_BYTES_MIN;
    }

    /** Moves the old data into a copy. After a crash, the same call continues. */
    void seed(VolumeClaim claim, Root root, Path tree) throws IOException, InterruptedException {
        Path old = Path.of(root.getSeed());
        Volume volume = volumes.get().find(claim.getName());
        LOG.info("periodic copy: reusing the old data: from={} to={} kept={}", old, tree, root.getKept());
        if (new BoundPath(old).isMountPoint()) {
            PathSwap.moveEntries(old, tree);
        } else if (Files.exists(old) && (Files.notExists(tree) || VolumeStaging.isEmpty(tree))) {
            PathSwap.rename(old, tree);
        }
        if (Files.exists(old)) {
            return;
        }
        if (!claim.getHostPath().isEmpty()) {
            Path link = Path.of(claim.getHostPath());
            if (ExternalData.isData(old)
                    && Files.isSymbolicLink(link)
                    && Files.readSymbolicLink(link).equals(old)) {
                AtomicFiles.delete(link);
                Path home = Objects.requireNonNull(old.getParent());
                if (VolumeStaging.isEmpty(home)) {
                    Files.delete(home);
                }
            }
        } else if (volume != null && VolumeGeneration.hasLostData(volume)) {
            try {
                users.get().remove(claim.getName());
            } catch (EngineException e) {
                LOG.info("periodic copy: the volume stays without data: volume.name={}: {}", claim.getName(), e.text());
            }
        }
    }

    /** Undoes {@link #seed} for a host path, unless something else is there by now. */
    static void putBack(Root root) throws IOException {
        Path old = Path.of(root.getSeed());
        Path tree = Path.of(root.getDirectory(), HostPathStaging.TREE);
        if (Path.of(root.getKept()).endsWith(SUPERSEDED) || !Files.exists(tree)) {
            return;
        }
        if (new BoundPath(old).isMountPoint()) {
            PathSwap.moveEntries(tree, old);
        } else if (Files.notExists(old)) {
            PathSwap.rename(tree, old);
        }
    }

    /** Returns whether the old data has become a copy for good, so that {@link #putBack} will not return it. */
    boolean isUsedUp(VolumeClaim claim, Root root) throws IOException {
        return !root.getKept().isEmpty()
                && (claim.getHostPath().isEmpty() || Path.of(root.getKept()).endsWith(SUPERSEDED))
                && find(claim) == null;
    }

    /** Returns where a complete copy has kept the replaced files of its base; empty if there were none to keep. */
    String settle(Root root) throws IOException {
        Path kept = Path.of(root.getKept());
        if (kept.endsWith(SUPERSEDED)) {
            AtomicFiles.deleteTree(kept);
        } else if (Files.isDirectory(kept) && !VolumeStaging.isEmpty(kept)) {
            if (OwnDirectories.hasName(String.valueOf(kept.getFileName()))) {
                // It has the owner of the mount point, and would pass for the app's data.
                Files.setAttribute(kept, "unix:uid", 0, LinkOption.NOFOLLOW_LINKS);
                Files.setAttribute(kept, "unix:mode", 0700, LinkOption.NOFOLLOW_LINKS);
            }
            return root.getKeptVolume().isEmpty() ? root.getKept() : root.getKeptVolume();
        } else if (Files.isDirectory(kept) && !root.getKeptVolume().isEmpty()) {
            volumes.get().remove(root.getKeptVolume(), true);
        }
        return "";
    }
}
