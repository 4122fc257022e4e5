package io.skep.cli.cluster;

import io.skep.certs.CredentialException;
import io.skep.certs.swarm.UnlockKey;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.SecretInput;
import io.skep.provision.adopt.Adoption;
import io.skep.provision.adopt.AdoptionHosts;
import io.skep.provision.adopt.AdoptionUndo;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep cluster adopt}. */
@Command(
        name = "adopt",
        description = {
            "Take over a running Docker swarm: replace Docker with Skep on its managers, one at a time.",
            "Workers keep Docker, and their containers do not restart. Run it again to finish an interrupted run."
        },
        footer = "skep cluster adopt oak elm ash --dry-run",
        mixinStandardHelpOptions = true)
final class ClusterAdoptCommand implements Callable<Integer> {
    private static final String UNLOCK_VARIABLE = "SKEP_UNLOCK_KEY";

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Parameters(
            paramLabel = "MANAGER",
            description = "All managers of the swarm, as [USER@]HOST[:PORT] (default: those in the cluster file)")
    private List<String> managers = new ArrayList<>();

    @Option(names = "--dry-run", description = "List what cannot be taken over, and stop")
    private boolean dryRun;

    @Option(names = "--undo", description = "Return to Docker, with the swarm and the managers' volumes as they were")
    private boolean undo;

    @Option(
            names = "--unlock-key-file",
            paramLabel = "FILE",
            description = "The unlock key of an autolocked swarm (default: $" + UNLOCK_VARIABLE + ")")
    private @Nullable Path unlockKeyFile;

    @Option(
            names = "--package",
            paramLabel = "PATH",
            description = "A package from bin/package, or a directory of them (repeatable; default: as for apply)")
    private List<Path> packages = new ArrayList<>();

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "How long a node may take to connect, and its tasks to start (default: 3m)")
    private Duration timeout = Duration.ofMinutes(3);

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean confirmed;

    ClusterAdoptCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        format.requireDryRunForJson(dryRun);
        List<SshTarget> targets = targets();
        String unlockKey = unlockKey();
        ClusterProgress progress = new ClusterProgress(format.isJson() ? terminal.withOutputOnError() : terminal);
        AdoptionReport report = new AdoptionReport(progress);
        AdoptionHosts.Confirmation confirmation = () -> {
            progress.finish();
            confirm();
        };
        try (SshClient ssh = options.ssh();
                AdoptionHosts hosts = new AdoptionHosts(targets, options.connector(ssh, terminal), unlockKey, report)) {
            if (undo) {
                new AdoptionUndo(hosts, timeout).run(dryRun, confirmation);
            } else {
                new Adoption(hosts, ClusterPlanOptions.supply(terminal, packages, options.file(), progress), timeout)
                        .run(dryRun, confirmation);
            }
        } finally {
            // Blockers end the check with an exception.
            if (format.isJson()) {
                terminal.escaping().printJson(report.json());
            }
        }
        return CommandLine.ExitCode.OK;
    }

    private List<SshTarget> targets() throws IOException {
        if (!managers.isEmpty()) {
            try {
                return managers.stream().map(SshTarget::parse).distinct().toList();
            } catch (IllegalArgumentException e) {
                throw new IOException(e.getMessage(), e);
            }
        }
        if (Files.notExists(options.file())) {
            throw new IOException("name the swarm's managers, as in: skep cluster adopt oak elm ash");
        }
        return InventoryReader.read(options.file()).hosts().stream()
                .filter(InventoryHost::isManager)
                .map(InventoryHost::target)
                .toList();
    }

    private String unlockKey() throws IOException {
        String text = SecretInput.firstLine(unlockKeyFile, UNLOCK_VARIABLE, terminal);
        try {
            return text == null ? "" : UnlockKey.parse(text.strip()).text();
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void confirm() throws IOException {
        if (!confirmed) {
            Confirmation.require(terminal, "the swarm is unchanged");
        }
    }
}
