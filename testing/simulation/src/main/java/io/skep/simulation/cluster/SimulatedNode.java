package io.skep.simulation.cluster;

import io.grpc.Attributes;
import io.skep.agent.AgentCore;
import io.skep.agent.AgentEnvironment;
import io.skep.agent.AgentListener;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.LocalManager;
import io.skep.agent.transport.ManagerTransport;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.common.NodeCondition;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.manager.ControlPlane;
import io.skep.manager.ManagerSettings.Start;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.RpcCaller;
import io.skep.simulation.consensus.LogDisk;
import io.skep.simulation.consensus.SimulatedConsensus;
import io.skep.simulation.environment.SimulatedChannel;
import io.skep.simulation.environment.SimulatedConnection;
import io.skep.simulation.environment.SimulatedExecutor;
import io.skep.simulation.environment.SimulatedHost;
import io.skep.simulation.environment.SimulatedIds;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.simulation.environment.SimulatedServer;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.invariants.CheckedStateMachine;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.Store;
import io.skep.wire.AssignmentsMessage;
import io.skep.wire.EngineDescription;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeRole;
import io.skep.wire.Peer;
import io.skep.wire.Platform;
import io.skep.wire.PluginDescription;
import io.skep.wire.Resources;
import io.skep.wire.SessionMessage;
import io.skep.wire.Task;
import io.skep.wire.WeightedPeer;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A simulated machine and its daemon: an agent, and a control plane while the node is a manager. Its disk survives
 * restarts: the node identity, the known managers and the replicated log.
 */
final class SimulatedNode {
    static final String CLUSTER_ID = "cluster";
    private static final int PORT = 2377;
    private static final long REFUSED_NANOS = 5_000_000_000L;

    private final SimulatedCluster world;
    private final Random random;
    final SimulatedHost host;
    final KnownManagers known;
    private final String architecture;

    /** The node ID, or null while the node is not in the cluster. */
    @Nullable
    String nodeId;

    int joins;
    /** The last received manager list, which seeds gossip after a restart. A task manager stores its own copy. */
    private List<Peer> seeds = List.of();

    private @Nullable SimulatedEngine engine;
    private @Nullable LogDisk disk;
    private @Nullable ManagerProcess manager;
    private @Nullable AgentProcess agent;

    private boolean hasManagerCertificate;

    /** True while the host is powered off or its daemon is stopped. */
    private boolean down;

    private boolean outageReported;

    /** True if the node is lost permanently. */
    boolean lost;

    SimulatedNode(SimulatedCluster world, SimulatedHost host, Random random, String architecture) {
        this.world = world;
        this.host = host;
        this.random = random;
        this.architecture = architecture;
        this.known = new KnownManagers(random);
    }

    String name() {
        return host.name();
    }

    String managerAddress() {
        return host.address() + ":" + PORT;
    }

    @Nullable
    ManagerProcess manager() {
        return manager;
    }

    @Nullable
    AgentProcess agent() {
        return agent;
    }

    boolean isDown() {
        return down;
    }

    boolean hasManagerCertificate() {
        return hasManagerCertificate;
    }

    /** A running control plane. */
    final class ManagerProcess {
        final SimulatedProcess process;
        final Store store = new Store();
        final SimulatedConsensus consensus;
        final SimulatedExecutor executor;
        final SimulatedExecutor control;
        final SimulatedServer server;
        final ControlPlane plane;
        private final Map<String, SimulatedChannel> peers = new HashMap<>();

        ManagerProcess(String self, LogDisk log) {
            process = new SimulatedProcess(world.time(), host, world.verdict()::unexpected);
            consensus = new SimulatedConsensus(
                    world.quorum(),
                    self,
                    managerAddress(),
                    log,
                    process,
                    new CheckedStateMachine(name(), store, world.invariants()),
                    world.plan().snapshotEntries());
            executor = SimulatedExecutor.ofThreads(process, random);
            control = SimulatedExecutor.serial(process);
            plane = new ControlPlane(
                    new ManagerEnvironment(
                            consensus,
                            store,
                            new SimulatedIds(random),
                            process,
                            process.ticker(),
                            executor,
                            control,
                            (nodeIdOfPeer, address) -> peers.computeIfAbsent(
                                    nodeIdOfPeer + " " + address,
                                    key -> new SimulatedChannel(
                                            world.network(),
                                            process,
                                            address,
                                            () -> identity(),
                                            world.plan().serialised(),
                                            SimulatedConnection.Keepalive.PINGS)),
                            address -> world.network().probe(process, address)),
                    CLUSTER_ID,
                    managerAddress());
            server = new SimulatedServer(
                    world.network(), process, plane.services(), world.plan().serialised(), this::sent);
        }

