package io.skep.cli.backup;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.JsonFields;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What {@code skep recover} does with data that a new node has already. It asks at most once. */
final class ExistingData {
    /** The values of {@code --existing}. */
    enum Choice {
        KEEP,
        REPLACE
    }

    private final CommandContext terminal;
    private @Nullable Choice choice;

    ExistingData(CommandContext terminal, @Nullable Choice choice) {
        this.terminal = terminal;
        this.choice = choice;
    }

    /** Returns whether these places keep their data. */
    boolean keeps(String node, List<String> places) throws IOException {
        if (choice == null) {
            terminal.out()
                    .println(JsonFields.printable("Node " + node + " already has " + String.join(", ", places)
                            + ", which may be newer than the backup."));
            String answer = Confirmation.answer(
                    terminal, "Keep all such data, or replace it and keep it as old data? [keep/replace] ");
            if (!answer.matches("(?i)k(eep)?|r(eplace)?")) {
                throw new IOException("node " + node + " already has " + String.join(", ", places)
                        + "; choose with --existing keep or --existing replace");
            }
            choice = answer.matches("(?i)k.*") ? Choice.KEEP : Choice.REPLACE;
        }
        return choice == Choice.KEEP;
    }
}
