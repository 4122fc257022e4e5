package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.FormatOption;
import io.skep.common.Signals;
import io.skep.compose.deploy.DockerLogins;
import io.skep.provision.adopt.AdoptionHosts;
import io.skep.provision.adopt.ProjectConversion;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.leave.LeaveTarget;
import io.skep.provision.plan.Observation;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;

/** {@code skep cluster adopt --project}: finds the node of a Compose project, and turns the project into a stack. */
record ProjectConverter(CommandContext terminal, ClusterOptions options, FormatOption format, Duration timeout) {
    /** @param destinations at most one host */
    int run(String project, List<String> destinations, boolean undo, boolean dryRun, boolean confirmed)
            throws IOException {
        // An unset shell variable must not select anything.
        if (project.isEmpty() || destinations.size() > 1 || destinations.contains("")) {
            throw new IOException("--project needs the name of a project, and at most one host; see skep app ls");
        }
        SshTarget named = destinations.isEmpty()
                ? null
                : ClusterOptions.targets(destinations).getFirst();
        ClusterProgress progress = new ClusterProgress(format.isJson() ? terminal.withOutputOnError() : terminal);
        AdoptionReport report = new AdoptionReport(progress);
        AdoptionHosts.Confirmation confirmation = () -> {
            progress.finish();
            if (!confirmed) {
                Confirmation.require(terminal, "nothing was changed");
            }
        };
        Inventory inventory = options.findFile(terminal) ? options.inventory(terminal) : null;
        try (SshClient ssh = options.ssh();
                // The owner's session may run through one of the containers that stop.
                var _ = Signals.handle("HUP", () -> {})) {
            HostConnector connector = options.connector(ssh, terminal, progress);
            try (ClusterHosts hosts =
                    new ClusterHosts(inventory == null ? List.of(alone(named)) : inventory.hosts(), connector)) {
                Observation observed = hosts.observe();
                ProjectConversion conversion = new ProjectConversion(
                        project,
                        locate(
                                project,
                                inventory == null ? null : listed(inventory, observed, named),
                                hosts,
                                observed,
                                connector),
                        new DockerLogins(terminal.environment()),
                        terminal.clock(),
                        report,
                        timeout);
                if (undo) {
                    conversion.undo(dryRun, confirmation);
                } else {
                    conversion.run(dryRun, confirmation);
                }
            }
        } finally {
            // Blockers end the check with an exception.
            if (format.isJson()) {
                terminal.escaping().printJson(report.json());
            }
        }
        return CommandLine.ExitCode.OK;
    }

    /** Without a cluster file, the host must be a manager. */
    private static InventoryHost alone(@Nullable SshTarget named) {
        return new InventoryHost(
                named == null ? SshTarget.parse("localhost") : named,
                InventoryHost.Role.MANAGER,
                InventoryHost.EngineKind.SKEP,
                "",
                Map.of(),
                Map.of());
    }

    private @Nullable InventoryHost listed(Inventory inventory, Observation observed, @Nullable SshTarget named)
            throws IOException {
        InventoryHost host = named == null ? null : LeaveTarget.named(inventory, observed, named);
        if (named != null && host == null) {
            throw new IOException(named.address() + " is not in " + options.file()
                    + "; name a host by its address in that file or by its node name");
        }
        return host;
    }

    private static ProjectConversion.Site locate(
            String project,
            @Nullable InventoryHost named,
            ClusterHosts hosts,
            Observation observed,
            HostConnector connector)
            throws IOException {
        List<InventoryHost> found = new ArrayList<>();
        for (Map.Entry<InventoryHost, HostFacts> each : observed.hosts().entrySet()) {
            if (hosts.driver(each.getKey()) instanceof SkepHost skep
                    && !each.getValue().nodeId().isEmpty()
                    && ProjectConversion.isOn(skep, project)) {
                found.add(each.getKey());
            }
        }
        if (named == null ? found.isEmpty() : !found.contains(named)) {
            throw new IOException(ProjectConversion.notFound(project, named == null ? "a Skep node" : named.name())
                            .getMessage()
                    + observed.failed().entrySet().stream()
                            .map(failure -> "\n" + failure.getKey().name() + ": " + failure.getValue())
                            .collect(Collectors.joining()));
        }
        if (named == null && found.size() > 1) {
            throw new IOException("several hosts have a project " + project + "; name one of "
                    + found.stream().map(InventoryHost::name).collect(Collectors.joining(", ")));
        }
        InventoryHost host = named == null ? found.getFirst() : named;
        found.remove(host);
        SkepHost skep = (SkepHost) hosts.driver(host);
        return new ProjectConversion.Site(
                host.name(),
                skep,
                connector.runsLocally(host.target()),
                SwarmFacts.read(skep.api()),
                hosts.manager().api(),
                found.stream().map(InventoryHost::name).toList());
    }
}
