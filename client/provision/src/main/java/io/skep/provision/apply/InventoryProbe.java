package io.skep.provision.apply;

import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostDriver;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.ssh.SshTarget;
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
    private record Probed(EngineKind engine, HostFacts facts) {
        boolean isManager() {
            return engine == EngineKind.SKEP
                    && facts.swarm() != null
                    && facts.swarm().manager();
        }
    }

    private InventoryProbe() {}

    public static List<InventoryHost> probe(
            List<SshTarget> targets, HostConnector connector, ProvisionProgress progress) throws IOException {
        Map<SshTarget, Probed> found = new ConcurrentHashMap<>();
        Map<SshTarget, String> failures = HostTasks.parallel(targets, target -> {
            HostDriver driver = connector.connect(target, null);
            try {
                found.put(
                        target,
                        new Probed(driver instanceof SkepHost ? EngineKind.SKEP : EngineKind.DOCKER, driver.observe()));
            } finally {
                driver.api().close();
            }
        });
        if (!failures.isEmpty()) {
            throw new IOException(failures.entrySet().stream()
                    .map(failure -> failure.getKey().address() + ": " + failure.getValue())
                    .collect(Collectors.joining("; ")));
        }
        long skepHosts = found.values().stream()
                .filter(host -> host.engine() == EngineKind.SKEP)
                .count();
        if (skepHosts == 0) {
            throw new IOException(
                    "all hosts run Docker, but a manager must run Skep; add a host, disable Docker on one,"
                            + " or take over their swarm with skep cluster adopt");
        }
        int vacancies = found.values().stream().anyMatch(Probed::isManager) ? 0 : skepHosts >= 3 ? 3 : 1;
        List<InventoryHost> hosts = new ArrayList<>();
        for (SshTarget target : targets) {
            Probed probed = Objects.requireNonNull(found.get(target));
            HostFacts facts = probed.facts();
            Role role = probed.isManager() || (probed.engine() == EngineKind.SKEP && vacancies-- > 0)
                    ? Role.MANAGER
                    : Role.WORKER;
            InventoryHost host = new InventoryHost(target, role, probed.engine(), "", Map.of(), Map.of());
            SwarmFacts swarm = facts.swarm();
            if (swarm != null && facts.isMember() && !swarm.address().equals(AddressPlanner.advertised(host, facts))) {
                host = new InventoryHost(target, role, probed.engine(), swarm.address(), Map.of(), Map.of());
            }
            hosts.add(host);
            progress.note(host.name() + ": " + facts.machine().operatingSystem() + ", "
                    + facts.machine().architecture() + ", " + AddressPlanner.advertised(host, facts) + ": "
                    + host.engine().text() + " " + role.text());
        }
        return hosts;
    }
}
