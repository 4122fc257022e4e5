package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.protect.ProtectedApp;
import io.skep.cli.volume.PeriodicProgress;
import io.skep.common.text.ControlCharacters;
import io.skep.http.ApiClient;
import io.skep.provision.recover.RecoveryConsole;
import io.skep.provision.recover.RecoverySummary;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Prints the plan and the progress of {@code skep recover}. */
record RecoveryTerminal(CommandContext terminal) implements RecoveryConsole {
    void print(RecoverySummary summary) {
        List<String> lines = new ArrayList<>(summary.heading());
        if (!summary.table().isEmpty()) {
            lines.addAll(TextTable.lines(summary.table()));
            lines.add("");
        }
        lines.addAll(summary.notes());
        lines.forEach(line -> terminal.out().println(ControlCharacters.escape(line)));
    }

    @Override
    public void say(String line) {
        terminal.out().println(printable(line));
    }

    @Override
    public void detail(String line) {
        terminal.out().println("  " + printable(line));
    }

    @Override
    public void restored(String what, String snapshot, Instant time) {
        say("Restored " + what + " from " + ResponseText.describeSnapshot(snapshot, time) + ".");
    }

    @Override
    public void warn(String message) {
        terminal.warn(printable(message));
    }

    @Override
    public void failure(String app, String reason) {
        terminal.err().println("  " + printable(app + ": " + reason));
    }

    @Override
    public String ask(String question) throws IOException {
        return Confirmation.answer(terminal, question);
    }

    @Override
    public void awaitFailover(ApiClient api, String volume, String node) throws IOException, InterruptedException {
        new PeriodicProgress(terminal, () -> api).awaitTakeover(volume, node);
    }

    @Override
    public void awaitProject(ApiClient api, String project, String nodeId) throws IOException {
        ProtectedApp.awaitProject(terminal, api, project, nodeId);
    }
}
