package io.skep.common.volume;

import io.skep.common.label.SkepLabel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The service labels that give volumes and bind mounts the behaviour of Docker Compose on a cluster. They are not part
 * of the task spec, so adding them restarts nothing.
 */
public final class MountLabels {

    /** The value of {@link SkepLabel#VOLUMES}. */
    public static final String KEEP = "keep";

    /** The value of {@link SkepLabel#BINDS}. */
    public static final String LOCATE = "locate";

    public static final List<String> ALL = List.of(
            SkepLabel.VOLUMES.key(),
            SkepLabel.VOLUMES_COMMON.key(),
            SkepLabel.BINDS.key(),
            SkepLabel.BINDS_CREATE.key(),
            SkepLabel.BINDS_NEAR.key(),
            SkepLabel.PROJECT_DIRECTORY.key(),
            SkepLabel.PROJECT_NODE.key(),
            SkepLabel.PROJECT_MOUNTS.key());

    private static final Pattern SYSTEM_PATH = Pattern.compile("/|.*\\.(sock|socket)|/(bin|boot|dev|etc|lib(32|64)?"
            + "|proc|run|sbin|sys|usr(?!/local/)|var/(run|lock|lib/(docker|containerd|skep))|tmp/\\.X11-unix)(/.*)?");

    private static final Pattern COMMON_DIRECTORY =
            Pattern.compile("/(home|media|mnt|root|tmp|var(/(cache|lib|log|spool|tmp))?)");
    private static final Pattern REMOVABLE_DISK = Pattern.compile("/run/(media|mnt)/.+");

    private static final Pattern DRIVE = Pattern.compile("[A-Za-z]:([\\\\/]|$)");

    private MountLabels() {}

    public static boolean keepsVolumes(Map<String, String> labels) {
        return KEEP.equals(labels.get(SkepLabel.VOLUMES.key()));
    }

    public static boolean locatesBinds(Map<String, String> labels) {
        return LOCATE.equals(labels.get(SkepLabel.BINDS.key()));
    }

    /** Returns the entries of a label that is a comma-separated list. */
    public static List<String> entries(Map<String, String> labels, String label) {
        return Stream.of(labels.getOrDefault(label, "").split(",", -1))
                .filter(entry -> !entry.isEmpty())
                .toList();
    }

    /** Returns the project's directory if the mount at a target is one of its paths, and otherwise an empty string. */
    public static String projectDirectory(Map<String, String> labels, String target) {
        String directory = labels.getOrDefault(SkepLabel.PROJECT_DIRECTORY.key(), "");
        return !directory.isEmpty()
                        && entries(labels, SkepLabel.PROJECT_MOUNTS.key()).contains(normalized(target))
                ? directory
                : "";
    }

    /** Returns whether a normalized path is a directory or lies below it. */
    public static boolean isWithin(String path, String directory) {
        return !directory.isEmpty()
                && (directory.equals("/")
                        || path.equals(directory)
                        || (path.startsWith(directory) && path.charAt(directory.length()) == '/'));
    }

    /** Returns whether two normalized paths have files in common. */
    public static boolean overlap(String one, String other) {
        return isWithin(one, other) || isWithin(other, one);
    }

    /**
     * Returns a normalized path as a Compose file in a directory names it, such as {@code ./data} or {@code ../films}.
     */
    public static String relative(String directory, String path) {
        List<String> parts = new ArrayList<>();
        String common = normalized(directory);
        while (!isWithin(path, common)) {
            parts.add("..");
            common = normalized(common + "/..");
        }
        String below = path.equals(common) ? "" : normalized(path.substring(common.length()));
        return (parts.isEmpty() ? "." : String.join("/", parts)) + below;
    }

    /** Returns whether a path belongs to the operating system, so that an empty directory cannot stand in for it. */
    public static boolean isSystemPath(String path) {
        return SYSTEM_PATH.matcher(normalized(path)).matches();
    }

    /** Returns whether a move or a safe update may replace a path, because the host does not depend on it. */
    public static boolean isReplaceable(String path) {
        String normal = normalized(path);
        return REMOVABLE_DISK.matcher(normal).matches()
                || !(isSystemPath(normal) || COMMON_DIRECTORY.matcher(normal).matches());
    }

    /** Returns whether a bind mount passes the engine's API socket, or the directory of a scoped one. */
    public static boolean isDockerSocket(String source, String target) {
        return source.endsWith("/docker.sock")
                || target.endsWith("/docker.sock")
                || source.startsWith("/var/lib/skep/sockets/");
    }

    /** Returns whether a path starts with a Windows drive. */
    public static boolean isWindowsPath(String path) {
        return DRIVE.matcher(path).lookingAt();
    }

    /** Returns an absolute path without repeated and trailing slashes and without dot segments. */
    public static String normalized(String path) {
        Deque<String> segments = new ArrayDeque<>();
        for (String segment : path.split("/", -1)) {
            if (segment.equals("..")) {
                segments.pollLast();
            } else if (!segment.isEmpty() && !segment.equals(".")) {
                segments.add(segment);
            }
        }
        return "/" + String.join("/", segments);
    }
}
