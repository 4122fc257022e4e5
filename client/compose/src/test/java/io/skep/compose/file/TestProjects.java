package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Loads projects named app from memory. */
public final class TestProjects {
    private TestProjects() {}

    /** Loads {@code compose.yaml}, beside other files given as pairs of name and content. */
    public static ComposeProject load(String yaml, Diagnostics diagnostics, String... others) throws ComposeException {
        return load(yaml.getBytes(UTF_8), Set.of(), Set.of(), diagnostics, others);
    }

    public static ComposeProject load(
            byte[] yaml, Set<String> profiles, Set<String> ignored, Diagnostics diagnostics, String... others)
            throws ComposeException {
        Map<String, byte[]> files = new HashMap<>(Map.of("compose.yaml", yaml));
        for (int i = 0; i < others.length; i += 2) {
            files.put(others[i], others[i + 1].getBytes(UTF_8));
        }
        List<ComposeSource> sources = List.of(new ComposeSource("compose.yaml", yaml));
        return ComposeLoader.load(
                new ComposeInput("app", sources, new MemoryProjectFiles(files), List.of(), Map.of(), profiles, ignored),
                diagnostics);
    }
}
