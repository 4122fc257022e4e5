package io.skep.node;

import io.skep.common.NodeCondition;
import io.skep.network.kernel.NetlinkMonitor;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.node.SwarmDirectory.Setup;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds a running node's addresses, and updates and persists them when the host's addresses change.
 * {@link AddressFollower} chooses the new ones. Thread-safe.
 */
final class LocationTracker {
    private static final Logger LOG = LoggerFactory.getLogger(LocationTracker.class);
    private static final Duration CHECK_PERIOD = Duration.ofSeconds(2);
    private static final Duration ADDRESS_SETTLE = Duration.ofMillis(200);

    /** Applies the addresses to the rest of the node. */
    interface Listener {
        /** Configures the tasks' networks with these addresses. Called with the state lock held. */
        void configureNetworks(NodeLocation location);

        /** Called after an address has changed, with the state lock held. */
        void onMoved(NodeLocation location);

        /** Called every few seconds, with the address problems that have lasted for more than one check. */
        void onChecked(List<NodeCondition> problems);
    }

    private final SwarmDirectory directory;
    private final NodeThreads threads;
    private final Listener listener;
    private final AddressFollower follower;
    private final BlockingQueue<Boolean> addressChanges = new ArrayBlockingQueue<>(1);

    /** Shared by the parts of a {@link RunningNode}. */
    private final Object stateLock;

    private volatile Setup setup;
    private volatile NodeLocation location;

    /**
     * The previous advertise address, from a start at a new address until a manager accepts the node. Until then the
     * host may be a clone of a node, so it stays out of the cluster's networks, where it would claim the original's
     * addresses.
     */
    private volatile @Nullable String formerAddress;

    /** @param resumed whether the setup is from an earlier run, and not just chosen by the user */
    LocationTracker(
            NodeSettings settings,
            Setup setup,
            boolean resumed,
            SwarmDirectory directory,
            NodeThreads threads,
            Listener listener,
            Object stateLock) {
        this.directory = directory;
        this.threads = threads;
        this.listener = listener;
        this.stateLock = stateLock;
        this.setup = setup;
        this.follower = new AddressFollower(
                settings.advertiseAddress(), settings.defaultAdvertiseAddress(), SwarmAddresses::isLocal);
        this.location = resumed
                ? follower.atStart(setup, SwarmAddresses.ofHost())
                : follower.afterJoin(setup, SwarmAddresses.ofHost());
        if (resumed
                && (!location.setup().advertiseAddress().equals(setup.advertiseAddress())
                        || !location.problems().isEmpty())) {
            formerAddress = setup.advertiseAddress();
            LOG.info("swarm: this host no longer advertises its former address {}", formerAddress);
        }
    }

    NodeLocation current() {
        return location;
    }

    String advertisedHost() {
        return location.advertise().host().getHostAddress();
    }

    @Nullable
    String formerAddress() {
        return formerAddress;
    }

    /** Whether this node's manager has joined the Raft cluster, according to the stored setup. */
    boolean managerJoined() {
        return setup.managerJoined();
    }

    /** Applies the current addresses, unless the host may be a clone of another node. */
    void applyIfConfirmed() {
        if (formerAddress == null) {
            apply();
        }
    }

    /** Applies the addresses that were held back, now that a manager has accepted the node. */
    void confirm() {
        formerAddress = null;
        apply();
    }

    /** Follows the host's addresses until the node stops. */
    void watch() throws InterruptedException {
        try (var _ = NetlinkMonitor.ofAddresses(NetworkNamespace.ofProcess(), () -> addressChanges.offer(true))) {
            // An address may have changed before the monitor started.
            addressChanges.offer(true);
            watch(false);
        } catch (IOException e) {
            LOG.warn("swarm: failed to watch the host's addresses, polling instead: {}", e.getMessage());
            watch(true);
        }
    }

    private void watch(boolean poll) throws InterruptedException {
        while (!threads.isStopping()) {
            List<NodeCondition> before = location.problems();
            boolean changed = addressChanges.poll(CHECK_PERIOD.toMillis(), TimeUnit.MILLISECONDS) != null;
            if (changed && !threads.awaitStop(ADDRESS_SETTLE)) {
                addressChanges.clear();
            }
            if (changed || poll || !before.isEmpty()) {
                followAddresses();
            }
            // A DHCP client removes the old address a moment before it adds the new one.
            List<NodeCondition> lasting = before.isEmpty() ? before : location.problems();
            listener.onChecked(lasting);
        }
    }

    private void followAddresses() {
        synchronized (stateLock) {
            NodeLocation before = location;
            try {
                location = follower.afterChange(before, SwarmAddresses.ofHost());
            } catch (SwarmException e) {
                LOG.debug("swarm: interfaces changed while being read: {}", e.getMessage());
                addressChanges.offer(true);
                return;
            }
            if (threads.isStopping()
                    || (location.advertise().equals(before.advertise())
                            && location.listen().equals(before.listen())
                            && location.dataPath().equals(before.dataPath()))) {
                return;
            }
            LOG.info(
                    "swarm: node address changed: advertising {} (was {}), data path {}",
                    location.advertise(),
                    before.advertise(),
                    location.dataPath().getHostAddress());
            applyIfConfirmed();
            listener.onMoved(location);
        }
    }

    /** Passes the addresses to the tasks' networks, and persists them. */
    private void apply() {
        synchronized (stateLock) {
            listener.configureNetworks(location);
            try {
                if (!location.setup().withManagerJoined(setup.managerJoined()).equals(setup)) {
                    saveSetup(setup.managerJoined());
                }
            } catch (IOException e) {
                LOG.warn("swarm: failed to store the node address: {}", e.getMessage());
            }
        }
    }

    void saveSetup(boolean managerJoined) throws IOException {
        synchronized (stateLock) {
            setup = location.setup().withManagerJoined(managerJoined);
            directory.saveSetup(setup);
        }
    }
}
