package io.skep.task.data.path;

import io.skep.common.text.ShellWords;
import io.skep.engine.volume.StorageProbe;
import io.skep.task.data.path.HostPathReader.Found;
import io.skep.wire.HostPathState;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a host path still holds the data that the cluster remembers. It runs before a task, a backup, a copy
 * and a move.
 *
 * <p>The same directory passes even if it has been emptied, as an inbox is. Another directory passes if it has files,
 * as a copy on a new disk does, or if there were none to lose. The bare mount point of a missing disk does not pass. A
 * task accepts that a project's path was removed, as the manuals of apps ask, unless the project is gone too.
 */
public final class HostPathCheck {
    private static final StorageProbe.ByPath<Found> READS = new StorageProbe.ByPath<>();

    private HostPathCheck() {}

    /** Checks the host path of a claim, if it has one, before it is read. */
    public static void require(VolumeClaim claim) throws IOException, InterruptedException {
        if (claim.hasExpectedPath()) {
            require(claim.getExpectedPath());
        }
    }

    /** Returns what is at a path, unless that is not the expected data. */
    public static Found require(HostPathState expected) throws IOException, InterruptedException {
        Found found = read(expected.getPath());
        String disk = missingDisk(expected, found);
        fail(expected, disk == null ? missingFiles(expected, found) : disk);
        return found;
    }

    /** Checks the host path of a claim, if it has one, before its content is replaced. */
    public static void requireMounted(VolumeClaim claim) throws IOException, InterruptedException {
        if (claim.hasExpectedPath()) {
            fail(claim.getExpectedPath(), missingDisk(claim.getExpectedPath(), read(claim.getHostPath())));
        }
    }

    private static void fail(HostPathState expected, @Nullable String problem) throws IOException {
        if (problem != null) {
            throw new IOException("host path " + expected.getPath() + " " + problem
                    + ", or continue without its data with \"skep volume release "
                    + ShellWords.quote(expected.getPath()) + "\"");
        }
    }

    public static Found read(String path) throws IOException, InterruptedException {
        try {
            return READS.start(path, () -> HostPathReader.read(path)).get();
        } catch (IOException e) {
            throw new IOException(
                    "failed to read host path " + path + ": " + e.getMessage()
                            + "; check its disk or server, and mount it again",
                    e);
        }
    }

    private static @Nullable String missingDisk(HostPathState expected, Found found) {
        HostPathState now = found.state();
        String before = expected.getMountPoint();
        if (before.isEmpty()) {
            // Nothing is remembered of this node, but the host's configuration tells.
            return found.unmounted().isEmpty() || now.getHasFiles() ? null : notMounted(found.unmounted());
        } else if (!now.getHasFiles() && found.lacksMount(expected.getInnerMountPoint())) {
            return notMounted(expected.getInnerMountPoint());
        }
        boolean bare = found.lacksMount(before) && Path.of(before).startsWith(now.getMountPoint());
        if (!bare || (found.unmounted().isEmpty() && isLinkToCopy(expected, found))) {
            return null;
        }
        return notMounted(before) + (now.getHasFiles() ? " (a release accepts the files that are there now)" : "");
    }

    private static String notMounted(String mountPoint) {
        return "needs the file system at " + mountPoint + ", which is not mounted; mount it";
    }

    /**
     * Files in the mount point itself never count: an earlier start without the disk leaves the same names there.
     * Elsewhere half of the names are enough, because names come and go.
     */
    private static boolean isLinkToCopy(HostPathState expected, Found found) {
        long kept = expected.getNameHashesList().stream()
                .filter(found.names()::contains)
                .count();
        return found.state().getHasFiles()
                && !found.real().startsWith(expected.getMountPoint())
                && (found.names().isEmpty() || (kept > 0 && kept * 2 >= expected.getNameHashesCount()));
    }

    private static @Nullable String missingFiles(HostPathState expected, Found found)
            throws IOException, InterruptedException {
        boolean sameShare = expected.getMountPoint().isEmpty()
                && expected.getShared()
                && found.exists()
                && found.state().getShared();
        if (sameShare
                || !expected.getHasFiles()
                || expected.getTemporary()
                || found.state().getHasFiles()
                || found.isSameDirectory(expected)) {
            return null;
        }
        String project = expected.getProjectDirectory();
        if (!project.isEmpty()) {
            return read(project).state().getHasFiles()
                    ? null
                    : "had files, and is gone with its project " + project
                            + "; if you have moved that, run \"skep compose up -d\" in its new directory";
        }
        return "had files, and " + (found.exists() ? "is now another, empty directory" : "is missing")
                + "; check that its disk is mounted, put the files back";
    }
}
