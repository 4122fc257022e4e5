package io.skep.simulation.cluster;

import io.skep.agent.volume.ReplicaController;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlLoop;
import io.skep.control.model.CommandException;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.volume.NamedMount;
import io.skep.control.volume.Replicas;
import io.skep.control.volume.VolumeOperations;
import io.skep.control.volume.VolumeRecords;
import io.skep.simulation.environment.InvariantViolation;
import io.skep.simulation.environment.LogCapture;
import io.skep.simulation.environment.SimulatedIds;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaReport;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * One replicated volume on three workers: the production control loop and {@link ReplicaController}, with
 * {@link SimulatedReplica} as DRBD. Nodes lose power, disks and connections, their orders lag, and their reports are
 * lost, delayed or left unanswered.
 *
 * <p>A node writes whenever it has the volume mounted. Each acknowledged write must have seen all earlier ones, which
 * excludes both a lost write and a second writer. Without faults, the volume must get back in sync.
 */
final class ReplicaSimulation {
    private static final String VOLUME = "data";
    private static final Duration TURN = Duration.ofSeconds(1);
    private static final int ROUNDS = 6;
    private static final int FAULTY_TURNS = 60;
    private static final int RECOVERY_TURNS = 400;

    private final class Host {
        final String id;
        final Map<String, ReplicaController> controllers = new HashMap<>();
        SimulatedReplica replica = new SimulatedReplica(ReplicaSimulation.this::meanwhile);
        ClusterState seen = state;
        int offTurns;
        int daemonOffTurns;
        int cutOffTurns;
        int linkOffTurns;
        int silentTurns;

        Host(String id) {
            this.id = id;
        }

        boolean reachesLeader() {
            return offTurns + daemonOffTurns + cutOffTurns + leaderlessTurns == 0;
        }
    }

    private final ViolationRecorder verdict;
    private final Consumer<String> log;
    private final Random random;
    private final SimulatedIds ids;
    private final List<Host> hosts = new ArrayList<>();
    private final List<VolumeReport> delayed = new ArrayList<>();
    private final Set<Integer> acknowledged = new HashSet<>();
    private Instant now = Instant.parse("2030-01-01T00:00:00Z");
    private ClusterState state;
    private ControlLoop leader;
    private boolean faulty;
    private int leaderlessTurns;

