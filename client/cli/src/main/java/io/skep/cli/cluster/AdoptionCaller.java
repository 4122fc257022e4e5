package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.provision.adopt.ComposeHostsAdoption;
import io.skep.provision.host.HostConnector;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;

/** The questions during the adoption of Compose hosts, and the {@code apply} that ends it. */
record AdoptionCaller(
        CommandContext terminal,
        ClusterOptions options,
        ClusterPlanOptions planOptions,
        HostConnector connector,
        ClusterProgress progress,
        boolean confirmed)
        implements ComposeHostsAdoption.Caller {
    @Override
    public void confirm() throws IOException {
        progress.finish();
        if (!confirmed) {
            Confirmation.require(terminal, "nothing was changed");
        }
    }

    @Override
    public boolean wantsUndo() {
        progress.finish();
        if (confirmed || !CommandContext.hasTerminal()) {
            return true;
        }
        terminal.out().print("Undo the adoption and return to Docker? [Y/n] ");
        terminal.out().flush();
        try {
            String answer = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
            return answer == null || !answer.strip().matches("(?i)no?");
        } catch (IOException _) {
            // The terminal has hung up.
            return true;
        }
    }

    @Override
    public void apply() throws IOException {
        new ClusterApplyOptions(planOptions, confirmed).run(terminal, options, connector, progress, false);
        progress.finish();
    }
}
