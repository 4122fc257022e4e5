package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.Provisioner;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.util.Optional;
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
    private ClusterPlanOptions planOptions = new ClusterPlanOptions();

    @Option(
            names = {"-y", "--yes"},
            description = "Skip the 30 s countdown on a terminal before containers are stopped or restarted")
    private boolean confirmed;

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
        Optional<String> context;
        try (var _ = ClusterOptions.directory(terminal, inventory.name()).lock();
                SshClient ssh = options.ssh();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), options.connector(ssh, terminal, progress))) {
            Provisioner provisioner = planOptions.provisioner(terminal, options.file(), inventory, hosts, progress);
            ClusterPlan plan = provisioner.plan();
            if (planOptions.makeMissingPackages(terminal, inventory, plan)) {
                provisioner = planOptions.provisioner(terminal, options.file(), inventory, hosts, progress);
                plan = provisioner.plan();
            }
            if (prepareRestore) {
                String instructions = provisioner.prepareRestore(plan);
                progress.finish();
                progress.note(instructions);
                return CommandLine.ExitCode.OK;
            }
            progress.print(plan);
            if (!plan.problems().isEmpty()) {
                progress.printFailures(plan.failed());
                throw new IOException("the checks failed, and nothing was changed");
            }
            progress.note("");
            try {
                context = provisioner.apply(
                        plan,
                        new DisruptionCountdown(progress, terminal.out(), !confirmed && CommandContext.hasTerminal()));
            } finally {
                progress.printFailures(hosts.failures());
            }
            if (!hosts.failures().isEmpty()) {
                throw new IOException(
                        "the cluster is incomplete; fix the hosts above, and run skep cluster apply again");
            }
        }
        progress.note("Cluster " + inventory.name()
                + context.map(name -> " is ready: skep --context " + name + " status")
                        .orElse(" is running, but no docker context reaches it; see the warnings above"));
        return CommandLine.ExitCode.OK;
    }
}
