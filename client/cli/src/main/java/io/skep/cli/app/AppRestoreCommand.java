package io.skep.cli.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.volume.VolumeTasks;
import io.skep.common.text.ControlCharacters;
import io.skep.dashboard.report.CommandEvent.Step;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep app restore}. */
@Command(
        name = "restore",
        description = {
            "Return an app to a backup, with its data, images, settings and project files.",
            "It prints a plan and asks first. The data and files that it replaces are kept as NAME.replaced-TIME."
        },
        footer = {"skep app restore photos", "skep app restore photos --at 36h --dry-run"},
        mixinStandardHelpOptions = true)
final class AppRestoreCommand implements Callable<Integer>, MayLoseData {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Option(names = "--at", paramLabel = "TIME", converter = TimeConverter.class, description = TimeConverter.HELP)
    private @Nullable Instant at;

    @Option(names = "--to", paramLabel = "NODE", description = "The node that gets a project whose own node is lost")
    private String node = "";

    @Option(names = "--dry-run", description = "Show the plan, and change nothing")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask")
    private boolean confirmed;

    @Option(
            names = "--release",
            description =
                    "On a project's node: let its containers start on the data as it is there, after a failed restore, or although it has moved")
    private boolean release;

    AppRestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public List<DataLoss> losses() {
        return List.of(DataLoss.of(DataLoss.Kind.WRITES_SINCE_BACKUP, name));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (release) {
            if (dryRun || at != null || !node.isEmpty()) {
                throw new IOException("--release takes only the project's name");
            }
            daemon.disableFailover();
            daemon.api().call(BackupRoutes.RELEASE_HOLD.at(name));
            terminal.out().println("Released " + name + ". Check its data, and start it with Docker Compose.");
            return CommandLine.ExitCode.OK;
        }
        AppRestoreReport plan = send(at == null ? "" : at.toString(), true);
        print(plan);
        if (!plan.outcome().missing().isEmpty()) {
            throw new IOException("nothing was changed, because " + name + " needs "
                    + String.join("; and ", plan.outcome().missing()));
        } else if (dryRun) {
            return CommandLine.ExitCode.OK;
        } else if (!confirmed) {
            Confirmation.require(terminal, "nothing was changed");
        }

        terminal.report(Step.status(List.of("restoring the data, images and settings")));
        // A backup that ends meanwhile may have the damage that is to be repaired.
        AppRestoreReport done = send(plan.time().toString(), false);
        say("Restored " + done.app() + " from " + ResponseText.describeSnapshot(done.snapshot(), done.time()) + ".");
        done.outcome().notes().stream()
                .filter(note -> !plan.outcome().notes().contains(note))
                .forEach(note -> say("Note: " + note + "."));
        ResponseText.printWarnings(
                terminal,
                done.outcome().warnings().stream()
                        .filter(warning -> !plan.outcome().warnings().contains(warning))
                        .toList());
        if (!done.outcome().silent().isEmpty()) {
            throw new IOException("it is restored, but "
                    + String.join(", and ", done.outcome().silent()) + "; see: skep why " + name);
        }
        if (done.node().isEmpty()
                && NamedApp.find(daemon.api(), done.app()) instanceof NamedApp.OfServices(AppSummary app)) {
            VolumeTasks.await(terminal, daemon, List.of(), app.services());
        }
        return CommandLine.ExitCode.OK;
    }

    private AppRestoreReport send(String time, boolean preview) throws IOException {
        return daemon.api()
                .call(BackupRoutes.RESTORE_APP
                        .at()
                        .withBody(new AppRestoreReport.Request(name, time, node, false, false, preview)));
    }

    private void print(AppRestoreReport plan) {
        terminal.report(new CommandPlan.AppRestore(plan));
        say(plan.app() + (plan.node().isEmpty() ? "" : " on node " + plan.node()) + " returns to "
                + ResponseText.describeSnapshot(plan.snapshot(), plan.time()) + ", and restarts:");
        plan.images().forEach(image -> say("  run image " + image));
        plan.data().forEach(data -> say("  restore " + data));
        if (!plan.outcome().existing().isEmpty()) {
            say("This replaces " + String.join(", ", plan.outcome().existing())
                    + ". Data and files are kept as old data.");
        }
        plan.outcome().notes().forEach(note -> say("Note: " + note + "."));
        ResponseText.printWarnings(terminal, plan.outcome().warnings());
    }

    private void say(String line) {
        terminal.out().println(ControlCharacters.escape(line));
        terminal.out().flush();
    }
}
