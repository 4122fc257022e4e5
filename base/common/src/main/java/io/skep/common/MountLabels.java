package io.skep.common;

import java.util.ArrayDeque;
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
    /** With the value {@value #KEEP}, the service's volumes are pinned under either volume policy. */
    public static final String VOLUMES = "io.skep.volumes";

    public static final String KEEP = "keep";

    /** Lists the volumes that other services mount too, and that are pinned however many tasks write to them. */
    public static final String COMMON_VOLUMES = "io.skep.volumes.common";

    /** With the value {@value #LOCATE}, tasks go to nodes that have the sources of their bind mounts. */
    public static final String BINDS = "io.skep.binds";

    public static final String LOCATE = "locate";

    /** Lists the bind sources that are created if no node has them. */
    public static final String CREATED_BINDS = "io.skep.binds.create";

    /** Lists the bind sources of other services that must run on the same node. */
    public static final String NEAR_BINDS = "io.skep.binds.near";

    public static final List<String> ALL = List.of(VOLUMES, COMMON_VOLUMES, BINDS, CREATED_BINDS, NEAR_BINDS);

    /** The volume label that tells a node that the manager has named an anonymous volume. */
    public static final String KEPT_ANONYMOUS = "io.skep.volume.anonymous";

    private static final Pattern SYSTEM_PATH = Pattern.compile("/|.*\\.(sock|socket)|/(bin|boot|dev|etc|lib(32|64)?"
            + "|proc|run|sbin|sys|usr(?!/local/)|var/(run|lock|lib/(docker|containerd|skep))|tmp/\\.X11-unix)(/.*)?");

    private MountLabels() {}

    public static boolean keepsVolumes(Map<String, String> labels) {
        return KEEP.equals(labels.get(VOLUMES));
    }

    public static boolean locatesBinds(Map<String, String> labels) {
        return LOCATE.equals(labels.get(BINDS));
    }

    /** Returns the entries of a label that is a comma-separated list. */
    public static List<String> entries(Map<String, String> labels, String label) {
        return Stream.of(labels.getOrDefault(label, "").split(",", -1))
                .filter(entry -> !entry.isEmpty())
                .toList();
    }

    /** Returns whether a path belongs to the operating system, so that an empty directory cannot stand in for it. */
    public static boolean isSystemPath(String path) {
        return SYSTEM_PATH.matcher(normalized(path)).matches();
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
