package io.skep.simulation.cluster;

import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import io.grpc.Context;
import io.skep.manager.ManagerSettings.Start;
import io.skep.simulation.consensus.SimulatedQuorum;
import io.skep.simulation.environment.InvariantViolation;
import io.skep.simulation.environment.LogCapture;
import io.skep.simulation.environment.SimulatedHost;
import io.skep.simulation.environment.SimulatedNetwork;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.workload.Action;
import io.skep.simulation.workload.Plan;
import io.skep.simulation.workload.WorkloadMix;
import io.skep.wire.Certificate;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.InitCluster;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.JoinTokens;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.Peer;
import io.skep.wire.RequestCertificate;
import io.skep.wire.RootCA;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/**
 * One run: a cluster of production managers, dispatchers and agents, on one thread and in virtual time.
 *
 * <p>A run has three phases. The cluster forms. Operations and faults follow the {@link Plan}. Then all faults are
 * healed, and the cluster has {@link #CONVERGENCE_NANOS} to converge, without leaks. The {@link Invariants} hold
 * throughout.
 */
public final class SimulatedCluster {
    /** The time allowed for convergence after the last fault. */
    static final long CONVERGENCE_NANOS = 150_000_000_000L;

    private static final long CONVERGENCE_CHECK_NANOS = 1_000_000_000L;
    private static final long STABLE_NANOS = 20_000_000_000L;
    private static final long JOIN_RETRY_NANOS = 1_000_000_000L;
    private static final int EVENTS_AT_ONCE_MAX = 200_000;

    /**
     * The outcome of a run.
     *
     * @param violation the violated invariant, or null
     * @param nanos the duration in virtual time
     * @param fingerprint equal for identical runs
     * @param summary counts of commits, elections and requests
     */
    public record Result(
            @Nullable InvariantViolation violation, long nanos, long events, long fingerprint, String summary) {
        /** Describes the outcome, with the causes of a violation. */
        public String describe() {

            if (violation == null) {
                return "all invariants hold";
            }
            StringBuilder text = new StringBuilder("BROKEN: ").append(violation.getMessage());
            for (Throwable cause = violation.getCause(); cause != null; cause = cause.getCause()) {
                text.append("\n  caused by ").append(cause);
                StackTraceElement[] stack = cause.getStackTrace();
                for (int i = 0; i < Math.min(stack.length, 15); i++) {
                    text.append("\n    at ").append(stack[i]);
                }
            }
            return text.toString();
        }
    }

    private final Plan plan;
    private final VirtualTime time = new VirtualTime();
    private final ViolationRecorder verdict = new ViolationRecorder();
    private final SimulatedVolumes volumes = new SimulatedVolumes();
    private final Trace trace;
    private final SimulatedNetwork network;
    private final SimulatedQuorum quorum;
    private final Invariants invariants;
    private final WorkloadMix mix;
    private final SimulatedClients operators;
    private final FaultInjector faults = new FaultInjector(this);
    private final ConvergenceCheck convergence = new ConvergenceCheck(this);
    private final @Nullable GossipSimulation gossip;
    private final List<SimulatedNode> nodes = new ArrayList<>();
    private final Random random;
    private boolean faultsEnded;

    private SimulatedCluster(Plan plan, @Nullable Consumer<String> out) {
        this.plan = plan;
        this.mix = plan.mix();
        this.operators = new SimulatedClients(this, mix);
        this.random = random("world");
        this.trace = new Trace(time, out);
        this.network = new SimulatedNetwork(time, random("network"));
        this.quorum = new SimulatedQuorum(time, network, random("quorum"), trace, verdict);
        this.invariants = new Invariants(verdict, trace, time, quorum::termOf, volumes);
        this.gossip = plan.gossips() ? new GossipSimulation(this, random("gossip")) : null;
    }

    /** Runs a plan until its end or the first invariant violation. */
    public static Result run(Plan plan, @Nullable Consumer<String> out) {
        SimulatedCluster world = new SimulatedCluster(plan, out);
        LogCapture.setSink(world.new Logs());
        try {
            return Context.ROOT.call(world::run);
        } catch (Exception e) {
            throw new IllegalStateException("the simulation of seed " + plan.seed() + " failed", e);
        } finally {
            world.nodes.forEach(SimulatedNode::discard);
            LogCapture.setSink(null);
        }
    }

    private Random random(String part) {
        return new Random(plan.seed() * 1_000_003 + part.hashCode());
    }

    Plan plan() {
        return plan;
    }

