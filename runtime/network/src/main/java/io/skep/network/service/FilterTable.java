package io.skep.network.service;

import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Programs;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/**
 * A table of nftables that is made what is wanted by changing what differs, all of it in one step of the kernel. The
 * first time it replaces whatever an earlier engine left.
 *
 * <p>Threads: one at a time.
 */
final class FilterTable {
    /**
     * What is in a table beside what is always there.
     *
     * @param chains the only rule of each
     * @param maps the elements of each; an element of a set has an empty value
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
     * @param base what is always there: base chains, maps without elements
     */
    FilterTable(NetworkNamespace namespace, String name, String base) {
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
        // When this fails the kernel has what it had; the next change makes all of it anew.
        there = false;
        var _ = Programs.run(namespace, text.toString(), "nft", "-f", "-");
        there = true;
        known = wanted;
    }

    /** Tells each element of one that the other has not, or has with another value. */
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
        var _ = Programs.run(namespace, "table " + name + "\ndelete table " + name + "\n", "nft", "-f", "-");
    }
}
