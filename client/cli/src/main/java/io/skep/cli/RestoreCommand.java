package io.skep.cli;

import io.netty.handler.codec.http.QueryStringEncoder;
import io.skep.backup.age.AgeFile;
import io.skep.backup.age.AgePassphrase;
import io.skep.backup.state.StateBackup;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep restore}: makes a node the first manager of a cluster that is restored from a backup. */
@Command(
        name = "restore",
        description = "Restore a cluster from a backup, with this node as its only manager.",
        mixinStandardHelpOptions = true)
final class RestoreCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient engine = new DaemonClient();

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

    @Option(names = "--advertise-addr", paramLabel = "ADDRESS", description = "As for docker swarm init")
    private String advertiseAddress = "";

    @Option(names = "--listen-addr", paramLabel = "ADDRESS", description = "As for docker swarm init")
    private String listenAddress = "";

    @Option(names = "--data-path-addr", paramLabel = "ADDRESS", description = "As for docker swarm init")
    private String dataPathAddress = "";

    @Option(
            names = "--wait-for-workers",
            paramLabel = "DURATION",
            defaultValue = "10m",
            converter = DurationConverter.class,
            description = "How long surviving workers have to reconnect before their tasks are rescheduled;"
                    + " 0 if none survived (default: ${DEFAULT-VALUE})")
    private Duration workerTimeout = Duration.ZERO;

    RestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Map<String, String> repository = repositoryOptions.read(terminal, false);
        if ((file == null) == (repository == null)) {
            throw new IOException("name either a backup file or a --repository");
        }
        if (file != null && (at != null || !clusterId.isEmpty())) {
            throw new IOException("--at and --cluster need --repository");
        }
        byte[] content = file != null ? keys.decrypt(file, terminal) : fetch(Objects.requireNonNull(repository));
        StateBackup backup = BackupKeyOptions.naming(
                file != null ? file : "the repository", () -> StateBackup.decode(new ByteArrayInputStream(content)));
        QueryStringEncoder request = new QueryStringEncoder("/skep/restore");
        request.addParam("dryRun", Boolean.toString(dryRun));
        request.addParam("advertiseAddr", advertiseAddress);
        request.addParam("listenAddr", listenAddress);
        request.addParam("dataPathAddr", dataPathAddress);
        request.addParam("waitSeconds", Long.toString(workerTimeout.toSeconds()));
        Map<?, ?> result = engine.upload(request.toString(), content);
        terminal.out().println("Backup of " + backup.origin());
        JsonFields.texts(result, "Changes").forEach(line -> terminal.out().println("  " + line));
        VolumeCommand.printWarnings(terminal, result);
        terminal.out()
                .println(
                        dryRun
                                ? "Dry run: nothing was changed."
                                : "Restored. This node (" + JsonFields.text(result, "NodeID")
                                        + ") is now the only manager.");
        if (!dryRun) {
            finish(backup, repository);
        }
        return CommandLine.ExitCode.OK;
    }

    private byte[] fetch(Map<String, String> repository) throws IOException {
        byte[] encrypted = engine.download(
                BackupCommand.PATH + "/fetch",
                Map.of("Repository", repository, "Cluster", clusterId, "At", at == null ? "" : at.toString()));
        String password = Objects.requireNonNull(repository.get(RepositoryOptions.PASSWORD));
        byte[] content =
                new AgeFile(encrypted).decrypt(List.of(new AgePassphrase(password, AgePassphrase.WORK_FACTOR_DEFAULT)));
        if (content == null) {
            throw new IOException(
                    "this password opens the repository, but not the cluster state in it; use the one that"
                            + " \"skep backup configure\" had at the time of the backup");
        }
        return content;
    }

    /** Points the cluster at the repository, which may have moved or have new credentials, and loads the registry. */
    private void finish(StateBackup backup, @Nullable Map<String, String> repository) throws IOException {
        if (!backup.cluster().getBackups().hasSettings()) {
            return;
        }
        try {
            if (repository != null) {
                var _ = engine.post(BackupCommand.PATH, Map.of("Repository", repository));
            }
            if (backup.state().registryImages().size() > 0) {
                RegistryRestoreCommand.restore(engine, terminal, backup.createdAt());
            }
        } catch (IOException e) {
            throw new IOException(
                    "the cluster is restored, but it failed to use its repository; check \"skep backup configure\", then"
                            + " run \"skep registry restore\": " + e.getMessage(),
                    e);
        }
        if (backup.state().volumes().size() > 0) {
            terminal.out().println("Restore each volume of a lost node with: skep volume restore NAME --to NODE");
        }
    }
}
