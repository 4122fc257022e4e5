package io.skep.simulation.cluster;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlLoop;
import io.skep.control.model.CommandException;
import io.skep.control.model.ProtoTimes;
import io.skep.simulation.environment.SimulatedIds;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.invariants.CommittedChange;
import io.skep.simulation.invariants.DataIdentityRules;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.invariants.LivenessRules;
import io.skep.simulation.invariants.VolumeRecordRules;
import io.skep.simulation.invariants.VolumeRules;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReportSessions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The cluster of {@link StackDataSimulation}: the production control loop, which runs one step per turn, and models of
 * a manager and three workers. Every step is checked.
 */
final class StackDataCluster {
    static final String MANAGER = "m";
    static final List<String> WORKERS = List.of("a", "b", "c");
    static final Duration HEARTBEAT_PERIOD = Duration.ofSeconds(5);

    /** The node policy removes a worker without data after this time. */
    static final Duration REMOVE_DOWN_AFTER = Duration.ofMinutes(3);

    /** The absence of a worker. Its manager reports the loss at {@code reportedAt}, which may be never. */
    private record Outage(Instant reportedAt, Instant end) {}

    final SimulatedVolumes volumes = new SimulatedVolumes();

    private final Trace trace;
    private final Random random;
    private final SimulatedIds ids;
    private final VolumeRules data;
    private final VolumeRecordRules records;
    private final DataIdentityRules identity;
    private final LivenessRules liveness;
    private final List<StackDataHost> hosts;
    private final Map<String, Outage> outages = new TreeMap<>();
    private Instant now = Instant.parse("2030-01-01T00:00:00Z");
    private ClusterState state;
    private ControlLoop leader;

