package io.skep.engine.file;

import io.skep.linux.FileNames;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;

/**
 * Resolves symbolic links under a root one component at a time, where the kernel cannot: for paths that do not exist
 * yet, and in layers that are not mounted.
 */
public final class SymlinkResolver {
    private static final int LINKS_MAX = 40;

    private SymlinkResolver() {}

    /** Returns the target of a symbolic link, or empty for any other path. The parent directories contain no links. */
    @FunctionalInterface
    interface Reader {
        Optional<String> target(String path) throws IOException;
    }

    /** Resolves a path that need not exist. The tree must not change concurrently. */
    public static Path resolve(Path root, String path) throws IOException {
        return root.resolve(FileNames.path(resolve(each -> target(root.resolve(FileNames.path(each))), path)));
    }

    static Optional<String> target(Path file) throws IOException {
        return Files.isSymbolicLink(file)
                ? Optional.of(FileNames.decode(Files.readSymbolicLink(file)))
                : Optional.empty();
    }

    /** Returns the resolved path, without a leading slash. */
    static String resolve(Reader links, String path) throws IOException {
        Deque<String> left = new ArrayDeque<>(List.of(ConfinedRoot.clean(path).split("/", -1)));
        String real = "";
        int followed = 0;
        while (!left.isEmpty()) {
            String next = ConfinedRoot.clean(real + "/" + left.pop());
            Optional<String> target = next.isEmpty() ? Optional.empty() : links.target(next);
            if (target.isEmpty()) {
                real = next;
                continue;
            }
            if (++followed > LINKS_MAX) {
                throw new IOException(path + ": too many levels of symbolic links");
            }
            List.of(target.get().split("/", -1)).reversed().forEach(left::push);
            real = target.get().startsWith("/") ? "" : real;
        }
        return real;
    }
}
