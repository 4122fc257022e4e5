package io.skep.common.volume;

import io.skep.common.text.ShellWords;

/**
 * Advice on data that a release, a restore, a rollback or a failover has left behind. It can have writes that exist
 * nowhere else, and after a restore it is newer than the current data. So no message names the command that deletes it:
 * people paste such commands, and the dashboard makes buttons of them.
 */
public final class OldDataAdvice {
    /** Completes a sentence about the old data. */
    public static final String MAY_BE_NEWEST = "may have writes that no other copy has";

    public static final String DISPOSAL = "to give up those writes, see \"Old data\" in the manual";

    private OldDataAdvice() {}

    /** Returns the command that makes a node's copy the current one, which keeps the other as old data. */
    public static String adoptCommand(String volume, String node) {
        return "skep volume adopt " + ShellWords.quote(volume) + " --node " + ShellWords.quote(node);
    }

    /** Returns the sentence about a volume that keeps replaced data. */
    public static String keptIn(String volume) {
        String name = ShellWords.quote(volume);
        return "The replaced data is kept in volume " + volume + ". To get its files, run: skep volume export " + name
                + " DIRECTORY";
    }
}
