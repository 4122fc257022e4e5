package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningPrompt;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.Provisioner;
import io.skep.provision.host.HostConnector;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.plan.ClusterPlan;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options and the work that {@code skep cluster apply} and {@code add} share. */
final class ClusterApplyOptions {
    @Mixin
    private ClusterPlanOptions planOptions = new ClusterPlanOptions();

    @Option(
            names = {"-y", "--yes"},
            description =
                    "Skip the 30 s countdown on a terminal before containers are stopped or restarted, and do not ask if access widens")
    private boolean confirmed;

    ClusterApplyOptions() {}

    ClusterApplyOptions(ClusterPlanOptions planOptions, boolean confirmed) {
        this.planOptions = planOptions;
        this.confirmed = confirmed;
    }

    /** Plans and applies the file. The caller holds the lock of the cluster's directory. */
    void run(
            CommandContext terminal,
            ClusterOptions options,
            HostConnector connector,
            ClusterProgress progress,
            boolean prepareRestore)
            throws IOException {
        Inventory inventory = options.inventory(terminal);
        Optional<String> context;
        try (ClusterHosts hosts = new ClusterHosts(inventory.hosts(), connector)) {
            Provisioner provisioner = planOptions.provisioner(terminal, options.file(), inventory, hosts, progress);
            ClusterPlan plan = provisioner.plan();
            if (planOptions.makeMissingPackages(terminal, inventory, plan)) {
                provisioner = planOptions.provisioner(terminal, options.file(), inventory, hosts, progress);
                plan = provisioner.plan();
            }
            if (prepareRestore) {
                String instructions = provisioner.prepareRestore(plan, Map.of());
                progress.finish();
                progress.note(instructions);
                return;
            }
            progress.print(plan);
            if (!plan.problems().isEmpty()) {
                progress.printFailures(plan.failed());
                throw new IOException("the checks failed, and nothing was changed");
            }
            options.remember(terminal, inventory.name());
            progress.note("");
            try {
                context = provisioner.apply(
                        plan,
                        new DisruptionCountdown(progress, terminal.out(), !confirmed && CommandContext.hasTerminal()),
                        warnings -> {
                            progress.finish();
                            return new WideningPrompt(terminal, confirmed).accepts(warnings);
                        });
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
    }
}
