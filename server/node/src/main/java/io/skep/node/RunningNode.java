package io.skep.node;

import io.grpc.Channel;
import io.grpc.Status;
import io.skep.agent.Agent;
import io.skep.agent.AgentListener;
import io.skep.agent.HostDescription;
import io.skep.agent.ca.Enrolment;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.GrpcNetworkAttacher;
import io.skep.agent.exec.NodeAddresses;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.task.FileTaskStore;
import io.skep.agent.task.RejectingTaskRunner;
import io.skep.agent.task.TaskManager;
import io.skep.agent.task.TaskRunner;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.LocalManager;
import io.skep.agent.transport.ManagerChannels;
import io.skep.agent.transport.ManagerTransport;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.NodeCondition;
import io.skep.common.SteadyClock;
import io.skep.common.Subnet;
import io.skep.control.model.CommandException;
import io.skep.control.model.NodeCapabilities;
import io.skep.manager.Manager;
import io.skep.manager.ManagerSettings;
import io.skep.manager.ManagerSettings.Start;
import io.skep.network.kernel.NetlinkMonitor;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.node.SwarmDirectory.Setup;
import io.skep.raft.RaftSettings;
import io.skep.raft.RaftStorageException;
import io.skep.raft.RaftStorageException.Reason;
import io.skep.registry.ClusterRegistryClient;
import io.skep.registry.RemoteRegistry;
import io.skep.registry.files.FileTreeReplicator;
import io.skep.registry.files.RemoteFileTrees;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.FeatureLevel;
import io.skep.store.StateExport;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeCallsGrpc;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeDevices;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.Peer;
import io.skep.wire.SessionMessage;
import io.skep.wire.UpdateNodeRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node that has joined a swarm. Its agent always runs; its manager runs while its certificate has the manager role.
 *
 * <p>The desired state comes from the certificate (role) and the cluster object (autolock and unlock key). One virtual
 * thread reconciles the node with it whenever either changes, and every few seconds after a failure. Once the node
 * runs, only that thread starts and stops the manager, so promotions and demotions can follow each other at any rate.
 */
