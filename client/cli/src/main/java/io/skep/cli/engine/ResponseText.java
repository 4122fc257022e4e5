package io.skep.cli.engine;

import io.skep.apitypes.volume.DataOperation;
import io.skep.apitypes.volume.RestoredVolumeFile;
import io.skep.cli.command.CommandContext;
import java.time.Instant;
import java.util.List;

/** Formats the fields that the responses of several command groups share. */
public final class ResponseText {
    private ResponseText() {}

    public static void printWarnings(CommandContext terminal, List<String> warnings) {
        warnings.forEach(warning -> terminal.warn(JsonFields.printable(warning)));
    }

    public static String describeSnapshot(String id, Instant time) {
        return "snapshot " + JsonFields.printable(id) + " of " + time;
    }

    /** Returns a line that says whether an operation runs, or what it waits for. */
    public static String describeOperation(DataOperation operation) {
        DataOperation.Blocker blocker = operation.waitsFor();
        return (operation.waiting() ? "Waiting    " : "Running    ")
                + JsonFields.printable(operation.description()
                        + (operation.automatic() ? " (automatic)" : "")
                        + (blocker == null ? "" : ", for " + blocker.description()));
    }

    /** Says where the former version of a restored path is. */
    public static void printOldData(CommandContext terminal, RestoredVolumeFile response) {
        String former = !response.keptVolume().isEmpty()
                ? "in volume " + response.keptVolume()
                : !response.keptHostPath().isEmpty()
                        ? response.keptHostPath() + " on node " + response.node()
                        : response.replaced();
        if (!former.isEmpty()) {
            terminal.out()
                    .println("The old data is " + JsonFields.printable(former)
                            + "; a process that has it open uses it until it restarts.");
        }
        printWarnings(terminal, response.warnings());
    }
}
