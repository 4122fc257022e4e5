package io.skep.simulation.cluster;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeClaims;
import io.skep.control.ControlLoop;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.model.ProtoTimes;
import io.skep.simulation.environment.SimulatedIds;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.RegisterNode;
import io.skep.wire.RemoveNodeRequest;
import io.skep.wire.ReportSessions;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;

/**
 * Restores an earlier state of a finished run, while the nodes have the volumes that the whole run has left them.
 *
 * <p>A production {@link ControlLoop} leads the restored cluster, one step per second, and is replaced now and then.
 * The nodes are models: each reconnects in time, late or never, and those that never do are removed.
 */
final class StateRestoreCheck {

    private static final String NEWEST = "newest generation";
    private static final String LOST_OWNER = "lost owner";

    private static final int RESTORES = 3;
    private static final int RECONNECT_SECONDS = 12;
    private static final int SECONDS = 30;
    private static final int LOST_ONE_IN = 5;
    private static final int LEADER_CHANGE_ONE_IN = 15;

    private final SimulatedCluster world;
    private final Random random;
    private final ClusterState backup;

    /** The second in which each surviving node reconnects. */
    private final Map<String, Integer> reconnects = new TreeMap<>();

    /** The tasks that have started since the restore. The containers of all others are gone. */
    private final Set<String> started = new HashSet<>();

    private ClusterState state;
    private Instant now;
    private int second;

    private StateRestoreCheck(SimulatedCluster world, Random random, ClusterState backup, Instant now) {
        this.world = world;
        this.random = random;
        this.backup = backup;
        this.state = backup;
        this.now = now;
    }

    /** Restores a few randomly chosen states that contain volumes. */
    static void run(SimulatedCluster world, Random random) {
        List<ClusterState> states = world.invariants().statesFrom(0).stream()
                .filter(state -> state.volumes().size() > 0)
                .toList();
        for (int i = 0; i < RESTORES && !states.isEmpty(); i++) {
            ClusterState backup = states.get(random.nextInt(states.size()));
            Instant latest = backup.tasks().values().stream()
                    .map(task -> ProtoTimes.instant(task.getMeta().getUpdatedAt()))
                    .max(Instant::compareTo)
                    .orElse(Instant.EPOCH);
            world.trace().log("restore", "", () -> "the state of version " + backup.version());
            new StateRestoreCheck(world, random, backup, latest.plus(Duration.ofHours(1))).run();
        }
    }

    private void run() {
        restore();
        ControlLoop leader = newLeader();
        for (second = 0; second < SECONDS; second++) {
            if (random.nextInt(LEADER_CHANGE_ONE_IN) == 0) {
                leader = newLeader();
            }
            Transaction transaction = new Transaction(state, now);
            SpecGenerator.sorted(state, Kind.TASK).forEach(task -> advance(transaction, task));
            var _ = leader.step(transaction, now, commands());
            if (!transaction.isEmpty()) {
                state = transaction.commit();
            }
            now = now.plusSeconds(1);
        }
        for (Task task : SpecGenerator.sorted(state, Kind.TASK)) {
            if (started.contains(task.getId()) && task.getStatus().getState() == TaskState.RUNNING) {
                VolumeClaims.pinned(task).forEach(claim -> requireNewest(task, claim, "keeps running"));
            }
        }
    }

    private ControlLoop newLeader() {
        return new ControlLoop(state, now, new SimulatedIds(random), List::of);
    }

    /** As {@code RestoredCluster} does, except that the former managers are awaited too. */
    private void restore() {
        Transaction transaction = new Transaction(backup, now);
        for (Node node : SpecGenerator.sorted(backup, Kind.NODE)) {
            Node.Builder worker = node.toBuilder().setRole(NodeRole.WORKER).clearManagerStatus();
            worker.getSpecBuilder().setDesiredRole(NodeRole.WORKER);
            worker.getStatusBuilder()
                    .setState(node.hasDescription() ? NodeStatus.State.UNKNOWN : NodeStatus.State.DOWN);
            transaction.put(Kind.NODE, worker.setVolumesUnreported(true).build());
            if (node.hasDescription() && random.nextInt(LOST_ONE_IN) > 0) {
                reconnects.put(node.getId(), random.nextInt(random.nextBoolean() ? RECONNECT_SECONDS : SECONDS - 3));
            }
        }
        for (VolumeRecord volume : SpecGenerator.sorted(backup, Kind.VOLUME)) {
            transaction.put(Kind.VOLUME, RestoredVolumes.restore(volume, Duration.ofHours(1)));
        }
        transaction.put(
                Kind.CLUSTER,
                Objects.requireNonNull(backup.cluster()).toBuilder()
                        .setReconnectUntil(ProtoTimes.timestamp(now.plusSeconds(RECONNECT_SECONDS)))
                        .build());
        state = transaction.commit();
    }

