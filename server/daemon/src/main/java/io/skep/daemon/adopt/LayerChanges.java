package io.skep.daemon.adopt;

import io.skep.common.json.JsonView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Selects the archives that cover the changes in a container's writable layer. The archive of a directory would include
 * the volumes below it, so no tree with a mount is selected.
 */
final class LayerChanges {
    private static final int ADDED = 1;
    private static final int DELETED = 2;

    /** Each archive is a request that mounts the container. Beyond this many, a directory is copied whole. */
    private static final int PARTS_PER_DIRECTORY_MAX = 64;

    /** @param whole false for the entry alone, without a directory's content */
    record Part(String path, boolean whole) {}

    private final Set<String> mounts;
    private final Map<String, Set<String>> children = new HashMap<>();
    private final Set<String> added = new HashSet<>();
    private final List<String> deleted = new ArrayList<>();

    /** @param changes the response of {@code GET /containers/ID/changes} */
    LayerChanges(List<JsonView> changes, Set<String> mounts) {
        this.mounts = mounts;
        for (JsonView change : changes) {
            String path = change.text("Path");
            if (mounts.stream().anyMatch(mount -> (path + "/").startsWith(mount + "/"))) {
                continue;
            }
            if (change.number("Kind") == DELETED) {
                deleted.add(path);
            } else if (change.number("Kind") == ADDED) {
                added.add(path);
            }
            for (String entry = change.number("Kind") == DELETED ? parent(path) : path;
                    entry.length() > 1;
                    entry = parent(entry)) {
                children.computeIfAbsent(parent(entry), _ -> new TreeSet<>()).add(entry);
            }
        }
    }

    static String parent(String path) {
        return path.substring(0, Math.max(1, path.lastIndexOf('/')));
    }

    List<String> deleted() {
        return List.copyOf(deleted);
    }

    /** Returns the archives, each after that of its directory. */
    List<Part> parts() {
        return below("/");
    }

    private List<Part> below(String directory) {
        List<Part> parts = new ArrayList<>();
        for (String path : children.getOrDefault(directory, Set.of())) {
            List<Part> inside = below(path);
            // JSON cannot name a file whose name is not UTF-8.
            boolean whole = added.contains(path)
                    || inside.size() > PARTS_PER_DIRECTORY_MAX
                    || inside.stream().anyMatch(part -> part.path().contains("\uFFFD"));
            if (whole && mounts.stream().noneMatch(mount -> mount.startsWith(path + "/"))) {
                parts.add(new Part(path, true));
            } else {
                parts.add(new Part(path, false));
                parts.addAll(inside);
            }
        }
        return parts;
    }
}