        private void sent(Attributes to, Object message) {
            RpcCaller caller = to.get(RpcCaller.ATTRIBUTE);
            if (message instanceof AssignmentsMessage assignments && caller != null) {
                world.invariants()
                        .onAssignments(name(), store.state(), caller.identity().nodeId(), assignments);
            }
        }

        String name() {
            return host.name();
        }

        void start(Start start) {
            world.network().listen(managerAddress(), process, server);
            process.run(() -> plane.start(start));
            var _ = plane.ready().whenComplete((ready, failure) -> {
                if (failure != null) {
                    world.time().afterNanos(0, () -> process.run(this::rejoinWithEmptyLog));
                }
            });
        }

        /** Retries a rejected join after a delay, with an empty log, since the cluster may accept it later. */
        private void rejoinWithEmptyLog() {
            AgentProcess daemon = agent;
            if (manager != this || daemon == null) {
                return;
            }
            endManager();
            disk = new LogDisk();
            world.time().afterNanos(REFUSED_NANOS, () -> daemon.process.run(SimulatedNode.this::startManager));
        }

        void end() {
            process.run(plane::close);
            world.network().unlisten(managerAddress(), process);
            consensus.crash(false);
            process.kill();
            world.network().killed(process);
        }
    }

    /** A running agent. */
    final class AgentProcess implements AgentListener {
        final SimulatedProcess process;
        final InspectableTaskRunner runner;
        final SimulatedExecutor serial;
        private final AgentCore core;
        private final GossipSimulation.@Nullable GossipNode talker;
        private final String self;

        AgentProcess(String self) {
            this.self = self;
            process = new SimulatedProcess(world.time(), host, world.verdict()::unexpected);
            ContainerEvents witness = new ContainerEvents(self);
            if (engine == null && world.mix().taskManagers) {
                engine = new SimulatedEngine(world, host, random, witness);
            }
            runner = engine == null
                    ? new SimulatedRunner(process, random, witness, world.verdict(), world::faultsEnded)
                    : new CheckedTaskManager(world, engine, process, random, witness, this::gossipWith, this::openAny);
            serial = SimulatedExecutor.serial(process);
            core = new AgentCore(
                    known,
                    new LocalManagerView(),
                    SimulatedNode.this::description,
                    runner,
                    this,
                    new AgentEnvironment(serial, process.ticker(), random, this::open));
            GossipSimulation gossip = world.gossip();
            talker = gossip == null ? null : gossip.talker(process);
        }

        private ManagerTransport.Connection open(String address) {
            return ManagerTransport.Connection.of(new SimulatedChannel(
                    world.network(),
                    process,
                    address,
                    SimulatedNode.this::identity,
                    world.plan().serialised(),
                    SimulatedConnection.Keepalive.PROBES));
        }

        private ManagerTransport.Connection openAny() throws IOException {
            Peer own = new LocalManagerView().peer();
            Peer chosen = own == null ? known.pick() : own;
            if (chosen == null) {
                throw new IOException("no manager is known");
            }
            return open(chosen.getAddr());
        }

        void start() {
            process.run(core::start);
            if (!seeds.isEmpty()) {
                gossipWith(seeds);
            }
            if (talker != null && engine != null) {
                engine.running().forEach(container -> talker.starts(container.task));
            }
        }

        private void gossipWith(List<Peer> managers) {
            if (talker != null) {
                talker.managers(managers);
            }
        }

        @Override
        public void onRegistered() {
            world.trace().log("session", name(), () -> "registered");
        }

        @Override
        public void onSessionMessage(SessionMessage message) {
            ManagerProcess local = manager;
            if (local != null) {
                local.plane.setReportedManagers(known.all());
            }
            if (engine == null && message.getManagersCount() > 0) {
                seeds = message.getManagersList().stream()
                        .map(WeightedPeer::getPeer)
                        .toList();
                gossipWith(seeds);
            }
            if (message.hasNode()) {
                NodeRole role = message.getNode().getRole();
                boolean other = (role == NodeRole.MANAGER) != hasManagerCertificate;
                if (other && role == message.getNode().getSpec().getDesiredRole()) {
                    world.time().afterNanos(random.nextInt(800_000_000), () -> process.run(this::renewCertificate));
                }
            }
        }

        @Override
        public void onDisconnected(boolean wasRegistered, io.grpc.Status status) {
            world.trace().log("session", name(), () -> "ended: " + status.getCode() + " " + status.getDescription());
        }

