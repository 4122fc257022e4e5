package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.provision.apply.ClusterDirectory;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.RollingReboot;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep cluster reboot}. */
@Command(
        name = "reboot",
        description = {
            "Reboot the hosts one at a time, and wait for their services.",
            "First lists the services that will be down. Finishes an interrupted run."
        },
        footer = {"skep cluster reboot --upgrade", "skep cluster reboot oak"},
        mixinStandardHelpOptions = true)
final class ClusterRebootCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Parameters(
            paramLabel = "HOST",
            description = "An address from the cluster file, or a node name (default: all Linux hosts)")
    private List<String> names = new ArrayList<>();

    @Option(names = "--upgrade", description = "Upgrade each host's packages with apt-get or dnf before its reboot")
    private boolean upgrade;

    @Option(
            names = {"-y", "--yes"},
            description = "Skip the 30 s countdown on a terminal before services go down")
    private boolean confirmed;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Limit of each wait: for a host, its services, a backup or a volume (default: 15m)")
    private Duration timeout = Duration.ofMinutes(15);

    ClusterRebootCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Inventory inventory = options.inventory(terminal);
        ClusterDirectory directory = ClusterOptions.directory(terminal, inventory.name());
        ClusterProgress progress = new ClusterProgress(terminal);
        boolean complete;
        try (var _ = directory.lock();
                SshClient ssh = options.ssh();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), options.connector(ssh, terminal, progress))) {
            try {
                complete = new RollingReboot(inventory, hosts, directory, progress, timeout)
                        .run(
                                names,
                                upgrade,
                                new DisruptionCountdown(
                                        progress, terminal.out(), !confirmed && CommandContext.hasTerminal()));
            } finally {
                progress.printFailures(hosts.failures());
            }
        }
        if (complete) {
            progress.note("The reboot is complete.");
        }
        return CommandLine.ExitCode.OK;
    }
}
