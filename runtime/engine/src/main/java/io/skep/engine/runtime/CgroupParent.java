package io.skep.engine.runtime;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The parent cgroup of containers. Runtimes create it on demand and never remove it, so the engine does on shutdown if
 * it is empty. A user-specified cgroup that already existed is kept, because it may have limits.
 */
public record CgroupParent(String path, boolean owned) {
    private static final Path ROOT = Path.of("/sys/fs/cgroup");
    private static final String DEFAULT = "/skep";
    private static final String FENCES = "fences";

    /**
     * Resolves the parent cgroup.
     *
     * @param wanted the configured path, or empty for the default
     */
    public static CgroupParent of(String wanted) throws IOException {
        String path = wanted.isEmpty() ? DEFAULT : wanted;
        return new CgroupParent(
                path, wanted.isEmpty() || directories(path).stream().noneMatch(Files::exists));
    }

    /** Returns a cgroup's possible directories: one per v1 hierarchy, and the one for v2. */
    private static List<Path> directories(String path) throws IOException {
        Path below = Path.of("/").relativize(Path.of("/").resolve(path));
        List<Path> places = new ArrayList<>(List.of(ROOT.resolve(below)));
        if (Files.isDirectory(ROOT)) {
            try (DirectoryStream<Path> hierarchies = Files.newDirectoryStream(ROOT, Files::isDirectory)) {
                hierarchies.forEach(each -> places.add(each.resolve(below)));
            }
        }
        return places;
    }

    /** Moves a process into a cgroup beside the containers, in the hierarchies by which systemd tracks its units. */
    public void adoptFenceProcess(long pid) throws IOException {
        for (String hierarchy :
                Files.exists(ROOT.resolve("cgroup.procs")) ? List.of("") : List.of("unified", "systemd")) {
            if (Files.exists(ROOT.resolve(hierarchy, "cgroup.procs"))) {
                Path group = Files.createDirectories(Path.of(ROOT.toString(), hierarchy, path, FENCES));
                Files.writeString(group.resolve("cgroup.procs"), Long.toString(pid));
            }
        }
    }

    /**
     * Removes the cgroup from each hierarchy in which it is empty. Must not run concurrently with a container start.
     */
    public void removeIfEmpty() throws IOException {
        removeIfEmpty(path + "/" + FENCES);
        if (owned) {
            removeIfEmpty(path);
        }
    }

    private static void removeIfEmpty(String group) throws IOException {
        for (Path place : directories(group)) {
            if (Files.isDirectory(place)) {
                try {
                    Files.delete(place);
                } catch (IOException e) {
                    // The cgroup still has a child or a process.
                }
            }
        }
    }
}
