package io.skep.cli.backup;

import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.backup.file.StateBackup;
import io.skep.cli.cluster.RecoveryHost;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.http.ApiClient;
import io.skep.provision.recover.ClusterRecovery;
import io.skep.provision.recover.ExistingData;
import io.skep.provision.recover.RecoveryRequest;
import io.skep.provision.recover.RecoveryRequest.Replacement;
import io.skep.provision.recover.ReturningUsers;
import io.skep.provision.recover.StateDownload;
import io.skep.provision.recover.SurvivorPlan;
import io.skep.provision.recover.SurvivorRecovery;
import io.skep.provision.recover.SurvivorState;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code skep recover}: brings the apps of a dead server back, on a new machine or on a node that has survived. */
@Command(
        name = "recover",
        description = {
            "Bring the apps of a lost server back, on a new machine or on a node that has survived.",
            "On a new machine, it installs Skep, shows what the backup has, and restores the cluster and its apps with their"
                    + " directories, names, certificates and users.",
            "On a node of the cluster, it takes over as the only manager, and starts each app on its newest copy or backup."
                    + " A worker needs the password of skep app protect, or the repository.",
            "It waits until the apps answer, and is safe to repeat.",
            "With --host, --context or DOCKER_HOST, it uses that Skep instead of installing one."
        },
        footer = {
            "skep recover",
            "skep recover --node-is-off",
            "skep recover --repository sftp:backup@nas:/srv/skep --app photos --at 2026-03-01",
            "skep recover --repository /mnt/backup/skep --rehearsal",
            "skep recover --backup-file cluster.age --identity backup-key.txt --dry-run"
        },
        mixinStandardHelpOptions = true)
public final class RecoverCommand implements Callable<Integer> {
    private static final List<String> NEW_MACHINE_OPTIONS = List.of(
            "--at",
            "--replace",
            "--listen-addr",
            "--data-path-addr",
            "--wait-for-workers",
            "--wait-for-nodes",
            "--format");

    private final CommandContext raw;
    private final CommandContext terminal;
    private final RecoveryTerminal console;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = DaemonClient.forOneNode();

    @Mixin
    private RepositoryOptions repositoryOptions = new RepositoryOptions();

    @Mixin
    private BackupKeyOptions keys = new BackupKeyOptions();

    @Mixin
    private RecoveryHost host = new RecoveryHost();

    @Option(
            names = "--backup-file",
            paramLabel = "FILE",
            description = "Take the cluster state from this file instead of a repository")
    private @Nullable Path file;

    @Option(
            names = "--rehearsal",
            description =
                    "Try the backup on a spare machine while the real cluster runs: it only reads the repository, and has no"
                            + " floating address, notifications, automatic deployments, certificate orders, scheduled jobs or projects")
    private boolean rehearsal;

    @Option(
            names = "--app",
            paramLabel = "NAME",
            description = "Restore only this app (repeatable); other stacks wait for their data until a later run")
    private List<String> apps = new ArrayList<>();

    @Option(names = "--at", paramLabel = "TIME", converter = TimeConverter.class, description = TimeConverter.HELP)
    private @Nullable Instant at;

    @Option(names = "--cluster", paramLabel = "ID", description = "The cluster, if the repository holds several")
    private String clusterId = "";

    @Option(
            names = "--replace",
            paramLabel = "LOST[=NEW]",
            description =
                    "Give the apps of a lost node to this machine, or to the node NEW (repeatable). By default a node replaces"
                            + " the one with its name, and this machine otherwise the only manager")
    private List<String> replaced = new ArrayList<>();

