package io.skep.cli.cluster;

import io.skep.certs.CredentialException;
import io.skep.certs.swarm.UnlockKey;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.SecretInput;
import io.skep.common.Signals;
import io.skep.provision.adopt.Adoption;
import io.skep.provision.adopt.AdoptionHosts;
import io.skep.provision.adopt.AdoptionInventory;
import io.skep.provision.adopt.AdoptionUndo;
import io.skep.provision.adopt.ComposeHost;
import io.skep.provision.adopt.ComposeHostsAdoption;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.host.HostConnector;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryHost.Role;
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
            "Take over a running Docker swarm, or hosts with Docker Compose projects.",
            "It prints a plan first. On a Compose host, only the engine changes: the apps restart once, and stay with Docker Compose.",
            "In a swarm, the managers get Skep one at a time; workers keep Docker, and their containers keep running.",
            "Run it again to finish an interrupted run."
        },
        footer = {"skep cluster adopt", "skep cluster adopt --project shop", "skep cluster adopt oak elm ash --dry-run"
        },
        mixinStandardHelpOptions = true)
final class ClusterAdoptCommand implements Callable<Integer> {
    private static final String UNLOCK_VARIABLE = "SKEP_UNLOCK_KEY";

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Parameters(
            paramLabel = "HOST",
            description =
                    "Compose hosts, or all managers of a swarm, as [USER@]HOST[:PORT] (default: the managers in the cluster file; without one, this host)")
    private List<String> destinations = new ArrayList<>();

    @Option(
            names = "--project",
            paramLabel = "NAME",
            description = "Turn this Compose project of a Skep node into a stack (default HOST: the node that has it)")
    private @Nullable String project;

    @Option(names = "--dry-run", description = "Print the plan, and stop")
    private boolean dryRun;

    @Option(
            names = "--undo",
            description =
                    "Return to Docker: a Compose host with its current data, a swarm and its managers' volumes as they were")
    private boolean undo;

    @Option(
            names = "--keep-compose",
            description = "Leave the projects to Docker Compose (the default on a Compose host)")
    private boolean keepCompose;

