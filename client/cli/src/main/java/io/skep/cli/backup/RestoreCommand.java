package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.RestoredParts;
import io.skep.apitypes.backup.RestoredSnapshot;
import io.skep.apitypes.backup.RestoredState;
import io.skep.apitypes.backup.StateBackupRoutes;
import io.skep.apitypes.backup.StateFetchRequest;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.registry.RegistryRestoreCommand;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.http.ApiRequest;
import io.skep.store.view.StackFileTree;
import io.skep.wire.BackupRepository;
import io.skep.wire.ClusterBackups;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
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
        byte[] content = file != null ? keys.decrypt(file, terminal) : fetch(Objects.requireNonNull(repository));
        StateBackup backup = BackupKeyOptions.naming(
                file != null ? file : "the repository", () -> StateBackup.decode(new ByteArrayInputStream(content)));
        rehearsal |= backup.cluster().getRehearsal();
        if (volumes) {
            requireVolumeBackups(backup);
        }
        if (volumes && !dryRun && isManagerOf(backup)) {
            requireSameMode();
            terminal.out().println("This node manages that cluster already, so its state stays as it is.");
            restoreImages(backup, repository);
        } else {
            // Before the state, whose tasks start at once. A node in a swarm is refused below.
            if (!dryRun
                    && backup.cluster().getBackups().getAppsCount() > 0
                    && daemon.api().get("/info").text("Swarm", "LocalNodeState").equals("inactive")) {
                restoreImages(backup, repository);
            }
            restoreState(backup, content, repository);
        }
        if (volumes && !dryRun) {
            String spareId = rehearsal ? daemon.api().get("/info").text("Swarm", "NodeID") : null;
            new LostNodeRestore(daemon, terminal, replacements, spareId, at).run(nodeTimeout);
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

    private boolean isManagerOf(StateBackup backup) throws IOException {
        return backup.cluster().getId().equals(daemon.api().get("/info").text("Swarm", "Cluster", "ID"));
    }

    /** A rehearsal has the real cluster's ID. */
    private void requireSameMode() throws IOException {
        if (daemon.api().call(BackupRoutes.STATUS.at()).rehearsal() != rehearsal) {
            throw new IOException(
                    rehearsal
                            ? "this node manages the real cluster; rehearse on a host that is in no swarm"
                            : "this node runs a rehearsal; add --rehearsal to continue it, or end it with \"skep swarm"
                                    + " leave --force\"");
        }
    }

    private JsonView upload(byte[] content, boolean preview) throws IOException {
        RestoredState.Query query = new RestoredState.Query(
                preview,
                rehearsal,
                at != null,
                advertiseAddress,
                listenAddress,
                dataPathAddress,
                Long.toString(workerTimeout.toSeconds()));
        return daemon.api()
                .upload(StateBackupRoutes.RESTORE.at().withQuery(query).uri(), content);
    }

    private void restoreState(StateBackup backup, byte[] content, @Nullable RepositoryAccess repository)
            throws IOException {
        // Skep 0.3 ignores the parameter, and would restore for real.
        if (rehearsal
                && !StateBackupRoutes.RESTORE
                        .response()
                        .read(upload(content, true))
                        .rehearsal()) {
            throw new IOException("this node's Skep is too old for --rehearsal; upgrade it first");
        }
        JsonView json = upload(content, dryRun);
        if (format.isJson()) {
            terminal.printJson(json);
            return;
        }
        RestoredState result = StateBackupRoutes.RESTORE.response().read(json);

        terminal.out().println("Backup of " + backup.origin());
        result.changes().stream()
                .map(JsonFields::printable)
                .forEach(line -> terminal.out().println("  " + line));
        ResponseText.printWarnings(terminal, result.warnings());
        if (at != null
                && !result.deploymentsPaused()
                && backup.state().followedStacks().size()
                                + backup.state().imageWatches().size()
                        > 0) {
            terminal.err()
                    .println("WARNING: this node's Skep is too old to pause deployments from git and image updates, so"
                            + " they install newer versions; upgrade it before a restore with --at");
        }
        terminal.out()
                .println(
                        dryRun
                                ? "Dry run: nothing was changed."
                                : "Restored. This node (" + printable(result.nodeId()) + ") is now the only manager"
                                        + (rehearsal ? " of a rehearsal." : "."));
        if (!dryRun) {
            finish(backup, repository);
        }
    }

    private byte[] fetch(RepositoryAccess repository) throws IOException {
        StateFetchRequest request = new StateFetchRequest(repository, clusterId, at == null ? "" : at.toString());
        byte[] encrypted = daemon.api()
                .download(ApiRequest.of(BackupRoutes.FETCH_STATE.at().withBody(request)));
        byte[] content = new AgeFile(encrypted)
                .decrypt(List.of(new AgePassphrase(repository.password(), AgePassphrase.WORK_FACTOR_DEFAULT)));
        if (content == null) {
            throw new IOException(
                    "this password opens the repository, but not the cluster state in it; use the one that"
                            + " \"skep backup configure\" had at the time of the backup");
        }
        return content;
    }

    private void restoreImages(StateBackup backup, @Nullable RepositoryAccess given) {
        ClusterBackups backups = backup.cluster().getBackups();
        List<RestoredParts.Image> images = backups.getAppsList().stream()
                .flatMap(app -> app.getImagesList().stream())
                .distinct()
                .map(image -> new RestoredParts.Image(image.getReference(), image.getDigest(), image.getTagged()))
                .toList();
        if (images.isEmpty()) {
            return;
        }
        RepositoryAccess repository =
                given != null ? given : access(backups.getSettings().getRepository());
        try {
            RestoredParts result = daemon.api()
                    .call(BackupRoutes.RESTORE_IMAGES
                            .at()
                            .withBody(new RestoredParts.ImageRequest(repository, images)));
            result.restored()
                    .forEach(image -> terminal.out()
                            .println("Restored image " + printable(UpdatedImages.shortName(image)) + "."));
            ResponseText.printWarnings(terminal, result.warnings());
        } catch (IOException e) {
            terminal.err()
                    .println("WARNING: the images that no registry has are not restored: " + printable(e.getMessage())
                            + "; run this command again with --volumes");
        }
    }

    private static RepositoryAccess access(BackupRepository stored) {
        return new RepositoryAccess(
                stored.getLocation(),
                stored.getPassword(),
                stored.getS3AccessKeyId(),
                stored.getS3SecretAccessKey(),
                stored.getS3Region(),
                stored.getSshPrivateKey(),
                stored.getSshKnownHosts());
    }

    private void restoreFiles(StateBackup backup) {
        if (StackFileTree.ofSpecs(backup.state()).isEmpty()) {
            return;
        }
        try {
            RestoredSnapshot response = daemon.api()
                    .call(BackupRoutes.RESTORE_SHIPPED_FILES
                            .at()
                            .withBody(new RestoredSnapshot.Request(
                                    backup.createdAt().toString())));
            terminal.out()
                    .println("Restored the shipped files from "
                            + ResponseText.describeSnapshot(response.snapshot(), response.time()) + ".");
            ResponseText.printWarnings(terminal, response.warnings());
        } catch (IOException e) {
            warnAboutFiles(backup, String.valueOf(e.getMessage()));
        }
    }

    private void warnAboutFiles(StateBackup backup, String cause) {
        Set<StackFileTree> trees = StackFileTree.required(backup.state());
        if (!trees.isEmpty()) {
            terminal.err()
                    .println("WARNING: the shipped files of " + StackFileTree.stacks(trees) + " are not restored: "
                            + cause + "; run \"skep stack deploy\" again to upload them");
        }
    }

    /**
     * Points the cluster at the repository, which may have moved or have new credentials, and loads the images and
     * files.
     */
    private void finish(StateBackup backup, @Nullable RepositoryAccess repository) throws IOException {
        if (!backup.cluster().getBackups().hasSettings()) {
            warnAboutFiles(backup, "a backup of the state does not contain them");
            return;
        }
        try {
            if (repository != null) {
                var _ = daemon.api().call(BackupRoutes.CONFIGURE.at().withBody(BackupConfiguration.of(repository)));
            }
            restoreFiles(backup);
            if (backup.state().registryImages().size() > 0) {
                RegistryRestoreCommand.restore(daemon, terminal, backup.createdAt());
            }
        } catch (IOException e) {
            throw new IOException(
                    "the cluster is restored, but it failed to use its repository; check \"skep backup configure\", then"
                            + " run \"skep registry restore\": " + e.getMessage(),
                    e);
        }
        if (backup.state().volumes().size() > 0 && !volumes) {
            terminal.out().println("Restore each volume of a lost node with: skep volume restore NAME --to NODE");
            terminal.out().println("To restore them all, run this command again with --volumes.");
        }
    }
}
