package io.skep.compose.file;

import java.util.function.BiConsumer;

/** Reports the keys that have no effect in a cluster, or are unsupported with any value. */
public final class KeyTreatments {
    private KeyTreatments() {}

    /** Passes the keys that have no effect to {@code notes}. */
    public static void report(ComposeNode node, Diagnostics diagnostics, BiConsumer<ComposeNode, String> notes) {
        switch (node.key.treatment) {
            case YES -> {
                node.items().forEach(item -> report(item, diagnostics, notes));
                node.members().values().forEach(member -> report(member, diagnostics, notes));
            }
            case NOTE -> {
                if (node.isSet()) {
                    notes.accept(node, "has no effect: " + node.key.text);
                }
            }
            case ERROR -> {
                if (node.isSet()) {
                    diagnostics.unsupported(node, node.key.text);
                }
            }
        }
    }
}
