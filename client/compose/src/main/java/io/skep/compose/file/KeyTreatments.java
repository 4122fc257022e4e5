package io.skep.compose.file;

/** Reports the keys that have no effect in a cluster, or are unsupported with any value. */
public final class KeyTreatments {
    private KeyTreatments() {}

    public static void report(ComposeNode node, Diagnostics diagnostics) {
        switch (node.key.treatment) {
            case YES -> {
                node.items().forEach(item -> report(item, diagnostics));
                node.members().values().forEach(member -> report(member, diagnostics));
            }
            case NOTE -> {
                if (node.isSet()) {
                    diagnostics.note(node, "has no effect: " + node.key.text);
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
