package io.skep.node;

import io.skep.agent.ca.Enrolment;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.transport.KnownManagers;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.UnlockKey;
import io.skep.control.model.CommandException;
import io.skep.manager.Manager;
import io.skep.manager.ManagerSettings;
import io.skep.manager.ManagerSettings.Start;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.raft.RaftSettings;
import io.skep.raft.RaftStorageException;
import io.skep.raft.RaftStorageException.Reason;
import io.skep.raft.RaftTiming;
import io.skep.store.ClusterState;
import io.skep.store.FeatureLevel;
import io.skep.store.RaftDirectoryState;
import io.skep.wire.Cluster;
import io.skep.wire.Peer;
import java.io.IOException;
import java.net.InetAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and stops a node's manager to match its role, and keeps the manager's keys encrypted as autolock requires.
 *
 * <p>The desired state comes from the certificate (role) and the cluster object (autolock and unlock key). One virtual
 * thread reconciles the node with it whenever either changes, and every few seconds after a failure. Once the node
 * runs, only that thread starts and stops the manager, so promotions and demotions can follow each other at any rate.
 */
final class RoleReconciler {
    private static final Logger LOG = LoggerFactory.getLogger(RoleReconciler.class);
    private static final Duration RETRY = Duration.ofSeconds(5);
    private static final Duration REWRITE_TIMEOUT = Duration.ofMinutes(1);

    /** Receives the changes that affect the node's agent. */
    interface Listener {
        /** The manager has become part of the cluster. Called with the state lock held. */
        void onManagerReady(Manager manager);

        /** The manager has restarted at a new address. */
        void onManagerMoved();

        /** Called on each reconciliation if the manager stays off because the host is a clone. */
        void onCloneDetected();
    }

    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final LiveCredentials credentials;
    private final KnownManagers known;
    private final LocationTracker location;
    private final ManagerBackups backups;
    private final NodeThreads threads;
    private final Listener listener;
    private final SecureRandom random = new SecureRandom();
    private final BlockingQueue<Boolean> wakes = new ArrayBlockingQueue<>(1);
    private final ReentrantLock managerLock = new ReentrantLock();
    private final Condition managerChanged = managerLock.newCondition();
    private final Thread reconciler;

    /** Shared by the parts of a {@link RunningNode}. */
    private final Object stateLock;

    /** The location that the manager was started with. */
    private volatile NodeLocation managerLocation;

    private volatile @Nullable Manager manager;
    private volatile boolean managerReady;
    private volatile @Nullable Manager refused;
    private volatile String error = "";
    private volatile boolean logDamaged;
    private volatile boolean removed;

    /** Whether this manager's node ID was found to be running at the host's former address. */
    private volatile boolean cloned;

    RoleReconciler(
            NodeSettings settings,
            SwarmDirectory directory,
            LiveCredentials credentials,
            KnownManagers known,
            LocationTracker location,
            ManagerBackups backups,
            NodeThreads threads,
            Listener listener,
            Object stateLock) {
        this.settings = settings;
        this.directory = directory;
        this.credentials = credentials;
        this.known = known;
        this.location = location;
        this.backups = backups;
        this.threads = threads;
        this.listener = listener;
        this.stateLock = stateLock;
        this.managerLocation = location.current();
        this.reconciler = Thread.ofVirtual().name("node-role").unstarted(this::reconcileLoop);
    }

    /**
     * Starts the manager. On a node that starts with the manager role, this precedes the start of the agent.
     *
     * @throws IOException if its port is in use or its Raft log cannot be read
     * @throws RaftStorageException if its Raft log is corrupt
     */
    void startManager(Start start) throws IOException, CredentialException {
        requireNoDuplicateManager();
        NodeLocation at = location.current();
        if (!credentials.current().secrets().containsKey(RaftKeys.CURRENT)) {
            credentials.change(current -> RaftKeys.withNewKey(current, random));
        }
        Manager started = Manager.start(
                new ManagerSettings(
                        credentials.tls(),
                        at.listen().socketAddress(),
                        at.advertise().toString(),
                        directory.raft(),
                        new RaftKeys(credentials),
                        start,
                        RaftTiming.DEFAULT.withStartTime(settings.startTime())),
                own -> List.of(new TakeoverService(own), new SharedStateService(own)));
        managerLocation = at;
        managerReady = false;
        setManager(started);
        started.watch(commit -> {
            if (commit.reset()
                    || !Objects.equals(commit.before().cluster(), commit.after().cluster())) {
                wake();
            }
        });
        threads.start("node-manager-ready", () -> awaitQuorum(started));
    }

