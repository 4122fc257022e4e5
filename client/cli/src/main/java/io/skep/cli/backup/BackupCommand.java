package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.apitypes.backup.StateBackupFiles;
import io.skep.apitypes.backup.StateBackupRoutes;
import io.skep.backup.file.BackupContents;
import io.skep.backup.file.StateBackup;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.Times;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep backup}: creates and reads backups. */
@Command(
        name = "backup",
        description = "Back up the apps, their hosts and the cluster state.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep backup create cluster.age",
        mixinStandardHelpOptions = true)
public final class BackupCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private BackupCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new BackupCommand())
                .addSubcommand(new BackupCreateCommand(terminal))
                .addSubcommand(new Verify(terminal))
                .addSubcommand(new ListBackups(terminal))
                .addSubcommand(new BackupConfigureCommand(terminal))
                .addSubcommand(new BackupRunCommand(terminal))
                .addSubcommand(new BackupCancelCommand(terminal))
                .addSubcommand(new BackupAcceptCommand(terminal))
                .addSubcommand(new BackupCheckCommand(terminal))
                .addSubcommand(new BackupStatusCommand(terminal))
                .addSubcommand(new BackupRuleCommand.Include(terminal))
                .addSubcommand(new BackupRuleCommand.Exclude(terminal))
                .addSubcommand(new BackupDrillCommand(terminal))
                .addSubcommand(new BackupSheetCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    private static Map<String, Object> json(StateBackup backup) {
        List<Map<String, Object>> objects = BackupContents.of(backup.state()).stream()
                .map(item -> JsonFields.object(
                        Map.entry("Kind", item.kind()), Map.entry("Name", item.name()), Map.entry("ID", item.id())))
                .toList();
        return JsonFields.object(
                Map.entry("ClusterID", backup.cluster().getId()),
                Map.entry("CreatedAt", backup.createdAt().toString()),
                Map.entry("ManagerID", backup.header().getManagerId()),
                Map.entry("WithoutQuorum", backup.header().getWithoutQuorum()),
                Map.entry("Objects", objects));
    }

    @Command(
            name = "verify",
            description = "Check that a backup file decrypts and is complete. Needs no daemon.",
            footer = "skep backup verify cluster.age --identity backup-key.txt",
            mixinStandardHelpOptions = true)
    private static final class Verify implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private BackupKeyOptions keys = new BackupKeyOptions();

        @Parameters(paramLabel = "FILE", description = "Backup file")
        private Path file = Path.of("");

        private Verify(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            StateBackup backup = keys.read(file, terminal);
            if (format.isJson()) {
                terminal.printJson(json(backup));
                return CommandLine.ExitCode.OK;
            }

            terminal.out().println(file + " is valid: " + backup.origin());
            terminal.out().println(BackupContents.counts(backup.state()));
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "ls",
            description = "List the objects in a backup file or, without FILE, the backups that a manager knows.",
            footer = {"skep backup ls", "skep backup ls cluster.age"},
            mixinStandardHelpOptions = true)
    private static final class ListBackups implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Mixin
        private BackupKeyOptions keys = new BackupKeyOptions();

        @Parameters(arity = "0..1", paramLabel = "FILE", description = "Backup file")
        private @Nullable Path file;

        @Mixin
        private RepositoryName name = new RepositoryName();

        @Option(
                names = "--expired",
                description = "Print only the IDs of the snapshots that retention does not keep, for restic forget")
        private boolean expired;

        private ListBackups(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            if (expired) {
                daemon.api()
                        .call(BackupRoutes.EXPIRED.at().withQuery(name.query()))
                        .snapshots()
                        .forEach(id -> terminal.out().println(printable(id)));
                return CommandLine.ExitCode.OK;
            } else if (file == null) {
                listBackups();
                return CommandLine.ExitCode.OK;
            }
            StateBackup backup = keys.read(file, terminal);
            if (format.isJson()) {
                terminal.printJson(json(backup));
                return CommandLine.ExitCode.OK;
            }

            terminal.out().println("Backup of " + backup.origin());
            terminal.out().println("KIND         NAME");
            for (BackupContents.Item item : BackupContents.of(backup.state())) {
                terminal.out().println("%-11s  %s".formatted(item.kind(), printable(item.name())));
            }
            return CommandLine.ExitCode.OK;
        }

        private void listBackups() throws IOException {
            if (format.isJson()) {
                Map<String, @Nullable Object> backups =
                        daemon.api().json(StateBackupRoutes.FILES.at()).fields();
                backups.putAll(daemon.api()
                        .json(BackupRoutes.SNAPSHOTS.at().withQuery(name.query()))
                        .fields());
                terminal.printJson(backups);
                return;
            }
            StateBackupFiles local = daemon.api().call(StateBackupRoutes.FILES.at());
            terminal.out().println("TIME                  FILE ON THIS MANAGER");
            for (StateBackupFiles.File each : local.files()) {
                terminal.out().println(Times.format(each.time()) + "  " + printable(each.path()));
            }
            List<BackupSnapshots.Snapshot> snapshots = daemon.api()
                    .call(BackupRoutes.SNAPSHOTS.at().withQuery(name.query()))
                    .snapshots();
            if (!snapshots.isEmpty()) {
                terminal.out().println();
                terminal.out().println("TIME                  SNAPSHOT  IN THE REPOSITORY");
            }
            for (BackupSnapshots.Snapshot each : snapshots.reversed()) {
                terminal.out()
                        .println(Times.format(each.time()) + "  " + printable(each.snapshot()) + "  "
                                + printable(each.tag()).replaceFirst("=", " ")
                                + (each.generation().isEmpty() ? "" : ", generation " + printable(each.generation()))
                                + (each.notes().isEmpty()
                                        ? ""
                                        : " (" + printable(String.join("; ", each.notes())) + ")"));
            }
        }
    }
}
