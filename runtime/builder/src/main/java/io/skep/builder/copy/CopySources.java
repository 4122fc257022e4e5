package io.skep.builder.copy;

import io.skep.builder.dockerfile.Glob;
import io.skep.builder.dockerfile.PathPatterns;
import io.skep.builder.plan.BuildStep;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.linux.FileNames;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Resolves the source paths and patterns of a COPY. The tree must not change meanwhile. Files are returned in sorted
 * order, independent of the file system.
 */
public final class CopySources {
    private static final int DEPTH_MAX = 1024;

    /**
     * A file or directory to copy.
     *
     * @param name the path as requested
     * @param path the resolved path on the host
     * @param targetPath the path below the destination that COPY --parents preserves; empty for other copies
     * @param isParentOnly whether to copy a directory without its contents, as for the parents of a source
     */
    public record Source(String name, Path path, Status status, String targetPath, boolean isParentOnly) {
        String baseName() {
            return name.substring(name.lastIndexOf('/') + 1);
        }
    }

    /** Visits a file, given with its path relative to the destination. */
    @FunctionalInterface
    interface Visitor {
        void visit(Path file, String path, Status status) throws IOException;
    }

    private final Path directory;
    private final ConfinedRoot root;
    private final PathPatterns excludes;

    /**
     * Creates a resolver for a directory tree.
     *
     * @param excludes patterns for the files to omit from copied directories
     */
    public CopySources(Path directory, ConfinedRoot root, List<String> excludes) {
        this.directory = directory;
        this.root = root;
        this.excludes = new PathPatterns(excludes);
    }

    /** Resolves the sources of a step. */
    public List<Source> find(BuildStep.Copy step) throws IOException {
        return step.parents() ? findWithParents(step.sources()) : find(step.sources());
    }

    /**
     * Resolves paths and patterns.
     *
     * @throws NoSuchFileException if a path without wildcards does not exist
     */
    public List<Source> find(List<String> wanted) throws IOException {
        List<Source> found = new ArrayList<>();
        for (String each : wanted) {
            String clean = ConfinedRoot.clean(each);
            if (Glob.isPattern(clean)) {
                match("", List.of(clean.split("/", -1)), false, found);
            } else {
                found.add(source(clean));
            }
        }
        return found;
    }

    /**
     * Resolves paths and patterns for COPY --parents. Each parent directory is listed once, before its contents. The
     * part of a path before {@code /./} is dropped, and {@code **} matches any number of directories.
     *
     * @throws NoSuchFileException if a path without wildcards does not exist
     */
    List<Source> findWithParents(List<String> wanted) throws IOException {
        Map<String, Source> found = new LinkedHashMap<>();
        for (String each : wanted) {
            int pivot = each.indexOf("/./");
            String start = pivot < 0 ? "" : ConfinedRoot.clean(each.substring(0, pivot));
            String clean = ConfinedRoot.clean(pivot < 0 ? each : each.substring(pivot + 2));
            List<Source> ends = new ArrayList<>();
            if (Glob.isPattern(clean)) {
                match(start, List.of(clean.split("/", -1)), true, ends);
            } else {
                ends.add(source(join(start, clean)));
            }
            for (Source end : ends) {
                String place = end.name()
                        .substring(
                                start.isEmpty()
                                        ? 0
                                        : Math.min(
                                                start.length() + 1, end.name().length()));
                for (int slash = place.indexOf('/'); slash > 0; slash = place.indexOf('/', slash + 1)) {
                    String parent = place.substring(0, slash);
                    if (!found.containsKey(parent)) {
                        Source directory = source(join(start, parent));
                        found.put(
                                parent,
                                new Source(directory.name(), directory.path(), directory.status(), parent, true));
                    }
                }
                if (!excludes.matchesPath(place)) {
                    found.put(place, new Source(end.name(), end.path(), end.status(), place, false));
                }
            }
        }
        return List.copyOf(found.values());
    }

    private static String join(String parent, String name) {
        return parent.isEmpty() || name.isEmpty() ? parent + name : parent + "/" + name;
    }

    /** Resolves one path and follows its symbolic links. Links inside a copied directory are not followed. */
    public Source source(String name) throws IOException {
        String real;
        try {
            real = ConfinedRoot.clean(root.realPath(name));
        } catch (NoSuchFileException | NotDirectoryException e) {
            throw new NoSuchFileException("/" + name);
        }
        Path path = directory.resolve(FileNames.path(real));
        return new Source(name, path, Status.of(path, LinkOption.NOFOLLOW_LINKS), "", false);
    }

    /** @param deep whether {@code **} matches any number of directories, rather than one path component */
    private void match(String parent, List<String> patterns, boolean deep, List<Source> found) throws IOException {
        boolean any = deep && patterns.size() > 1 && patterns.getFirst().equals("**");
        if (any) {
            match(parent, patterns.subList(1, patterns.size()), true, found);
        }
        Glob glob = Glob.ofPath(patterns.getFirst());
        List<Path> names;
        try {
            Source in = source(parent);
            if (!in.status().isDirectory()) {
                return;
            }
            names = list(in.path());
        } catch (NoSuchFileException e) {
            return;
        }
        for (Path path : names) {
            String name = FileNames.decode(path.getFileName());
            if (!glob.matches(name)) {
                continue;
            }
            String whole = join(parent, name);
            if (any) {
                // Following a symbolic link could cause a cycle.
                if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
                    match(whole, patterns, true, found);
                }
            } else if (patterns.size() > 1) {
                match(whole, patterns.subList(1, patterns.size()), deep, found);
            } else if (deep) {
                found.add(source(whole));
            } else if (!excludes.matchesPath(whole)) {
                found.add(source(whole));
            }
        }
    }

    private static List<Path> list(Path directory) throws IOException {
        List<Path> paths = new ArrayList<>();
        try (DirectoryStream<Path> each = Files.newDirectoryStream(directory)) {
            each.forEach(paths::add);
        }
        paths.sort(null);
        return paths;
    }

    /** Visits the contents of a source directory recursively, each directory before its entries. */
    void walk(Source source, Visitor visitor) throws IOException {
        if (source.status().isDirectory() && !source.isParentOnly()) {
            walk(source.path(), source.targetPath(), 0, visitor);
        }
    }

    private void walk(Path directory, String parent, int depth, Visitor visitor) throws IOException {
        if (depth > DEPTH_MAX) {
            throw new IOException("directory " + parent + " is nested more than " + DEPTH_MAX + " levels deep");
        }
        for (Path file : list(directory)) {
            String path = join(parent, FileNames.decode(file.getFileName()));
            Status status = Status.of(file, LinkOption.NOFOLLOW_LINKS);
            boolean excluded = excludes.matchesPath(path);
            if (!excluded) {
                visitor.visit(file, path, status);
            }
            if (status.isDirectory() && (!excluded || excludes.hasExceptions())) {
                walk(file, path, depth + 1, excluded ? visitingParentFirst(file, path, status, visitor) : visitor);
            }
        }
    }

    /** Returns a visitor that visits an excluded directory just before its first included entry. */
    private static Visitor visitingParentFirst(
            Path directory, String directoryPath, Status directoryStatus, Visitor visitor) {
        AtomicBoolean shown = new AtomicBoolean();
        return (file, path, status) -> {
            if (!shown.getAndSet(true)) {
                visitor.visit(directory, directoryPath, directoryStatus);
            }
            visitor.visit(file, path, status);
        };
    }
}
