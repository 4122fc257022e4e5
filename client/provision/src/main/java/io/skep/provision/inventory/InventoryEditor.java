package io.skep.provision.inventory;

import io.skep.certs.TextDecoder;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/** Adds hosts to the text of {@code cluster.yaml}, and keeps its comments, indentation and line ends. */
public final class InventoryEditor {
    private InventoryEditor() {}

    /** Replaces the file atomically. */
    public static void add(Path file, List<InventoryHost> added) throws IOException {
        Path real = file.toRealPath();
        byte[] edited = withHosts(file.toString(), Files.readAllBytes(real), added);
        Path next = Files.createTempFile(real.resolveSibling(""), ".cluster", ".yaml");
        try {
            // The copy carries over the file's owner and mode.
            Files.copy(real, next, StandardCopyOption.COPY_ATTRIBUTES, StandardCopyOption.REPLACE_EXISTING);
            Files.write(next, edited, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.SYNC);
            Files.move(next, real, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(next);
        }
    }

    /** Returns the new content, which is valid and in UTF-8. Error messages call the file {@code name}. */
    public static byte[] withHosts(String name, byte[] content, List<InventoryHost> added) throws IOException {
        String text = TextDecoder.decode(content);
        List<String> lines = new ArrayList<>(text.lines().toList());
        YamlValue.Member hosts = Objects.requireNonNull(
                YamlReader.parse(name, content).asMapping("the file").members().get("hosts"));
        int first = hosts.position().line();
        while (first < lines.size() && isFiller(lines.get(first))) {
            first++;
        }
        String entries = added.stream().map(InventoryWriter::entry).collect(Collectors.joining());
        if (first == lines.size() || !lines.get(first).strip().matches("-(\\s.*)?")) {
            throw hosts.position()
                    .error("failed to add to hosts, because it is written in brackets; list each host after a dash, or"
                            + " add the host yourself and run skep cluster apply");
        }
        int indent = indentOf(lines.get(first));
        lines.addAll(end(lines, first, indent), entries.indent(indent).lines().toList());
        String lineEnd = text.contains("\r\n") ? "\r\n" : "\n";
        byte[] edited = (String.join(lineEnd, lines) + lineEnd).getBytes(StandardCharsets.UTF_8);
        var _ = InventoryReader.read(name, edited);
        return edited;
    }

    /** Returns the index after the list's last line. */
    private static int end(List<String> lines, int first, int indent) {
        int end = first;
        for (int i = first; i < lines.size(); i++) {
            String line = lines.get(i);
            if (!line.isBlank() && (indentOf(line) > indent || line.strip().matches("-(\\s.*)?"))) {
                end = i + 1;
            } else if (!isFiller(line)) {
                break;
            }
        }
        return end;
    }

    private static boolean isFiller(String line) {
        return line.isBlank() || line.strip().startsWith("#");
    }

    private static int indentOf(String line) {
        return line.length() - line.stripLeading().length();
    }
}
