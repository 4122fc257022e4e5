package io.skep.network.service;

import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/**
 * An nftables table that is updated incrementally, in one atomic transaction for each change. The first update replaces
 * any table that an earlier engine left.
 *
 * <p>Not thread-safe.
 */
final class NftablesTable {
    /**
     * The variable part of a table.
     *
     * @param chains the only rule of each chain
     * @param maps the elements of each map; set elements have an empty value
     */
    record Content(Map<String, String> chains, Map<String, Map<String, String>> maps) {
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
    private Content known = new Content();
    private boolean there;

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
        StringBuilder text = new StringBuilder();
        if (!there) {
            known = new Content();
            text.append("table ")
                    .append(name)
                    .append('\n')
                    .append("delete table ")
                    .append(name)
                    .append('\n');
            text.append("table ").append(name).append(" {\n").append(base).append("}\n");
        }
        String before = text.toString();
        wanted.chains().forEach((chain, rule) -> {
            if (!known.chains().containsKey(chain)) {
                line(text, "add chain ", chain, "");
            }
        });
        differing(known, wanted, (map, key, value) -> line(text, "delete element ", map, " { " + key + " }"));
        wanted.chains().forEach((chain, rule) -> {
            String old = known.chains().get(chain);
            if (!rule.equals(old)) {
                if (old != null) {
                    line(text, "flush chain ", chain, "");
                }
                line(text, "add rule ", chain, " " + rule);
            }
        });
        differing(wanted, known, (map, key, value) -> {
            line(text, "add element ", map, " { " + key + (value.isEmpty() ? "" : " : " + value) + " }");
        });
        known.chains().keySet().stream()
                .filter(chain -> !wanted.chains().containsKey(chain))
                .forEach(chain -> line(text, "delete chain ", chain, ""));
        if (there && text.length() == before.length()) {
            return;
        }
        // A failed transaction leaves the kernel unchanged, and the next update rewrites the whole table.
        there = false;
        var _ = NamespaceCommands.run(namespace, text.toString(), "nft", "-f", "-");
        there = true;
        known = wanted;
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

    /** Makes the next {@link #apply} write the whole table. */
    void invalidate() {
        there = false;
    }

    void remove() throws IOException {
        there = false;
        var _ = NamespaceCommands.run(namespace, "table " + name + "\ndelete table " + name + "\n", "nft", "-f", "-");
    }
}