    @Option(
            names = "--existing",
            paramLabel = "CHOICE",
            description =
                    "keep or replace the apps' data that a new node has; replaced data is kept as old data (default: ask)")
    private ExistingData.@Nullable Choice existing;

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
            names = "--wait-for-nodes",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description =
                    "How long to wait for the other new nodes to join (default: run the command again when they have)")
    private Duration nodeTimeout = Duration.ZERO;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            defaultValue = "5m",
            converter = DurationConverter.class,
            description = "How long the restored apps have to answer (default: ${DEFAULT-VALUE})")
    private Duration timeout = Duration.ZERO;

    @Option(
            names = "--dry-run",
            description = "Only show what would be brought back; that needs Skep, which is installed if it is missing")
    private boolean dryRun;

    @Option(names = "--node-is-off", description = "On a surviving node: confirm that the lost nodes are switched off")
    private boolean nodeIsOff;

    @Option(
            names = {"-y", "--yes"},
            description =
                    "Do not ask before installing and restoring, and keep all users; a takeover needs --node-is-off too")
    private boolean confirmed;

    /** Takes the unescaped streams, because the installation's progress moves the cursor. */
    public RecoverCommand(CommandContext raw) {
        this.raw = raw;
        this.terminal = raw.escaping();
        this.console = new RecoveryTerminal(terminal);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        format.requireDryRunForJson(dryRun);
        RecoveryRequest request = request();
        StateBackup saved = readFile();
        // A file or a rehearsal must never make a node of the real cluster take over.
        boolean mayTakeOver = saved == null && !rehearsal;
        boolean installed = !daemon.options().isEmpty()
                || (!host.isNamed()
                        && Stream.of("DOCKER_HOST", "DOCKER_CONTEXT")
                                .anyMatch(name -> !terminal.environment()
                                        .getOrDefault(name, "")
                                        .isEmpty()));
        if (installed) {
            if (!mayTakeOver || !takeOver(daemon.api(), null)) {
                recover(daemon.api(), request, saved, null);
            }
        } else {
            try (RecoveryHost.Session session = host.connect(format.isJson() ? raw.withOutputOnError() : raw)) {
                if (!mayTakeOver || !session.isMember() || !takeOver(session.api(), session)) {
                    recover(session.api(), request, saved, session);
                }
            }
        }
        return CommandLine.ExitCode.OK;
    }

    private RecoveryRequest request() {
        List<Replacement> replacements = new ArrayList<>();
        for (String each : replaced) {
            if (!each.matches("[^=]+(=[^=]+)?")) {
                throw new ParameterException(
                        spec.commandLine(), "invalid --replace " + each + ": expected LOST or LOST=NEW");
            }
            String[] names = each.split("=", 2);
            replacements.add(new Replacement(names[0], names.length == 1 ? null : names[1]));
        }
        return new RecoveryRequest(
                apps,
                replacements,
                at,
                rehearsal,
                new RecoveryRequest.Addresses(advertiseAddress, listenAddress, dataPathAddress),
                new RecoveryRequest.Timeouts(workerTimeout, nodeTimeout, timeout));
    }

    /** Returns null without {@code --backup-file}. */
    private @Nullable StateBackup readFile() throws IOException {
        if (file == null) {
            if (keys.isGiven()) {
                throw new IOException(
                        "--identity and --passphrase-file need --backup-file; for another password, use --password-file");
            }
            return null;
        } else if (repositoryOptions.isGiven()) {
            throw new IOException("name either a --backup-file or a --repository");
        } else if (at != null || !clusterId.isEmpty()) {
            throw new IOException("--at and --cluster need --repository");
        }
        // Rejects the credentials of a repository.
        var _ = repositoryOptions.read(terminal, false);
        return keys.read(file, terminal);
    }

    /** Returns false, and does nothing, unless the machine is a node that has survived. */
    private boolean takeOver(ApiClient api, RecoveryHost.@Nullable Session session)
            throws IOException, InterruptedException {
        SurvivorState survivor =
                SurvivorState.find(api, console, new SurvivorCredentials(terminal, repositoryOptions), () -> {
                    if (session != null) {
                        session.install(confirmed);
                    }
                });
        if (survivor == null) {
            return false;
        }
        SurvivorPlan plan = new SurvivorPlan(survivor.state(), survivor.nodeId(), survivor.status(), apps);
        if (plan.isPlainRestore(repositoryOptions.isGiven())) {
            return false;
        }
        for (String option : NEW_MACHINE_OPTIONS) {
            if (spec.commandLine().getParseResult().hasMatchedOption(option)) {
                throw new IOException(option + " is for a new machine; take over without it"
                        + (at == null ? "" : ", and then use \"skep app restore --at\" for an earlier backup"));
            }
        }
        plan.requirePossible();
        console.print(plan.summary());
        ReturningUsers users = new ReturningUsers(console, plan.backup());
        // Nothing is revoked without a manager's knowledge, unless another has replaced it.
        boolean outdated =
                !survivor.status().manager() || !survivor.status().replacement().isEmpty();
        if (outdated) {
            users.announce();
        }
        if (!dryRun) {
            // Otherwise an earlier run has moved everything.
            if (!survivor.status().quorum() || plan.movesData()) {
                confirmOff(JsonFields.printable(plan.lostNames()));
            }
            if (outdated && !confirmed) {
                users.ask();
            }
            new SurvivorRecovery(api, console, plan, survivor)
                    .run(advertiseAddress, users, new ExistingData(console, existing), timeout);
        }
        return true;
    }

    /** Silence proves nothing, so {@code --yes} alone is not enough. */
    private void confirmOff(String names) throws IOException {
        if (nodeIsOff) {
            if (!confirmed) {
                Confirmation.require(terminal, "nothing has changed");
            }
        } else if (!console.ask("A machine that is only cut off keeps running its apps. Switch off " + names
                        + ", and type \"off\": ")
                .equalsIgnoreCase("off")) {
            throw new IOException("not confirmed, and nothing has changed; switch off " + names
                    + ", and in a script use --node-is-off");
        }
    }

    /** @param saved null for the backup in the repository */
    private void recover(
            ApiClient api, RecoveryRequest request, @Nullable StateBackup saved, RecoveryHost.@Nullable Session session)
            throws IOException, InterruptedException {
        RepositoryAccess repository = saved == null ? repositoryOptions.ask(terminal) : null;
        if (session != null) {
            session.install(confirmed);
        }
        StateBackup backup = repository == null
                ? Objects.requireNonNull(saved)
                : StateDownload.fromRepository(api, repository, clusterId, at);
        ClusterRecovery recovery = new ClusterRecovery(api, console, request, backup, repository, session);
        if (format.isJson()) {
            terminal.printJson(recovery.dryRun().upload());
            return;
        }
        console.print(recovery.summary());
        if (dryRun) {
            recovery.dryRun().run();
            return;
        }

        if (recovery.check()) {
            recovery.resumeState();
        } else {
            ReturningUsers users = new ReturningUsers(console, backup);
            users.announce();
            if (!confirmed) {
                terminal.out().println(recovery.caution());
                Confirmation.require(terminal, "nothing was restored");
                users.ask();
            }
            recovery.restoreState();
            users.remove(api);
        }
        recovery.restoreApps(new ExistingData(console, existing));
    }
}