    @Option(
            names = "--allow-newer-docker",
            description = "Adopt a Compose host whose Docker is newer than this release knows")
    private boolean allowNewerDocker;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "Name of a new cluster of Compose hosts (default: home)")
    private String name = "home";

    @Option(
            names = "--role",
            paramLabel = "ROLE",
            description = "manager or worker, for Compose hosts (default: worker; in a new cluster, as for init)")
    private @Nullable Role role;

    @Option(
            names = "--certs",
            paramLabel = "DIR",
            description = "Directory of the API's CA, for Compose hosts (default: as for apply)")
    private @Nullable Path certificates;

    @Option(
            names = "--replace-ca",
            description = "Replace a Compose host's API certificates from another CA, which locks out its clients")
    private boolean replaceCa;

    @Option(
            names = "--unlock-key-file",
            paramLabel = "FILE",
            description = "The unlock key of an autolocked swarm (default: $" + UNLOCK_VARIABLE + ")")
    private @Nullable Path unlockKeyFile;

    @Option(
            names = "--package",
            paramLabel = "PATH",
            description =
                    "A Skep package (.deb or .tar.gz), or a directory of them (repeatable; default: as for apply)")
    private List<Path> packages = new ArrayList<>();

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "How long a node may take to connect, and its tasks to start (default: 3m)")
    private Duration timeout = Duration.ofMinutes(3);

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation, and undo the adoption of a Compose host if it fails")
    private boolean confirmed;

    ClusterAdoptCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        format.requireDryRunForJson(dryRun);
        if (project != null && keepCompose) {
            throw new IOException(
                    "--project turns a project into a stack, and --keep-compose prevents that; omit one of them");
        } else if (project != null) {

            return new ProjectConverter(terminal, options, format, timeout)
                    .run(project, destinations, undo, dryRun, confirmed);
        }
        String nameError = InventoryReader.nameError(name);
        if (nameError != null) {
            throw new IOException(nameError);
        }
        if (role == Role.WITNESS) {
            throw new IOException("invalid role witness: it runs no apps; use manager or worker");
        }
        String unlockKey = unlockKey();
        ClusterProgress progress = new ClusterProgress(format.isJson() ? terminal.withOutputOnError() : terminal);
        AdoptionReport report = new AdoptionReport(progress);
        boolean hasFile = options.findFile(terminal);
        List<SshTarget> targets = targets(hasFile);
        List<ComposeHost> composeHosts = new ArrayList<>();
        try (SshClient ssh = options.ssh()) {
            HostConnector connector = options.connector(ssh, terminal, progress);
            composeHosts.addAll(
                    targets.isEmpty()
                            ? List.of(thisHost(ssh, connector))
                            : findComposeHosts(targets, hasFile, connector));
            if (composeHosts.isEmpty() && keepCompose) {
                throw new IOException(
                        "--keep-compose needs a host whose Docker is in no swarm; adopt a swarm without it");
            } else if (composeHosts.isEmpty()) {
                adoptSwarm(new AdoptionHosts(targets, connector, unlockKey, report), progress);
            } else {
                adoptComposeHosts(composeHosts, connector, progress, report);
            }
        } finally {
            composeHosts.forEach(ComposeHost::close);
            // Blockers end the check with an exception.
            if (format.isJson()) {
                terminal.escaping().printJson(report.json());
            }
        }
        return CommandLine.ExitCode.OK;
    }

    private List<SshTarget> targets(boolean hasFile) throws IOException {
        if (destinations.isEmpty() && hasFile) {
            return InventoryReader.read(options.file()).hosts().stream()
                    .filter(InventoryHost::isManager)
                    .map(InventoryHost::target)
                    .toList();
        }
        try {
            return destinations.stream().map(SshTarget::parse).distinct().toList();
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private static ComposeHost thisHost(SshClient ssh, HostConnector connector) throws IOException {
        ComposeHost host =
                System.getProperty("os.name", "").equals("Linux") ? ComposeHost.find(ssh.thisHost(), connector) : null;
        if (host == null) {
            throw new IOException(
                    "no Docker Engine outside a swarm responds on /var/run/docker.sock here; start it (rootless Docker and Docker Desktop cannot be adopted),"
                            + " name another host, or name the swarm's managers, as in: skep cluster adopt oak elm ash");
        }
        return host;
    }

    /** Returns none if the hosts are to be adopted as a swarm. */
    private List<ComposeHost> findComposeHosts(List<SshTarget> targets, boolean hasFile, HostConnector connector)
            throws IOException {
        String user = hasFile ? InventoryReader.defaultUser(options.file()) : "";
        List<ComposeHost> found = new ArrayList<>();
        List<String> others = new ArrayList<>();
        for (SshTarget target : targets) {
            try {
                ComposeHost host = findComposeHost(target, user, connector);
                if (host == null) {
                    others.add(target.address());
                } else {
                    found.add(host);
                }
            } catch (IOException e) {
                throw new IOException(target.address() + ": " + e.getMessage(), e);
            }
        }
        if (!found.isEmpty() && !others.isEmpty() && !destinations.isEmpty()) {
            throw new IOException(found.getFirst().name() + " is a Compose host and not a swarm manager, unlike "
                    + String.join(", ", others) + "; name only Compose hosts, or only the managers of one swarm");
        }
        return found;
    }

    /** Logs in as the cluster file's user, as {@code apply} will. A swarm may have nothing to do with that file. */
    private static @Nullable ComposeHost findComposeHost(SshTarget target, String user, HostConnector connector)
            throws IOException {
        if (user.isEmpty() || !target.user().isEmpty()) {
            return ComposeHost.find(target, connector);
        }
        try {
            return ComposeHost.find(new SshTarget(target.host(), user, target.port()), connector);
        } catch (IOException e) {
            if (ComposeHost.find(target, connector) == null) {
                return null;
            }
            throw e;
        }
    }

    private void adoptSwarm(AdoptionHosts hosts, ClusterProgress progress) throws IOException {
        AdoptionHosts.Confirmation confirmation = () -> {
            progress.finish();
            confirm();
        };
        try (hosts) {
            if (undo) {
                new AdoptionUndo(hosts, timeout).run(dryRun, confirmation);
            } else {
                new Adoption(hosts, ClusterPlanOptions.supply(terminal, packages, options.file(), progress), timeout)
                        .run(dryRun, confirmation);
            }
        }
    }

    private void adoptComposeHosts(
            List<ComposeHost> named, HostConnector connector, ClusterProgress progress, AdoptionReport report)
            throws IOException {
        List<ComposeHost> pending = new ArrayList<>();
        List<ComposeHost> leaving = new ArrayList<>();
        for (ComposeHost host : named) {
            host.open();
            if (undo && (host.isAdopted() || host.isLeaving())) {
                leaving.add(host);
            } else if (host.isLeaving()) {
                throw new IOException("the return of " + host.name()
                        + " to Docker was interrupted; finish it with skep cluster leave " + host.name());
            } else if (host.isFinished()) {
                report.note(host.name() + " is already adopted.");
            } else {
                pending.add(host);
            }
        }
        if (!leaving.isEmpty()
                && destinations.isEmpty()
                && Files.exists(options.file())
                && options.inventory(terminal).hosts().size() > 1) {
            throw new IOException("the cluster has several hosts; name the one that should return to Docker");
        }
        if (!pending.isEmpty()) {
            if (!Files.exists(options.file()) && named.stream().anyMatch(ComposeHost::isFinished)) {
                throw new IOException(
                        options.file()
                                + " does not exist; name the file of the adopted host's cluster with -f, or fetch it with skep cluster connect");
            }
            runAdoption(pending, connector, progress, report);
        }
        for (ComposeHost host : leaving.reversed()) {
            host.close();
            ClusterLeaveCommand.leaveHost(terminal, options, connector, host.target(), dryRun, confirmed);
        }
    }

    private void runAdoption(
            List<ComposeHost> pending, HostConnector connector, ClusterProgress progress, AdoptionReport report)
            throws IOException {
        Inventory existing = Files.exists(options.file()) ? options.inventory(terminal) : null;
        AdoptionInventory planned = new AdoptionInventory(options.file(), existing, name, role, pending, connector);
        Inventory inventory = planned.inventory();
        // A run that another computer has begun has installed that computer's CA, which has no clients yet.
        boolean takesOver = existing == null && pending.stream().allMatch(ComposeHost::wasInterrupted);
        ClusterPlanOptions planOptions =
                new ClusterPlanOptions(packages, certificates, replaceCa || takesOver, timeout);
        try (var _ = dryRun
                        ? null
                        : ClusterOptions.directory(terminal, inventory.name()).lock();
                // The owner's session may run through one of the containers that stop.
                var _ = Signals.handle("HUP", () -> {});
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), connector)) {
            ComposeHostsAdoption adoption = new ComposeHostsAdoption(
                    planned,
                    planOptions
                            .provisioner(terminal, options.file(), inventory, hosts, progress)
                            .admission(),
                    new AdoptionCaller(terminal, options, planOptions, connector, progress, confirmed),
                    report,
                    new ComposeHostsAdoption.Choices(dryRun, allowNewerDocker, timeout));
            if (undo) {
                adoption.undo();
            } else {
                adoption.run(ClusterPlanOptions.supply(terminal, packages, options.file(), progress));
            }
        }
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
