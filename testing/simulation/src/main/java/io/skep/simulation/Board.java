package io.skep.simulation;

import io.grpc.Attributes;
import io.skep.agent.AgentCore;
import io.skep.agent.AgentListener;
import io.skep.agent.AgentPorts;
import io.skep.agent.KnownManagers;
import io.skep.agent.ManagerTransport;
import io.skep.agent.OwnManager;
import io.skep.certs.NodeIdentity;
import io.skep.control.SkepNodes;
import io.skep.manager.Caller;
import io.skep.manager.ControlPlane;
import io.skep.manager.ManagerPorts;
import io.skep.manager.ManagerSettings.Start;
import io.skep.store.Store;
import io.skep.wire.AssignmentsMessage;
import io.skep.wire.EngineDescription;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeRole;
import io.skep.wire.Peer;
import io.skep.wire.Platform;
import io.skep.wire.PluginDescription;
import io.skep.wire.Resources;
import io.skep.wire.SessionMessage;
import io.skep.wire.Task;
import io.skep.wire.WeightedPeer;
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
final class Board {
    static final String CLUSTER_ID = "cluster";
    private static final int PORT = 2377;
    private static final long REFUSED_NANOS = 5_000_000_000L;

    private final World world;
    private final Random random;
    final Host host;
    final KnownManagers known;
    private final String architecture;

    /** Its id in the cluster, or null while it has none. */
    @Nullable
    String nodeId;

    int joins;
    /** The managers that it was last told of, for gossip after a restart; a task manager stores them itself. */
    private List<Peer> seeds = List.of();

    private @Nullable SimulatedEngine engine;
    private @Nullable LogDisk disk;
    private @Nullable ManagerPart manager;
    private @Nullable AgentPart agent;

    /** What its certificate says. */
    private boolean hasManagerCertificate;

    /** True while it is off, or its daemon is. */
    private boolean down;

    /** True when it will not come back. */
    boolean lost;

    Board(World world, Host host, Random random, String architecture) {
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
    ManagerPart manager() {
        return manager;
    }

    @Nullable
    AgentPart agent() {
        return agent;
    }

    boolean isDown() {
        return down;
    }

    boolean hasManagerCertificate() {
        return hasManagerCertificate;
    }

    /** A running control plane. */
    final class ManagerPart {
        final SimulatedProcess process;
        final Store store = new Store();
        final SimulatedConsensus consensus;
        final SimulatedExecutor executor;
        final SimulatedExecutor control;
        final SimulatedServer server;
        final ControlPlane plane;
        private final Map<String, SimulatedChannel> peers = new HashMap<>();

        ManagerPart(String self, LogDisk log) {
            process = new SimulatedProcess(world.time(), host, world.verdict()::unexpected);
            consensus = new SimulatedConsensus(
                    world.quorum(),
                    self,
                    managerAddress(),
                    log,
                    process,
                    new CheckedMachine(name(), store, world.invariants()),
                    world.plan().snapshotEntries());
            executor = SimulatedExecutor.ofThreads(process, random);
            control = SimulatedExecutor.serial(process);
            plane = new ControlPlane(
                    new ManagerPorts(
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
                                            Connection.Watch.PINGS)),
                            address -> world.network().probe(process, address)),
                    CLUSTER_ID,
                    managerAddress());
            server = new SimulatedServer(
                    world.network(), process, plane.services(), world.plan().serialised(), this::sent);
        }

