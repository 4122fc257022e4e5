package io.skep.compose.file;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.regex.Pattern;

/** Paths in Compose files, which may use the syntax of a different operating system than the client's. */
public final class ProjectPaths {
    private static final Pattern ABSOLUTE = Pattern.compile("/|\\\\\\\\|[A-Za-z]:[\\\\/]");
    private static final Pattern REMOTE = Pattern.compile("[a-z][a-z0-9+-]+://|git@|github\\.com/");

    private ProjectPaths() {}

    public static boolean isAbsolute(String path) {
        return ABSOLUTE.matcher(path).lookingAt();
    }

    /** Whether it is a URL or a Git repository. */
    public static boolean isRemote(String path) {
        return REMOTE.matcher(path).lookingAt();
    }

    /** Resolves a path against a directory. A relative result starts with a dot and has no redundant parts. */
    public static String resolve(String directory, String path) {
        if (isAbsolute(path) || isRemote(path)) {
            return path;
        }
        if (isAbsolute(directory)) {
            return directory + "/" + path;
        }
        Deque<String> parts = new ArrayDeque<>();
        for (String part : (directory + "/" + path).split("[/\\\\]", -1)) {
            if (part.equals("..") && !parts.isEmpty() && !parts.getLast().equals("..")) {
                parts.removeLast();
            } else if (!part.isEmpty() && !part.equals(".")) {
                parts.add(part);
            }
        }
        if (parts.isEmpty() || !parts.getFirst().equals("..")) {
            parts.addFirst(".");
        }
        return String.join("/", parts);
    }
}
