package io.skep.provision.recover;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What {@code skep recover} does with data that a new node has already. It asks at most once. */
public final class ExistingData {
    /** The values of {@code --existing}. */
    public enum Choice {
        KEEP,
        REPLACE
    }

    private final RecoveryConsole console;
    private @Nullable Choice choice;

    public ExistingData(RecoveryConsole console, @Nullable Choice choice) {
        this.console = console;
        this.choice = choice;
    }

    /** Returns whether these places keep their data. */
    boolean keeps(String node, List<String> places) throws IOException {
        if (choice == null) {
            console.say("Node " + node + " already has " + String.join(", ", places)
                    + ", which may be newer than the backup.");
            String answer = console.ask("Keep all such data, or replace it and keep it as old data? [keep/replace] ");
            if (!answer.matches("(?i)k(eep)?|r(eplace)?")) {
                throw new IOException("node " + node + " already has " + String.join(", ", places)
                        + "; choose with --existing keep or --existing replace");
            }
            choice = answer.matches("(?i)k.*") ? Choice.KEEP : Choice.REPLACE;
        }
        return choice == Choice.KEEP;
    }
}
