package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.ClusterShutdown;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep cluster shutdown}. It takes no lock, because a UPS cannot wait for another command. */
@Command(
        name = "shutdown",
        description = {
            "Stop all apps in order, and power the hosts off.",
            "The apps return when you switch the hosts on, in any order."
        },
        footer = "skep cluster shutdown --yes",
        mixinStandardHelpOptions = true)
final class ClusterShutdownCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Option(
            names = {"-y", "--yes"},
            description = "Skip the 30 s countdown on a terminal")
    private boolean confirmed;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Go on after waiting this long for the apps, the workers or the managers (default: 5m)")
    private Duration timeout = Duration.ofMinutes(5);

    ClusterShutdownCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Inventory inventory = options.inventory(terminal);
        ClusterProgress progress = new ClusterProgress(terminal);
        try (SshClient ssh = options.ssh();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), options.connector(ssh, terminal, progress))) {
            new ClusterShutdown(hosts, progress, timeout)
                    .run(new DisruptionCountdown(progress, terminal.out(), !confirmed && CommandContext.hasTerminal()));
        }
        progress.note("The hosts are powering off. To start the cluster, switch them on in any order.");
        return CommandLine.ExitCode.OK;
    }
}
