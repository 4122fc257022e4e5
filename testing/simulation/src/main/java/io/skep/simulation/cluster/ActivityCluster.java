package io.skep.simulation.cluster;

import com.google.protobuf.TextFormat;
import io.skep.control.ControlLoop;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.CommandException;
import io.skep.control.model.StackUpdates;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.invariants.AcknowledgedWrites;
import io.skep.simulation.invariants.ActivityRules;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.invariants.PeriodicRules;
import io.skep.simulation.invariants.ReplicaRules;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.ReplicaReport;
import io.skep.wire.ReportSessions;
import io.skep.wire.VolumeOperation;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster of {@link ActivitySimulation}: the production control loop, and three nodes with tasks, volumes and
 * replicas. While it is faulty, their orders lag, and their reports on replicas are lost, delayed or left unanswered.
 */
final class ActivityCluster {
    static final List<String> NODES = List.of("a", "b", "c");

    private static final Duration TURN = Duration.ofSeconds(1);
    private static final int SILENT_TURNS_MAX = 3;

    /** A node, with the turns that are left of each of its faults. */
    final class Host {
        final String id;
        final StackDataHost tasks;
        final HostReplicas replicas;
        final HostCopyLeases leases;
        final HostPeriodicCopies copies;
        int daemonOffTurns;
        int cutOffTurns;
        int linkOffTurns;
        private int silentTurns;
        private ClusterState seen = state();
        private List<VolumeOperation> operations = List.of();

        private Host(String id) {
            this.id = id;
            this.tasks = new StackDataHost(id, volumes, writes, _ -> {}, random);
            this.replicas = new HostReplicas(
                    tasks, volumes, writes, report -> send(this, report), ActivityCluster.this::meanwhile);
            this.leases = new HostCopyLeases(ActivityCluster.this, this);
            this.copies = new HostPeriodicCopies(ActivityCluster.this, this, random);
            tasks.setPeriodic(copies);
        }

        boolean isOff() {
            return daemonOffTurns > 0 && !tasks.runsContainers();
        }

        boolean reachesLeader() {
            return daemonOffTurns + cutOffTurns + leaderlessTurns == 0;
        }
    }

    final SimulatedVolumes volumes = new SimulatedVolumes();
    final AcknowledgedWrites writes;
    final ActivityRules activities;
    final PeriodicRules periodic;
    final List<Host> hosts;

    private final Trace trace;
    private final Random random;
    private final String managerId;
    private final SteppedLeader leader;
    private final ReplicaRules replicaRules;
    private final List<Command> delayed = new ArrayList<>();
    private boolean faulty;
    private int leaderlessTurns;

    ActivityCluster(ViolationRecorder verdict, Trace trace, Random random) {
        this.trace = trace;
        this.random = random;
        this.writes = new AcknowledgedWrites(
                verdict, volumes, (nodeId, mount) -> host(nodeId).leases.isFrozen(mount));
        this.periodic = new PeriodicRules(verdict, volumes, writes);
        this.activities = new ActivityRules(verdict);
        this.replicaRules = new ReplicaRules(verdict, volumes);
        // With the manager among the three, a standby may be needed for the quorum.
        this.managerId = random.nextInt(4) == 0 ? "a" : "m";
        Cluster.Builder cluster = Cluster.newBuilder();
        cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(2);
        cluster.getSpecBuilder()
                .getDispatcherBuilder()
                .getHeartbeatPeriodBuilder()
                .setSeconds(5);
        cluster.getBackupsBuilder().getSettingsBuilder().setDowntimeLimitSeconds(20);
        this.leader = new SteppedLeader(
                cluster,
                Stream.concat(NODES.stream(), Stream.of(managerId))
                        .distinct()
                        .map(this::node)
                        .toList(),
                random);
        this.hosts = NODES.stream().map(Host::new).toList();
    }

    private Node node(String id) {
        Node.Builder node = SteppedLeader.node(id, id.equals(managerId)).toBuilder();
        node.getSpecBuilder()
                .setAvailability(NODES.contains(id) ? NodeSpec.Availability.ACTIVE : NodeSpec.Availability.DRAIN);
        node.getDescriptionBuilder().getReplicationBuilder();
        return node.build();
    }

    ClusterState state() {
        return leader.state();
    }

    Instant now() {
        return leader.now();
    }

    Host host(String id) {
        return hosts.get(NODES.indexOf(id));
    }

    void setFaulty(boolean next) {
        faulty = next;
    }

    /** Returns whether all faults have ended, and no report is under way. */
    boolean isHealed() {
        return delayed.isEmpty() && hosts.stream().allMatch(host -> host.reachesLeader() && host.linkOffTurns == 0);
    }

    /** Returns whether a standby may be the only good copy. Only an administrator can help if it is replaced now. */
    boolean hasDamagedPrimary() {
        return state().volumes().values().stream()
                .filter(Replicas::isReplicated)
                .map(volume -> host(volume.getNodeId())
                        .replicas
                        .find(Replicas.pair(volume).getId()))
                .anyMatch(replica -> replica != null && replica.isDamaged());
    }

    boolean hasLeader() {
        return leaderlessTurns == 0;
    }

    /** Leaves the cluster without a leader until that many turns have begun. */
    void loseLeader(int turns) {
        leaderlessTurns = turns;
    }

