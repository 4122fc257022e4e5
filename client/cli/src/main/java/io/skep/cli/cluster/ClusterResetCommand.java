package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.ClusterReset;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.ssh.SshClient;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep cluster reset}. */
@Command(
        name = "reset",
        description = {
            "Delete the cluster with its services and secrets, and uninstall Skep from the hosts in the file.",
            "Docker Engines leave the swarm and get their own configuration back. Volumes are kept."
        },
        footer = "skep cluster reset --file lab.yaml",
        mixinStandardHelpOptions = true)
final class ClusterResetCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Option(
            names = "--volumes",
            description =
                    "Also delete the local volumes and backups of Skep hosts, and the unused volumes of Docker hosts")
    private boolean volumes;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean confirmed;

    ClusterResetCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Inventory inventory = InventoryReader.read(options.file());
        ClusterProgress progress = new ClusterProgress(terminal);
        if (volumes) {
            progress.note(
                    "warning: --volumes also deletes the volumes that were adopted from Docker Compose; Docker has no copy of them.");
        }
        if (!confirmed) {
            progress.note(
                    "This deletes all services, secrets, configs and networks, and Skep with its containers and images, on "
                            + String.join(
                                    ", ",
                                    inventory.hosts().stream()
                                            .map(InventoryHost::name)
                                            .toList()) + ".");
            progress.note(volumes ? "It also deletes the volumes." : "Volumes are kept.");
            progress.note("To keep the apps running under Docker Compose, use skep cluster leave instead.");
            terminal.out().print("Type the name of the cluster (" + inventory.name() + ") to continue: ");
            terminal.out().flush();
            String answer = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
            if (answer == null || !answer.strip().equals(inventory.name())) {
                throw new IOException("not confirmed, and nothing was changed; in a script, use --yes");
            }
        }
        try (var _ = ClusterOptions.directory(terminal, inventory.name()).lock();
                SshClient ssh = options.ssh();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), options.connector(ssh, terminal))) {
            new ClusterReset(hosts, progress, volumes)
                    .run(hosts.observe(), ClusterOptions.contexts(terminal, inventory.name()));
            return progress.printFailures(hosts.failures()) ? CommandLine.ExitCode.SOFTWARE : CommandLine.ExitCode.OK;
        }
    }
}
