package io.skep.node;

import io.grpc.Channel;
import io.grpc.Status;
import io.skep.agent.Agent;
import io.skep.agent.AgentListener;
import io.skep.agent.HostDescription;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.GrpcNetworkAttacher;
import io.skep.agent.exec.NodeAddresses;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.session.ProxyConfigTracker;
import io.skep.agent.task.FileTaskStore;
import io.skep.agent.task.RejectingTaskRunner;
import io.skep.agent.task.TaskManager;
import io.skep.agent.task.TaskRunner;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.LocalManager;
import io.skep.agent.transport.ManagerChannels;
import io.skep.agent.transport.ManagerConnector;
import io.skep.agent.transport.ManagerTransport;
import io.skep.backup.run.TakeoverFence;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.NodeCondition;
import io.skep.common.SteadyClock;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.Subnet;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.manager.Manager;
import io.skep.manager.ManagerSettings.Start;
import io.skep.node.SwarmDirectory.Setup;
import io.skep.registry.ClusterRegistryClient;
import io.skep.registry.RemoteRegistry;
import io.skep.registry.files.FileTreeReplicator;
import io.skep.registry.files.RemoteFileTrees;
import io.skep.store.Consensus.Member;
import io.skep.wire.FloatingAddressReport;
import io.skep.wire.NodeCallsGrpc;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeDevices;
import io.skep.wire.Peer;
import io.skep.wire.SessionMessage;
import java.io.IOException;
import java.net.InetAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node that has joined a swarm. Its agent always runs; its manager runs while its certificate has the manager role.
 *
 * <p>This class runs the agent and connects it to the other parts: {@link RoleReconciler} runs the manager,
 * {@link LocationTracker} follows the host's addresses, {@link ManagerDiscovery} finds the other managers, and
 * {@link ManagerBackups} backs up the cluster state.
 */
