package io.skep.network.kernel;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Compares nftables tables with their desired content. The owner of a table writes it again into a scratch network
 * namespace, so that both versions are listed in the same normalized form.
 *
 * <p>Not thread-safe.
 */
public final class NftablesComparison implements AutoCloseable {
    /** The most differences reported per table, to keep the output readable. */
    private static final int REPORTED_MAX = 5;

    private static final String ELEMENTS = "elements = { ";

    /** Matches a round-robin rule. The comparison ignores which target comes first. */
    private static final Pattern ROUND_ROBIN = Pattern.compile("numgen inc mod \\d+ map \\{ (.*) }");

    private static final Pattern ROUND_ROBIN_ENTRY = Pattern.compile("\\d+ : (.*)");

    private final Path file;
    private final NetworkDiff differences;
    private @Nullable NetworkNamespace scratch;

    /** @param file the mount point of the scratch namespace, which is deleted on close */
    public NftablesComparison(Path file, NetworkDiff differences) {
        this.file = file;
        this.differences = differences;
    }

    public NetworkDiff differences() {
        return differences;
    }

    /** Writes or deletes a table, regardless of its current state. */
    public interface Writer {
        void write(NetworkNamespace namespace) throws IOException;
    }

    /**
     * Reports the differences in a table.
     *
     * @param table with its family, such as {@code ip skep_mesh}
     */
    public void compare(String where, NetworkNamespace namespace, String table, Writer writer) throws IOException {
        if (!differences.includesRuleset()) {
            return;
        }
        if (scratch == null) {
            // A killed process may have left it mounted.
            NetworkNamespace.delete(file);
            scratch = NetworkNamespace.create(file);
        }
        writer.write(scratch);
        Map<String, List<String>> wanted = read(scratch, table);
        Map<String, List<String>> there = read(namespace, table);
        if (wanted.equals(there)) {
            return;
        }
        String suffix = " (nftables, table " + table + ")";
        if (there.isEmpty() || wanted.isEmpty()) {
            differences.addRulesetDifference(
                    where, (there.isEmpty() ? "all rules are missing" : "stale rules are present") + suffix);
            return;
        }
        List<String> found = new ArrayList<>();
        Set<String> parts = new LinkedHashSet<>(wanted.keySet());
        parts.addAll(there.keySet());
        for (String part : parts) {
            compare(part, wanted.get(part), there.get(part), found);
        }
        found.stream().limit(REPORTED_MAX).forEach(each -> differences.addRulesetDifference(where, each + suffix));
        if (found.size() > REPORTED_MAX) {
            differences.addRulesetDifference(
                    where, "and " + (found.size() - REPORTED_MAX) + " more differences" + suffix);
        }
    }

    private static void compare(
            String part, @Nullable List<String> wanted, @Nullable List<String> there, List<String> found) {
        if (wanted == null || there == null) {
            found.add(wanted == null ? "unexpected " + part : part + " is missing");
            return;
        }
        List<String> missing = without(wanted, there);
        List<String> more = without(there, wanted);
        missing.forEach(each -> found.add("\"" + each + "\" is missing from " + part));
        more.forEach(each -> found.add("unexpected \"" + each + "\" in " + part));
        if (missing.isEmpty() && more.isEmpty() && !wanted.equals(there)) {
            found.add("the rules of " + part + " are out of order");
        }
    }

    private static List<String> without(List<String> some, List<String> others) {
        List<String> rest = new ArrayList<>(some);
        others.forEach(rest::remove);
        return rest;
    }

    /** Whether a table exists, even an empty one. */
    public static boolean hasTable(NetworkNamespace namespace, String table) throws IOException {
        return NamespaceCommands.run(namespace, "", "nft", "list", "tables")
                .lines()
                .anyMatch(("table " + table)::equals);
    }

    /** Returns the lines of each chain, map and set; none when there is no such table. */
    private static Map<String, List<String>> read(NetworkNamespace namespace, String table) throws IOException {
        if (!hasTable(namespace, table)) {
            return Map.of();
        }
        Map<String, List<String>> parts = new LinkedHashMap<>();
        List<String> lines = new ArrayList<>();
        parts.put("table", lines);
        StringBuilder elements = new StringBuilder();
        for (String each : NamespaceCommands.run(namespace, "", "nft", "list", "table " + table)
                .lines()
                .skip(1)
                .toList()) {
            String line = each.strip();
            Matcher part = Nftables.PART.matcher(line);
            if (part.matches()) {
                lines = new ArrayList<>();
                parts.put(part.group(1), lines);
            } else if (!elements.isEmpty() || line.startsWith(ELEMENTS)) {
                elements.append(elements.isEmpty() ? line.substring(ELEMENTS.length()) : " " + line);
                if (line.endsWith("}")) {
                    String all = elements.substring(0, elements.length() - 1).strip();
                    lines.addAll(Arrays.stream(all.split(", ", -1)).sorted().toList());
                    elements.setLength(0);
                }
            } else if (!line.isEmpty() && !line.equals("}")) {
                lines.add(normalizeRoundRobin(line));
            }
        }
        return parts;
    }

    private static String normalizeRoundRobin(String rule) {
        Matcher matcher = ROUND_ROBIN.matcher(rule);
        if (!matcher.find()) {
            return rule;
        }
        List<String> targets = Arrays.stream(matcher.group(1).split(", ", -1))
                .map(each -> ROUND_ROBIN_ENTRY.matcher(each).replaceFirst("$1"))
                .sorted()
                .toList();
        return rule.substring(0, matcher.start()) + "one of " + String.join(", ", targets)
                + rule.substring(matcher.end());
    }

    @Override
    public void close() throws IOException {
        if (scratch != null) {
            NetworkNamespace.delete(file);
            scratch = null;
        }
    }
}