    /** Starts the manager as the only one of a cluster with the given state. */
    void startManagerWith(ClusterState state) throws IOException, CredentialException {
        credentials.change(current -> RaftKeys.withNewKey(current, random));
        RaftDirectoryState.seed(
                new RaftSettings(
                        nodeId(),
                        location.current().advertise().toString(),
                        directory.raft(),
                        new RaftKeys(credentials)),
                state);
        startManager(new Start.ForceNewCluster());
    }

    /**
     * Restarts the manager if this node has already joined the Raft cluster. The reconciler retries after a failure.
     */
    void resumeManager() {
        if (!isManager() || !location.managerJoined()) {
            return;
        }
        try {
            startManager(new Start.Restart());
        } catch (IOException | CredentialException e) {
            recordFailure(e);
            LOG.error("swarm: failed to start the manager{}: {}", cloned ? "" : ", retrying", e.getMessage());
        }
    }

    /**
     * Waits until the manager is part of the cluster.
     *
     * @return false on timeout, or if no manager is running
     * @throws CommandException if the cluster rejects the manager
     */
    boolean awaitManagerReady(Duration timeout) throws InterruptedException, IOException {
        Manager now = manager;
        if (now == null || !now.awaitReady(timeout)) {
            return false;
        }
        onManagerReady(now);
        return true;
    }

    /** Reconciles whenever the credentials change, because the certificate determines the role. */
    void watchCredentials() {
        credentials.watch(changed -> {
            signalManagerChanged();
            wake();
        });
    }

    void start() {
        reconciler.start();
    }

    /** Requests a reconciliation. Does not block. */
    void wake() {
        wakes.offer(true);
    }

    /** Stops the manager permanently, because the node has been removed from the swarm. */
    void onRemoved() {
        if (!removed) {
            error = SwarmErrors.removedText();
            LOG.error("swarm: {}", error);
            removed = true;
            wake();
        }
    }

    boolean isRemoved() {
        return removed;
    }

    boolean isClone() {
        return cloned;
    }

    /** Returns why the node cannot assume its role, or an empty string. */
    String error() {
        return error;
    }

    private String nodeId() {
        return credentials.current().identity().nodeId();
    }

    boolean isManager() {
        return credentials.current().identity().isManager();
    }

    @Nullable
    Manager manager() {
        return manager;
    }

    boolean managerReady() {
        return managerReady;
    }

    /** Returns the manager if it has become part of the cluster, and null otherwise. */
    @Nullable
    Manager readyManager() {
        Manager now = manager;
        return now != null && managerReady ? now : null;
    }

    /** Returns the address at which this host reaches its own manager, or null if no manager is running. */
    @Nullable
    Peer localPeer() {
        if (manager == null) {
            return null;
        }
        HostPort listen = managerLocation.listen();
        HostPort advertise = managerLocation.advertise();
        HostPort reachable = advertise;
        if (!SwarmAddresses.isLocal(advertise.host())) {
            InetAddress local = listen.host().isAnyLocalAddress() ? InetAddress.getLoopbackAddress() : listen.host();
            reachable = new HostPort(local, listen.port());
        }
        return Peer.newBuilder()
                .setNodeId(nodeId())
                .setAddr(reachable.toString())
                .build();
    }

    /**
     * Waits for the manager to start, as long as this node has the manager role and the start can still succeed.
     *
     * @return null on timeout, or if no manager will start
     */
    @Nullable
    Manager awaitManager(long nanos) throws InterruptedException {
        managerLock.lock();
        try {
            long left = nanos;
            while (manager == null
                    && isManager()
                    && !logDamaged
                    && !cloned
                    && !removed
                    && !threads.isStopping()
                    && left > 0) {
                left = managerChanged.awaitNanos(left);
            }
            return manager;
        } finally {
            managerLock.unlock();
        }
    }

