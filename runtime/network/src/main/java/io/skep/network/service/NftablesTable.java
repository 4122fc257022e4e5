package io.skep.network.service;

import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Nftables;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An nftables table that is updated incrementally, in one atomic transaction for each change. The first update rewrites
 * any table that an earlier daemon left.
 *
 * <p>Not thread-safe.
 */
final class NftablesTable {
    private static final Logger LOG = LoggerFactory.getLogger(NftablesTable.class);

    /** What the kernel has. */
    sealed interface Applied {}

    private enum Unknown implements Applied {
        /** Possibly an earlier daemon's table, with traffic passing through it. */
        INHERITED,
        INVALID
    }

    /**
     * The variable part of a table.
     *
     * @param chains the rules of each chain
     * @param maps the elements of each map; set elements have an empty value
     */
    record Content(Map<String, List<String>> chains, Map<String, Map<String, String>> maps) implements Applied {
        Content() {
            this(new HashMap<>(), new HashMap<>());
        }

        void element(String map, String key, String value) {
            maps.computeIfAbsent(map, name -> new HashMap<>()).put(key, value);
        }
    }

    private interface ElementVisitor {
        void visit(String map, String key, String value);
    }

    private final NetworkNamespace namespace;
    private final String name;
    private final String base;

    private Applied applied = Unknown.INHERITED;

    /**
     * @param name with its family, such as {@code ip skep_mesh}
     * @param base the fixed part: base chains and empty maps
     */
    NftablesTable(NetworkNamespace namespace, String name, String base) {
        this.namespace = namespace;
        this.name = name;
        this.base = base;
    }

    void apply(Content wanted) throws IOException {
        Applied before = applied;
        // A failed transaction leaves the kernel unchanged, and the next update recreates the table.
        invalidate();
        if (before instanceof Content known) {
            Nftables.run(namespace, changes(known, wanted));
        } else if (before == Unknown.INVALID || !tryRewrite(wanted)) {
            write(namespace, wanted);
        }
        applied = wanted;
    }

    /** Recreates the table in any namespace. */
    void write(NetworkNamespace where, Content wanted) throws IOException {
        Nftables.run(where, Nftables.deletion(name) + definition(wanted));
    }

    /**
     * Rewrites an earlier daemon's table in place. If it were recreated, a packet that is passing the old rules would
     * find their maps empty. Returns false if there is no table, or if a definition in it conflicts with this one.
     */
    private boolean tryRewrite(Content wanted) {
        try {
            Set<String> kept = new HashSet<>(parts(base));
            wanted.chains().keySet().forEach(chain -> kept.add("chain " + chain));
            StringBuilder flushes = new StringBuilder();
            StringBuilder deletions = new StringBuilder();
            for (String part : parts(NamespaceCommands.run(namespace, "", "nft", "--terse", "list", "table " + name))) {
                String object = part.replace(" ", " " + name + " ") + "\n";
                flushes.append("flush ").append(object);
                if (!kept.contains(part)) {
                    deletions.append("delete ").append(object);
                }
            }
            Nftables.run(namespace, flushes.toString() + deletions + definition(wanted));
            return true;
        } catch (IOException e) {
            LOG.debug("creating nftables table {} from scratch: {}", name, e.getMessage());
            return false;
        }
    }

    /** Returns the chains, maps and sets in a table's text, such as {@code map ports}. */
    private static List<String> parts(String table) {
        return Nftables.PART.matcher(table).results().map(each -> each.group(1)).toList();
    }

    private String definition(Content wanted) {
        return "table " + name + " {\n" + base + "}\n" + changes(new Content(), wanted);
    }

    private String changes(Content known, Content wanted) {
        StringBuilder text = new StringBuilder();
        wanted.chains().forEach((chain, rules) -> {
            if (!known.chains().containsKey(chain)) {
                line(text, "add chain ", chain, "");
            }
        });
        differing(known, wanted, (map, key, value) -> line(text, "delete element ", map, " { " + key + " }"));
        wanted.chains().forEach((chain, rules) -> {
            List<String> old = known.chains().get(chain);
            if (!rules.equals(old)) {
                if (old != null) {
                    line(text, "flush chain ", chain, "");
                }
                rules.forEach(rule -> line(text, "add rule ", chain, " " + rule));
            }
        });
        differing(wanted, known, (map, key, value) -> {
            line(text, "add element ", map, " { " + key + (value.isEmpty() ? "" : " : " + value) + " }");
        });
        known.chains().keySet().stream()
                .filter(chain -> !wanted.chains().containsKey(chain))
                .forEach(chain -> line(text, "delete chain ", chain, ""));
        return text.toString();
    }

    /** Visits each element of one that the other lacks or has with another value. */
    private static void differing(Content one, Content other, ElementVisitor each) {
        one.maps()
                .forEach((map, elements) -> elements.forEach((key, value) -> {
                    if (!value.equals(other.maps().getOrDefault(map, Map.of()).get(key))) {
                        each.visit(map, key, value);
                    }
                }));
    }

    private void line(StringBuilder text, String command, String what, String rest) {
        text.append(command).append(name).append(' ').append(what).append(rest).append('\n');
    }

    /** Makes the next {@link #apply} recreate the table. */
    void invalidate() {
        applied = Unknown.INVALID;
    }

    void remove() throws IOException {
        invalidate();
        Nftables.run(namespace, Nftables.deletion(name));
    }
}