        /** Simulates a renewal. The role comes from the latest state, however stale the triggering message was. */
        private void renewCertificate() {
            Node node = world.invariants().state().nodes().get(self);
            if (node == null || node.getRole() != node.getSpec().getDesiredRole()) {
                return;
            }
            boolean wanted = node.getRole() == NodeRole.MANAGER;
            if (wanted == hasManagerCertificate) {
                return;
            }
            hasManagerCertificate = wanted;
            world.trace().log("role", name(), () -> wanted ? "promoted to manager" : "demoted to worker");
            if (wanted) {
                disk = new LogDisk();
                startManager();
            } else {
                endManager();
                disk = null;
            }
            core.renewSession();
        }

        void end() {
            process.run(() -> {
                var _ = core.stop();
            });
            runner.crash();
            process.kill();
            world.network().killed(process);
        }
    }

    /** Reports container events to the invariants, whether or not the daemon is running. */
    private final class ContainerEvents implements SimulatedRunner.ContainerObserver {
        private final String self;

        ContainerEvents(String self) {
            this.self = self;
        }

        @Override
        public void assigned(Task task) {
            if (!task.getNodeId().equals(self)) {
                throw world.verdict().violation("placement", name() + " was assigned a task of " + task.getNodeId());
            }
        }

        @Override
        public void starts(Task task) {
            world.invariants().onContainerStart(self, task);
            gossip(talker -> talker.starts(task));
        }

        @Override
        public void ends(String taskId) {
            world.invariants().onContainerExit(self, taskId);
            gossip(talker -> talker.ends(taskId));
        }

        private void gossip(Consumer<GossipSimulation.GossipNode> news) {
            AgentProcess daemon = agent;
            GossipSimulation.GossipNode talker = daemon == null ? null : daemon.talker;
            if (daemon != null && talker != null) {
                daemon.process.run(() -> news.accept(talker));
            }
        }

        @Override
        public void misses(Task task, String dependency) {
            world.invariants().onMissingDependency(self, task, dependency);
        }
    }

    private Attributes identity() {
        String self = nodeId;
        if (self == null) {
            return Attributes.EMPTY;
        }
        return Attributes.newBuilder()
                .set(
                        RpcCaller.ATTRIBUTE,
                        new RpcCaller(
                                new NodeIdentity(
                                        self, hasManagerCertificate ? NodeRole.MANAGER : NodeRole.WORKER, CLUSTER_ID),
                                host.address(),
                                null,
                                false))
                .build();
    }

    private final class LocalManagerView implements LocalManager {
        @Override
        public @Nullable Peer peer() {
            String self = nodeId;
            return manager == null || self == null
                    ? null
                    : Peer.newBuilder()
                            .setNodeId(self)
                            .setAddr(managerAddress())
                            .build();
        }

        @Override
        public List<Peer> otherManagers() {
            ManagerProcess now = manager;
            return now == null
                    ? List.of()
                    : now.consensus.members().stream()
                            .filter(member -> !member.nodeId().equals(nodeId))
                            .map(member -> Peer.newBuilder()
                                    .setNodeId(member.nodeId())
                                    .setAddr(member.address())
                                    .build())
                            .toList();
        }
    }

    NodeDescription description() {
        return NodeDescription.newBuilder()
                .setHostname(name())
                .setFeatureLevel(SupportedReleases.LEVEL)
                .addAllConditions(
                        outageReported
                                ? List.of(NodeConditionReport.newBuilder()
                                        .setType(NodeCondition.Type.RUNTIME_UNAVAILABLE.id())
                                        .build())
                                : List.of())
                .setPlatform(Platform.newBuilder().setOs("linux").setArchitecture(architecture))
                .setResources(Resources.newBuilder().setNanoCpus(4_000_000_000L).setMemoryBytes(8L << 30))
                .setEngine(EngineDescription.newBuilder()
                        .setEngineVersion("28.0.0")
                        .putLabels(SkepLabel.VERSION.key(), "1")
                        .addPlugins(PluginDescription.newBuilder()
                                .setType("Network")
                                .setName("overlay"))
                        .addPlugins(
                                PluginDescription.newBuilder().setType("Volume").setName("local"))
                        .addAllPlugins(fileSystem()))
                .build();
    }

    private List<PluginDescription> fileSystem() {
        return world.hasFileSystem(host)
                ? List.of(PluginDescription.newBuilder()
                        .setType(SharedVolumeTerms.ROOT_PLUGIN_TYPE)
                        .setName(SimulatedVolumes.FILE_SYSTEM_ID)
                        .build())
                : List.of();
    }

