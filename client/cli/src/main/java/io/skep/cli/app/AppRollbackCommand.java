package io.skep.cli.app;

import io.skep.apitypes.app.AppRollback;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.volume.RestoredVolumeFile;
import io.skep.apitypes.volume.VolumeFileQuery;
import io.skep.apitypes.volume.VolumeFileRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.stack.StackUndo;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ControlCharacters;
import io.skep.compose.deploy.StackApi;
import io.skep.dashboard.report.CommandEvent.Step;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep app rollback}. */
@Command(
        name = "rollback",
        description = {
            "Return an app to just before its last update, with its images, data, settings and Compose files.",
            "It prints a plan and asks first. Later writes are kept as old data, and the rejected image stays away from this"
                    + " app until the registry has another.",
            "With PATH, it restores only that file or directory, and restarts nothing."
        },
        footer = {"skep app rollback photos", "skep app rollback photos --to 4", "skep app rollback photos --allow"},
        mixinStandardHelpOptions = true)
final class AppRollbackCommand implements Callable<Integer>, MayLoseData {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Parameters(index = "1", arity = "0..1", paramLabel = "PATH", description = AppRestoreCommand.PATH_HELP)
    private String path = "";

    @Option(names = "--to", paramLabel = "N", description = "An earlier point, as skep app history shows it")
    private @Nullable Long number;

    @Option(names = "--allow", description = "Roll nothing back, and allow the rejected images again")
    private boolean allow;

    @Option(names = "--dry-run", description = "Show the plan, and change nothing")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask")
    private boolean confirmed;

    AppRollbackCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public List<DataLoss> losses() {
        return allow ? List.of() : List.of(DataLoss.of(DataLoss.Kind.WRITES_SINCE_DEPLOYMENT, name));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (allow) {
            allow();
            return CommandLine.ExitCode.OK;
        }
        Optional<AppSummary> stack = NamedApp.stack(daemon.api(), name);
        if (stack.isPresent()) {
            rollBackStack(stack.get());
        } else {
            rollBackProject();
        }
        return CommandLine.ExitCode.OK;
    }

    private void allow() throws IOException {
        if (number != null || !path.isEmpty()) {
            throw new IOException("--allow takes only the app's name");
        }
        AppRollback allowed = send(new AppRollback.Request(name, null, "", true, dryRun));
        terminal.report(new CommandPlan.ProjectRollback(allowed));
        allowed.changes()
                .forEach(change -> say(
                        change.service() + (dryRun ? " would be allowed " : " may have ") + change.to() + " again."));
        say(
                allowed.changes().isEmpty()
                        ? name + " has no rejected image."
                        : "It gets that image with its next update.");
    }

    private void rollBackStack(AppSummary app) throws IOException, InterruptedException {
        try (StackApi api = new StackApi(daemon::connect)) {
            StackUndo undo =
                    new StackUndo(terminal, api, app.stack() ? name : StackLabels.SINGLE_SERVICE + name, number);
            if (!path.isEmpty()) {
                restorePath(app, undo.copy());
            } else if (undo.showPlan() && dialog().confirm()) {
                undo.run();
            }
        }
    }

    private void restorePath(AppSummary stack, String copy) throws IOException {
        StackVolumePath found = StackVolumePath.find(daemon.api(), stack, path)
                .orElseThrow(
                        () -> new IOException(path + " is not inside a volume or a writable host path of " + name));
        say(path + " returns to copy " + copy + ". The present one is kept as old data.");
        if (dialog().confirm()) {
            RestoredVolumeFile done = daemon.api()
                    .call(VolumeFileRoutes.RESTORE
                            .at(found.volume().name())
                            .withQuery(new VolumeFileQuery(found.inside(), copy, "")));
            say("Restored " + path + " as of " + done.time().truncatedTo(ChronoUnit.SECONDS) + ".");
            ResponseText.printOldData(terminal, done);
        }
    }

    private void rollBackProject() throws IOException {
        AppRollback plan = send(new AppRollback.Request(name, number, path, false, true));
        terminal.present(new CommandPlan.ProjectRollback(plan), this::lines);
        ResponseText.printWarnings(terminal, plan.outcome().warnings());
        if (!dialog().confirm(plan.outcome())) {
            return;
        }
        terminal.report(Step.status(List.of("returning to the restore point")));
        // By its number, because another update may have come since the plan.
        AppRollback done = send(new AppRollback.Request(name, plan.number(), path, false, false));
        say(
                path.isEmpty()
                        ? "Rolled " + name + " back to " + done.time() + "."
                        : "Restored " + path + " as of " + done.time() + ".");
        dialog().conclude(plan.outcome(), done.outcome(), "rolled back");
    }

    private List<String> lines(CommandPlan.ProjectRollback record) {
        AppRollback plan = record.rollback();
        List<String> lines = new ArrayList<>();
        if (!path.isEmpty()) {
            lines.add(String.join(", ", plan.data()) + " returns to " + plan.time()
                    + ". The present one is kept as old data.");
        } else {
            lines.add(name + " returns to just before its update of " + plan.time() + ", and restarts:");
            plan.changes()
                    .forEach(change ->
                            lines.add("  " + change.service() + ": back from " + change.to() + " to " + change.from()));
            plan.data().forEach(data -> lines.add("  restore " + data));
            if (!plan.outcome().existing().isEmpty()) {
                lines.add("This replaces " + String.join(", ", plan.outcome().existing()) + ".");
            }
            lines.add("What it has written since " + plan.time() + " is kept as old data.");
            plan.left().forEach(left -> lines.add("Does not go back: " + left + "."));
        }
        Stream.concat(plan.remarks().stream(), plan.outcome().notes().stream())
                .forEach(note -> lines.add("Note: " + note + "."));
        return lines.stream().map(ControlCharacters::escape).toList();
    }

    private AppRollback send(AppRollback.Request request) throws IOException {
        return daemon.api().call(AppRoutes.ROLL_BACK.at().withBody(request));
    }

    private RestoreDialog dialog() {
        return new RestoreDialog(terminal, name, dryRun, confirmed);
    }

    private void say(String line) {
        dialog().say(line);
    }
}
