package io.skep.network.kernel;

import java.io.IOException;
import java.util.regex.Pattern;

/** The syntax and commands of {@code nft} that all of Skep's tables share. */
public final class Nftables {
    /** Matches the start of a chain, map or set in a table's text. Its group is a name such as {@code map ports}. */
    public static final Pattern PART = Pattern.compile("^\\s*((?:chain|map|set) \\S+) \\{", Pattern.MULTILINE);

    private Nftables() {}

    /**
     * Returns the commands that delete a table. They declare it first, so that they succeed even if it does not exist.
     *
     * @param table with its family, such as {@code ip skep_mesh}
     */
    public static String deletion(String table) {
        return "table " + table + "\ndelete table " + table + "\n";
    }

    /** Runs the commands as one atomic transaction. */
    public static void run(NetworkNamespace namespace, String commands) throws IOException {
        if (!commands.isEmpty()) {
            var _ = NamespaceCommands.run(namespace, commands, "nft", "-f", "-");
        }
    }
}
