package io.skep.dashboard;

import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Loads the dashboard's static files from the class path. */
final class StaticFiles {
    private static final Pattern NAME = Pattern.compile("([a-z]+/)?[a-z][a-z-]*\\.(html|css|js|svg)");
    private static final Map<String, String> TYPES = Map.of(
            "html", "text/html; charset=utf-8",
            "css", "text/css; charset=utf-8",
            "js", "text/javascript; charset=utf-8",
            "svg", "image/svg+xml");

    private StaticFiles() {}

    /** Returns a file's content, or null if there is none of that name. */
    static byte @Nullable [] find(String name) throws IOException {
        if (!NAME.matcher(name).matches()) {
            return null;
        }
        try (InputStream file = StaticFiles.class.getResourceAsStream("page/" + name)) {
            return file == null ? null : file.readAllBytes();
        }
    }

    static String type(String name) {
        return TYPES.getOrDefault(name.substring(name.lastIndexOf('.') + 1), "text/plain");
    }
}
