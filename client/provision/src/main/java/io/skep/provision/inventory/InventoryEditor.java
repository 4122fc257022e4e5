package io.skep.provision.inventory;

import io.skep.common.text.TextDecoder;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.ssh.SshTarget;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Changes the hosts in {@code cluster.yaml}, and keeps its comments, indentation and line ends. It writes only a valid
 * file, atomically and in UTF-8.
 */
public final class InventoryEditor {
    private static final Pattern ROLE =
            Pattern.compile("(?im)^([^#\\n]*\\brole:\\s*)[\"']?(manager|worker|witness)[\"']?");

    private final String name;
    private final List<InventoryHost> hosts;
    private final List<String> lines;
    private final String lineEnd;
    private final int indent;

    /** The index of each host's first line. */
    private final List<Integer> starts;

    private InventoryEditor(String name, byte[] content) throws IOException {
        this.name = name;
        hosts = InventoryReader.read(name, content).hosts();
        String text = TextDecoder.decode(name, content);
        lines = new ArrayList<>(text.lines().toList());
        lineEnd = text.contains("\r\n") ? "\r\n" : "\n";
        YamlValue.Member key = Objects.requireNonNull(
                YamlReader.parse(name, content).asMapping("the file").members().get("hosts"));
        int first = key.position().line();
        while (first < lines.size() && isFiller(lines.get(first))) {
            first++;
        }
        if (first == lines.size() || !isItem(lines.get(first))) {
            throw key.position()
                    .error(
                            "failed to edit hosts, because it is written in brackets; list each host after a dash, or edit the file yourself");
        }
        indent = indentOf(lines.get(first));
        starts = IntStream.range(first, lines.size())
                .filter(i -> isItem(lines.get(i)) && indentOf(lines.get(i)) == indent)
                .limit(hosts.size())
                .boxed()
                .toList();
    }

    public static void add(Path file, List<InventoryHost> added) throws IOException {
        save(file, withHosts(file.toString(), Files.readAllBytes(file), added));
    }

    /** Returns what {@link #add} would write. Error messages call the file {@code name}. */
    public static byte[] withHosts(String name, byte[] content, List<InventoryHost> added) throws IOException {
        InventoryEditor editor = new InventoryEditor(name, content);
        String entries = added.stream().map(InventoryWriter::entry).collect(Collectors.joining());
        editor.entry(editor.hosts.size() - 1)
                .addAll(entries.indent(editor.indent).lines().toList());
        return editor.validContent();
    }

    /** Returns a file in which a host's entry, with its labels and settings, is that of another machine. */
    public static byte[] withMovedHost(
            String name, byte[] content, InventoryHost host, SshTarget target, String advertise) throws IOException {
        InventoryEditor editor = new InventoryEditor(name, content);
        Map<String, String> words = new LinkedHashMap<>();
        words.put(host.advertise(), advertise);
        words.put(host.name(), target.address());
        words.remove("");
        Pattern former = Pattern.compile("(?<![\\w.-])("
                + words.keySet().stream().map(Pattern::quote).collect(Collectors.joining("|")) + ")(?![\\w.-])");
        editor.entry(editor.indexOf(host))
                .replaceAll(line -> line.matches("\\s*advertise:.*")
                                && !host.advertise().isEmpty()
                        ? line.replace(host.advertise(), advertise)
                        : former.matcher(line).replaceAll(word -> Matcher.quoteReplacement(words.get(word.group()))));
        return editor.validContent();
    }

    /** Does nothing if the host is not listed. The last manager cannot be removed. */
    public static void remove(Path file, InventoryHost host) throws IOException {
        InventoryEditor editor = new InventoryEditor(file.toString(), Files.readAllBytes(file));
        int index = editor.indexOf(host);
        if (index >= 0) {
            editor.entry(index).clear();
            save(file, editor.validContent());
        }
    }

    public static void setRole(Path file, InventoryHost host, Role role) throws IOException {
        InventoryEditor editor = new InventoryEditor(file.toString(), Files.readAllBytes(file));
        int index = editor.indexOf(host);
        if (index >= 0) {
            List<String> entry = editor.entry(index);
            String edited = withRole(String.join("\n", entry), role);
            entry.clear();
            entry.addAll(edited.lines().toList());
        }
        if (index < 0 || editor.parse().hosts().get(index).role() != role) {
            throw new IOException(
                    "failed to edit " + file + "; list " + host.name() + " there with \"role: " + role.text() + "\"");
        }
        save(file, editor.validContent());
    }

    private static String withRole(String entry, Role role) {
        Matcher present = ROLE.matcher(entry);
        if (present.find()) {
            return present.replaceFirst("$1" + role.text());
        }
        String value = entry.replaceFirst("\\s*-\\s*(#.*\\s*)*", "");
        String dash = entry.substring(0, entry.length() - value.length());
        if (value.startsWith("{")) {
            return dash + "{role: " + role.text() + ", " + value.substring(1);
        }
        String margin = " ".repeat(dash.length() - dash.lastIndexOf('\n') - 1);
        return dash + (value.matches("(?s)\\S+:\\s.*") ? "" : "address: ") + value + "\n" + margin + "role: "
                + role.text();
    }

    private int indexOf(InventoryHost host) {
        return hosts.stream().map(InventoryHost::name).toList().indexOf(host.name());
    }

    /** Returns a modifiable view of a host's lines. */
    private List<String> entry(int index) {
        int end = starts.get(index) + 1;
        for (int i = end; i < lines.size(); i++) {
            String line = lines.get(i);
            if (!line.isBlank() && indentOf(line) > indent) {
                end = i + 1;
            } else if (!isFiller(line)) {
                break;
            }
        }
        return lines.subList(starts.get(index), end);
    }

    private byte[] content() {
        return (String.join(lineEnd, lines) + lineEnd).getBytes(StandardCharsets.UTF_8);
    }

    private Inventory parse() throws IOException {
        return InventoryReader.read(name, content());
    }

    private byte[] validContent() throws IOException {
        var _ = parse();
        return content();
    }

    private static void save(Path file, byte[] content) throws IOException {
        Path real = file.toRealPath();
        Path next = Files.createTempFile(real.resolveSibling(""), ".cluster", ".yaml");
        try {
            // The copy carries over the file's owner and mode.
            Files.copy(real, next, StandardCopyOption.COPY_ATTRIBUTES, StandardCopyOption.REPLACE_EXISTING);
            Files.write(next, content, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.SYNC);
            Files.move(next, real, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(next);
        }
    }

    private static boolean isItem(String line) {
        return line.strip().matches("-(\\s.*)?");
    }

    private static boolean isFiller(String line) {
        return line.isBlank() || line.strip().startsWith("#");
    }

    private static int indentOf(String line) {
        return line.length() - line.stripLeading().length();
    }
}
