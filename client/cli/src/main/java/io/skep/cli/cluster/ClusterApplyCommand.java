package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep cluster apply}. */
@Command(
        name = "apply",
        description = {
            "Install, secure, join and upgrade the hosts, and test the cluster.",
            "All hosts are checked first. It is safe to repeat, and finishes an interrupted run."
        },
        footer = {"skep cluster apply", "skep cluster apply --file lab.yaml --prune"},
        mixinStandardHelpOptions = true)
final class ClusterApplyCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Mixin
    private ClusterApplyOptions apply = new ClusterApplyOptions();

    @Option(
            names = "--prepare-restore",
            description =
                    "After the loss of all managers: only install the first one, and print the command that restores a backup on it")
    private boolean prepareRestore;

    ClusterApplyCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Inventory inventory = options.inventory(terminal);
        ClusterProgress progress = new ClusterProgress(terminal);
        try (var _ = ClusterOptions.directory(terminal, inventory.name()).lock();
                SshClient ssh = options.ssh()) {
            apply.run(terminal, options, options.connector(ssh, terminal, progress), progress, prepareRestore);
        }
        return CommandLine.ExitCode.OK;
    }
}
