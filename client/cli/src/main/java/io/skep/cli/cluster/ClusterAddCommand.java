package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.provision.apply.InventoryProbe;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.SkepHost;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryEditor;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.ssh.CanonicalAddress;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep cluster add}. */
@Command(
        name = "add",
        description = {
            "Add hosts to the cluster file, and apply it.",
            "A new host gets the manager's docker CLI, Compose and registries, so that it can be a standby.",
            "A host that runs Docker keeps it, and can only be a worker."
        },
        footer = {"skep cluster add elm --role manager", "skep cluster add pi@192.168.1.13 --role witness"},
        mixinStandardHelpOptions = true)
final class ClusterAddCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Mixin
    private ClusterApplyOptions apply = new ClusterApplyOptions();

    @Parameters(
            arity = "1..*",
            paramLabel = "HOST",
            description = "[USER@]HOST[:PORT], or an alias from the ssh configuration")
    private List<String> destinations = new ArrayList<>();

    @Option(
            names = "--role",
            paramLabel = "ROLE",
            description = "worker (default), manager, or witness: a manager that runs no containers")
    private @Nullable Role role;

    ClusterAddCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        ClusterProgress progress = new ClusterProgress(terminal);
        try (var _ = ClusterOptions.directory(
                                terminal, options.inventory(terminal).name())
                        .lock();
                SshClient ssh = options.ssh()) {
            List<SshTarget> targets = unlisted(options.inventory(terminal));
            HostConnector connector = options.connector(ssh, terminal, progress);
            if (!targets.isEmpty()) {
                InventoryEditor.add(
                        options.file(),
                        InventoryProbe.probeAs(
                                Objects.requireNonNullElse(role, Role.WORKER),
                                targets,
                                options.inventory(terminal),
                                connector,
                                progress));
                progress.note("Added to " + options.file() + ": "
                        + targets.stream().map(SshTarget::address).collect(Collectors.joining(", ")));
            }
            apply.run(terminal, options, connector, progress, false);
            copyTools(options.inventory(terminal), connector, progress);
        }
        return CommandLine.ExitCode.OK;
    }

    /** The cluster works without them, so a failure is a warning. */
    private void copyTools(Inventory inventory, HostConnector connector, ClusterProgress progress) throws IOException {
        List<SshTarget> named = ClusterOptions.targets(destinations);
        Map<Boolean, List<InventoryHost>> byAdded = inventory.hosts().stream()
                .filter(host -> host.runsSkep() && host.role() != Role.WITNESS)
                .collect(Collectors.partitioningBy(host -> named.stream().anyMatch(target -> isAt(host, target))));
        InventoryHost manager = byAdded.getOrDefault(false, List.of()).stream()
                .filter(InventoryHost::isManager)
                .findFirst()
                .orElse(null);
        for (InventoryHost host : byAdded.getOrDefault(true, List.of())) {
            try {
                if (manager != null
                        && connector.connect(manager.target(), manager.engine()) instanceof SkepHost source
                        && connector.connect(host.target(), host.engine()) instanceof SkepHost added) {
                    List<String> copied = added.copyToolsFrom(source);
                    if (!copied.isEmpty()) {
                        progress.note(
                                host.name() + " has got from " + manager.name() + ": " + String.join(", ", copied));
                    }
                }
            } catch (IOException e) {
                progress.note("warning: failed to give " + host.name() + " the docker CLI, Compose and the registries'"
                        + " certificates: " + e.getMessage() + "; run this command again");
            }
        }
    }

    private static boolean isAt(InventoryHost host, SshTarget target) {
        return CanonicalAddress.of(host.name()).equalsIgnoreCase(CanonicalAddress.of(target.address()));
    }

    /** Skips the hosts of the file, so that repeating the command finishes an interrupted one. */
    private List<SshTarget> unlisted(Inventory inventory) throws IOException {
        String user = InventoryReader.defaultUser(options.file());
        List<SshTarget> targets = new ArrayList<>();
        for (SshTarget target : ClusterOptions.targets(destinations)) {
            InventoryHost listed = inventory.hosts().stream()
                    .filter(host -> isAt(host, target))
                    .findFirst()
                    .orElse(null);
            if (listed == null) {
                targets.add(target.user().isEmpty() ? new SshTarget(target.host(), user, target.port()) : target);
            } else if (role != null && role != listed.role()) {
                throw new IOException(listed.name() + " is already in " + options.file() + " as a "
                        + listed.role().text() + "; change its role there, and run skep cluster apply");
            }
        }
        return targets;
    }
}
