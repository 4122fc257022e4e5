package io.skep.cli.engine;

import io.skep.cli.command.CommandContext;
import java.time.Instant;
import java.util.List;

/** Formats the fields that the responses of several command groups share. */
public final class ResponseText {
    private ResponseText() {}

    public static void printWarnings(CommandContext terminal, List<String> warnings) {
        warnings.forEach(warning -> terminal.err().println("WARNING: " + JsonFields.printable(warning)));
    }

    public static String describeSnapshot(String id, Instant time) {
        return "snapshot " + JsonFields.printable(id) + " of " + time;
    }
}