    StackDataCluster(ViolationRecorder verdict, Trace trace, Random random) {
        this.trace = trace;
        this.random = random;
        this.ids = new SimulatedIds(random);
        this.data = new VolumeRules(verdict, volumes);
        this.records = new VolumeRecordRules(verdict);
        this.identity = new DataIdentityRules(verdict, volumes);
        this.liveness = new LivenessRules(verdict);
        this.hosts = Stream.concat(Stream.of(MANAGER), WORKERS.stream())
                .map(id -> new StackDataHost(id, volumes, data, identity, random))
                .toList();
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevel.CURRENT);
        cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(1 + random.nextInt(3));
        cluster.getSpecBuilder().getDispatcherBuilder().setHeartbeatPeriod(ProtoTimes.toProto(HEARTBEAT_PERIOD));
        cluster.getBackupsBuilder().getSettingsBuilder().setDowntimeLimitSeconds(20);
        cluster.getNodePolicyBuilder().setRemoveDownAfter(ProtoTimes.toProto(REMOVE_DOWN_AFTER));
        Transaction transaction = new Transaction(ClusterState.empty(), now);
        transaction.put(Kind.CLUSTER, cluster.build());
        hosts.forEach(host -> transaction.put(Kind.NODE, node(host.id)));
        this.state = transaction.commit();
        this.leader = new ControlLoop(state, now, ids, List::of);
        liveness.onElection(now);
    }

    private static Node node(String id) {
        NodeRole role = id.equals(MANAGER) ? NodeRole.MANAGER : NodeRole.WORKER;
        Node.Builder node = Node.newBuilder().setId(id).setRole(role);
        node.getSpecBuilder().setMembership(NodeSpec.Membership.ACCEPTED).setDesiredRole(role);
        node.getStatusBuilder().setState(NodeStatus.State.READY).setAddr("192.0.2.1");
        node.getDescriptionBuilder()
                .setHostname(id)
                .setFeatureLevel(FeatureLevel.CURRENT)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }

    ClusterState state() {
        return state;
    }

    void electLeader() {
        log("a new leader");
        leader = new ControlLoop(state, now, ids, List::of);
        liveness.onElection(now);
    }

    /** Pauses the leader. Its next step comes before any report. */
    void stallLeader(Duration length) {
        now = now.plus(length);
        log("the leader has stalled for " + length);
        liveness.onStall(now);
        step(new Transaction(state, now), List.of());
    }

    /** Turns may be as long as two heartbeat periods before the leader takes them for a stall. */
    void setHeartbeatPeriod(Duration period) {
        Cluster.Builder cluster = Objects.requireNonNull(state.cluster()).toBuilder();
        cluster.getSpecBuilder().getDispatcherBuilder().setHeartbeatPeriod(ProtoTimes.toProto(period));
        Transaction transaction = new Transaction(state, now);
        transaction.put(Kind.CLUSTER, cluster.build());
        step(transaction, List.of());
    }

    /** Powers a worker off or cuts it off, unless it is already. */
    void lose(String nodeId, Duration length) {
        if (!WORKERS.contains(nodeId) || outages.containsKey(nodeId)) {
            return;
        }
        boolean power = random.nextBoolean();
        log(nodeId + (power ? " is off for " : " is cut off for ") + length);
        outages.put(
                nodeId,
                new Outage(random.nextBoolean() ? now.plusSeconds(random.nextInt(5)) : Instant.MAX, now.plus(length)));
        hosts.stream().filter(host -> power && host.id.equals(nodeId)).forEach(StackDataHost::losePower);
    }

    boolean isReachable(String nodeId) {
        return !outages.containsKey(nodeId);
    }

    void endOutages() {
        outages.clear();
    }

    /** Lets time pass, lets each node work and report, and runs the leader. */
    void turn(Duration length, boolean faulty) {
        now = now.plus(length);
        outages.values().removeIf(outage -> !outage.end().isAfter(now));
        ReportSessions.Builder sessions = ReportSessions.newBuilder().setManagerId(MANAGER);
        List<Command> reports = new ArrayList<>();
        for (StackDataHost host : hosts) {
            host.work(faulty);
            Outage outage = outages.get(host.id);
            if (outage == null && state.nodes().get(host.id) != null) {
                sessions.addNodeIds(host.id);
                reports.addAll(host.synchronize(state));
            } else if (outage != null && !outage.reportedAt().isAfter(now)) {
                sessions.addLostNodeIds(host.id);
                outages.put(host.id, new Outage(Instant.MAX, outage.end()));
            }
        }
        reports.addFirst(Command.newBuilder().setReportSessions(sessions).build());
        step(new Transaction(state, now), reports);
    }

    /** Runs an operator's command, and returns whether the leader accepted it. */
    boolean submit(Command.Builder command) {
        Command request = command.build();
        Transaction transaction = new Transaction(state, now);
        CommandException error = leader.step(transaction, now, List.of(request))
                .outcomes()
                .getFirst()
                .error();
        log(request.getKindCase() + (error == null ? "" : " is refused: " + error.text()));
        if (error != null && error.code() == CommandException.Code.UNKNOWN) {
            throw error;
        }
        commit(transaction, error == null ? List.of(request) : List.of(), ReportSessions.getDefaultInstance());
        return error == null;
    }

    /** Runs the leader with the nodes' reports, of which the first is about sessions. */
    private void step(Transaction transaction, List<Command> reports) {
        for (ControlLoop.Outcome outcome :
                leader.step(transaction, now, reports).outcomes()) {
            if (outcome.error() != null) {
                throw outcome.error();
            }
        }
        commit(
                transaction,
                List.of(),
                reports.isEmpty()
                        ? ReportSessions.getDefaultInstance()
                        : reports.getFirst().getReportSessions());
    }

    private void commit(Transaction transaction, List<Command> accepted, ReportSessions sessions) {
        ClusterState before = state;
        if (!transaction.isEmpty()) {
            state = transaction.commit();
            Commit commit = new Commit(before, state, transaction.events(), false);
            trace.log("data", "", () -> now + " " + Invariants.describe(commit));
            CommittedChange change = CommittedChange.of(commit, now, 0);
            data.committed(change, accepted);
            identity.committed(change, accepted);
            records.check(change, accepted);
        }
        liveness.check(before, state, now, sessions);
    }

    private void log(String event) {
        trace.log("data", "", () -> now + " " + event);
    }
}
