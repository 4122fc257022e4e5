package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.provision.apply.InventoryProbe;
import io.skep.provision.host.HostConnector;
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
        }
        return CommandLine.ExitCode.OK;
    }

    /** Skips the hosts of the file, so that repeating the command finishes an interrupted one. */
    private List<SshTarget> unlisted(Inventory inventory) throws IOException {
        String user = InventoryReader.defaultUser(options.file());
        List<SshTarget> targets = new ArrayList<>();
        for (SshTarget target : ClusterOptions.targets(destinations)) {
            InventoryHost listed = inventory.hosts().stream()
                    .filter(host ->
                            CanonicalAddress.of(host.name()).equalsIgnoreCase(CanonicalAddress.of(target.address())))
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