    /** Creates the cluster with this node as its first manager. */
    void bootstrap(Start.Bootstrap start) {
        nodeId = start.cluster().getNode().getId();
        joins = 1;
        hasManagerCertificate = true;
        disk = new LogDisk();
        ManagerProcess made = new ManagerProcess(start.cluster().getNode().getId(), disk);
        manager = made;
        made.consensus.bootstrap();
        made.start(start);
        startAgent();
    }

    /** Called when the cluster has accepted this node. */
    void joined(String id, boolean asManager) {
        nodeId = id;
        hasManagerCertificate = asManager;
        disk = asManager ? new LogDisk() : null;
        if (!down) {
            startDaemon();
        }
    }

    private void startDaemon() {
        startManager();
        startAgent();
    }

    private void startAgent() {
        String self = nodeId;
        if (self != null && agent == null) {
            AgentProcess made = new AgentProcess(self);
            agent = made;
            made.start();
        }
    }

    private void startManager() {
        String self = nodeId;
        LogDisk log = disk;
        if (!hasManagerCertificate || self == null || log == null || manager != null) {
            return;
        }
        ManagerProcess made = new ManagerProcess(self, log);
        manager = made;
        boolean member = log.members().stream().anyMatch(each -> each.voter() && each.disk() == log);
        if (member && log.members().stream().filter(each -> each.voter()).count() == 1) {
            world.invariants().clocks().onOnlyManagerStart(made.process.instant());
        }
        List<String> others = known.all().stream()
                .map(Peer::getAddr)
                .filter(address -> !address.equals(managerAddress()))
                .toList();
        made.start(member || others.isEmpty() ? new Start.Restart() : new Start.Join(others));
    }

    private void endManager() {
        if (manager != null) {
            manager.end();
            manager = null;
        }
    }

    /** Discards all swarm state after the cluster has removed the node. */
    void leave() {
        endManager();
        if (agent != null) {
            agent.end();
            agent = null;
        }
        exitContainers(SimulatedEngine.KILLED);
        discard();
        engine = null;
        disk = null;
        seeds = List.of();
        nodeId = null;
        hasManagerCertificate = false;
    }

    /** Kills the daemon. A power loss also discards unsynced data. */
    void crash(boolean power) {
        if (down) {
            return;
        }
        down = true;
        if (power) {
            host.up = false;
        }
        if (manager != null) {
            manager.consensus.crash(power);
            manager.process.kill();
            world.network().killed(manager.process);
            manager = null;
        }
        if (agent != null) {
            agent.runner.crash();
            agent.process.kill();
            world.network().killed(agent.process);
            agent = null;
        }
        if (power) {
            exitContainers(SimulatedEngine.KILLED);
        }
    }

    /** Stops the containers and powers off the host. */
    void shutDown() {
        exitContainers(SimulatedEngine.HOST_SHUTDOWN);
        crash(true);
    }

    private void exitContainers(int code) {
        if (engine != null) {
            engine.exitAll(code);
        }
    }

    /** Makes a random running container exit. */
    void killContainer(Random chance) {
        SimulatedEngine.Container container = engine == null ? null : SpecGenerator.pick(engine.running(), chance);
        if (container != null) {
            container.exit(chance.nextInt(4) == 0 ? 0 : SimulatedEngine.KILLED);
        }
    }

    /** Simulates a health probe that finds the container runtime hung. */
    void reportOutage() {
        outageReported = true;
        AgentProcess daemon = agent;
        if (daemon != null && daemon.runner instanceof CheckedTaskManager tasks) {
            daemon.process.run(() -> {
                daemon.core.refreshDescription();
                tasks.reportOutage();
            });
        }
    }

    void resumeRuntime() {
        host.runtimeHangs = false;
        AgentProcess daemon = agent;
        if (outageReported && daemon != null) {
            daemon.process.run(daemon.core::refreshDescription);
        }
        outageReported = false;
    }

    /** Deletes the node's temporary files. */
    void discard() {
        if (engine != null) {
            engine.discard();
        }
    }

    void restart() {
        if (!down || lost) {
            return;
        }
        down = false;
        host.up = true;
        world.network().resumeAll();
        startDaemon();
    }

    void pause() {
        host.processes.forEach(SimulatedProcess::stop);
        world.network().scheduleKeepaliveTimeouts();
    }

    void resume() {
        List.copyOf(host.processes).forEach(SimulatedProcess::resume);
        world.network().resumeAll();
    }

    @Override
    public String toString() {
        return name();
    }
}
