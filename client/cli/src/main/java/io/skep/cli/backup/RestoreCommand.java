package io.skep.cli.backup;

import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.RestoredState;
import io.skep.backup.file.StateBackup;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep backup restore}: makes a node the first manager of a cluster that is restored from a backup. */
@Command(
        name = "restore",
        description = "Restore a cluster from a backup, with this node as its only manager.",
        footer = {
            "skep backup restore cluster.age --advertise-addr 192.168.1.11 --dry-run",
            "skep backup restore --repository /mnt/backup/skep --volumes",
            "skep backup restore --repository /mnt/backup/skep --volumes --rehearsal"
        },
        mixinStandardHelpOptions = true)
public final class RestoreCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = DaemonClient.forOneNode();

    @Mixin
    private BackupKeyOptions keys = new BackupKeyOptions();

    @Mixin
    private RepositoryOptions repositoryOptions = new RepositoryOptions();

    @Parameters(arity = "0..1", paramLabel = "FILE", description = "Backup file, unless you name a --repository")
    private @Nullable Path file;

    @Option(names = "--at", paramLabel = "TIME", converter = TimeConverter.class, description = TimeConverter.HELP)
    private @Nullable Instant at;

    @Option(names = "--cluster", paramLabel = "ID", description = "The cluster, if the repository holds several")
    private String clusterId = "";

    @Option(names = "--dry-run", description = "List what would change, and change nothing")
    private boolean dryRun;

    @Option(
            names = "--rehearsal",
            description = "Test the backup while the real cluster runs: without its nodes, floating address,"
                    + " notifications, automatic deployments, certificate orders, scheduled jobs and backups")
    private boolean rehearsal;

    @Option(names = "--advertise-addr", paramLabel = "ADDRESS", description = "As for skep swarm init")
    private String advertiseAddress = "";

    @Option(names = "--listen-addr", paramLabel = "ADDRESS", description = "As for skep swarm init")
    private String listenAddress = "";

    @Option(names = "--data-path-addr", paramLabel = "ADDRESS", description = "As for skep swarm init")
    private String dataPathAddress = "";

    @Option(
            names = "--wait-for-workers",
            paramLabel = "DURATION",
            defaultValue = "10m",
            converter = DurationConverter.class,
            description = "How long surviving workers have to reconnect before their tasks are rescheduled;"
                    + " 0 if none survived (default: ${DEFAULT-VALUE})")
    private Duration workerTimeout = Duration.ZERO;

    @Option(
            names = "--volumes",
            description =
                    "Also give the labels, project directories and volumes of each lost node to the new node with its host name, once that has joined; run it again to continue")
    private boolean volumes;

    @Option(
            names = "--replace",
            paramLabel = "LOST=NEW",
            description = "With --volumes: the node that replaces a lost one of another name")
    private Map<String, String> replacements = new LinkedHashMap<>();

    @Option(
            names = "--wait-for-nodes",
            paramLabel = "DURATION",
            defaultValue = "30m",
            converter = DurationConverter.class,
            description = "With --volumes: how long the new nodes have to join (default: ${DEFAULT-VALUE})")
    private Duration nodeTimeout = Duration.ZERO;

    public RestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        format.requireDryRunForJson(dryRun);
        RepositoryAccess repository = repositoryOptions.read(terminal, false);
        if ((file == null) == (repository == null)) {
            throw new IOException("name either a backup file or a --repository");
        }
        if (file != null && (at != null || !clusterId.isEmpty())) {
            throw new IOException("--at and --cluster need --repository");
        }
        if (!replacements.isEmpty() && !volumes) {
            throw new IOException("--replace needs --volumes");
        }
        byte[] content = file != null
                ? keys.decrypt(file, terminal)
                : StateDownload.fromRepository(daemon.api(), Objects.requireNonNull(repository), clusterId, at);
        StateBackup backup = BackupKeyOptions.naming(
                file != null ? file : "the repository", () -> StateBackup.decode(new ByteArrayInputStream(content)));
        rehearsal |= backup.cluster().getRehearsal();
        if (volumes) {
            requireVolumeBackups(backup);
        }
        RestoredState.Query query = new RestoredState.Query(
                dryRun,
                rehearsal,
                at != null,
                advertiseAddress,
                listenAddress,
                dataPathAddress,
                Long.toString(workerTimeout.toSeconds()));
        ClusterRestore restore = new ClusterRestore(daemon.api(), terminal, query, backup, repository);
        if (volumes && !dryRun && restore.isManager()) {
            terminal.out().println("This node manages that cluster already, so its state stays as it is.");
            restore.resume();
        } else if (format.isJson()) {
            terminal.printJson(restore.preview(content));
        } else {
            restore.run(content, true);
            if (!dryRun
                    && !volumes
                    && backup.cluster().getBackups().hasSettings()
                    && backup.state().volumes().size() > 0) {
                terminal.out().println("Restore each volume of a lost node with: skep volume restore NAME --to NODE");
                terminal.out().println("To restore them all, run this command again with --volumes.");
            }
            if (!dryRun && backup.cluster().getBackups().getProjectsCount() > 0 && !rehearsal) {
                terminal.out().println("Restore each project of a lost node with: skep app restore NAME --to NODE");
            }
        }
        if (volumes && !dryRun) {
            String spareId = rehearsal ? daemon.api().get("/info").text("Swarm", "NodeID") : null;
            new LostNodeRestore(daemon.api(), terminal, replacements, spareId, at).run(nodeTimeout);
        }
        return CommandLine.ExitCode.OK;
    }

    private void requireVolumeBackups(StateBackup backup) throws IOException {
        if (!backup.cluster().getBackups().hasSettings()) {
            throw new IOException(
                    "the cluster had no backup repository, so it has no volumes to restore; omit --volumes");
        }
        for (String lost : replacements.keySet()) {
            if (backup.state().nodes().values().stream()
                    .noneMatch(node -> node.getId().equals(lost)
                            || node.getDescription().getHostname().equals(lost))) {
                throw new IOException(
                        "the backup has no node " + lost + " to replace; --dry-run without --replace lists its nodes");
            }
        }
    }
}
