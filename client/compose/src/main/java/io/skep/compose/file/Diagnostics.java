package io.skep.compose.file;

import io.skep.compose.file.Diagnostic.Severity;
import io.skep.yaml.YamlPosition;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Collects findings, so that one run reports all of them. It keeps the first {@value #COUNT_MAX} of each severity. */
public final class Diagnostics {
    private static final int COUNT_MAX = 500;
    private static final int TEXT_LENGTH_MAX = 1000;

    private final Map<Diagnostic, YamlPosition> found = new LinkedHashMap<>();
    private final Map<Severity, Integer> counts = new EnumMap<>(Severity.class);

    public void note(ComposeNode node, String message) {
        add(Severity.NOTE, node.position(), node.path(), message);
    }

    public void warning(ComposeNode node, String message) {
        add(Severity.WARNING, node.position(), node.path(), message);
    }

    /** Reports a key that prevents the deployment unless it is ignored. */
    public void unsupported(ComposeNode node, String message) {
        add(Severity.UNSUPPORTED, node.position(), node.path(), message);
    }

    public void error(ComposeNode node, String message) {
        add(Severity.ERROR, node.position(), node.path(), message);
    }

    void add(Severity severity, YamlPosition position, String key, String message) {
        Diagnostic diagnostic = new Diagnostic(severity, position.toString(), shortened(key), shortened(message));
        if (counts.getOrDefault(severity, 0) < COUNT_MAX && found.putIfAbsent(diagnostic, position) == null) {
            counts.merge(severity, 1, Integer::sum);
        }
    }

    /** Returns the notes, the warnings and then the errors, each by file and line. */
    public List<Diagnostic> all() {
        return found.entrySet().stream()
                .sorted(Comparator.<Map.Entry<Diagnostic, YamlPosition>, Integer>comparing(entry ->
                                entry.getKey().isError() ? 2 : entry.getKey().severity() == Severity.WARNING ? 1 : 0)
                        .thenComparing(entry -> entry.getValue().file())
                        .thenComparingInt(entry -> entry.getValue().line()))
                .map(Map.Entry::getKey)
                .toList();
    }

    public void requireNoErrors() throws ComposeException {
        if (found.keySet().stream().anyMatch(Diagnostic::isError)) {
            throw new ComposeException(all());
        }
    }

    private static String shortened(String text) {
        return text.length() <= TEXT_LENGTH_MAX ? text : text.substring(0, TEXT_LENGTH_MAX) + "...";
    }
}
