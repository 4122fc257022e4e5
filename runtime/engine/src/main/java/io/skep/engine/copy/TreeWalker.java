package io.skep.engine.copy;

import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.SortedMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Walks trees depth first in the order of {@link TreePaths#compare}. Each directory is opened relative to its open
 * parent without following symlinks, so a container that changes the tree cannot lead the walk out of it.
 */
final class TreeWalker {
    /** Receives the entries. */
    @FunctionalInterface
    interface Visitor {
        /** Visits an entry, which may have changed or disappeared since its status was read. */
        void visit(Location location, FileStatus status) throws IOException;
    }

    /**
     * A directory entry.
     *
     * @param path starts with the name of the tree
     * @param budgetBytes memory for the listing, if the entry is a directory
     * @param omits the paths below it that are not part of the tree
     */
    record Location(OpenDirectory parent, String name, String path, long budgetBytes, Predicate<String> omits) {
        Location(OpenDirectory parent, String name, String path, long budgetBytes) {
            this(parent, name, path, budgetBytes, _ -> false);
        }
    }

    /** Chooses the entries of a directory that are visited. */
    @FunctionalInterface
    interface Selection {
        /** Returns the next name, or null after the last. The directory is listed only if the listing is read. */
        @Nullable
        String next(SortedNames listing) throws IOException;
    }

    private TreeWalker() {}

    /** Visits the roots that exist. */
    static void visitRoots(SortedMap<String, Path> roots, Visitor visitor) throws IOException {
        visitRoots(roots, _ -> false, visitor);
    }

    /** Also leaves out some paths, each of which starts with the name of its tree. */
    static void visitRoots(SortedMap<String, Path> roots, Predicate<String> omits, Visitor visitor) throws IOException {
        for (Map.Entry<String, Path> root : roots.entrySet()) {
            Path path = root.getValue();
            int top = root.getKey().length() + 1;
            try (OpenDirectory parent = OpenDirectory.around(path)) {
                visit(
                        new Location(
                                parent,
                                String.valueOf(path.getFileName()),
                                root.getKey(),
                                SortedNames.BUDGET_BYTES,
                                below -> omits.test(below)
                                        || (below.indexOf('/', top) < 0
                                                && OwnDirectories.isIn(path, below.substring(top)))),
                        visitor);
            }
        }
    }

    /** Visits the entries of a directory; none if it is no longer a directory. */
    static void visitChildren(Location directory, Visitor visitor) throws IOException {
        visitChildren(directory, SortedNames::next, visitor);
    }

    static void visitChildren(Location directory, Selection selection, Visitor visitor) throws IOException {
        OpenDirectory opened;
        try {
            opened = directory.parent().openDirectory(directory.name());
        } catch (LinuxException e) {
            if (isReplaced(e)) {
                return;
            }
            throw e;
        }
        try (opened) {
            SortedNames names = new SortedNames(
                    opened, directory.budgetBytes(), name -> directory.omits().test(directory.path() + "/" + name));
            for (String name = selection.next(names); name != null; name = selection.next(names)) {
                visit(
                        new Location(
                                opened, name, directory.path() + "/" + name, names.remainingBytes(), directory.omits()),
                        visitor);
            }
        }
    }

    private static void visit(Location location, Visitor visitor) throws IOException {
        checkInterrupted();
        String path = location.path();
        if (path.length() > TreePaths.BYTES_MAX / 4 && TreePaths.encode(path).size() > TreePaths.BYTES_MAX) {
            throw new IOException("the path " + TreePaths.quote(path) + " is longer than " + TreePaths.BYTES_MAX
                    + " bytes; shorten or delete it");
        }
        try {
            FileStatus status = location.parent().find(location.name());
            if (status != null) {
                visitor.visit(location, status);
            }
        } catch (LinuxException e) {
            throw TreePaths.failure(path, e);
        }
    }

    /** Returns whether a call failed because its entry was deleted or replaced with one of another type. */
    static boolean isReplaced(LinuxException e) {
        return e.errno() == LinuxException.ENOENT
                || e.errno() == LinuxException.ENOTDIR
                || e.errno() == LinuxException.ELOOP
                || e.errno() == LinuxException.EINVAL;
    }

    static void checkInterrupted() throws InterruptedIOException {
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("the copy was cancelled");
        }
    }
}
