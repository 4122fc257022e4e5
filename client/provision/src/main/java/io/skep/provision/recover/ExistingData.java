package io.skep.provision.recover;

import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What {@code skep recover} does with data that a new node has already. It asks at most once. */
public final class ExistingData {
    /** The values of {@code --existing}. */
    public enum Choice {
        KEEP,
        REPLACE
    }

    private final RecoveryConsole console;
    private final Set<String> older = new HashSet<>();
    private @Nullable Choice choice;

    public ExistingData(RecoveryConsole console, @Nullable Choice choice) {
        this.console = console;
        this.choice = choice;
    }

    /** Notes that a record's live data was on a lost node, so that what a standby has in its place is older. */
    void knowAsOlder(VolumeRecord volume) {
        older.add(SurvivorPlan.isOfProject(volume) ? volume.getStack() : volume.getName());
    }

    /**
     * Returns whether these places keep their data.
     *
     * @param subject a volume's name, or {@code project:NAME}
     */
    boolean keeps(String subject, String node, List<String> places) throws IOException {
        if (choice == null && older.contains(subject)) {
            return false;
        }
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