    private boolean isConnected(String nodeId) {
        return reconnects.getOrDefault(nodeId, SECONDS) < second;
    }

    private List<Command> commands() {
        List<Command> commands = new ArrayList<>();
        ReportSessions.Builder sessions = ReportSessions.newBuilder().setManagerId("restored");
        for (Node node : SpecGenerator.sorted(state, Kind.NODE)) {
            String id = node.getId();
            if (isConnected(id)) {
                sessions.addNodeIds(id);
            } else if (reconnects.getOrDefault(id, SECONDS) == second) {
                commands.add(Command.newBuilder()
                        .setRegisterNode(RegisterNode.newBuilder()
                                .setNodeId(id)
                                .setManagerId(sessions.getManagerId())
                                .setDescription(node.getDescription().toBuilder()
                                        .clearConditions()
                                        .clearRecoveringTasks())
                                .addAllVolumeMarks(world.volumes().marks(id)))
                        .build());
            } else if (!reconnects.containsKey(id) && random.nextInt(RECONNECT_SECONDS) == 0) {
                commands.add(Command.newBuilder()
                        .setRemoveNode(
                                RemoveNodeRequest.newBuilder().setNodeId(id).setForce(true))
                        .build());
            }
        }
        commands.add(Command.newBuilder().setReportSessions(sessions).build());
        return commands;
    }

    /** Simulates the next status update from the task's node. */
    private void advance(Transaction transaction, Task task) {
        TaskState current = task.getStatus().getState();
        if (!isConnected(task.getNodeId())
                || current.getNumber() < TaskState.ASSIGNED_VALUE
                || current.getNumber() > TaskState.RUNNING_VALUE) {
            return;
        }
        TaskState next = current;
        if (task.getDesiredStateValue() >= TaskState.SHUTDOWN_VALUE) {
            next = TaskState.SHUTDOWN;
        } else if (current == TaskState.RUNNING) {
            next = started.contains(task.getId()) ? current : TaskState.FAILED;
        } else if (task.getDesiredState() != TaskState.READY && acceptsVolumes(task)) {
            for (VolumeClaim claim : VolumeClaims.pinned(task)) {
                requireNewest(task, claim, "starts");
                requireData(task, claim);
            }
            started.add(task.getId());
            next = TaskState.RUNNING;
        }
        if (next != current) {
            transaction.put(
                    Kind.TASK,
                    task.toBuilder()
                            .setStatus(
                                    task.getStatus().toBuilder().setState(next).setTimestamp(ProtoTimes.timestamp(now)))
                            .build());
        }
    }

    private boolean acceptsVolumes(Task task) {
        try {
            for (VolumeClaim claim : VolumeClaims.pinned(task)) {
                VolumeClaims.require(
                        claim,
                        world.volumes().find(task.getNodeId(), claim.getName()) != null,
                        generation(task.getNodeId(), claim));
            }
            return true;
        } catch (TaskFailure _) {
            return false;
        }
    }

    private long generation(String nodeId, VolumeClaim claim) {
        return world.volumes().marks(nodeId).stream()
                .filter(mark ->
                        mark.getName().equals(claim.getName()) && mark.getUid().equals(claim.getUid()))
                .mapToLong(VolumeMark::getGeneration)
                .findFirst()
                .orElse(0);
    }

    /** A node counts as reachable from the start if it reconnects in time. */
    private void requireNewest(Task task, VolumeClaim claim, String verb) {
        reconnects.forEach((nodeId, at) -> {
            long generation = generation(nodeId, claim);
            if ((isConnected(nodeId) || at < RECONNECT_SECONDS) && generation > claim.getGeneration()) {
                throw world.verdict()
                        .violation(
                                NEWEST,
                                "after a restore, " + Invariants.describe(task) + " " + verb + " on generation "
                                        + claim.getGeneration() + " of volume " + claim.getName() + ", but " + nodeId
                                        + " has generation " + generation);
            }
        });
    }

    /** No volume has been released, so a volume that had data may be used only on a node that has the data. */
    private void requireData(Task task, VolumeClaim claim) {
        VolumeRecord before = backup.volumes().get(claim.getName());
        if (before != null
                && before.getData() != VolumeRecord.Data.NEW
                && !before.getNodeId().equals(task.getNodeId())
                && generation(task.getNodeId(), claim) <= before.getGeneration()) {
            throw world.verdict()
                    .violation(
                            LOST_OWNER,
                            "after a restore, " + Invariants.describe(task) + " starts without the data of volume "
                                    + claim.getName() + ", which is on " + before.getNodeId());
        }
    }
}
