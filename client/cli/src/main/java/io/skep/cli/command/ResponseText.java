package io.skep.cli.command;

import io.skep.cli.engine.JsonFields;
import java.util.Map;

/** Formats the fields that the responses of several command groups share. */
public final class ResponseText {
    private ResponseText() {}

    public static void printWarnings(CommandContext terminal, Map<?, ?> response) {
        JsonFields.texts(response, "Warnings").forEach(warning -> terminal.err().println("WARNING: " + warning));
    }

    public static String describeSnapshot(Map<?, ?> snapshot) {
        return "snapshot " + JsonFields.text(snapshot, "Snapshot") + " of " + JsonFields.text(snapshot, "Time");
    }
}
