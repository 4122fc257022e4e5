package io.skep.provision.apply;

import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostDriver;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterFacts;
import io.skep.provision.plan.Observation;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The connections to the hosts of the cluster file during one command. A host that fails is left out from then on. */
public final class ClusterHosts implements AutoCloseable {
    private static final String PENDING = "pending";
    private static final Duration SETTLE_TIMEOUT = Duration.ofSeconds(20);

    private final List<InventoryHost> hosts;
    private final HostConnector connector;
    private final Map<InventoryHost, HostDriver> drivers = new ConcurrentHashMap<>();
    private final Map<InventoryHost, String> failures = new ConcurrentHashMap<>();
    private volatile @Nullable InventoryHost manager;

    public ClusterHosts(List<InventoryHost> hosts, HostConnector connector) {
        this.hosts = hosts;
        this.connector = connector;
    }

    /** Returns the driver of a host that has been observed. */
    public HostDriver driver(InventoryHost host) {
        return Objects.requireNonNull(drivers.get(host));
    }

    /** Observes all hosts in parallel, and then their cluster. */
    public Observation observe() throws IOException {
        Map<InventoryHost, HostFacts> found = new ConcurrentHashMap<>();
        failures.putAll(HostTasks.parallel(
                hosts.stream().filter(host -> !failures.containsKey(host)).toList(), host -> {
                    if (!drivers.containsKey(host)) {
                        drivers.put(host, connector.connect(host.target(), host.engine()));
                    }
                    found.put(host, observeSettled(driver(host)));
                }));
        Map<InventoryHost, HostFacts> facts = new LinkedHashMap<>();
        hosts.stream().filter(found::containsKey).forEach(host -> facts.put(host, found.get(host)));
        return new Observation(facts, failures(), observeCluster(facts));
    }

    /** Waits for a pending daemon to finish starting, or to finish the init or join of an interrupted run. */
    private static HostFacts observeSettled(HostDriver driver) throws IOException {
        HostFacts facts = driver.observe();
        if (facts.swarm() == null || !facts.swarm().state().equals(PENDING)) {
            return facts;
        }
        try {
            HostTasks.await(
                    SETTLE_TIMEOUT, () -> SwarmFacts.read(driver.api()).state().equals(PENDING) ? PENDING : "");
        } catch (IOException _) {
            // The daemon cannot reach a manager. The planner handles that.
        }
        return driver.observe();
    }

    private @Nullable ClusterFacts observeCluster(Map<InventoryHost, HostFacts> facts) {
        manager = null;
        for (InventoryHost host : facts.keySet().stream()
                .sorted(Comparator.comparing(each -> !each.isManager()))
                .toList()) {
            SwarmFacts swarm = Objects.requireNonNull(facts.get(host)).swarm();
            if (host.runsSkep() && swarm != null && swarm.manager()) {
                try {
                    ClusterFacts cluster = new ManagerApi(driver(host).api()).observe();
                    manager = host;
                    return cluster;
                } catch (IOException _) {
                    // This manager has no quorum, but the next may have.
                }
            }
        }
        return null;
    }

    /** Returns the API of the selected manager, by default the one through which the cluster was observed. */
    public ManagerApi manager() throws IOException {
        InventoryHost host = manager;
        if (host == null) {
            throw new IOException(
                    "no manager of the file has a leader; start the managers, or see \"Quorum loss\" in the manual");
        }
        return new ManagerApi(driver(host).api());
    }

    /** Logs in to a host again, also one that was left out. */
    HostDriver reconnect(InventoryHost host) throws IOException {
        HostDriver previous = drivers.put(host, connector.connect(host.target(), host.engine()));
        if (previous != null) {
            previous.api().close();
        }
        failures.remove(host);
        return driver(host);
    }

    /** Observes all hosts, including those that were left out. */
    Observation observeAgain() throws IOException {
        failures.clear();
        return observe();
    }

    boolean usesProxy(InventoryHost host) throws IOException {
        return connector.usesProxy(host.target());
    }

    void useManager(InventoryHost host) {
        manager = host;
    }

    void leaveOut(InventoryHost host, String reason) {
        failures.put(host, reason);
    }

    /** Returns why each host is left out, in the order of the file. */
    public Map<InventoryHost, String> failures() {
        Map<InventoryHost, String> ordered = new LinkedHashMap<>();
        hosts.stream().filter(failures::containsKey).forEach(host -> ordered.put(host, failures.get(host)));
        return ordered;
    }

    @Override
    public void close() {
        drivers.values().forEach(driver -> driver.api().close());
    }
}