    /** Records why the manager is not running. A corrupt Raft log is permanent, so callers stop waiting. */
    private void recordFailure(Exception e) {
        error = String.valueOf(e.getMessage());
        logDamaged = e instanceof RaftStorageException storage && storage.reason() == Reason.DAMAGED;
        signalManagerChanged();
    }

    private void setManager(@Nullable Manager next) {
        manager = next;
        logDamaged = logDamaged && next == null;
        signalManagerChanged();
    }

    private void signalManagerChanged() {
        managerLock.lock();
        try {
            managerChanged.signalAll();
        } finally {
            managerLock.unlock();
        }
    }

    /** Interrupts the reconciler thread. Call it after the stop signal, and before {@link #stopManager}. */
    void interrupt() {
        reconciler.interrupt();
    }

    /** Waits for the reconciler thread to exit, and then stops the manager; a leader transfers leadership first. */
    void stopManager() {
        try {
            reconciler.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Manager now = manager;
        if (now != null) {
            followLastUnlockKey(now);
            // The manager keeps serving requests until it has transferred leadership.
            now.close();
        }
        setManager(null);
    }

    /** Once a client has received a new unlock key, the old one must no longer decrypt the files. */
    private void followLastUnlockKey(Manager now) {
        try {
            if (isManager()) {
                followUnlockKey(now);
            }
        } catch (IOException | CredentialException | ExecutionException | TimeoutException e) {
            LOG.error(
                    "autolock: failed to re-encrypt the manager's keys; the previous unlock key still applies: {}",
                    e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void awaitQuorum(Manager started) throws InterruptedException {
        try {
            while (manager == started && !started.awaitReady(RETRY)) {
                LOG.info("swarm: waiting for a quorum of managers node.id={}", nodeId());
            }
            if (manager == started) {
                onManagerReady(started);
                wake();
            }
        } catch (CommandException e) {
            refused = started;
            error = "the cluster rejected this node as a manager: " + e.text();
            wake();
        } catch (IOException e) {
            LOG.warn("swarm: failed to store the node state: {}", e.getMessage());
        }
    }

    private void onManagerReady(Manager ready) throws IOException {
        synchronized (stateLock) {
            if (manager != ready || managerReady) {
                return;
            }
            if (!location.managerJoined()) {
                location.saveSetup(true);
            }
            managerReady = true;
            error = "";
            listener.onManagerReady(ready);
        }
    }

    /**
     * Fails if this manager's former address answers with its node id. Two copies of one Raft member could vote twice,
     * so this one stays off until the daemon is restarted.
     */
    private void requireNoDuplicateManager() throws IOException {
        String former = location.formerAddress();
        if (former != null
                && !cloned
                && !SwarmAddresses.isLocal(Enrolment.parseAddress(former).getAddress())) {
            try {
                cloned = new ManagerProbe(credentials.tls())
                        .nodeId(Enrolment.parseAddress(former))
                        .equals(nodeId());
            } catch (IOException e) {
                LOG.debug("swarm: no manager at the former address {}: {}", former, e.getMessage());
            }
        }
        if (cloned) {
            throw new IOException(
                    "duplicate node identity: the host at " + location.advertisedHost() + " does not start manager "
                            + nodeId() + " because it already runs at " + former
                            + "; if this host is a copy, run \"skep swarm"
                            + " leave --force\" and join again; if it is a replacement, stop the other host and restart skepd here");
        }
    }

    private void reconcileLoop() {
        boolean failed = false;
        try {
            while (!threads.isStopping()) {
                if (failed) {
                    if (threads.awaitStop(RETRY)) {
                        return;
                    }
                } else {
                    wakes.take();
                }
                try {
                    reconcile();
                    failed = false;
                } catch (IOException | CredentialException | ExecutionException e) {
                    if (threads.isStopping()) {
                        // Closing the node has interrupted a file operation.
                        return;
                    }
                    failed = true;
                    recordFailure(e);
                    LOG.error(
                            "swarm: failed to apply the node's role or autolock setting, retrying: {}", e.getMessage());
                } catch (TimeoutException e) {
                    failed = true;
                    LOG.error("autolock: timed out re-encrypting the Raft log, retrying");
                }
            }
        } catch (InterruptedException e) {
            // The node is closed.
        }
    }

    private void reconcile()
            throws IOException, CredentialException, InterruptedException, ExecutionException, TimeoutException {
        Manager now = manager;
        if (removed) {
            setManager(null);
            if (now != null) {
                now.close();
            }
            return;
        }
        if (cloned) {
            listener.onCloneDetected();
            return;
        }
        if (now != null && now == refused) {
            refused = null;
            setManager(null);
            now.close();
            if (isManager()) {
                throw new IOException(error);
            }
            return;
        }
        if (isManager()) {
            if (now == null) {
                becomeManager();
            } else if (!managerLocation.advertise().equals(location.current().advertise())
                    || !managerLocation.listen().equals(location.current().listen())) {
                moveManager(now);
            } else {
                new FeatureLevelFile(settings.dataRoot()).raiseTo(FeatureLevel.inUse(now.localState()));
                followUnlockKey(now);
            }
        } else {
            if (now != null) {
                becomeWorker(now);
            }
            backups.delete();
        }
    }

    private void becomeManager() throws IOException, CredentialException {
        LOG.info("swarm: starting the manager node.id={}", nodeId());
        if (location.managerJoined()) {
            startManager(new Start.Restart());
            return;
        }
        List<String> others = new ArrayList<>();
        for (Peer peer : known.all()) {
            if (!peer.getNodeId().equals(nodeId())) {
                others.add(peer.getAddr());
            }
        }
        if (others.isEmpty()) {
            throw new IOException("no other manager is known");
        }
        if (!new Enrolment(settings.version(), settings.clock(), random)
                .acceptsManagers(others.getFirst(), credentials.current())) {
            throw new IOException(SwarmErrors.managedByDocker(nodeId()));
        }
        directory.deleteRaft();
        startManager(new Start.Join(others));
    }

    /** Restarts the manager: its connections died with the old address, and Raft announces the new one at start. */
    private void moveManager(Manager now) throws IOException, CredentialException {
        setManager(null);
        managerReady = false;
        now.abort();
        becomeManager();
        listener.onManagerMoved();
    }

    private void becomeWorker(Manager now) throws IOException, CredentialException {
        LOG.info("swarm: demoted to worker, stopping the manager node.id={}", nodeId());
        setManager(null);
        managerReady = false;
        now.close();
        location.saveSetup(false);
        directory.deleteRaft();
        credentials.change(RaftKeys::withoutKeys);
        credentials.lockWith(null, 0);
        error = "";
    }

    /**
     * Applies the cluster's autolock setting to the keys on disk. Only a cluster object newer than the last applied one
     * counts, because the log replay after a restart passes through outdated settings. A new unlock key also rotates
     * the Raft log's key, because anyone who could read the old files has that key.
     */
    private void followUnlockKey(Manager now)
            throws IOException, CredentialException, InterruptedException, ExecutionException, TimeoutException {
        Cluster cluster = now.localState().cluster();
        if (cluster == null) {
            return;
        }
        long version = cluster.getMeta().getVersion().getIndex();
        UnlockKey wanted = ClusterBootstrap.unlockKeyOf(cluster);
        if (version > credentials.current().keyEncryptionVersion()
                && !Objects.equals(wanted, credentials.unlockKey())) {
            backups.lockWith(wanted, version);
            LOG.info(
                    wanted == null
                            ? "autolock: disabled on this manager"
                            : "autolock: manager keys encrypted with a new unlock key");
            if (wanted != null && !credentials.current().secrets().containsKey(RaftKeys.PREVIOUS)) {
                credentials.change(current -> RaftKeys.withNewKey(current, random));
            }
        }
        if (credentials.current().secrets().containsKey(RaftKeys.PREVIOUS)) {
            now.rewriteLogWithCurrentKey().get(REWRITE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            credentials.change(RaftKeys::withoutPreviousKey);
        }
    }
}