    void turn() {
        leader.pass(TURN);
        periodic.onTurn(
                now(), (location, source) -> host(location.getNodeId()).copies.find(location.getId(), source));
        if (leaderlessTurns > 0 && --leaderlessTurns == 0) {
            log(() -> "a new leader");
            leader.elect();
        }
        for (Host host : hosts) {
            host.daemonOffTurns = Math.max(0, host.daemonOffTurns - 1);
            host.cutOffTurns = Math.max(0, host.cutOffTurns - 1);
            host.linkOffTurns = Math.max(0, host.linkOffTurns - 1);
        }
        if (hasLeader()) {
            reportSessions();
            deliverDelayed();
        }
        meanwhile();
        writes.write();
        for (Host host : hosts) {
            if (host.daemonOffTurns == 0) {
                work(host);
            }
        }
    }

    private void reportSessions() {
        ReportSessions.Builder sessions = ReportSessions.newBuilder().setManagerId(managerId);
        if (!NODES.contains(managerId)) {
            sessions.addNodeIds(managerId);
        }
        for (Host host : hosts) {
            host.silentTurns = host.reachesLeader() ? 0 : host.silentTurns + 1;
            if (host.silentTurns == 0) {
                sessions.addNodeIds(host.id);
            } else if (host.silentTurns > SILENT_TURNS_MAX) {
                sessions.addLostNodeIds(host.id);
            }
        }
        var _ = deliver(Command.newBuilder().setReportSessions(sessions).build());
    }

    /** A late report does most harm while its sender cannot correct it. */
    private void deliverDelayed() {
        for (Command report : List.copyOf(delayed)) {
            if (random.nextInt(
                            faulty && host(report.getReportVolume().getNodeId()).reachesLeader() ? 30 : 3)
                    == 0) {
                delayed.remove(report);
                var _ = deliver(report);
            }
        }
    }

    private void work(Host host) {
        if (host.reachesLeader() && (!faulty || random.nextInt(3) > 0) && host.seen.version() != state().version()) {
            host.seen = state();
            host.operations = VolumeOperations.ofNode(host.seen, host.id);
            host.operations.forEach(periodic::checkOrder);
        }
        host.replicas.work(host.operations, leader.now());
        host.leases.work(host.operations);
        host.tasks.work(faulty);
        if (host.reachesLeader()) {
            writes.setIsolating(host.id, StackUpdates.isolates(host.seen, ActivityStack.NAME));
            host.tasks.synchronize(host.seen, host.operations, this::deliver);
        }
    }

    /** What the kernels and the application do between any two steps of a daemon. */
    private void meanwhile() {
        for (Host host : hosts) {
            for (SimulatedReplica replica : host.replicas.all()) {
                if (host.linkOffTurns > 0 || (faulty && random.nextInt(1000) == 0)) {
                    replica.loseLink();
                } else if (!replica.isLinked() && !replica.peerId().isEmpty() && random.nextInt(4) == 0) {
                    Host peer = host(replica.peerId());
                    SimulatedReplica other = peer.replicas.find(replica.replicaId());
                    if (other != null
                            && peer.linkOffTurns == 0
                            && other.peerId().equals(host.id)) {
                        replica.meet(other);
                    }
                } else if (random.nextInt(16) == 0) {
                    replica.catchUp();
                }
            }
        }
        if (random.nextInt(8) == 0) {
            writes.write();
        }
    }

    boolean send(Host host, Command report) {
        meanwhile();
        // A report of being in sync can do most harm by arriving late.
        boolean inSync = report.getReportVolume().getReplica().getEvent() == ReplicaReport.Event.IN_SYNC;
        int fate = faulty ? random.nextInt(inSync ? 2 : 6) : -1;
        if (fate == 0) {
            delayed.add(report);
        }
        return host.reachesLeader() && fate != 0 && deliver(report) && fate != 1;
    }

    private boolean deliver(Command report) {
        ClusterState before = state();
        ControlLoop.Outcome outcome = execute(report);
        if (outcome.error() != null) {
            throw outcome.error();
        }
        boolean accepted = !Objects.requireNonNull(outcome.result()).getId().isEmpty();
        if (report.getReportVolume().hasReplica()) {
            replicaRules.checkReport(before, state(), report.getReportVolume(), accepted);
        }
        return accepted;
    }

    /** Runs a command of the owner, and returns the ID in its result, or null if it is refused. */
    @Nullable
    String submit(Command.Builder command) {
        log(() -> TextFormat.printer()
                .emittingSingleLine(true)
                .printToString(command.clone().clearVolumeSurvey()));
        ControlLoop.Outcome outcome = execute(command.build());
        CommandException error = outcome.error();
        if (error == null) {
            return Objects.requireNonNull(outcome.result()).getId();
        } else if (error.code() == CommandException.Code.UNKNOWN) {
            throw error;
        }
        log(() -> "refused: " + error.text());
        return null;
    }

    private ControlLoop.Outcome execute(Command command) {
        SteppedLeader.Step step = leader.step(leader.begin(), List.of(command));
        Commit commit = step.commit();
        if (commit != null) {
            log(() -> Invariants.describe(commit));
            writes.committed(commit);
            periodic.committed(commit);
            replicaRules.committed(commit);
            activities.committed(commit);
        }
        return step.outcomes().getFirst();
    }

    void log(Supplier<String> event) {
        trace.log("activity", "", () -> leader.now() + " " + event.get());
    }
}
