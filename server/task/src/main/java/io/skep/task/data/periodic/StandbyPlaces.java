package io.skep.task.data.periodic;

import io.skep.common.volume.MountLabels;
import io.skep.engine.file.HostMounts;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.HostPath;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.CopyLocation;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** Decides where a standby keeps the copy of a volume or a host path, so that a rename or a link can install it. */
final class StandbyPlaces {
    private static final int NAME_LENGTH_MAX = 100;

    private final Path dataRoot;
    private final ClaimedPaths paths;

    StandbyPlaces(Path dataRoot, ClaimedPaths paths) {
        this.dataRoot = dataRoot;
        this.paths = paths;
    }

    static String notMounted(String mountPoint) {
        return "the copy needs the file system at " + mountPoint + ", which is not mounted; mount it";
    }

    /** Resolves a host path, after checking that a copy could take its place. */
    BoundPath requireReplaceable(VolumeClaim claim) throws IOException, InterruptedException {
        HostPathCheck.requireMounted(claim);
        requireMounted(claim.getHostPath());
        if (HostPath.of(claim.getHostPath()).shared()) {
            throw new IOException(
                    claim.getHostPath()
                            + " is on a network or FUSE file system here, and may be the source's own directory; choose another standby");
        }
        BoundPath path = BoundPath.ofMissing(claim.getHostPath());
        paths.requireReplaceable(path);
        return path;
    }

    private static void requireMounted(String path) throws IOException, InterruptedException {
        String unmounted = HostPathCheck.read(path).unmounted();
        if (!unmounted.isEmpty()) {
            throw new IOException(notMounted(unmounted));
        }
    }

    /** Returns the private directory for one part of a set, and creates its parent. */
    Path choose(VolumeOperation operation, VolumeClaim claim) throws IOException, InterruptedException {
        CopyLocation location = operation.getPeriodic().getLocation();
        boolean chosen = !location.getDirectory().isEmpty() && !location.getHome();
        if (!claim.getHostPath().isEmpty()) {
            BoundPath path = BoundPath.of(claim.getHostPath());
            if (path.isMountPoint()) {
                // No link can take its place.
                return path.real().resolve(".skep-standby-" + location.getId());
            } else if (!chosen && (location.getHome() || !isOnSameDisk(path.real(), dataRoot))) {
                PathSwap.createParents(path.real());
                return path.real().resolveSibling(path.real().getFileName() + ".standby-" + location.getId());
            }
        }
        Path base = (chosen ? requireChosen(operation, location.getDirectory()) : dataRoot.toRealPath())
                .resolve("skep-standby");
        HostPathStaging.createPrivate(base);
        return base.resolve(name(claim, location));
    }

    private static String name(VolumeClaim claim, CopyLocation location) {
        String source = ClaimedPaths.source(claim);
        String plain = source.replaceFirst("^/", "").replaceAll("[^a-zA-Z0-9_.-]", "_");
        return plain.substring(Math.max(0, plain.length() - NAME_LENGTH_MAX)) + "-"
                + HostPathStaging.fileName(location.getId() + source);
    }

    private static Path requireChosen(VolumeOperation operation, String directory)
            throws IOException, InterruptedException {
        requireMounted(directory);
        Path real = BoundPath.of(directory).real();
        if (!Files.isDirectory(real)) {
            throw new IOException(
                    "the standby directory " + directory + " does not exist; mount its disk, or create it");
        }
        for (VolumeClaim claim : ClaimedPaths.all(operation)) {
            if (real.startsWith(HostPath.resolve(Path.of(claim.getHostPath())))) {
                throw new IOException("the standby directory " + directory + " lies in " + claim.getHostPath()
                        + ", which a failover replaces; choose another one with --standby-dir");
            }
        }
        return real;
    }

    /** Returns the directory, on the same disk, in which a copy stays if it cannot be renamed into place. */
    static Path installed(Path directory) {
        return directory
                .resolve("../..")
                .normalize()
                .resolve(ExternalData.DIRECTORY)
                .resolve(directory.getFileName());
    }

    /** Creates the directory of a volume on the disk of a copy, where the deletion of that copy does not reach it. */
    static Path createVolumeHome(Path directory, String volume) throws IOException {
        Path base = Objects.requireNonNull(directory.getParent());
        if (base.endsWith("skep-standby")) {
            base = Objects.requireNonNull(base.getParent());
        } else {
            // The copy lies among the owner's files.
            base = base.resolve(".skep-old");
            HostPathStaging.createPrivate(base);
        }
        Path home = base.resolve(ExternalData.DIRECTORY).resolve(volume);
        HostPathStaging.createPrivate(base.resolve(ExternalData.DIRECTORY));
        HostPathStaging.createPrivate(home);
        return home;
    }

    /** Returns whether a host path may be a link to the installed copy in a directory. */
    boolean isLinkable(Path directory) throws IOException {
        return Objects.requireNonNull(directory.getParent()).endsWith("skep-standby")
                && !directory.startsWith(dataRoot.toRealPath())
                && !MountLabels.isSystemPath(directory.toString());
    }

    /** Returns whether a rename works between two places, which need not exist yet. */
    static boolean isOnSameDisk(Path first, Path second) throws IOException {
        return disk(first).equals(disk(second));
    }

    private static List<Object> disk(Path path) throws IOException {
        return Files.isDirectory(path)
                ? List.of(HostMounts.containing(path.toRealPath()).target(), Files.getAttribute(path, "unix:dev"))
                : disk(Objects.requireNonNull(path.getParent()));
    }
}