    WorkloadMix mix() {
        return mix;
    }

    VirtualTime time() {
        return time;
    }

    ViolationRecorder verdict() {
        return verdict;
    }

    Trace trace() {
        return trace;
    }

    SimulatedNetwork network() {
        return network;
    }

    SimulatedQuorum quorum() {
        return quorum;
    }

    SimulatedVolumes volumes() {
        return volumes;
    }

    /** Returns whether a host has mounted the cluster file system; every third one has not. */
    boolean hasFileSystem(SimulatedHost host) {
        return plan.hasSharedVolumes() && host.address().hashCode() % 3 != 0;
    }

    Invariants invariants() {
        return invariants;
    }

    /** Returns the gossip simulation, or null if this run has none. */
    @Nullable
    GossipSimulation gossip() {
        return gossip;
    }

    /** Returns whether fault injection has ended. */
    boolean faultsEnded() {
        return faultsEnded;
    }

    List<SimulatedNode> nodes() {
        return nodes;
    }

    @Nullable
    SimulatedNode nodeById(String nodeId) {
        for (SimulatedNode node : nodes) {
            if (nodeId.equals(node.nodeId)) {
                return node;
            }
        }
        return null;
    }

    /** Returns the managers that accept commands. */
    List<SimulatedNode.ManagerProcess> runningManagers() {
        List<SimulatedNode.ManagerProcess> found = new ArrayList<>();
        for (SimulatedNode node : nodes) {
            SimulatedNode.ManagerProcess manager = node.manager();
            if (manager != null && manager.store.state().cluster() != null) {
                found.add(manager);
            }
        }
        return found;
    }

    /** Returns the running manager that is the leader, if there is one. */
    SimulatedNode.@Nullable ManagerProcess leader() {
        return runningManagers().stream()
                .filter(manager -> manager.consensus == quorum.leader())
                .findFirst()
                .orElse(null);
    }

    private Result run() {
        trace.log("mix", "", mix::toString);
        try {
            begin();
            for (Action action : plan.actions()) {
                time.at(action.atNanos(), () -> perform(action));
            }
            runUntil(plan.faultsEndNanos());
            if (verdict.first() == null) {
                healFaults();
                awaitConvergence();
            }
        } catch (RuntimeException e) {
            // Thrown outside any simulated process, for example while a starting daemon restores its snapshot.
            verdict.unexpected(e);
        }
        InvariantViolation violation = verdict.first();
        if (violation != null) {
            trace.log("BROKEN", "", violation::getMessage);
        }
        time.addToFingerprint(invariants.state().version());
        return new Result(
                violation,
                time.nanos(),
                time.eventCount(),
                time.fingerprint(),
                invariants.commits() + " commits, " + quorum.elections() + " elections, "
                        + operators.acknowledged() + " acknowledged, " + operators.refused() + " refused, "
                        + operators.unanswered() + " unanswered, " + operators.reads() + " reads");
    }

    private void begin() {
        for (int i = 0; i < plan.managers() + plan.workers(); i++) {
            boolean manager = i < plan.managers();
            String name = manager ? "m" + (i + 1) : "w" + (i - plan.managers() + 1);
            SimulatedHost host = new SimulatedHost(name, "10.0.0." + (i + 1), random.nextLong(1L << 50));
            network.add(host);
            nodes.add(new SimulatedNode(
                    this, host, random("board " + name), random.nextInt(3) == 0 ? "aarch64" : "x86_64"));
        }
        SimulatedNode first = nodes.getFirst();
        first.bootstrap(new Start.Bootstrap(InitCluster.newBuilder()
                .setCluster(cluster())
                .setNode(Node.newBuilder()
                        .setId("m1")
                        .setSpec(NodeSpec.newBuilder().setDesiredRole(NodeRole.MANAGER))
                        .setDescription(first.description())
                        .setCertificate(Certificate.newBuilder()
                                .setRole(NodeRole.MANAGER)
                                .setStatus(IssuanceStatus.newBuilder().setState(IssuanceStatus.State.ISSUED))))
                .build()));
        for (SimulatedNode node : nodes.subList(1, nodes.size())) {
            boolean manager = node.name().startsWith("m");
            time.afterNanos(1_000_000_000L + random.nextInt(1_000_000_000), () -> join(node, manager));
        }
    }

