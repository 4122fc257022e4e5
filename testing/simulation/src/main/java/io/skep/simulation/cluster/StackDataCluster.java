package io.skep.simulation.cluster;

import io.skep.control.ControlLoop;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.model.CommandException;
import io.skep.control.model.ProtoTimes;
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
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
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
import org.jspecify.annotations.Nullable;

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

    private final VolumeRules data;
    private final VolumeRecordRules records;
    private final DataIdentityRules identity;
    private final LivenessRules liveness;
    private final List<StackDataHost> hosts;
    private final Map<String, Outage> outages = new TreeMap<>();
    private final SteppedLeader leader;

    StackDataCluster(ViolationRecorder verdict, Trace trace, Random random) {
        this.trace = trace;
        this.random = random;

        this.data = new VolumeRules(verdict, volumes);
        this.records = new VolumeRecordRules(verdict);
        this.identity = new DataIdentityRules(verdict, volumes);
        this.liveness = new LivenessRules(verdict);
        this.hosts = Stream.concat(Stream.of(MANAGER), WORKERS.stream())
                .map(id -> new StackDataHost(id, volumes, data, identity::onContainerStart, random))
                .toList();
        Cluster.Builder cluster = Cluster.newBuilder();
        cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(1 + random.nextInt(3));
        cluster.getSpecBuilder().getDispatcherBuilder().setHeartbeatPeriod(ProtoTimes.toProto(HEARTBEAT_PERIOD));
        cluster.getBackupsBuilder().getSettingsBuilder().setDowntimeLimitSeconds(20);
        cluster.getNodePolicyBuilder().setRemoveDownAfter(ProtoTimes.toProto(REMOVE_DOWN_AFTER));

        this.leader = new SteppedLeader(
                cluster,
                hosts.stream()
                        .map(host -> SteppedLeader.node(host.id, host.id.equals(MANAGER)))
                        .toList(),
                random);
        liveness.onElection(leader.now());
    }

    ClusterState state() {
        return leader.state();
    }

    void electLeader() {
        log("a new leader");
        leader.elect();
        liveness.onElection(leader.now());
    }

    /** Pauses the leader. Its next step comes before any report. */
    void stallLeader(Duration length) {
        leader.pass(length);
        log("the leader has stalled for " + length);
        liveness.onStall(leader.now());
        step(leader.begin(), List.of());
    }

    /** Turns may be as long as two heartbeat periods before the leader takes them for a stall. */
    void setHeartbeatPeriod(Duration period) {
        Cluster.Builder cluster = Objects.requireNonNull(leader.state().cluster()).toBuilder();
        cluster.getSpecBuilder().getDispatcherBuilder().setHeartbeatPeriod(ProtoTimes.toProto(period));
        Transaction transaction = leader.begin();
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
                new Outage(
                        random.nextBoolean() ? leader.now().plusSeconds(random.nextInt(5)) : Instant.MAX,
                        leader.now().plus(length)));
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
        leader.pass(length);
        outages.values().removeIf(outage -> !outage.end().isAfter(leader.now()));
        ReportSessions.Builder sessions = ReportSessions.newBuilder().setManagerId(MANAGER);
        List<Command> reports = new ArrayList<>();
        for (StackDataHost host : hosts) {
            host.work(faulty);
            Outage outage = outages.get(host.id);
            if (outage == null && leader.state().nodes().get(host.id) != null) {
                sessions.addNodeIds(host.id);
                host.synchronize(leader.state(), VolumeOperations.ofNode(leader.state(), host.id), reports::add);
            } else if (outage != null && !outage.reportedAt().isAfter(leader.now())) {
                sessions.addLostNodeIds(host.id);
                outages.put(host.id, new Outage(Instant.MAX, outage.end()));
            }
        }
        reports.addFirst(Command.newBuilder().setReportSessions(sessions).build());
        step(leader.begin(), reports);
    }

    /** Runs an operator's command, and returns whether the leader accepted it. */
    boolean submit(Command.Builder command) {
        Command request = command.build();
        SteppedLeader.Step step = leader.step(leader.begin(), List.of(request));
        CommandException error = step.outcomes().getFirst().error();
        log(request.getKindCase() + (error == null ? "" : " is refused: " + error.text()));
        if (error != null && error.code() == CommandException.Code.UNKNOWN) {
            throw error;
        }
        check(step.commit(), error == null ? List.of(request) : List.of(), ReportSessions.getDefaultInstance());
        return error == null;
    }

    /** Runs the leader with the nodes' reports, of which the first is about sessions. */
    private void step(Transaction transaction, List<Command> reports) {
        SteppedLeader.Step step = leader.step(transaction, reports);
        for (ControlLoop.Outcome outcome : step.outcomes()) {
            if (outcome.error() != null) {
                throw outcome.error();
            }
        }
        check(
                step.commit(),
                List.of(),
                reports.isEmpty()
                        ? ReportSessions.getDefaultInstance()
                        : reports.getFirst().getReportSessions());
    }

    private void check(@Nullable Commit commit, List<Command> accepted, ReportSessions sessions) {
        if (commit != null) {
            trace.log("data", "", () -> leader.now() + " " + Invariants.describe(commit));
            CommittedChange change = CommittedChange.of(commit, leader.now(), 0);
            data.committed(change, accepted);
            identity.committed(change, accepted);
            records.check(change, accepted);
        }
        liveness.check(commit == null ? leader.state() : commit.before(), leader.state(), leader.now(), sessions);
    }

    private void log(String event) {
        trace.log("data", "", () -> leader.now() + " " + event);
    }
}
