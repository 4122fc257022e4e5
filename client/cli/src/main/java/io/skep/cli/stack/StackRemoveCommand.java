package io.skep.cli.stack;

import io.skep.apitypes.follow.FollowRoutes;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.stack.StoredSource;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.apitypes.volume.DataOperation;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.VolumePaths;
import io.skep.common.text.ByteSizes;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRemoval;
import io.skep.compose.deploy.StackVolumes;
import io.skep.compose.deploy.VolumeSetAside;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep stack rm}: removes stacks, and on request their volumes. */
@Command(
        name = "rm",
        description = {
            "Remove the services, secrets, configs and networks of stacks, and wait until their tasks have stopped.",
            "Volumes are kept, unless you add --volumes. To keep the history and images too, use skep compose down."
        },
        footer = {"skep stack rm shop", "skep stack rm shop --volumes"},
        mixinStandardHelpOptions = true)
final class StackRemoveCommand implements Callable<Integer>, MayLoseData {
    private static final Duration OPERATION_POLL_INTERVAL = Duration.ofSeconds(1);

    private final CommandContext terminal;
    private final StackOutput output;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            paramLabel = "NAME",
            arity = "0..*",
            description = "Name of a stack (default: the one that deploy takes from the files in this directory)")
    private List<String> names = new ArrayList<>();

    @Option(
            names = {"-v", "--volumes"},
            description = "List the volumes that the stacks have created, ask, and delete them; also after a removal."
                    + " Without NAME or an answer on a terminal, their data is kept for 7 days")
    private boolean withVolumes;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean confirmed;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Longest time to wait for a stack's tasks (default: 5m)")
    private Duration timeout = Duration.ofMinutes(5);

    @Option(names = "--dry-run", description = "Only list what it would remove")
    private boolean dryRun;

    StackRemoveCommand(CommandContext terminal) {
        this.terminal = terminal;
        this.output = new StackOutput(terminal);
    }

    @Override
    public List<DataLoss> losses() {
        return withVolumes ? List.of(DataLoss.of(DataLoss.Kind.DELETED, names)) : List.of();
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (names.stream().anyMatch(String::isBlank)) {
            throw new IOException("a stack name is empty; name one from skep stack ls");
        }
        // A script's list of names may have been empty by mistake.
        boolean keepsData = names.isEmpty() && (confirmed || !CommandContext.hasTerminal());
        if (names.isEmpty()) {
            names = List.of(StackTarget.ofDirectory(terminal, daemon));
        }
        try (StackApi api = new StackApi(daemon::connect)) {
            StackRemoval removal = new StackRemoval(api, terminal.clock(), output::print);
            if (withVolumes) {
                removeWithVolumes(api, removal, keepsData);
                return 0;
            }
            for (String name : names) {
                if (dryRun) {
                    preview(removal, name);
                    continue;
                }
                Set<String> volumes = removal.remove(name, timeout);
                output.print(
                        volumes.isEmpty()
                                ? "Volumes are kept; see skep volume ls"
                                : "Volumes are kept: " + String.join(", ", volumes)
                                        + "; to delete one with its data, run skep volume rm NAME; for all, add --volumes");
                StoredSource stored = api.source(name);
                if (stored != null && stored.project() != null) {
                    output.print(
                            "The Compose files stay as long as the data; to get them, run: skep stack fetch " + name);
                }
                reportRemoved(api, name);
            }
        }
        return 0;
    }

    private void preview(StackRemoval removal, String name) throws IOException {
        terminal.present(
                new CommandPlan.Removal(removal.preview(name)),
                plan -> plan.objects().stream()
                        .map(object -> JsonFields.printable("Would remove " + object.kind() + " " + object.name()))
                        .toList());
    }

    private void removeWithVolumes(StackApi api, StackRemoval removal, boolean keepsData)
            throws IOException, InterruptedException {
        StackVolumes volumes = StackVolumes.find(api, names);
        if (keepsData) {
            volumes.keepOldData();
        }
        Set<String> deployed = new LinkedHashSet<>();
        for (String name : names) {
            if (removal.exists(name)) {
                deployed.add(name);
            } else if (!volumes.hasData(name)) {
                throw StackRemoval.notFound(name);
            }
        }
        String deletion = "skep stack rm " + names.getFirst() + " --volumes";
        list(volumes, keepsData);
        if (dryRun) {
            for (String name : deployed) {
                preview(removal, name);
            }
            return;
        }
        if (!confirmed && !volumes.deleted().isEmpty()) {
            Confirmation.require(terminal, "nothing was changed");
        }
        awaitBackupsAndRuns(api, volumes);
        for (String name : deployed) {
            var _ = removal.remove(name, timeout);
            reportRemoved(api, name);
        }
        if (keepsData) {
            volumes.setAside(new VolumeSetAside(api, terminal.clock(), timeout, output::print));
            output.print("No stack was named, so no data was deleted. To delete it now, run: " + deletion);
        } else {
            volumes.delete(output::print);
        }
    }

    /** The daemon deletes no volume that is in use, but a dump and {@code skep run} also need the services. */
    private void awaitBackupsAndRuns(StackApi api, StackVolumes volumes) throws IOException, InterruptedException {
        List<String> deleted =
                volumes.deleted().stream().map(VolumeDetails::name).toList();
        AtomicReference<String> awaited = new AtomicReference<>("");
        var _ = PollLoop.every(OPERATION_POLL_INTERVAL).until(_ -> {
            String operation = api.call(StatusRoutes.STATUS.at()).operations().stream()
                    .filter(each -> (each.kind() == DataOperation.Kind.BACKUP
                                    || (each.kind() == DataOperation.Kind.RUN && !each.waiting()))
                            && each.data().stream().anyMatch(deleted::contains))
                    .map(DataOperation::description)
                    .findFirst()
                    .orElse("");
            String previous = awaited.getAndSet(operation);
            if (!operation.isEmpty() && !operation.equals(previous)) {
                terminal.err().println("Waiting for " + JsonFields.printable(operation) + ".");
                terminal.err().flush();
            }
            // Looks twice after a backup, because that of the next volume may follow.
            return operation.isEmpty() && previous.isEmpty() ? Optional.of(true) : Optional.empty();
        });
    }

    private void list(StackVolumes volumes, boolean keepsData) {
        terminal.report(new CommandPlan.VolumeRemoval(
                volumes.deleted().stream()
                        .map(volume -> new CommandPlan.VolumeRemoval.Volume(
                                volume.name(),
                                volume.copies(),
                                volume.lastBackup() == null
                                        ? null
                                        : volume.lastBackup().time()))
                        .toList(),
                volumes.kept(),
                keepsData));
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("VOLUME", "NODE", "STATUS", "SIZE", "LAST BACKUP", "PATH"));
        for (VolumeDetails volume : volumes.deleted()) {
            if (volume.copies().isEmpty()) {
                rows.add(row(volume, "", "", ""));
            }
            for (VolumeDetails.Copy copy : volume.copies()) {
                rows.add(row(
                        volume,
                        copy.node(),
                        JsonEnums.name(copy.status()),
                        copy.size() == null ? "" : ByteSizes.format(copy.size())));
            }
        }
        if (volumes.deleted().isEmpty()) {
            output.print("There is no volume to delete.");
        } else {
            output.print(
                    keepsData
                            ? "This removes these volumes, and keeps their data for 7 days as old data:"
                            : "This deletes these volumes, with the copies that safe updates have made of them:");
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        for (VolumeDetails volume : volumes.deleted()) {
            // A read-only path is in an unpinned volume, and has nothing that the project lacks.
            if (!volume.projectPath().isEmpty() && volume.kind() != VolumeDetails.Kind.LOCAL) {
                output.print(volume.name() + " has the data of " + volume.projectPath()
                        + ": what the app has written there is not in your directory, and is deleted"
                        + (keepsData ? " after 7 days" : "")
                        + ". To keep it, run instead: skep compose down --volumes");
            }
        }
        volumes.kept().forEach((name, reason) -> output.print(name + " is kept: " + reason));
        volumes.warnings().forEach(warning -> terminal.warn(JsonFields.printable(warning)));
    }

    private static List<String> row(VolumeDetails volume, String node, String status, String size) {
        String backup = volume.lastBackup() == null
                ? ""
                : volume.lastBackup().time().truncatedTo(ChronoUnit.SECONDS).toString();
        return Stream.of(volume.name(), node, status, size, backup, VolumePaths.describe(volume))
                .map(cell -> cell.isEmpty() ? "-" : JsonFields.printable(cell))
                .toList();
    }

    private void reportRemoved(StackApi api, String name) throws IOException {
        output.print("Stack " + name + " is removed.");
        if (api.find(FollowRoutes.INSPECT.at(name)) != null) {
            output.print(
                    "The next commit that changes it deploys it again, unless you run: skep stack unfollow " + name);
        }
    }
}