final class RunningNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RunningNode.class);

    /** How long a command such as init or join waits for each step of the node. */
    static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(20);

    private static final Duration CHECK_PERIOD = Duration.ofSeconds(2);

    private final SwarmNode self;
    private final NodeSettings settings;
    private final ClusterRegistryClient registry;
    private final RemoteFileTrees remoteFileTrees;
    private final AccessRulesFile rules;
    private final LiveCredentials credentials;
    private final KnownManagers known;
    private final NodeHealth health;
    private final ManagerBackups backups;
    private final LocationTracker location;
    private final RoleReconciler role;
    private final ManagerDiscovery discovery;
    private final FloatingAddressService floatingAddress;
    private final SharedStateKeeper sharedState;
    private final ManagerSurvey survey;
    private final ReplacementAnswer replacement;
    private final ProxyConfigTracker proxyConfig = new ProxyConfigTracker();
    private final NodeThreads threads = new NodeThreads();

    /**
     * Serializes address changes, the manager becoming ready, writes of the setup and manager files, and the stop
     * signal. No address change is applied after that signal.
     */
    private final Object stateLock = new Object();

    private final CompletableFuture<Void> registered = new CompletableFuture<>();
    private final @Nullable FileTaskStore tasks;
    private volatile @Nullable Agent agent;
    private volatile Runnable stopReporting = () -> {};
    private volatile @Nullable TaskRunner runner;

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
        ManagerTransport managers = address -> new ManagerChannels(settings.version(), "", settings.clock())
                .transport(credentials.tls())
                .open(address);
        this.registry = new ClusterRegistryClient(known::all, managers);
        this.remoteFileTrees = new RemoteFileTrees(known::all, managers);
        this.rules = rules;
        this.credentials = credentials;
        this.known = known;
        this.backups = new ManagerBackups(settings, credentials, directory.raft());
        this.health = new NodeHealth(settings.conditions());
        this.location =
                new LocationTracker(settings, setup, resumed, directory, threads, new LocationEvents(), stateLock);
        this.role = new RoleReconciler(
                settings, directory, credentials, known, location, backups, threads, new RoleEvents(), stateLock);
        this.discovery = new ManagerDiscovery(
                settings, directory, credentials, known, location, role, health, threads, () -> agent, stateLock);
        this.floatingAddress = new FloatingAddressService(
                settings,
                credentials.current().identity().nodeId(),
                directory.floatingAddress(),
                role,
                location,
                this::refreshDescription);
        this.survey = new ManagerSurvey(settings, credentials, known);
        this.replacement = new ReplacementAnswer(settings);
        this.sharedState = new SharedStateKeeper(
                directory.sharedState(),
                known,
                managers,
                tree -> self.fileTrees().fetchTree(tree, remoteFileTrees),
                settings.conditions());
    }

    /** Calls the listener once, on a thread of its own, if another node has taken over from this manager. */
    void watchForTakeover(Consumer<TakeoverWatch.Successor> listener) {
        threads.start(
                "node-takeover-watch",
                () -> new TakeoverWatch(role, backups, survey, threads).run(replacement, listener));
        threads.start("node-repository-watch", new RepositoryWatch(settings, role, backups, threads, replacement)::run);
    }

    /** Returns what the repository has recorded, if this manager was replaced and has not found its successor. */
    Optional<TakeoverFence.Replacement> replacement() {
        return replacement.recorded();
    }

    ManagerSurvey survey() {
        return survey;
    }

    SharedStateKeeper sharedState() {
        return sharedState;
    }

    NodeCredentials credentials() {
        return credentials.current();
    }

    private void refreshDescription() {
        Agent running = agent;
        if (running != null) {
            running.refreshDescription();
        }
    }

    /** Starts the agent and the background threads. */
    void run() {
        location.applyIfConfirmed();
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
                new SecureRandom());
        agent = started;
        stopReporting = settings.conditions().listen((_, _) -> started.refreshDescription());
        if (settings.executor() != null) {
            settings.executor().setDescriptionListener(started::refreshDescription);
        }
        role.watchCredentials();
        if (settings.lanNames() != null) {
            settings.lanNames().start(location.current().advertise().host());
        }
        if (settings.proxy() != null) {
            settings.proxy().setBackendListener(this::refreshDescription);
            settings.proxy().setLoginListener(this::refreshDescription);
            settings.proxy()
                    .setLanAddresses(() -> LanAddresses.find(
                            settings.lanInterface(),
                            location.current().advertise().host()));
        }
        role.start();
        floatingAddress.start(threads);
        threads.start("node-watch", location::watch);
        threads.start("node-find-managers", discovery::findManagers);
        threads.start("node-file-trees", this::replicateFileTrees);
        threads.start("node-shared-state", () -> sharedState.run(threads));
        backups.schedule(threads, role::readyManager);
        role.wake();
    }

    /** Starts this node's manager as the only one, and then the rest, also if the manager fails. */
    void runAsOnlyManager(Start start) throws IOException, CredentialException, InterruptedException {
        try {
            role.startManager(start);
            if (!role.awaitManagerReady(COMMAND_TIMEOUT)) {
                throw new SwarmException(
                        SwarmException.Kind.INTERNAL,
                        "the manager did not become ready within 20 s; see the daemon log");
            }
        } finally {
            run();
        }
    }

    private void replicateFileTrees() throws InterruptedException {
        FileTreeReplicator replicator = new FileTreeReplicator(self.fileTrees(), new SteadyClock(settings.clock()));
        while (!threads.awaitStop(CHECK_PERIOD)) {
            Manager now = role.readyManager();
            try {
                if (now != null) {
                    replicator.reconcileManager(now);
                } else if (!isManager()) {
                    replicator.reconcileWorker(sharedState.trees());
                }
            } catch (RuntimeException e) {
                LOG.warn("files: replication to this manager failed, retrying", e);
            }
        }
    }

    RemoteFileTrees remoteFileTrees() {
        return remoteFileTrees;
    }

    RoleReconciler role() {
        return role;
    }

    FloatingAddressService floatingAddress() {
        return floatingAddress;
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

    /** Waits for {@link #registered} as long as a command may. The agent keeps trying afterwards. */
    void awaitRegistered() throws InterruptedException {
        try {
            registered().get(COMMAND_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException | ExecutionException e) {
            LOG.warn("swarm: not registered with a manager after 20 s; still trying node.id={}", nodeId());
        }
    }

    String nodeId() {
        return credentials.current().identity().nodeId();
    }

    String clusterId() {
        return credentials.current().identity().clusterId();
    }

    boolean isManager() {
        return role.isManager();
    }

    String advertisedHost() {
        return location.advertisedHost();
    }

    String error() {
        Agent now = agent;
        String error = role.error();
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
        Manager now = role.manager();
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
        Manager now = role.manager();
        if (now != null) {
            new QuorumDeparture(now, nodeId(), threads).run();
        }
    }

    /** Stops the agent and the reporting of node conditions. The manager keeps running. */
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
        floatingAddress.close();
        registry.close();
        remoteFileTrees.close();
        synchronized (stateLock) {
            threads.signalStop();
        }
        health.close();
        backups.clearCondition();
        sharedState.clearCondition();
        replacement.clearCondition();
        if (settings.lanNames() != null) {
            settings.lanNames().stop();
        }
        stopAgent();
        role.interrupt();
        threads.interruptAll();
        role.stopManager();
        try {
            if (tasks != null) {
                tasks.close();
            }
        } catch (IOException e) {
            LOG.warn("swarm: failed to close the task store: {}", e.getMessage());
        }
    }

    /** Returns the addresses of the Docker Engines that are not down, if this node is a manager. */
    private List<InetAddress> dockerEngines() {
        Manager now = role.manager();
        if (now == null) {
            return List.of();
        }
        return now.localState().nodes().values().stream()
                .filter(node -> !Nodes.isDown(node)
                        && node.hasDescription()
                        && !node.getStatus().getAddr().isEmpty()
                        && !NodeCapabilities.isSkep(node))
                .map(node -> Subnet.address(node.getStatus().getAddr()))
                .filter(address -> !address.isAnyLocalAddress() && !address.isLoopbackAddress())
                .toList();
    }

    private NodeDescription describe() {
        Map<String, String> labels = new HashMap<>(settings.labels().get());
        labels.put(SkepLabel.VERSION.key(), settings.version());
        TaskExecutor executor = settings.executor();
        NodeDescription host = new HostDescription(
                        settings.version(),
                        labels,
                        settings.genericResources(),
                        executor == null ? List.of() : executor.drivers())
                .get();
        NodeDescription.Builder description = host.toBuilder();
        FloatingAddressReport floating = floatingAddress.report();
        if (!floating.getAddress().isEmpty()) {
            description.setFloatingAddress(floating);
        }
        if (settings.proxy() != null) {
            description.addAllBackendFailures(settings.proxy().backendFailures());
            description.addAllProbedTasks(settings.proxy().probedTasks());
            description.addAllLoginUses(settings.proxy().loginUses());
        }
        if (executor != null) {
            executor.describeStorage(description, location.current().advertise().host());
            executor.describeProjects(description);
        }
        return HostReport.addTo(description, settings.conditions())
                .addAllAddresses(
                        LanAddresses.find(
                                        settings.lanInterface(),
                                        location.current().advertise().host())
                                .stream()
                                .map(Subnet::text)
                                .toList())
                .setDevices(executor == null ? NodeDevices.getDefaultInstance() : executor.devices())
                .addAllStandbyChecks(executor == null ? List.of() : executor.standbyChecks())
                .setBip(settings.networks().bridge().ipv4().bridge())
                .addAllHostGatewayIps(settings.networks().hostGateways())
                .setStartMillis((int) settings.startTime().toMillis())
                .setAnswersNames(settings.lanNames() != null)
                .setLanDomain(
                        settings.lanNames() == null ? "" : settings.lanNames().domain())
                .build();
    }

    /** Gives the agent the address of this node's own manager. */
    private final class AgentLocalManager implements LocalManager {
        @Override
        public @Nullable Peer peer() {
            return role.localPeer();
        }

        @Override
        public List<Peer> otherManagers() {
            return remoteManagers().stream()
                    .filter(peer -> !peer.getNodeId().equals(nodeId()))
                    .toList();
        }

        @Override
        public ManagerTransport.@Nullable Connection openInProcess() {
            Manager running = role.manager();
            return running == null ? null : ManagerTransport.Connection.of(running.openInProcess());
        }
    }

    /** Applies address changes. The tracker starts watching only after the agent has started. */
    private final class LocationEvents implements LocationTracker.Listener {
        @Override
        public void configureNetworks(NodeLocation current) {
            TaskExecutor executor = settings.executor();
            if (executor != null) {
                NodeAddresses addresses = new NodeAddresses(
                        nodeId(),
                        current.listen().host(),
                        current.advertise().host(),
                        current.dataPath(),
                        RunningNode.this::dockerEngines);
                ManagerTransport transport = new ManagerChannels(
                                settings.version(), executor.unavailableReason(), settings.clock())
                        .transport(credentials.tls());
                executor.configureNode(addresses, new GrpcNetworkAttacher(known, transport), new ManagerConnector() {
                    @Override
                    public ManagerTransport.Connection open() throws IOException {
                        return connect(known::pick);
                    }

                    @Override
                    public ManagerTransport.Connection openCurrent() throws IOException {
                        return connect(known::pickCurrent);
                    }

                    private ManagerTransport.Connection connect(Supplier<@Nullable Peer> remote) throws IOException {
                        Peer own = role.localPeer();
                        Peer manager = own == null ? remote.get() : own;
                        if (manager == null) {
                            throw new IOException("no manager is known");
                        }
                        return transport.open(manager.getAddr());
                    }
                });
            }
        }

        @Override
        public void onMoved(NodeLocation current) {
            if (settings.lanNames() != null) {
                settings.lanNames().start(current.advertise().host());
            }
            role.wake();
            Objects.requireNonNull(agent).reconnect();
        }

        @Override
        public void onChecked(List<NodeCondition> problems) {
            health.update(
                    problems,
                    role.manager(),
                    known.all(),
                    Objects.requireNonNull(agent).clockSkew());
        }
    }

    /** Passes the manager's changes to the agent, which may not have started yet. */
    private final class RoleEvents implements RoleReconciler.Listener {
        @Override
        public void onManagerReady(Manager manager) {
            floatingAddress.watch(manager);
            if (agent != null) {
                agent.onManagerReachable();
            }
        }

        @Override
        public void onManagerMoved() {
            Agent running = agent;
            if (running != null) {
                running.reconnect();
            }
        }

        @Override
        public void onCloneDetected() {
            // A clone's agent runs only until the managers have detected the duplicate.
            if (!health.duplicate().isEmpty()) {
                stopAgent();
            }
        }
    }

    /** Handles the agent's events. */
    private final class AgentEvents implements AgentListener {
        @Override
        public void onRegistered() {
            health.registered();
            if (location.formerAddress() != null && !role.isClone()) {
                location.confirm();
            }
            registered.complete(null);
        }

        @Override
        public void onSessionMessage(SessionMessage message) {
            if (settings.lanNames() != null) {
                settings.lanNames().update(message.getNames());
            }
            if (settings.proxy() != null) {
                settings.proxy().update(proxyConfig.apply(message));
                settings.proxy().probe(message.getProbes());
            }
            if (message.hasNode()) {
                sharedState.setWanted(message.getNode().hasSharedStateKey() && !isManager());
                HostReport.checkSubnets(message.getNode(), settings.conditions());
                if (settings.executor() != null) {
                    settings.executor().setStandbyDuties(message.getNode().getStandbyDutiesList());
                    settings.executor().setStackClaims(message.getStackClaims());
                }
            }
            registry.updateSettings(message.getRegistry());
            Manager local = role.manager();
            if (local != null) {
                local.setReportedManagers(known.all());
            }
            discovery.saveManagers();
            discovery.saveManagerNames(message.getManagerNamesList());
            // A manager reads the rules from its own state. A Docker manager sends none.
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

        /** Leaves the ingress network, where the other host with this node's identity has the same address. */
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
                role.wake();
            }
            if (SwarmErrors.isNodeRemoved(status, nodeId())) {
                role.onRemoved();
                if (settings.proxy() != null) {
                    settings.proxy().turnOff();
                }
            }
        }
    }
}