    private Cluster cluster() {
        Cluster.Builder cluster = Cluster.newBuilder()
                .setId(SimulatedNode.CLUSTER_ID)
                .setRootCa(RootCA.newBuilder()
                        .setCaCert(ByteString.copyFromUtf8("root"))
                        .setJoinTokens(JoinTokens.newBuilder()
                                .setWorker("SWMTKN-1-" + "0".repeat(50) + "-" + "w".repeat(25))
                                .setManager("SWMTKN-1-" + "0".repeat(50) + "-" + "m".repeat(25))));
        cluster.getSpecBuilder().getAnnotationsBuilder().setName("default");
        cluster.getSpecBuilder()
                .getDispatcherBuilder()
                .setHeartbeatPeriod(Duration.newBuilder().setSeconds(plan.heartbeatSeconds()));
        cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(random.nextInt(4));
        if (mix.smallPools) {
            cluster.addDefaultAddressPool("10.9.0.0/26").setSubnetSize(28);
        }
        return cluster.build();
    }

    /** Joins a node to the cluster, retrying until it succeeds. */
    private void join(SimulatedNode node, boolean asManager) {
        if (node.nodeId != null) {
            return;
        }
        List<SimulatedNode.ManagerProcess> managers = runningManagers();
        int joins = node.joins;
        time.afterNanos(JOIN_RETRY_NANOS, () -> {
            if (node.joins == joins && node.nodeId == null) {
                join(node, asManager);
            }
        });
        if (managers.isEmpty()) {
            return;
        }
        SimulatedNode.ManagerProcess manager = managers.get(random.nextInt(managers.size()));
        var state = manager.store.state();
        Cluster cluster = state.cluster();
        if (cluster == null) {
            return;
        }
        String id = node.name() + (joins == 0 ? "" : "-" + joins);
        var tokens = cluster.getRootCa().getJoinTokens();
        operators.execute(
                manager,
                Command.newBuilder()
                        .setRequestId("join-" + id)
                        .setRequestCertificate(RequestCertificate.newBuilder()
                                .setCsr(ByteString.copyFromUtf8(id))
                                .setToken(asManager ? tokens.getManager() : tokens.getWorker())
                                .setSkep(true)
                                .setNewNodeId(id))
                        .build(),
                "JOIN " + id,
                () -> {
                    if (node.nodeId == null && node.joins == joins) {
                        node.joins++;
                        for (var member : manager.consensus.members()) {
                            node.known.observe(
                                    Peer.newBuilder()
                                            .setNodeId(member.nodeId())
                                            .setAddr(member.address())
                                            .build(),
                                    KNOWN_WEIGHT);
                        }
                        node.joined(id, asManager);
                    }
                });
    }

    private static final long KNOWN_WEIGHT = 10;

    private void perform(Action action) {
        if (action.kind().isFault()) {
            faults.perform(action);
        } else if (action.kind() == Action.Kind.JOIN_NODE) {
            for (SimulatedNode node : nodes) {
                if (isRemoved(node) && !node.isDown()) {
                    trace.log("joins", node.name(), () -> "after it was removed");
                    node.leave();
                    join(node, false);
                    return;
                }
            }
        } else {
            operators.perform(action);
        }
    }

    private boolean isRemoved(SimulatedNode node) {
        var cluster = invariants.state().cluster();
        return node.nodeId != null && cluster != null && cluster.containsBlacklistedCertificates(node.nodeId);
    }

    /** Heals all faults; one worker may be lost permanently. */
    private void healFaults() {
        trace.log("heal", "", () -> "all faults healed");
        faultsEnded = true;
        quorum.stopFaults();
        network.healAll();
        boolean losesOne = random.nextInt(3) == 0;
        for (SimulatedNode node : nodes) {
            node.host.diskDelayNanos = 0;
            node.host.reportsUntilLoss = 0;
            node.resumeRuntime();
            node.resume();
            Node stored =
                    node.nodeId == null ? null : invariants.state().nodes().get(node.nodeId);
            if (losesOne
                    && stored != null
                    && stored.getSpec().getDesiredRole() == NodeRole.WORKER
                    && !node.hasManagerCertificate()) {
                losesOne = false;
                trace.log("fault", node.name(), () -> "lost permanently");
                node.crash(true);
                node.lost = true;
            }
            node.restart();
        }
    }

