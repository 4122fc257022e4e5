package io.skep.cli.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.volume.VolumeTasks;
import io.skep.dashboard.report.CommandEvent.Step;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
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
            "With PATH, it restores only that file or directory, and restarts nothing.",
            "It prints a plan and asks first. The data and files that it replaces are kept as NAME.replaced-TIME."
        },
        footer = {
            "skep app restore photos",
            "skep app restore photos uploads/2026",
            "skep app restore photos --at 36h --dry-run"
        },
        mixinStandardHelpOptions = true)
final class AppRestoreCommand implements Callable<Integer>, MayLoseData {
    static final String PATH_HELP =
            "A path in the app's directory, on its host or in one of its containers, or VOLUME/PATH";

    private final CommandContext terminal;
    private final ToIntFunction<List<String>> skep;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Parameters(index = "1", arity = "0..1", paramLabel = "PATH", description = PATH_HELP)
    private String path = "";

    @Option(names = "--from", paramLabel = "NAME", description = "One of several repositories (default: the first)")
    private String repository = "";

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

    AppRestoreCommand(CommandContext terminal, ToIntFunction<List<String>> skep) {
        this.skep = skep;
        this.terminal = terminal;
    }

    @Override
    public List<DataLoss> losses() {
        return List.of(DataLoss.of(DataLoss.Kind.WRITES_SINCE_BACKUP, name));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (release) {
            if (dryRun || at != null || !(node + path + repository).isEmpty()) {
                throw new IOException("--release takes only the project's name");
            }
            daemon.disableFailover();
            daemon.api().call(BackupRoutes.RELEASE_HOLD.at(name));
            terminal.out().println("Released " + name + ". Check its data, and start it with Docker Compose.");
            return CommandLine.ExitCode.OK;
        }
        if (!path.isEmpty()) {
            return restorePath();
        }
        AppRestoreReport plan = send(at == null ? "" : at.toString(), true);
        print(plan);
        if (!dialog().confirm(plan.outcome())) {
            return CommandLine.ExitCode.OK;
        }

        terminal.report(Step.status(List.of("restoring the data, images and settings")));
        // A backup that ends meanwhile may have the damage that is to be repaired.
        AppRestoreReport done = send(plan.time().toString(), false);
        say("Restored " + done.app() + " from " + ResponseText.describeSnapshot(done.snapshot(), done.time()) + ".");
        dialog().conclude(plan.outcome(), done.outcome(), "restored");
        if (done.node().isEmpty()
                && NamedApp.find(daemon.api(), done.app()) instanceof NamedApp.OfServices(AppSummary app)) {
            VolumeTasks.await(terminal, daemon, List.of(), app.services());
        }
        return CommandLine.ExitCode.OK;
    }

    private int restorePath() throws IOException {
        Optional<List<String>> inVolume = repository.isEmpty() ? inPinnedVolume() : Optional.empty();
        if (inVolume.isPresent()) {
            say("This restores " + path + " of " + name + " from a backup, and keeps the present one as old data.");
            return !dialog().confirm()
                    ? CommandLine.ExitCode.OK
                    : skep.applyAsInt(Stream.of(
                                    List.of("volume", "restore"),
                                    daemon.options(),
                                    at == null ? List.<String>of() : List.of("--at=" + at),
                                    inVolume.get())
                            .flatMap(List::stream)
                            .toList());
        }
        AppRestoreReport plan = send(at == null ? "" : at.toString(), true);
        terminal.report(new CommandPlan.AppRestore(plan));
        String source = ResponseText.describeSnapshot(plan.snapshot(), plan.time());
        say(String.join(", ", plan.data()) + " returns to " + source + ". The present one is kept as old data.");
        ResponseText.printWarnings(terminal, plan.outcome().warnings());
        if (dialog().confirm()) {
            AppRestoreReport done = send(plan.time().toString(), false);
            say("Restored " + path + " from " + source + ".");
            done.outcome().notes().forEach(dialog()::noteResult);
        }
        return CommandLine.ExitCode.OK;
    }

    /** Returns the arguments of {@code skep volume restore} for a path in a stack's volume that has its own backups. */
    private Optional<List<String>> inPinnedVolume() throws IOException {
        Optional<AppSummary> stack = NamedApp.stack(daemon.api(), name);
        return stack.isEmpty()
                ? Optional.empty()
                : StackVolumePath.find(daemon.api(), stack.get(), path)
                        .filter(found -> found.volume().lastBackup() != null)
                        .map(found -> List.of(
                                "--path=" + found.inside(), "--", found.volume().name()));
    }

    private AppRestoreReport send(String time, boolean preview) throws IOException {
        return daemon.api()
                .call(BackupRoutes.RESTORE_APP
                        .at()
                        .withQuery(new BackupOverview.Query(repository))
                        .withBody(new AppRestoreReport.Request(name, time, node, path, false, false, preview)));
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

    private RestoreDialog dialog() {
        return new RestoreDialog(terminal, name, dryRun, confirmed);
    }

    private void say(String line) {
        dialog().say(line);
    }
}
