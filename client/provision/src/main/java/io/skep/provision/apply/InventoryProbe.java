package io.skep.provision.apply;

import io.skep.common.label.SkepLabel;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostDriver;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.plan.PortableSettings;
import io.skep.provision.ssh.SshTarget;
import io.skep.provision.ssh.ThisHost;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * Proposes the hosts of a first cluster file. A host that runs Docker keeps it. The first three Skep hosts are
 * managers, or the first alone if there are fewer; in an existing cluster, roles and addresses stay as they are.
 */
public final class InventoryProbe {
    private record Probed(EngineKind engine, HostFacts facts, boolean witness) {
        boolean isManager() {
            return engine == EngineKind.SKEP
                    && facts.swarm() != null
                    && facts.swarm().manager();
        }
    }

    private InventoryProbe() {}

    public static List<InventoryHost> probe(
            List<SshTarget> targets, HostConnector connector, ProvisionProgress progress) throws IOException {
        Map<SshTarget, Probed> found = observe(targets, connector);
        long skepHosts = found.values().stream()
                .filter(host -> host.engine() == EngineKind.SKEP)
                .count();
        if (skepHosts == 0) {
            throw new IOException(
                    "all hosts run Docker, but a manager must run Skep; move their containers and data into Skep"
                            + " with skep cluster adopt, add a host, or disable Docker on one");
        }
        int vacancies = found.values().stream().anyMatch(Probed::isManager) ? 0 : skepHosts >= 3 ? 3 : 1;
        List<InventoryHost> hosts = new ArrayList<>();
        for (SshTarget target : targets) {
            Probed probed = Objects.requireNonNull(found.get(target));
            Role role = probed.isManager() || (probed.engine() == EngineKind.SKEP && vacancies-- > 0)
                    ? Role.MANAGER
                    : Role.WORKER;
            hosts.add(propose(
                    target,
                    probed.witness() ? Role.WITNESS : role,
                    probed,
                    PortableSettings.NONE,
                    connector,
                    progress));
        }
        return hosts;
    }

    /** Proposes further hosts for an existing file. */
    public static List<InventoryHost> probeAs(
            Role role,
            List<SshTarget> targets,
            Inventory inventory,
            HostConnector connector,
            ProvisionProgress progress)
            throws IOException {
        Map<SshTarget, Probed> found = observe(targets, connector);
        PortableSettings settings =
                role == Role.WITNESS ? PortableSettings.NONE : ofFirstManager(inventory, connector, progress);
        List<InventoryHost> hosts = new ArrayList<>();
        for (SshTarget target : targets) {
            Probed probed = Objects.requireNonNull(found.get(target));
            if (role != Role.WORKER && probed.engine() == EngineKind.DOCKER) {
                throw new IOException(target.address() + " runs Docker, but a " + role.text()
                        + " must run Skep; add it as a worker, or disable Docker there");
            }
            hosts.add(propose(target, role, probed, settings, connector, progress));
        }
        return hosts;
    }

    private static PortableSettings ofFirstManager(
            Inventory inventory, HostConnector connector, ProvisionProgress progress) {
        for (InventoryHost host : inventory.hosts()) {
            if (host.role() == Role.MANAGER) {
                try {
                    Probed probed = Objects.requireNonNull(
                            observe(List.of(host.target()), connector).get(host.target()));
                    return PortableSettings.of(inventory, host, probed.facts());
                } catch (IOException e) {
                    progress.note("warning: failed to read the daemon settings of " + e.getMessage());
                }
            }
        }
        return PortableSettings.NONE;
    }

    private static Map<SshTarget, Probed> observe(List<SshTarget> targets, HostConnector connector) throws IOException {
        Map<SshTarget, Probed> found = new ConcurrentHashMap<>();
        Map<SshTarget, String> failures = HostTasks.parallel(targets, target -> {
            HostDriver driver = connector.connect(target, null);
            try {
                HostFacts facts = driver.observe();
                found.put(
                        target,
                        new Probed(
                                driver instanceof SkepHost ? EngineKind.SKEP : EngineKind.DOCKER,
                                facts,
                                isWitness(driver, facts)));
            } finally {
                driver.api().close();
            }
        });
        if (!failures.isEmpty()) {
            throw new IOException(failures.entrySet().stream()
                    .map(failure -> failure.getKey().address() + ": " + failure.getValue())
                    .collect(Collectors.joining("; ")));
        }
        return found;
    }

    /** Without a leader it cannot tell, and a manager is the safe guess. */
    private static boolean isWitness(HostDriver driver, HostFacts facts) {
        try {
            return "none".equals(facts.daemon().setting("engine"))
                    && facts.swarm() != null
                    && facts.swarm().manager()
                    && new ManagerApi(driver.api())
                            .node(facts.nodeId())
                            .labels()
                            .containsKey(SkepLabel.CLUSTER_WITNESS.key());
        } catch (IOException _) {
            return false;
        }
    }

    private static InventoryHost propose(
            SshTarget target,
            Role role,
            Probed probed,
            PortableSettings portable,
            HostConnector connector,
            ProvisionProgress progress) {
        HostFacts facts = probed.facts();
        String detected = AddressPlanner.advertised(
                new InventoryHost(target, role, probed.engine(), "", Map.of(), Map.of()), facts);
        SwarmFacts swarm = facts.swarm();
        String advertise =
                swarm != null && facts.isMember() && !swarm.address().equals(detected) ? swarm.address() : "";
        // Other computers get the file too.
        SshTarget listed = connector.runsLocally(target)
                        && ThisHost.isLoopback(target.host())
                        && facts.machine().owns(detected)
                ? new SshTarget(detected, target.user(), 0)
                : target;
        Map<String, Object> settings = probed.engine() == EngineKind.SKEP ? portable.missingOn(facts) : Map.of();
        InventoryHost host = new InventoryHost(listed, role, probed.engine(), advertise, Map.of(), settings);
        progress.note(target.address() + ": " + facts.machine().operatingSystem() + ", "
                + facts.machine().architecture() + ", " + AddressPlanner.advertised(host, facts) + ": "
                + host.engine().text() + " " + role.text()
                + (settings.isEmpty() ? "" : ", with the manager's " + String.join(", ", settings.keySet())));
        return host;
    }
}
