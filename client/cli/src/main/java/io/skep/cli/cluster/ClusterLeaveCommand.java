package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.common.volume.MountLabels;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.host.HostConnector;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.leave.ClusterLeave;
import io.skep.provision.leave.LeaveRequest;
import io.skep.provision.leave.LeaveTarget;
import io.skep.provision.plan.Observation;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import io.skep.provision.ssh.ThisHost;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep cluster leave}. */
@Command(
        name = "leave",
        description = {
            "Return a host, or some stacks, to Docker Compose with their current data and images.",
            "It prints a plan and asks first. Run it again to finish an interrupted run."
        },
        footer = "skep cluster leave oak --dry-run",
        mixinStandardHelpOptions = true)
final class ClusterLeaveCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Parameters(
            paramLabel = "HOST",
            arity = "0..1",
            description =
                    "Its address in the cluster file, or its node name (default: this host, or with --stack the node of the data)")
    private @Nullable String host;

    @Option(
            names = "--stack",
            paramLabel = "NAME",
            description = "Return only this stack; the host stays a node (repeatable)")
    private List<String> stacks = new ArrayList<>();

    @Option(
            names = "--keep",
            paramLabel = "NAME",
            description = "Keep this stack in the cluster, although it came from the host (repeatable)")
    private List<String> kept = new ArrayList<>();

    @Option(
            names = "--project-directory",
            paramLabel = "DIR",
            description =
                    "With one --stack: its absolute directory on the host (default: the known one, or /srv/compose/NAME)")
    private String directory = "";

    @Option(names = "--dry-run", description = "Print the plan, and stop")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean confirmed;

    ClusterLeaveCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    /** Returns a whole host, for {@code skep cluster adopt --undo}. */
    static void leaveHost(
            CommandContext terminal,
            ClusterOptions options,
            HostConnector connector,
            SshTarget target,
            boolean dryRun,
            boolean confirmed)
            throws IOException {
        ClusterLeaveCommand command = new ClusterLeaveCommand(terminal);
        command.options = options;
        command.dryRun = dryRun;
        command.confirmed = confirmed;
        command.run(connector, target, LeaveRequest.WHOLE_HOST);
    }

    @Override
    public Integer call() throws IOException {
        if (!stacks.isEmpty() && !kept.isEmpty()) {
            throw new IOException("--keep is for a whole host; with --stack, all other stacks stay");
        }
        if (!directory.isEmpty() && (stacks.size() != 1 || !directory.startsWith("/"))) {
            throw new IOException("--project-directory needs an absolute path on the host, and exactly one --stack");
        }
        // An unset shell variable must not make this host leave instead of another.
        if (host != null && host.isEmpty()) {
            throw new IOException("HOST is empty; name a host, or omit the argument");
        }
        SshTarget target =
                host == null ? null : ClusterOptions.targets(List.of(host)).getFirst();
        try (SshClient ssh = options.ssh()) {
            run(
                    options.connector(ssh, terminal),
                    target,
                    new LeaveRequest(
                            List.copyOf(new TreeSet<>(stacks)),
                            kept,
                            directory.isEmpty() ? "" : MountLabels.normalized(directory)));
        }
        return CommandLine.ExitCode.OK;
    }

    private void run(HostConnector connector, @Nullable SshTarget target, LeaveRequest request) throws IOException {
        if (!options.findFile(terminal)) {
            runAlone(connector, target == null ? SshTarget.parse("localhost") : target, request);
            return;
        }
        Inventory inventory = options.inventory(terminal);
        try (var _ = ClusterOptions.directory(terminal, inventory.name()).lock();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), connector)) {
            Observation observed = hosts.observe();
            InventoryHost chosen = target == null || (ThisHost.isLoopback(target.host()) && target.port() == 0)
                    ? LeaveTarget.choose(hosts, observed, request)
                    : LeaveTarget.named(inventory, observed, target);
            if (chosen != null) {
                leave(hosts, observed, chosen, inventory.name(), request);
                return;
            }
        }
        runAlone(connector, Objects.requireNonNull(target), request);
    }

    /** Handles a host that no cluster file lists, which is also the last step of an interrupted run. */
    private void runAlone(HostConnector connector, SshTarget target, LeaveRequest request) throws IOException {
        InventoryHost alone = new InventoryHost(
                target, InventoryHost.Role.MANAGER, InventoryHost.EngineKind.SKEP, "", Map.of(), Map.of());
        try (ClusterHosts hosts = new ClusterHosts(List.of(alone), connector)) {
            leave(hosts, hosts.observe(), alone, "", request);
        }
    }

    private void leave(
            ClusterHosts hosts, Observation observed, InventoryHost chosen, String cluster, LeaveRequest request)
            throws IOException {
        ClusterProgress progress = new ClusterProgress(terminal);
        try {
            new ClusterLeave(
                            hosts,
                            observed,
                            chosen,
                            cluster.isEmpty() ? null : options.file(),
                            ClusterOptions.contexts(terminal, cluster),
                            new CommandOperations(),
                            terminal.clock(),
                            progress)
                    .run(request, dryRun, () -> {
                        if (!confirmed) {
                            Confirmation.require(terminal, "nothing was changed");
                        }
                    });
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }
}
