package io.skep.cli.app;

import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.ResponseText;
import io.skep.common.text.ControlCharacters;
import io.skep.dashboard.report.CommandEvent;
import java.io.IOException;

/** What a restore and a rollback ask before they change an app, and what they say afterwards. */
record RestoreDialog(CommandContext terminal, String app, boolean dryRun, boolean confirmed) {
    void say(String line) {
        terminal.out().println(ControlCharacters.escape(line));
        terminal.out().flush();
    }

    void noteResult(String note) {
        terminal.report(new CommandEvent.Note(note));
        say("Note: " + note + ".");
    }

    /** Returns whether to go on after the plan. */
    boolean confirm() throws IOException {
        if (!dryRun && !confirmed) {
            Confirmation.require(terminal, "nothing was changed");
        }
        return !dryRun;
    }

    /** Like {@link #confirm()}, and fails first if the node lacks something that the app needs. */
    boolean confirm(AppRestoreReport.Outcome plan) throws IOException {
        if (!plan.missing().isEmpty()) {
            throw new IOException(
                    "nothing was changed, because " + app + " needs " + String.join("; and ", plan.missing()));
        }
        return confirm();
    }

    /**
     * Prints what the plan has not said, and fails if the app does not answer.
     *
     * @param result such as "restored"
     */
    void conclude(AppRestoreReport.Outcome plan, AppRestoreReport.Outcome done, String result) throws IOException {
        done.notes().stream().filter(note -> !plan.notes().contains(note)).forEach(this::noteResult);
        ResponseText.printWarnings(
                terminal,
                done.warnings().stream()
                        .filter(warning -> !plan.warnings().contains(warning))
                        .toList());
        if (!done.silent().isEmpty()) {
            throw new IOException(
                    "it is " + result + ", but " + String.join(", and ", done.silent()) + "; see: skep why " + app);
        }
    }
}
