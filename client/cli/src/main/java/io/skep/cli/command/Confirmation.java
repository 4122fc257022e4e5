package io.skep.cli.command;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;

/** Asks before a step that cannot be undone. The commands that use it have the option {@code --yes}. */
public final class Confirmation {
    private Confirmation() {}

    /**
     * Reads the answer from standard input.
     *
     * @param otherwise what holds after any answer but yes, for the error
     */
    public static void require(CommandContext terminal, String otherwise) throws IOException {
        if (!ask(terminal)) {
            throw new IOException("not confirmed, and " + otherwise + "; in a script, use --yes");
        }
    }

    /** Returns whether the answer is yes. */
    public static boolean ask(CommandContext terminal) throws IOException {
        if (!terminal.isLocal()) {
            // The dashboard has asked, with the output of --dry-run.
            return true;
        }
        terminal.out().print("Continue? [y/N] ");
        terminal.out().flush();
        String answer = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
        return answer != null && answer.strip().matches("(?i)y(es)?");
    }
}