    private void awaitConvergence() {
        long end = time.nanos() + CONVERGENCE_NANOS;
        long restFrom = -1;
        String missing = "";
        Set<String> settled = Set.of();
        // The time limit is for the start of the stable period.
        while (verdict.first() == null && (restFrom < 0 ? time.nanos() < end : restFrom <= end)) {
            runUntil(time.nanos() + CONVERGENCE_CHECK_NANOS);
            operators.endSchedules();
            if (convergence.beganOptionalWait()) {
                end = time.nanos() + CONVERGENCE_NANOS;
            }
            String now = convergence.missing();
            if (now == null) {
                Set<String> tasks = convergence.liveTasks();
                if (restFrom < 0 || !tasks.equals(settled)) {
                    restFrom = time.nanos();
                    settled = tasks;
                    missing = "tasks keep changing";
                }
                if (time.nanos() - restFrom >= STABLE_NANOS) {
                    checkIdle();
                    if (verdict.first() == null) {
                        probe();
                    }
                    if (plan.hasVolumes() && mix.taskManagers && verdict.first() == null) {
                        StateRestoreCheck.run(this, random("restore"));
                    }
                    if (gossip != null) {
                        gossip.check();
                    }
                    new NotificationSimulation(verdict, random("notifications")).run();
                    new AddressSimulation(verdict, random("address")).run();
                    new OrderSimulation(verdict, random("orders")).run();
                    if (plan.hasVolumes()) {
                        new StackDataSimulation(verdict, trace, random("stack data")).run();
                        new ActivitySimulation(verdict, trace, ActivitySimulation.random(plan.seed())).run();
                    } else {
                        var _ = new SafeUpdateSimulation(verdict, random("safe updates")).run();
                    }
                    new FollowSimulation(verdict, random("git")).run();

                    return;
                }
            } else {
                restFrom = -1;
                missing = now;
                String said = now;
                trace.log("missing", "", () -> said);
            }
        }
        if (verdict.first() == null) {
            var _ = verdict.violation("convergence", "after " + CONVERGENCE_NANOS / 1_000_000_000L + " s: " + missing);
        }
    }

    /** Ends some runs with a scenario whose outcome can be judged only in a converged cluster. */
    private void probe() {
        if (mix.checksNodeLoss) {
            new NodeLossCheck(this).check();
            return;
        }
        switch (Math.floorMod(plan.seed(), 8)) {
            case 1, 2 -> {
                // A jump of the cluster's time restarts the grace periods, as a stall of the leader does.
                runUntil(Math.max(time.nanos(), faults.clocksSteadyNanos()));
                new NodeLossCheck(this).checkAcrossLeaders();
            }
            case 4, 5 -> new PortProbe(this, operators).run();
            case 6 -> {
                new PendingReasonProbe(this, operators).run();
                checkLeaderIdle();
            }
            default -> {}
        }
    }

    /** Kills all managers and starts them again, so that the next leader has only the stored state. */
    void restartManagers() {
        trace.log("fault", "", () -> "all managers restart");
        List<SimulatedNode> managers =
                nodes.stream().filter(each -> each.manager() != null).toList();
        managers.forEach(each -> each.crash(false));
        managers.forEach(SimulatedNode::restart);
    }

    private void checkIdle() {
        for (SimulatedNode node : nodes) {
            SimulatedNode.ManagerProcess manager = node.manager();
            if (manager != null && verdict.first() == null) {
                invariants.requireInHistory(node.name(), manager.store.state());
                new LeakCheck(this).check(node.name(), manager);
            }
        }
        checkLeaderIdle();
    }

    private void checkLeaderIdle() {
        SimulatedNode.ManagerProcess leader = leader();
        if (leader != null && verdict.first() == null) {
            new LeakCheck(this).checkMemory(leader.name(), leader);
        }
    }

    /** Runs events until the given time or the first invariant violation. */
    void runUntil(long end) {
        long at = -1;
        int count = 0;
        while (verdict.first() == null && time.step(end)) {
            count = time.nanos() == at ? count + 1 : 0;
            at = time.nanos();
            if (count > EVENTS_AT_ONCE_MAX) {
                var _ = verdict.violation("no livelock", "events keep running without time advancing");
            }
        }
    }

    private final class Logs implements LogCapture.Sink {
        @Override
        public boolean wants(Level level) {
            return level == Level.ERROR || (trace.isOn() && level.toInt() >= Level.INFO.toInt());
        }

        @Override
        public void logged(Level level, String logger, String text, @Nullable Throwable cause) {
            trace.log("log", "", () -> level + " " + logger + ": " + text);
            if (level == Level.ERROR) {
                verdict.unexpected(new IllegalStateException(logger + " logged an error: " + text, cause));
            }
        }
    }
}
