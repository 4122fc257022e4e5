package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Parses a .dockerignore file into an ordered list of patterns. Exceptions start with {@code !}. */
public final class IgnoreFile {
    private IgnoreFile() {}

    /**
     * Returns the patterns.
     *
     * @throws DockerfileException when one is in an unknown encoding, so that it would silently match nothing
     */
    public static List<String> patterns(String text) {
        List<String> patterns = new ArrayList<>();
        int number = 0;
        for (String line : text.split("\n", -1)) {
            number++;
            String pattern = line.strip();
            if (line.startsWith("#") || pattern.isEmpty()) {
                continue;
            }
            Optional<String> error = SourceText.encodingError(pattern);
            if (error.isPresent()) {
                throw new DockerfileException(
                        "failed to read .dockerignore: line " + number + ": " + error.get(), LineRange.NONE);
            }
            boolean exception = pattern.startsWith("!");
            String path = clean(exception ? pattern.substring(1).strip() : pattern);
            patterns.add(exception ? "!" + path : path);
        }
        return List.copyOf(patterns);
    }

    /** Normalizes a path: resolves {@code .} and {@code ..}, and removes repeated, leading and trailing slashes. */
    private static String clean(String path) {
        List<String> parts = new ArrayList<>();
        for (String part : path.split("/", -1)) {
            if (part.equals("..") && !parts.isEmpty() && !parts.getLast().equals("..")) {
                parts.removeLast();
            } else if (part.equals("..") && !path.startsWith("/")) {
                parts.add(part);
            } else if (!part.isEmpty() && !part.equals(".") && !part.equals("..")) {
                parts.add(part);
            }
        }
        return parts.isEmpty() ? "." : String.join("/", parts);
    }
}
