package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.JsonFields;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.Observation;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep cluster status}. */
@Command(
        name = "status",
        description = "Show the state of each host. Exits with 1 unless all are ready.",
        footer = "skep cluster status",
        mixinStandardHelpOptions = true)
final class ClusterStatusCommand implements Callable<Integer> {
    private static final String READY = "ready";

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    ClusterStatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        var _ = options.findFile(terminal);
        Inventory inventory = InventoryReader.read(options.file());
        Observation observed;
        try (SshClient ssh = options.ssh();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), options.connector(ssh, terminal))) {
            observed = hosts.observe();
        }
        List<List<String>> rows = new ArrayList<>();
        List<ClusterNode> unlisted = new ArrayList<>(
                observed.cluster() == null ? List.of() : observed.cluster().nodes());
        for (InventoryHost host : inventory.hosts()) {
            HostFacts facts = observed.hosts().get(host);
            if (facts == null) {
                rows.add(List.of(host.name(), "", "", "", "unreachable"));
                continue;
            }
            ClusterNode node = observed.node(facts);
            unlisted.remove(node);
            rows.add(List.of(
                    host.name(),
                    facts.machine().hostname(),
                    node == null ? "" : role(node),
                    (host.engine().text() + " " + (node == null ? "" : node.version())).strip(),
                    state(facts, node, observed)));
        }
        boolean ready = rows.stream().allMatch(row -> row.getLast().equals(READY));
        if (observed.failed().isEmpty()) {
            unlisted.forEach(
                    node -> rows.add(List.of("", node.hostname(), role(node), node.version(), "not in the file")));
        }
        if (format.isJson()) {
            terminal.printJson(rows.stream().map(ClusterStatusCommand::json).toList());
        } else {
            rows.addFirst(List.of("HOST", "NODE", "ROLE", "ENGINE", "STATUS"));
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        new ClusterProgress(terminal).printFailures(observed.failed());
        return ready ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
    }

    private static String role(ClusterNode node) {
        return node.leader() ? "leader" : node.role();
    }

    private static String state(HostFacts facts, @Nullable ClusterNode node, Observation observed) {
        if (facts.daemon().installation().interrupted()) {
            return "installation interrupted";
        }
        if (facts.swarm() == null) {
            return facts.daemon().isInstalled() ? "stopped" : "not installed";
        }
        if (node != null) {
            return node.isHealthy() ? READY : "down";
        }
        if (facts.swarm().state().equals("locked")) {
            return "locked";
        }
        return facts.isMember() && observed.cluster() == null ? "no leader" : "not joined";
    }

    private static Map<String, Object> json(List<String> row) {
        return JsonFields.object(
                Map.entry("Host", row.get(0)),
                Map.entry("Node", row.get(1)),
                Map.entry("Role", row.get(2)),
                Map.entry("Engine", row.get(3)),
                Map.entry("Status", row.get(4)));
    }
}
