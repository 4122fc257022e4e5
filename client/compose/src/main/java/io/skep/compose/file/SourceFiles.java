package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.apitypes.stack.StackFiles;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Builds and bounds the {@link StackFiles} that the cluster stores. */
public final class SourceFiles {
    public static final String TOO_LARGE = "the Compose files and variables exceed the limit of "
            + (StackFiles.BYTES_MAX >> 10) + " KiB, so the cluster does not store them; keep your own copy";

    /** What a file needs in JSON besides its path and content. */
    private static final int ENTRY_BYTES = 64;

    private SourceFiles() {}

    /** Returns a file with the usual mode of its kind. */
    public static StackFiles.File file(String path, StackFiles.Kind kind, byte[] content) {
        boolean secret = kind == StackFiles.Kind.VARIABLES || kind == StackFiles.Kind.SHELL;
        return new StackFiles.File(path, kind, secret ? 0600 : 0644, ByteString.copyFrom(content));
    }

    public static ComposeSource toSource(StackFiles.File file) {
        return new ComposeSource(file.path(), file.content().toByteArray());
    }

    /** Returns a path without redundant parts, and without a leading {@code ./}. */
    public static String normalized(String path) {
        return ProjectPaths.resolve(".", path).replaceFirst("^\\./", "");
    }

    /** Writes variables in the syntax of {@code .env}. */
    public static byte[] formatVariables(Map<String, String> variables) {
        StringBuilder text = new StringBuilder();
        variables.forEach((name, value) ->
                text.append(name).append('=').append(quoted(value)).append('\n'));
        return text.toString().getBytes(UTF_8);
    }

    private static String quoted(String value) {
        return value.matches("[\\w./:@,+-]*")
                ? value
                : '"'
                        + value.replaceAll("[\\\\\"$]", "\\\\$0")
                                .replace("\n", "\\n")
                                .replace("\r", "\\r")
                        + '"';
    }

    /** Omits the largest files of configs until the rest fits. If that is not enough, the result has no files. */
    public static StackFiles withinLimit(StackFiles project) {
        long bytes = project.contentBytes()
                + Stream.concat(project.files().stream().map(StackFiles.File::path), project.omitted().stream())
                        .mapToLong(path -> path.getBytes(UTF_8).length + ENTRY_BYTES)
                        .sum();
        Set<String> dropped = new TreeSet<>();
        for (StackFiles.File file : project.files().stream()
                .sorted(Comparator.comparingInt(each -> -each.content().size()))
                .toList()) {
            if (bytes > StackFiles.BYTES_MAX && file.kind() == StackFiles.Kind.OTHER) {
                dropped.add(file.path());
                bytes -= file.content().size();
            }
        }
        return bytes > StackFiles.BYTES_MAX ? project.withFiles(List.of(), List.of()) : without(project, dropped);
    }

    /** Returns a project in which these paths are omitted. */
    public static StackFiles without(StackFiles project, Set<String> paths) {
        return project.withFiles(
                project.files().stream()
                        .filter(file -> !paths.contains(file.path()))
                        .toList(),
                Stream.concat(project.omitted().stream(), paths.stream())
                        .distinct()
                        .sorted()
                        .toList());
    }
}