        private void sent(Attributes to, Object message) {
            Caller caller = to.get(Caller.ATTRIBUTE);
            if (message instanceof AssignmentsMessage assignments && caller != null) {
                world.invariants().told(name(), store.state(), caller.identity().nodeId(), assignments);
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
                    world.time().afterNanos(0, () -> process.run(this::beginAnew));
                }
            });
        }

        /** The cluster does not take this manager, and may do so later: it is asked again with nothing of the past. */
        private void beginAnew() {
            AgentPart daemon = agent;
            if (manager != this || daemon == null) {
                return;
            }
            endManager();
            disk = new LogDisk();
            world.time().afterNanos(REFUSED_NANOS, () -> daemon.process.run(Board.this::startManager));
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
    final class AgentPart implements AgentListener {
        final SimulatedProcess process;
        final NodeTasks runner;
        final SimulatedExecutor serial;
        private final AgentCore core;
        private final GossipRules.@Nullable Talker talker;
        private final String self;

        AgentPart(String self) {
            this.self = self;
            process = new SimulatedProcess(world.time(), host, world.verdict()::unexpected);
            Witness witness = new Witness(self);
            if (engine == null && world.mix().taskManagers) {
                engine = new SimulatedEngine(world, random, witness);
            }
            runner = engine == null
                    ? new SimulatedRunner(process, random, witness, world.verdict(), world::isCalm)
                    : new RealTasks(world, engine, process, random, witness, this::gossipWith);
            serial = SimulatedExecutor.serial(process);
            core = new AgentCore(
                    known,
                    new Own(),
                    Board.this::description,
                    runner,
                    this,
                    new AgentPorts(serial, process.ticker(), random, this::open));
            GossipRules gossip = world.gossip();
            talker = gossip == null ? null : gossip.talker(process);
        }

        private ManagerTransport.Connection open(String address) {
            return ManagerTransport.Connection.of(new SimulatedChannel(
                    world.network(),
                    process,
                    address,
                    Board.this::identity,
                    world.plan().serialised(),
                    Connection.Watch.PROBES));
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
        public void registered() {
            world.trace().say("session", name(), () -> "registered");
        }

        @Override
        public void message(SessionMessage message) {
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
        public void disconnected(boolean wasRegistered, io.grpc.Status status) {
            world.trace().say("session", name(), () -> "ended: " + status.getCode() + " " + status.getDescription());
        }

        /** Stands for a new certificate: its role is that of the newest state, however old the word was to get one. */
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
            world.trace().say("role", name(), () -> wanted ? "promoted to manager" : "demoted to worker");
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
    private final class Witness implements SimulatedRunner.Witness {
        private final String self;

        Witness(String self) {
            this.self = self;
        }

        @Override
        public void assigned(Task task) {
            if (!task.getNodeId().equals(self)) {
                throw world.verdict().broken("placement", name() + " was assigned a task of " + task.getNodeId());
            }
        }

        @Override
        public void starts(Task task) {
            world.invariants().starts(self, task);
            gossip(talker -> talker.starts(task));
        }

        @Override
        public void ends(String taskId) {
            world.invariants().ends(self, taskId);
            gossip(talker -> talker.ends(taskId));
        }

        private void gossip(Consumer<GossipRules.Talker> news) {
            AgentPart daemon = agent;
            GossipRules.Talker talker = daemon == null ? null : daemon.talker;
            if (daemon != null && talker != null) {
                daemon.process.run(() -> news.accept(talker));
            }
        }

        @Override
        public void misses(Task task, String dependency) {
            world.invariants().misses(self, task, dependency);
        }
    }

    private Attributes identity() {
        String self = nodeId;
        if (self == null) {
            return Attributes.EMPTY;
        }
        return Attributes.newBuilder()
                .set(
                        Caller.ATTRIBUTE,
                        new Caller(
                                new NodeIdentity(
                                        self, hasManagerCertificate ? NodeRole.MANAGER : NodeRole.WORKER, CLUSTER_ID),
                                host.address(),
                                null,
                                false))
                .build();
    }

    private final class Own implements OwnManager {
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
        public List<Peer> others() {
            ManagerPart now = manager;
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
                .setPlatform(Platform.newBuilder().setOs("linux").setArchitecture(architecture))
                .setResources(Resources.newBuilder().setNanoCpus(4_000_000_000L).setMemoryBytes(8L << 30))
                .setEngine(EngineDescription.newBuilder()
                        .setEngineVersion("28.0.0")
                        .putLabels(SkepNodes.LABEL, "1")
                        .addPlugins(PluginDescription.newBuilder()
                                .setType("Network")
                                .setName("overlay"))
                        .addPlugins(
                                PluginDescription.newBuilder().setType("Volume").setName("local")))
                .build();
    }

    /** Begins the cluster as its first manager. */
    void bootstrap(Start.Bootstrap start) {
        nodeId = start.cluster().getNode().getId();
        joins = 1;
        hasManagerCertificate = true;
        disk = new LogDisk();
        ManagerPart made = new ManagerPart(start.cluster().getNode().getId(), disk);
        manager = made;
        made.consensus.bootstrap();
        made.start(start);
        startAgent();
    }

    /** The cluster took it in. */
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
            AgentPart made = new AgentPart(self);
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
        ManagerPart made = new ManagerPart(self, log);
        manager = made;
        boolean member = log.seats().stream().anyMatch(each -> each.voter() && each.disk() == log);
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

    /** The cluster removed the node: nothing of it is left but the machine. */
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

    /** Ends the daemon without warning; with the power, what was not synchronised is lost. */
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

    /** The host stops its containers and goes off. */
    void shutDown() {
        exitContainers(SimulatedEngine.HOST_SHUTDOWN);
        crash(true);
    }

    private void exitContainers(int code) {
        if (engine != null) {
            engine.exitAll(code);
        }
    }

    /** Lets one of its containers end by itself. */
    void killContainer(Random chance) {
        SimulatedEngine.Container container = engine == null ? null : Wishes.pick(engine.running(), chance);
        if (container != null) {
            container.exit(chance.nextInt(4) == 0 ? 0 : SimulatedEngine.KILLED);
        }
    }

    /** Deletes the real files that it has. */
    void discard() {
        if (engine != null) {
            engine.discard();
        }
    }

    void comeBack() {
        if (!down || lost) {
            return;
        }
        down = false;
        host.up = true;
        world.network().resumeAll();
        startDaemon();
    }

    void standStill() {
        host.processes.forEach(SimulatedProcess::stop);
        world.network().suspectAll();
    }

    void goOn() {
        List.copyOf(host.processes).forEach(SimulatedProcess::resume);
        world.network().resumeAll();
    }

    @Override
    public String toString() {
        return name();
    }
}