final class RunningNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RunningNode.class);
    private static final Duration RETRY = Duration.ofSeconds(5);
    private static final Duration CHECK_PERIOD = Duration.ofSeconds(2);
    private static final Duration ADDRESS_SETTLE = Duration.ofMillis(200);
    private static final Duration LEAVE_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration REWRITE_TIMEOUT = Duration.ofMinutes(1);
    private static final int LEAVE_TRIES_MAX = 5;

    private final SwarmNode self;
    private final NodeSettings settings;
    private final ClusterRegistryClient registry;
    private final RemoteFileTrees remoteFileTrees;
    private final SwarmDirectory directory;
    private final AccessRulesFile rules;
    private final LiveCredentials credentials;
    private final KnownManagers known;
    private final AddressFollower follower;
    private final NodeHealth health;
    private final ManagerBackups backups;
    private final BlockingQueue<Boolean> addressChanges = new ArrayBlockingQueue<>(1);
    private final SecureRandom random = new SecureRandom();
    private final CompletableFuture<Void> registered = new CompletableFuture<>();
    private final BlockingQueue<Boolean> wakes = new ArrayBlockingQueue<>(1);
    private final CountDownLatch stop = new CountDownLatch(1);
    private final ReentrantLock managerLock = new ReentrantLock();
    private final Condition managerChanged = managerLock.newCondition();
    private final Thread reconciler;
    private final List<Thread> helpers = new ArrayList<>();
    private final @Nullable FileTaskStore tasks;
    private volatile @Nullable Agent agent;
    private volatile Runnable stopReporting = () -> {};
    private volatile @Nullable TaskRunner runner;
    private volatile Setup setup;
    private volatile NodeLocation location;

    /** The location that the manager was started with. */
    private volatile NodeLocation managerLocation;

    /**
     * Set from a start at a new address until a manager accepts the node. So long the host may be a copy of a node, and
     * stays out of the cluster's networks, where it would take over the addresses of the original.
     */
    private volatile @Nullable String formerAddress;

    private volatile boolean copied;
    private volatile List<String> managerNames;
    private List<Peer> savedManagers = List.of();
    private volatile @Nullable Manager manager;
    private volatile boolean managerReady;
    private volatile @Nullable Manager refused;
    private volatile String error = "";
    private volatile boolean logDamaged;
    private volatile boolean removed;

    /** @param resumed whether the setup is from an earlier run, and not just chosen by the user */
    RunningNode(
            SwarmNode self,
            NodeSettings settings,
            SwarmDirectory directory,
            AccessRulesFile rules,
            LiveCredentials credentials,
            KnownManagers known,
            Setup setup,
            boolean resumed)
            throws IOException {
        this.tasks = settings.executor() == null ? null : new FileTaskStore(directory.tasks());
        this.self = self;
        this.settings = settings;
        this.registry = new ClusterRegistryClient(
                known::all,
                address -> new ManagerChannels(settings.version(), "", settings.clock())
                        .transport(credentials.tls())
                        .open(address));
        this.remoteFileTrees = new RemoteFileTrees(
                known::all,
                address -> new ManagerChannels(settings.version(), "", settings.clock())
                        .transport(credentials.tls())
                        .openBulk(address));
        this.directory = directory;
        this.rules = rules;
        this.credentials = credentials;
        this.known = known;
        this.setup = setup;
        this.backups = new ManagerBackups(settings, credentials, directory.raft());
        this.health = new NodeHealth(settings.conditions());
        this.managerNames = directory.managerNames();
        this.follower = new AddressFollower(
                settings.advertiseAddress(), settings.defaultAdvertiseAddress(), SwarmAddresses::isLocal);
        this.location = resumed
                ? follower.atStart(setup, SwarmAddresses.ofHost())
                : follower.afterJoin(setup, SwarmAddresses.ofHost());
        this.managerLocation = location;
        if (resumed
                && (!location.setup().advertiseAddress().equals(setup.advertiseAddress())
                        || !location.problems().isEmpty())) {
            formerAddress = setup.advertiseAddress();
            LOG.info("swarm: this host no longer advertises its former address {}", formerAddress);
        }
        this.reconciler = Thread.ofVirtual().name("node-role").unstarted(this::reconcileLoop);
    }

    /**
     * Starts the manager, as the first step of a node that is one.
     *
     * @throws IOException when its port is taken or its log cannot be read
     * @throws RaftStorageException when its log is damaged
     */
    void startManager(Start start) throws IOException, CredentialException {
        requireNoDuplicateManager();
        NodeLocation at = location;
        if (!credentials.current().secrets().containsKey(RaftKeys.CURRENT)) {
            credentials.change(current -> RaftKeys.withNewKey(current, random));
        }
        Manager started = Manager.start(new ManagerSettings(
                credentials.tls(),
                at.listen().socketAddress(),
                at.advertise().toString(),
                directory.raft(),
                new RaftKeys(credentials),
                start));
        managerLocation = at;
        managerReady = false;
        setManager(started);
        started.watch(commit -> {
            if (commit.reset()
                    || !Objects.equals(commit.before().cluster(), commit.after().cluster())) {
                wakes.offer(true);
            }
        });
        startBackgroundTask("node-manager-ready", () -> awaitManager(started));
    }

    /** Starts the manager as the only one of a cluster with the given state. */
    void startManagerWith(ClusterState state) throws IOException, CredentialException {
        credentials.change(current -> RaftKeys.withNewKey(current, random));
        StateExport.seed(
                new RaftSettings(
                        nodeId(), location.advertise().toString(), directory.raft(), new RaftKeys(credentials)),
                state);
        startManager(new Start.ForceNewCluster());
    }

    /** Starts the manager of a node that was one before; what stands in the way is tried again later. */
    void resumeManager() {
        if (!isManager() || !setup.managerJoined()) {
            return;
        }
        try {
            startManager(new Start.Restart());
        } catch (IOException | CredentialException e) {
            recordFailure(e);
            LOG.error("swarm: failed to start the manager{}: {}", copied ? "" : ", retrying", e.getMessage());
        }
    }

    /**
     * Waits until the manager takes part in the cluster.
     *
     * @return false when it does not yet
     * @throws CommandException why the cluster does not take it
     */
    boolean awaitManagerReady(Duration timeout) throws InterruptedException, IOException {
        Manager now = manager;
        if (now == null || !now.awaitReady(timeout)) {
            return false;
        }
        onManagerReady(now);
        return true;
    }

    /** Starts the agent and follows changes from now on. */
    void run() {
        if (formerAddress == null) {
            useLocation();
        }
        TaskRunner tasksRunner = taskRunner();
        runner = tasksRunner;
        Agent started = new Agent(
                settings.version(),
                credentials,
                known,
                new AgentLocalManager(),
                this::describe,
                tasksRunner,
                new AgentEvents(),
                settings.clock(),
                random);
        agent = started;
        stopReporting = settings.conditions().listen((_, _) -> started.refreshDescription());
        if (settings.executor() != null) {
            settings.executor().setDeviceListener(started::refreshDescription);
        }
        credentials.watch(changed -> {
            signalManagerChanged();
            wakes.offer(true);
        });
        if (settings.lanNames() != null) {
            settings.lanNames().start(location.advertise().host());
        }
        reconciler.start();
        startBackgroundTask("node-watch", () -> watch(started));
        startBackgroundTask("node-find-managers", this::findManagers);
        startBackgroundTask("node-file-trees", this::replicateFileTrees);
        if (backups.checkPeriod().isPositive()) {
            startBackgroundTask("node-backups", this::writeLocalBackups);
        }
        wakes.offer(true);
    }

    private void writeLocalBackups() throws InterruptedException {
        while (!stop.await(backups.checkPeriod().toMillis(), TimeUnit.MILLISECONDS)) {
            Manager now = manager;
            if (now != null && managerReady) {
                backups.writeIfDue(now);
            }
        }
    }

    private void replicateFileTrees() throws InterruptedException {
        FileTreeReplicator replicator = new FileTreeReplicator(self.fileTrees(), new SteadyClock(settings.clock()));
        while (!stop.await(CHECK_PERIOD.toMillis(), TimeUnit.MILLISECONDS)) {
            Manager now = manager;
            try {
                if (now != null && managerReady) {
                    replicator.reconcileManager(now);
                } else if (!isManager()) {
                    replicator.reconcileWorker();
                }
            } catch (RuntimeException e) {
                LOG.warn("files: replication to this manager failed, retrying", e);
            }
        }
    }

    RemoteFileTrees remoteFileTrees() {
        return remoteFileTrees;
    }

    ManagerBackups backups() {
        return backups;
    }

    private TaskRunner taskRunner() {
        TaskExecutor executor = settings.executor();
        if (executor == null || tasks == null) {
            return new RejectingTaskRunner(settings.withoutExecutor(), settings.clock());
        }
        return new TaskManager(executor, tasks, settings.clock());
    }

    RemoteRegistry registry() {
        return registry;
    }

    /** Completed once a manager accepted this node's agent. */
    CompletableFuture<Void> registered() {
        return registered;
    }

    String nodeId() {
        return credentials.current().identity().nodeId();
    }

    String clusterId() {
        return credentials.current().identity().clusterId();
    }

    boolean isManager() {
        return credentials.current().identity().isManager();
    }

    @Nullable
    Manager manager() {
        return manager;
    }

    /**
     * Waits for the manager, as long as this node is to be one and its log can be read.
     *
     * @return null when there is none in time, or there is to be none
     */
    @Nullable
    Manager awaitManager(long nanos) throws InterruptedException {
        managerLock.lock();
        try {
            long left = nanos;
            while (manager == null
                    && isManager()
                    && !logDamaged
                    && !copied
                    && !removed
                    && stop.getCount() > 0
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

    boolean managerReady() {
        return managerReady;
    }

    String advertisedHost() {
        return location.advertise().host().getHostAddress();
    }

    String error() {
        Agent now = agent;
        if (!error.isEmpty() || now == null) {
            return error;
        }
        return health.duplicate().isEmpty() ? now.certificateProblem() : health.duplicate();
    }

    @Nullable
    UnlockKey unlockKey() {
        return credentials.unlockKey();
    }

    List<Peer> remoteManagers() {
        Manager now = manager;
        if (now == null) {
            return known.all();
        }
        List<Peer> peers = new ArrayList<>();
        for (Member member : now.members()) {
            peers.add(Peer.newBuilder()
                    .setNodeId(member.nodeId())
                    .setAddr(member.address())
                    .build());
        }
        return peers;
    }

    /** Removes this manager from the Raft cluster, best effort; never throws. */
    void leaveQuorum() {
        Manager now = manager;
        if (now == null || now.members().size() < 2) {
            return;
        }
        CompletableFuture<Void> left = new CompletableFuture<>();
        Thread thread = Thread.ofVirtual().name("node-leave").start(() -> {
            try {
                now.reportOwnNodeDown();
                demote(now);
                left.complete(null);
            } catch (CommandException e) {
                left.completeExceptionally(e);
            }
        });
        try {
            left.get(LEAVE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            awaitRemoval(now);
        } catch (ExecutionException e) {
            LOG.warn("swarm: failed to demote this manager before leaving", e.getCause());
        } catch (TimeoutException e) {
            thread.interrupt();
            LOG.warn(
                    "swarm: timed out demoting this manager before leaving; demote it on another manager node.id={}",
                    nodeId());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void demote(Manager now) {
        for (int attempt = 1; ; attempt++) {
            Node self = now.read().nodes().get(nodeId());
            if (self == null) {
                return;
            }
            NodeSpec spec =
                    self.getSpec().toBuilder().setDesiredRole(NodeRole.WORKER).build();
            try {
                now.execute(Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setUpdateNode(UpdateNodeRequest.newBuilder()
                                .setNodeId(self.getId())
                                .setNodeVersion(self.getMeta().getVersion())
                                .setSpec(spec))
                        .build());
                return;
            } catch (CommandException e) {
                // The node may have changed between the two calls, for its agent has just gone.
                if (attempt == LEAVE_TRIES_MAX || e.code() != CommandException.Code.UNKNOWN) {
                    throw e;
                }
            }
        }
    }

    private void awaitRemoval(Manager now) throws InterruptedException {
        long end = System.nanoTime() + LEAVE_TIMEOUT.toNanos();
        while (System.nanoTime() < end) {
            if (now.members().stream().noneMatch(member -> member.nodeId().equals(nodeId()))) {
                return;
            }
            if (stop.await(50, TimeUnit.MILLISECONDS)) {
                return;
            }
        }
    }

    /** Ends the agent, so that nothing happens any more but what the caller does. */
    void stopAgent() {
        if (agent != null) {
            agent.close();
        }
        stopReporting.run();
        settings.conditions().replace(NodeCondition.Type.SUBNET_COLLISION, List.of());
    }

    /** Stops the node; a leader transfers leadership first. */
    @Override
    public void close() {
        registry.close();
        remoteFileTrees.close();
        synchronized (this) {
            stop.countDown();
        }
        health.close();
        backups.clearCondition();
        if (settings.lanNames() != null) {
            settings.lanNames().stop();
        }
        stopAgent();
        reconciler.interrupt();
        synchronized (helpers) {
            helpers.forEach(Thread::interrupt);
        }
        try {
            reconciler.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Manager now = manager;
        if (now != null) {
            followLastUnlockKey(now);
            // Requests are answered until the leadership is handed over.
            now.close();
        }
        setManager(null);
        try {
            if (tasks != null) {
                tasks.close();
            }
        } catch (IOException e) {
            LOG.warn("swarm: failed to close the task store: {}", e.getMessage());
        }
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

    private void startBackgroundTask(String name, BackgroundTask helper) {
        Thread thread = Thread.ofVirtual().name(name).unstarted(() -> {
            try {
                helper.run();
            } catch (InterruptedException e) {
                // The node is closed.
            }
        });
        synchronized (helpers) {
            helpers.removeIf(old -> !old.isAlive() && old.getState() == Thread.State.TERMINATED);
            helpers.add(thread);
        }
        thread.start();
    }

    private interface BackgroundTask {
        void run() throws InterruptedException;
    }

    private void awaitManager(Manager started) throws InterruptedException {
        try {
            while (manager == started && !started.awaitReady(RETRY)) {
                LOG.info("swarm: waiting for a quorum of managers node.id={}", nodeId());
            }
            if (manager == started) {
                onManagerReady(started);
                wakes.offer(true);
            }
        } catch (CommandException e) {
            refused = started;
            error = "the cluster rejected this node as a manager: " + e.text();
            wakes.offer(true);
        } catch (IOException e) {
            LOG.warn("swarm: failed to store the node state: {}", e.getMessage());
        }
    }

    private synchronized void onManagerReady(Manager ready) throws IOException {
        if (manager != ready || managerReady) {
            return;
        }
        if (!setup.managerJoined()) {
            saveSetup(true);
        }
        managerReady = true;
        error = "";
        if (agent != null) {
            agent.onManagerReachable();
        }
    }

    /** Searches for the managers while the agent has no session or the manager no leader. */
    private void findManagers() throws InterruptedException {
        try (RestoreAnnouncements announcements =
                new RestoreAnnouncements(credentials.current().identity().clusterId())) {
            findManagers(announcements);
        }
    }

    private void findManagers(RestoreAnnouncements announcements) throws InterruptedException {
        ManagerFinder finder = new ManagerFinder(credentials.tls());
        while (!stop.await(CHECK_PERIOD.toMillis(), TimeUnit.MILLISECONDS) && !removed) {
            Manager now = manager;
            if (now == null
                    ? health.isConnected() || !health.duplicate().isEmpty()
                    : now.leadership().leaderId() != null) {
                announcements.close();
                if (now != null) {
                    announcements.send(
                            now.localState(),
                            location.advertise(),
                            settings.clock().instant());
                }
                continue;
            }
            Set<String> addresses = new LinkedHashSet<>(settings.managerHints());
            if (now == null) {
                addresses.addAll(announcements.receive(location.listen().host()));
            } else {
                // What this node remembers may be newer than its log, or older: only who answers is believed.
                known.all().forEach(peer -> addresses.add(peer.getAddr()));
            }
            finder.search(addresses, managerNames, this::found);
        }
    }

    private void found(Peer peer) {
        if (peer.getNodeId().equals(nodeId())) {
            return;
        }
        Manager now = manager;
        if (now != null) {
            now.learnAddress(peer.getNodeId(), peer.getAddr());
        }
        Agent running = agent;
        if (known.all().stream().noneMatch(each -> each.getAddr().equals(peer.getAddr()))) {
            LOG.info("swarm: found manager node.id={} addr={}", peer.getNodeId(), peer.getAddr());
            known.observe(peer, KnownManagers.WEIGHT_GOOD);
            if (running != null && !health.isConnected()) {
                running.reconnect();
            }
        }
    }

    /** Follows the addresses of the host, and keeps the conditions of the node up to date. */
    private void watch(Agent running) throws InterruptedException {
        try (var _ = NetlinkMonitor.ofAddresses(NetworkNamespace.ofProcess(), () -> addressChanges.offer(true))) {
            // For a change since the node was located.
            addressChanges.offer(true);
            watch(running, false);
        } catch (IOException e) {
            LOG.warn("swarm: failed to watch the host's addresses, polling instead: {}", e.getMessage());
            watch(running, true);
        }
    }

    private void watch(Agent running, boolean poll) throws InterruptedException {
        while (stop.getCount() > 0) {
            List<NodeCondition> before = location.problems();
            boolean changed = addressChanges.poll(CHECK_PERIOD.toMillis(), TimeUnit.MILLISECONDS) != null;
            if (changed && !stop.await(ADDRESS_SETTLE.toMillis(), TimeUnit.MILLISECONDS)) {
                addressChanges.clear();
            }
            if (changed || poll || !before.isEmpty()) {
                followAddresses(running);
            }
            // A DHCP client removes the old address a moment before it adds the new one.
            List<NodeCondition> lasting = before.isEmpty() ? before : location.problems();
            health.update(lasting, manager, known.all(), running.clockSkew());
        }
    }

    private synchronized void followAddresses(Agent running) {
        NodeLocation before = location;
        try {
            location = follower.afterChange(before, SwarmAddresses.ofHost());
        } catch (SwarmException e) {
            LOG.debug("swarm: interfaces changed while being read: {}", e.getMessage());
            addressChanges.offer(true);
            return;
        }
        if (stop.getCount() == 0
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
        if (formerAddress == null) {
            useLocation();
        }
        if (settings.lanNames() != null) {
            settings.lanNames().start(location.advertise().host());
        }
        wakes.offer(true);
        running.reconnect();
    }

    /** Returns the addresses of the Docker Engines that are not down, if this node is a manager. */
    private List<InetAddress> dockerEngines() {
        Manager now = manager;
        if (now == null) {
            return List.of();
        }
        return now.localState().nodes().values().stream()
                .filter(node -> node.getStatus().getState() != NodeStatus.State.DOWN
                        && node.hasDescription()
                        && !node.getStatus().getAddr().isEmpty()
                        && !NodeCapabilities.isSkep(node))
                .map(node -> Subnet.address(node.getStatus().getAddr()))
                .filter(address -> !address.isAnyLocalAddress() && !address.isLoopbackAddress())
                .toList();
    }

    /** Stores the addresses, and lets the tasks' networks use them. */
    private synchronized void useLocation() {
        TaskExecutor executor = settings.executor();
        if (executor != null) {
            NodeAddresses addresses = new NodeAddresses(
                    nodeId(),
                    location.listen().host(),
                    location.advertise().host(),
                    location.dataPath(),
                    this::dockerEngines);
            ManagerTransport transport = new ManagerChannels(
                            settings.version(), executor.unavailableReason(), settings.clock())
                    .transport(credentials.tls());
            executor.configureNode(addresses, new GrpcNetworkAttacher(known, transport), () -> {
                Peer own = new AgentLocalManager().peer();
                Peer manager = own == null ? known.pick() : own;
                if (manager == null) {
                    throw new IOException("no manager is known");
                }
                return transport.open(manager.getAddr());
            });
        }
        try {
            if (!location.setup().withManagerJoined(setup.managerJoined()).equals(setup)) {
                saveSetup(setup.managerJoined());
            }
        } catch (IOException e) {
            LOG.warn("swarm: failed to store the node address: {}", e.getMessage());
        }
    }

    private synchronized void saveSetup(boolean managerJoined) throws IOException {
        setup = location.setup().withManagerJoined(managerJoined);
        directory.saveSetup(setup);
    }

    /**
     * Fails if this manager's former address answers with its node id. Two copies of one Raft member could vote twice,
     * so this one stays off until the daemon is restarted.
     */
    private void requireNoDuplicateManager() throws IOException {
        String former = formerAddress;
        if (former != null
                && !copied
                && !SwarmAddresses.isLocal(Enrolment.parseAddress(former).getAddress())) {
            try {
                copied = new ManagerProbe(credentials.tls())
                        .nodeId(Enrolment.parseAddress(former))
                        .equals(nodeId());
            } catch (IOException e) {
                LOG.debug("swarm: no manager at the former address {}: {}", former, e.getMessage());
            }
        }
        if (copied) {
            throw new IOException(
                    "duplicate node identity: the host at " + advertisedHost() + " does not start manager "
                            + nodeId() + " because it already runs at " + former
                            + "; if this host is a copy, run \"docker swarm"
                            + " leave --force\" and join again; if it is a replacement, stop the other host and restart skepd here");
        }
    }

    /** Gives the agent the address of this node's own manager. */
    private final class AgentLocalManager implements LocalManager {
        @Override
        public @Nullable Peer peer() {
            if (manager == null) {
                return null;
            }
            HostPort listen = managerLocation.listen();
            HostPort advertise = managerLocation.advertise();
            HostPort reachable = advertise;
            if (!SwarmAddresses.isLocal(advertise.host())) {
                InetAddress local =
                        listen.host().isAnyLocalAddress() ? InetAddress.getLoopbackAddress() : listen.host();
                reachable = new HostPort(local, listen.port());
            }
            return Peer.newBuilder()
                    .setNodeId(nodeId())
                    .setAddr(reachable.toString())
                    .build();
        }

        @Override
        public List<Peer> otherManagers() {
            return remoteManagers().stream()
                    .filter(peer -> !peer.getNodeId().equals(nodeId()))
                    .toList();
        }

        @Override
        public ManagerTransport.@Nullable Connection openInProcess() {
            Manager running = manager;
            return running == null ? null : ManagerTransport.Connection.of(running.openInProcess());
        }
    }

    private NodeDescription describe() {
        Map<String, String> labels = new HashMap<>(settings.labels().get());
        labels.put(HostDescription.LABEL_VERSION, settings.version());
        TaskExecutor executor = settings.executor();
        NodeDescription host = new HostDescription(
                        settings.version(),
                        labels,
                        settings.genericResources(),
                        executor == null ? List.of() : executor.drivers())
                .get();
        return HostReport.addTo(host.toBuilder(), settings.conditions())
                .addAllAddresses(LanAddresses.find(
                                settings.lanInterface(), location.advertise().host())
                        .stream()
                        .map(Subnet::text)
                        .toList())
                .setDevices(executor == null ? NodeDevices.getDefaultInstance() : executor.devices())
                .setStartMillis((int) settings.startTime().toMillis())
                .setAnswersNames(settings.lanNames() != null)
                .build();
    }

    private void reconcileLoop() {
        boolean failed = false;
        try {
            while (stop.getCount() > 0) {
                if (failed) {
                    if (stop.await(RETRY.toMillis(), TimeUnit.MILLISECONDS)) {
                        return;
                    }
                } else {
                    wakes.take();
                }
                try {
                    reconcile();
                    failed = false;
                } catch (IOException | CredentialException | ExecutionException e) {
                    if (stop.getCount() == 0) {
                        // A file that was being read or written when the node was closed.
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
        if (copied) {
            // Its agent only runs until the managers know of the copy.
            if (!health.duplicate().isEmpty()) {
                stopAgent();
            }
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
            } else if (!managerLocation.advertise().equals(location.advertise())
                    || !managerLocation.listen().equals(location.listen())) {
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
        if (setup.managerJoined()) {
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
        Agent running = agent;
        if (running != null) {
            running.reconnect();
        }
    }

    private void becomeWorker(Manager now) throws IOException, CredentialException {
        LOG.info("swarm: demoted to worker, stopping the manager node.id={}", nodeId());
        setManager(null);
        managerReady = false;
        now.close();
        saveSetup(false);
        directory.deleteRaft();
        credentials.change(RaftKeys::withoutKeys);
        credentials.lockWith(null, 0);
        error = "";
    }

    /**
     * Encrypts the keys on disk as the cluster wants it. Only a cluster object newer than the one that the files follow
     * counts: after a restart the log is replayed, and with it what was wanted long ago. With a new unlock key the log
     * gets a new key too, because who read the old files has the old one.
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

    private synchronized void saveManagers() {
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

    private synchronized void saveManagerNames(List<String> told) {
        List<String> names = told.stream().filter(ManagerFinder::isName).toList();
        // Older managers tell none.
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

    /** Handles the agent's events. */
    private final class AgentEvents implements AgentListener {
        @Override
        public void onRegistered() {
            health.registered();
            if (formerAddress != null && !copied) {
                formerAddress = null;
                useLocation();
            }
            registered.complete(null);
        }

        @Override
        public void onSessionMessage(SessionMessage message) {
            if (settings.lanNames() != null) {
                settings.lanNames().update(message.getNames());
            }
            if (message.hasNode()) {
                HostReport.checkSubnets(message.getNode(), settings.conditions());
            }
            registry.updateSettings(message.getRegistry());
            Manager local = manager;
            if (local != null) {
                local.setReportedManagers(known.all());
            }
            saveManagers();
            saveManagerNames(message.getManagerNamesList());
            // A manager has the rules in its state, and one of an older version does not know of any.
            if (!isManager() && message.hasAccess()) {
                rules.update(message.getAccess());
            }
        }

        @Override
        public void onNodeCall(String callId, Channel manager) {
            Thread.ofVirtual()
                    .name("node-call")
                    .start(() -> settings.calls()
                            .handle(
                                    self,
                                    callId,
                                    NodeCallsGrpc.newBlockingV2Stub(manager).answer()));
        }

        /** The other host has the same address in the ingress network. */
        private void leaveIngress() {
            TaskRunner running = runner;
            ClusterNetworkConfig last = tasks == null ? null : tasks.networkConfig();
            if (running != null && last != null) {
                running.setNetworkConfig(
                        new ClusterNetworkConfig(List.of(), last.dataPort(), last.keys(), last.managers()));
            }
        }

        @Override
        public void onDisconnected(boolean wasRegistered, Status status) {
            LOG.debug("swarm: agent session ended: {}", status);
            health.disconnected(status);
            if (status.getCode() == Status.Code.ALREADY_EXISTS) {
                leaveIngress();
                wakes.offer(true);
            }
            if (SwarmErrors.isNodeRemoved(status, nodeId()) && !removed) {
                error = SwarmErrors.removedText();
                LOG.error("swarm: {}", error);
                removed = true;
                wakes.offer(true);
            }
        }
    }
}
