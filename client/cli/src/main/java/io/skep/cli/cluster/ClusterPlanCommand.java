package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.JsonFields;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep cluster plan}. */
@Command(
        name = "plan",
        description = "Check the hosts, and print what apply would change. Changes nothing.",
        footer = "skep cluster plan",
        mixinStandardHelpOptions = true)
final class ClusterPlanCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Mixin
    private ClusterPlanOptions planOptions = new ClusterPlanOptions();

    ClusterPlanCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Inventory inventory = options.inventory(terminal);
        ClusterProgress progress = new ClusterProgress(format.isJson() ? terminal.withOutputOnError() : terminal);
        try (SshClient ssh = options.ssh();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), options.connector(ssh, terminal))) {
            ClusterPlan plan = planOptions
                    .provisioner(terminal, options.file(), inventory, hosts, progress)
                    .plan();
            if (format.isJson()) {
                terminal.escaping().printJson(json(plan));
            } else {
                progress.print(plan);
                if (!plan.disruptions().isEmpty()) {
                    progress.note("");
                    progress.printDisruptions(plan.disruptions());
                }
            }
            return progress.printFailures(plan.failed()) || !plan.problems().isEmpty()
                    ? CommandLine.ExitCode.SOFTWARE
                    : CommandLine.ExitCode.OK;
        }
    }

    private static Map<String, Object> json(ClusterPlan plan) {
        List<Map<String, Object>> failures = plan.failed().entrySet().stream()
                .map(failure -> JsonFields.object(
                        Map.entry("Host", failure.getKey().name()), Map.entry("Error", failure.getValue())))
                .toList();
        return JsonFields.object(
                Map.entry("Changes", plan.changes()),
                Map.entry("Disruptions", plan.disruptions()),
                Map.entry("Warnings", plan.warnings()),
                Map.entry("Problems", plan.problems()),
                Map.entry("Failures", failures));
    }
}
