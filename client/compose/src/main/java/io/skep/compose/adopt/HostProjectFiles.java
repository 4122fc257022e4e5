package io.skep.compose.adopt;

import io.skep.compose.file.ComposeSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;

/**
 * Reads a project's files as root, each at most once. It lists no directory. A failure of the connection is an
 * {@link UncheckedIOException}, so that nobody takes it for a missing file.
 */
final class HostProjectFiles extends RemoteProjectFiles {
    private static final String STATUS = """
            if [ -d "$FILE" ]; then echo DIRECTORY 0 0
            elif [ -f "$FILE" ]; then stat -L -c 'FILE %s %a' "$FILE"
            elif [ -e "$FILE" ]; then echo OTHER 0 0
            else echo MISSING 0 0
            fi
            """;

    private record Status(Kind kind, long size, int mode) {}

    private final ProjectShell shell;
    private final Map<String, Status> statuses = new HashMap<>();
    private final Map<String, String> contents = new HashMap<>();

    HostProjectFiles(ProjectShell shell, String directory) {
        super(directory);
        this.shell = shell;
    }

    @Override
    public Kind kind(String path) {
        return (mode(path) & 0100) != 0 ? Kind.EXECUTABLE : status(path).kind();
    }

    @Override
    public long size(String path) {
        return status(path).size();
    }

    @Override
    public int mode(String path) {
        return status(path).mode();
    }

    @Override
    public byte[] read(String path) throws IOException {
        if (!kind(path).isFile()) {
            throw new IOException(describe(path) + (kind(path) == Kind.MISSING ? " does not exist" : " is not a file"));
        }
        return contents.computeIfAbsent(
                        absolute(path), file -> run("head -c " + (ComposeSource.BYTES_MAX + 1) + " \"$FILE\"\n", file))
                .getBytes(StandardCharsets.ISO_8859_1);
    }

    /** Returns the home directory of the project's owner, which is what {@code ~} most likely meant. */
    String home() {
        String home = run("getent passwd \"$(stat -L -c %u \"$FILE\")\" | cut -d: -f6\n", absolute("."))
                .strip();
        return home.isEmpty()
                ? "/root"
                : new String(home.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    private Status status(String path) {
        return statuses.computeIfAbsent(absolute(path), file -> {
            String[] words = run(STATUS, file).strip().split(" ", -1);
            return new Status(Kind.valueOf(words[0]), Long.parseLong(words[1]), Integer.parseInt(words[2], 8) & 0777);
        });
    }

    private String run(String script, String file) {
        try {
            return shell.run(script, Map.of("FILE", file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
