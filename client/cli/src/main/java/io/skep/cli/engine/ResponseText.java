package io.skep.cli.engine;

import io.skep.cli.command.CommandContext;
import io.skep.common.JsonView;

/** Formats the fields that the responses of several command groups share. */
public final class ResponseText {
    private ResponseText() {}

    public static void printWarnings(CommandContext terminal, JsonView response) {
        JsonFields.texts(response, "Warnings").forEach(warning -> terminal.err().println("WARNING: " + warning));
    }

    public static String describeSnapshot(JsonView snapshot) {
        return "snapshot " + JsonFields.text(snapshot, "Snapshot") + " of " + JsonFields.text(snapshot, "Time");
    }
}