    ReplicaSimulation(ViolationRecorder verdict, Consumer<String> log, Random random) {
        this.verdict = verdict;
        this.log = log;
        this.random = random;
        this.ids = new SimulatedIds(random);
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevel.CURRENT);
        // The run itself decides when a node is down.
        cluster.getSpecBuilder().getDispatcherBuilder().setHeartbeatPeriod(ProtoTimes.toProto(Duration.ofDays(1000)));
        Transaction transaction = new Transaction(ClusterState.empty(), now);
        transaction.put(Kind.CLUSTER, cluster.build());
        // With one manager among them, a standby may be needed for the quorum.
        boolean withManager = random.nextInt(3) == 0;
        List<String> names = List.of("a", "b", "c");
        names.forEach(id -> transaction.put(Kind.NODE, node(id, withManager && id.equals("a"))));
        this.state = transaction.commit();
        this.leader = new ControlLoop(state, now, ids, List::of);
        names.forEach(id -> hosts.add(new Host(id)));
    }

    private static Node node(String id, boolean manager) {
        Node.Builder node = Node.newBuilder().setId(id).setRole(manager ? NodeRole.MANAGER : NodeRole.WORKER);
        node.getSpecBuilder().setMembership(NodeSpec.Membership.ACCEPTED).setDesiredRole(node.getRole());
        node.getStatusBuilder().setState(NodeStatus.State.READY).setAddr("address-" + id);
        node.getDescriptionBuilder()
                .setHostname(id)
                .setFeatureLevel(FeatureLevel.CURRENT)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }

    void run() {
        // The log of this control loop does not belong in the trace of the simulated cluster.
        LogCapture.Sink sink = LogCapture.sink();
        LogCapture.setSink(null);
        try {
            deploy();
            recover();
            for (int round = 0; round < ROUNDS; round++) {
                faulty = true;
                for (int turn = 0; turn < FAULTY_TURNS; turn++) {
                    injectFault();
                    turn();
                }
                recover();
            }
        } catch (InvariantViolation _) {
            // The verdict has it.
        } finally {
            LogCapture.setSink(sink);
        }
    }

    private void deploy() {
        Command.Builder create = Command.newBuilder();
        ServiceSpec.Builder spec = create.getCreateServiceBuilder().getSpecBuilder();
        spec.getAnnotationsBuilder().setName("db");
        spec.getReplicatedBuilder().setReplicas(1);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .setImage("db:1")
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(VOLUME)
                .setTarget("/data")
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.VOLUME.key(), NamedMount.REPLICATED);
        var _ = execute(create);
    }

    private VolumeRecord volume() {
        return Objects.requireNonNull(state.volumes().get(VOLUME));
    }

    private void recover() {
        faulty = false;
        for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
            int before = acknowledged.size();
            turn();
            ReplicaPair pair = Replicas.pair(volume());
            if (pair.getState() == ReplicaPair.State.IN_SYNC
                    && !VolumeRecords.isMoving(volume())
                    && acknowledged.size() > before
                    && hosts.stream().allMatch(Host::reachesLeader)
                    && host(pair.getStandbyId()).replica.writes.containsAll(acknowledged)
                    && VolumeRecords.activeTasks(state, VOLUME).stream().anyMatch(TaskStates::isServing)) {
                return;
            }
        }
        throw verdict.violation(
                "replicas converge",
                "the volume does not get back in sync: " + volume().getNodeId() + " " + Replicas.pair(volume())
                        + hosts.stream()
                                .map(host -> host.id + " " + host.replica.status())
                                .toList());
    }

    private Host host(String id) {
        return hosts.stream().filter(host -> host.id.equals(id)).findFirst().orElseThrow();
    }

    private void injectFault() {
        Host host = hosts.get(random.nextInt(hosts.size()));
        int turns = 1 + random.nextInt(20);
        int fault = random.nextInt(70);
        switch (fault) {
            case 0, 1 -> powerOff(host, turns);
            case 2 -> shutDown(host, turns);
            case 3 -> {
                host.controllers.clear();
                host.daemonOffTurns = turns;
            }
            case 4, 5 -> host.cutOffTurns = turns;
            case 6, 7, 8 -> host.linkOffTurns = 1 + random.nextInt(6);
            case 9 -> isolate(host, turns);
            case 10 -> {
                // Only an administrator can help if the other replica is damaged too, or is being replaced.
                if (Replicas.pair(volume()).getStandbyEstablished()
                        && !VolumeRecords.isMoving(volume())
                        && hosts.stream()
                                .allMatch(each -> each.replica.isLinked() == Replicas.isHolder(volume(), each.id))
                        && hosts.stream().allMatch(each -> !each.replica.isLinked() || each.replica.isUpToDate())) {
                    host.replica.failDisk();
                    if (isStandby(host) && random.nextBoolean()) {
                        // Both daemons miss the error, so only the mark on the disk remembers it.
                        IntStream.range(0, 8).forEach(_ -> meanwhile());
                        powerOff(host, 1);
                        isolate(host(volume().getNodeId()), turns);
                    }
                }
            }
            case 11 -> leaderlessTurns = 1 + random.nextInt(8);
            case 12 -> {
                if (host(volume().getNodeId()).replica.isUpToDate()) {
                    var _ = execute(Command.newBuilder()
                            .setMoveVolume(
                                    MoveVolume.newBuilder().setName(VOLUME).setTargetId(host.id)));
                }
            }
            case 13, 14 -> leader = new ControlLoop(state, now, ids, List::of);
            case 15 -> {
                // DRBD lets the primary continue without its handler, and the leader does not learn of it.
                if (isStandby(host)) {
                    shutDown(host, 1 + random.nextInt(3));
                    isolate(host(volume().getNodeId()), turns);
                }
            }
            default -> {
                return;
            }
        }
        log.accept("fault " + fault + " on " + host.id + " for " + turns);
    }

    private boolean isStandby(Host host) {
        return Replicas.pair(volume()).getStandbyId().equals(host.id);
    }

    private static void isolate(Host host, int turns) {
        host.cutOffTurns = turns;
        host.linkOffTurns = turns;
    }

    private static void powerOff(Host host, int turns) {
        host.controllers.clear();
        host.replica.losePower();
        host.offTurns = turns;
    }

    private void shutDown(Host host, int turns) {
        for (VolumeOperation operation : VolumeOperations.ofNode(host.seen, host.id)) {
            ReplicaController controller = host.controllers.get(operation.getId());
            try {
                if (controller != null) {
                    controller.shutDown(operation.getReplica());
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        powerOff(host, turns);
    }

    private void turn() {
        now = now.plus(TURN);
        leaderlessTurns = Math.max(0, leaderlessTurns - 1);
        for (Host host : hosts) {
            host.offTurns = Math.max(0, host.offTurns - 1);
            host.daemonOffTurns = Math.max(0, host.daemonOffTurns - 1);
            host.cutOffTurns = Math.max(0, host.cutOffTurns - 1);
            host.linkOffTurns = Math.max(0, host.linkOffTurns - 1);
            host.silentTurns = host.reachesLeader() ? 0 : host.silentTurns + (leaderlessTurns == 0 ? 1 : 0);
        }
        if (leaderlessTurns == 0) {
            reportNodesAndTasks();
            deliverDelayed();
        }
        meanwhile();
        for (Host host : hosts) {
            if (host.offTurns + host.daemonOffTurns == 0) {
                work(host);
            }
        }
    }

    /** A late report does most harm while its sender cannot correct it. */
    private void deliverDelayed() {
        for (VolumeReport report : List.copyOf(delayed)) {
            if (random.nextInt(faulty && host(report.getNodeId()).reachesLeader() ? 30 : 3) == 0) {
                delayed.remove(report);
                var _ = deliver(report);
            }
        }
    }

    /** What the kernels and the application do between any two steps of a daemon. */
    private void meanwhile() {
        for (Host host : hosts) {
            if (host.linkOffTurns > 0 || (faulty && random.nextInt(150) == 0)) {
                host.replica.loseLink();
            } else if (!host.replica.isLinked() && !host.replica.peerId().isEmpty() && random.nextInt(4) == 0) {
                Host other = host(host.replica.peerId());
                if (other.linkOffTurns == 0 && other.replica.peerId().equals(host.id)) {
                    host.replica.meet(other.replica);
                }
            } else if (random.nextInt(8) == 0) {
                host.replica.catchUp();
            }
            write(host);
        }
    }

    private void write(Host host) {
        if (random.nextInt(8) > 0) {
            return;
        }
        int number = acknowledged.size();
        Set<Integer> seen = host.replica.write(number);
        if (seen != null && !seen.containsAll(acknowledged)) {
            throw verdict.violation(
                    "replicated writes", "node " + host.id + " writes to a replica that lacks acknowledged writes");
        } else if (seen != null) {
            acknowledged.add(number);
        }
    }

    private void reportNodesAndTasks() {
        Transaction transaction = new Transaction(state, now);
        for (Host host : hosts) {
            Node.Builder node = Objects.requireNonNull(state.nodes().get(host.id)).toBuilder();
            NodeStatus.State status = host.silentTurns > 3 ? NodeStatus.State.DOWN : NodeStatus.State.READY;
            if (node.getStatus().getState() != status) {
                node.getStatusBuilder().setState(status);
                transaction.put(Kind.NODE, node.build());
            }
            for (Task task : host.reachesLeader() ? state.tasksOfNode(host.id) : List.<Task>of()) {
                TaskState next = TaskStates.isDesired(task) ? task.getDesiredState() : TaskState.SHUTDOWN;
                if (task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                        && task.getStatus().getStateValue() < next.getNumber()) {
                    Task.Builder changed = task.toBuilder();
                    changed.getStatusBuilder().setState(next);
                    transaction.put(Kind.TASK, changed.build());
                }
            }
        }
        var _ = step(transaction, List.of());
    }

    private void work(Host host) {
        if (host.reachesLeader() && (!faulty || random.nextInt(3) > 0)) {
            host.seen = state;
        }
        List<VolumeOperation> operations = VolumeOperations.ofNode(host.seen, host.id).stream()
                .filter(VolumeOperation::hasReplica)
                .toList();
        host.controllers
                .keySet()
                .retainAll(operations.stream().map(VolumeOperation::getId).toList());
        for (VolumeOperation operation : operations) {
            VolumeReport.Builder report = VolumeReport.newBuilder()
                    .setNodeId(host.id)
                    .setVolume(VOLUME)
                    .setOperationId(operation.getId());
            Role role = operation.getReplica().getRole();
            if (!host.controllers.containsKey(operation.getId())
                    && !(host.reachesLeader() && deliver(report.build()))) {
                continue;
            } else if (role == Role.PRIMARY || role == Role.STANDBY) {
                host.controllers
                        .computeIfAbsent(operation.getId(), _ -> controller(host, operation, report.build()))
                        .step(operation.getReplica(), now);
                continue;
            }
            host.replica.down();
            if (role == Role.KEEP) {
                continue;
            }
            host.replica = new SimulatedReplica(this::meanwhile);
            if (role == Role.CONVERT) {
                host.replica.format();
            }
            var _ = deliver(report.setState(VolumeReport.State.SUCCEEDED).build());
        }
    }

    private ReplicaController controller(Host host, VolumeOperation operation, VolumeReport header) {
        return new ReplicaController(
                host.replica,
                (seen, error) -> send(
                        host,
                        header.toBuilder()
                                .setState(VolumeReport.State.READY)
                                .setReplica(seen)
                                .setError(error)
                                .build()),
                operation.getVolumes(0).getGeneration());
    }

    private boolean send(Host host, VolumeReport report) {
        meanwhile();
        // Only a report of being in sync can do harm by arriving late.
        int fate = faulty ? random.nextInt(report.getReplica().getEvent() == ReplicaReport.Event.IN_SYNC ? 2 : 6) : -1;
        if (!host.reachesLeader() || fate == 0) {
            if (fate == 0) {
                delayed.add(report);
            }
            return false;
        }
        return deliver(report) && fate != 1;
    }

    private boolean deliver(VolumeReport report) {
        return execute(Command.newBuilder().setReportVolume(report));
    }

    private boolean execute(Command.Builder command) {
        ControlLoop.Outcome outcome = step(new Transaction(state, now), List.of(command.build()))
                .outcomes()
                .getFirst();
        if (outcome.error() != null && outcome.error().code() == CommandException.Code.UNKNOWN) {
            throw outcome.error();
        }
        return outcome.result() != null && !outcome.result().getId().isEmpty();
    }

    private ControlLoop.Step step(Transaction transaction, List<Command> commands) {
        VolumeRecord before = state.volumes().get(VOLUME);
        ControlLoop.Step step = leader.step(transaction, now, commands);
        if (!transaction.isEmpty()) {
            state = transaction.commit();
            ReplicaPair pair = Replicas.pair(volume());
            if (before != null && Replicas.pair(before).getEpoch() != pair.getEpoch()) {
                log.accept(Replicas.pair(before).getState() + " on " + before.getNodeId() + " -> " + pair.getState()
                        + " on " + volume().getNodeId() + ", standby " + pair.getStandbyId()
                        + (pair.getManual() ? ", manual" : "") + (pair.getPrimaryOutdated() ? ", outdated" : ""));
            }
        }
        return step;
    }
}
