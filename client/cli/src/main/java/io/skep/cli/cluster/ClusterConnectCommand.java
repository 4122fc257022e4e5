package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.ComputerSetup;
import io.skep.provision.host.HostConnector;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep cluster connect}. */
@Command(
        name = "connect",
        description = {
            "Set up this computer to administer an existing cluster. Restarts nothing.",
            "Fetches the cluster file and the keys of the last apply over ssh, and writes the docker contexts."
        },
        footer = "skep cluster connect pi@oak",
        mixinStandardHelpOptions = true)
final class ClusterConnectCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Parameters(
            paramLabel = "HOST",
            description = "A host of the cluster: [USER@]HOST[:PORT], or an alias from the ssh configuration")
    private String destination = "";

    ClusterConnectCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        ClusterProgress progress = new ClusterProgress(terminal);
        try (SshClient ssh = options.ssh()) {
            HostConnector connector = options.connector(ssh, terminal, progress);
            Inventory inventory = fetch(connector, progress);
            options.remember(terminal, inventory.name());
            try (ClusterHosts hosts = new ClusterHosts(inventory.hosts(), connector)) {
                Optional<String> context = new ClusterPlanOptions()
                        .provisioner(terminal, options.file(), inventory, hosts, progress)
                        .connect();
                String fix = "check the hosts' addresses and users in " + options.file() + ", and connect again";
                boolean incomplete = progress.printFailures(hosts.failures());
                String name = context.orElseThrow(() -> new IOException("no docker context reaches a manager; " + fix));
                if (incomplete) {
                    progress.error("warning: the hosts above have no docker context yet; " + fix);
                }
                progress.note("Connected to cluster " + inventory.name() + ": skep --context " + name + " status");
            }
        }
        return CommandLine.ExitCode.OK;
    }

    private Inventory fetch(HostConnector connector, ClusterProgress progress) throws IOException {
        try {
            return new ComputerSetup(connector, KnownClusters.of(terminal)::directory, progress)
                    .run(SshTarget.parse(destination), options.file());
        } catch (IOException | IllegalArgumentException e) {
            throw new IOException("failed to connect through " + destination + ": " + e.getMessage(), e);
        }
    }
}
