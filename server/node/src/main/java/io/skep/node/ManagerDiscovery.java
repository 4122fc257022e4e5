package io.skep.node;

import io.skep.agent.Agent;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.transport.KnownManagers;
import io.skep.manager.Manager;
import io.skep.wire.Peer;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists the managers' addresses and host names, and searches for the managers when the node has lost contact with
 * them. Thread-safe.
 */
final class ManagerDiscovery {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerDiscovery.class);
    private static final Duration CHECK_PERIOD = Duration.ofSeconds(2);

    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final LiveCredentials credentials;
    private final KnownManagers known;
    private final LocationTracker location;
    private final RoleReconciler role;
    private final NodeHealth health;
    private final NodeThreads threads;
    private final Supplier<@Nullable Agent> agent;

    /** Shared by the parts of a {@link RunningNode}. */
    private final Object stateLock;

    private volatile List<String> managerNames;
    private List<Peer> savedManagers = List.of();

    ManagerDiscovery(
            NodeSettings settings,
            SwarmDirectory directory,
            LiveCredentials credentials,
            KnownManagers known,
            LocationTracker location,
            RoleReconciler role,
            NodeHealth health,
            NodeThreads threads,
            Supplier<@Nullable Agent> agent,
            Object stateLock)
            throws IOException {
        this.settings = settings;
        this.directory = directory;
        this.credentials = credentials;
        this.known = known;
        this.location = location;
        this.role = role;
        this.health = health;
        this.threads = threads;
        this.agent = agent;
        this.stateLock = stateLock;
        this.managerNames = directory.managerNames();
    }

    /** Searches for the managers while the agent has no session or the manager no leader. */
    void findManagers() throws InterruptedException {
        try (RestoreAnnouncements announcements =
                new RestoreAnnouncements(credentials.current().identity().clusterId())) {
            findManagers(announcements);
        }
    }

    private void findManagers(RestoreAnnouncements announcements) throws InterruptedException {
        ManagerFinder finder = new ManagerFinder(credentials.tls());
        while (!threads.awaitStop(CHECK_PERIOD) && !role.isRemoved()) {
            Manager now = role.manager();
            if (now == null
                    ? health.isConnected() || !health.duplicate().isEmpty()
                    : now.leadership().leaderId() != null) {
                announcements.close();
                if (now != null) {
                    announcements.send(
                            now.localState(),
                            location.current().advertise(),
                            settings.clock().instant());
                }
                continue;
            }
            Set<String> addresses = new LinkedHashSet<>(settings.managerHints());
            if (now == null) {
                addresses.addAll(
                        announcements.receive(location.current().listen().host()));
            } else {
                // The cached addresses may be newer or older than the Raft log, so one is used only if it responds.
                known.all().forEach(peer -> addresses.add(peer.getAddr()));
            }
            finder.search(addresses, managerNames, this::found);
        }
    }

    private void found(Peer peer) {
        if (peer.getNodeId().equals(credentials.current().identity().nodeId())) {
            return;
        }
        Manager now = role.manager();
        if (now != null) {
            now.learnAddress(peer.getNodeId(), peer.getAddr());
        }
        Agent running = agent.get();
        if (known.all().stream().noneMatch(each -> each.getAddr().equals(peer.getAddr()))) {
            LOG.info("swarm: found manager node.id={} addr={}", peer.getNodeId(), peer.getAddr());
            known.observe(peer, KnownManagers.WEIGHT_GOOD);
            if (running != null && !health.isConnected()) {
                running.reconnect();
            }
        }
    }

    void saveManagers() {
        synchronized (stateLock) {
            List<Peer> now = known.all();
            if (now.equals(savedManagers)) {
                return;
            }
            try {
                directory.saveManagers(now);
                savedManagers = now;
            } catch (IOException e) {
                LOG.warn("swarm: failed to store the manager addresses: {}", e.getMessage());
            }
        }
    }

    void saveManagerNames(List<String> reported) {
        synchronized (stateLock) {
            List<String> names = reported.stream().filter(ManagerFinder::isName).toList();
            // A manager that knows no names must not erase those that may find the others.
            if (names.isEmpty() || names.equals(managerNames)) {
                return;
            }
            managerNames = names;
            try {
                directory.saveManagerNames(names);
            } catch (IOException e) {
                LOG.warn("swarm: failed to store the manager host names: {}", e.getMessage());
            }
        }
    }
}
