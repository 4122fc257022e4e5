package io.skep.simulation.cluster;

import io.skep.control.data.node.VolumeOperations;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.Reachability;
import io.skep.wire.ReportSessions;
import io.skep.wire.ReportTaskStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A node of {@link SafeUpdateSimulation} with one volume. Its tasks serve on while it is cut off. It copies or restores
 * when it is told to, whatever still runs, so that a wrong order of steps shows as lost data.
 */
final class SafeUpdateHost {
    /** The content of the volume. Each version migrates the schema when it starts. */
    private record Data(long writes, String schema) {}

    final String id;
    private final ViolationRecorder verdict;
    private final Random random;
    private final Map<String, TaskState> statuses = new TreeMap<>();
    private final Set<String> running = new TreeSet<>();
    private final Set<String> isolated = new TreeSet<>();
    private final Map<String, Data> checkpoints = new TreeMap<>();
    private final Set<String> restored = new TreeSet<>();
    private Data data = new Data(0, "");
    private long acknowledged;

    SafeUpdateHost(String id, ViolationRecorder verdict, Random random) {
        this.id = id;
        this.verdict = verdict;
        this.random = random;
    }

    /** Takes a client's write if a task is reachable, and returns whether it did. */
    boolean write() {
        if (data.writes() != acknowledged) {
            var _ = verdict.violation(
                    "no acknowledged write is rolled back",
                    "node " + id + " has " + data.writes() + " of " + acknowledged + " writes");
        }
        if (isolated.containsAll(running)) {
            return false;
        }
        data = new Data(data.writes() + 1, data.schema());
        acknowledged++;
        return true;
    }

    /** Lets another node's version migrate this volume, as an application does with its database. */
    void migrateWith(SafeUpdateHost client) {
        if (client.data.schema().compareTo(data.schema()) > 0) {
            data = new Data(data.writes(), client.data.schema());
        }
    }

    /** Works on what a state assigns to this node, and returns its reports, which may get lost. */
    List<Command> work(ClusterState state, boolean faulty) {
        ReportTaskStatus.NodeReport.Builder report =
                ReportTaskStatus.NodeReport.newBuilder().setNodeId(id);
        for (Task task : state.tasksOfNode(id).stream()
                .sorted(Comparator.comparing(Task::getId))
                .toList()) {
            if (task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE && !TaskStates.isTerminal(task)) {
                TaskState status = statuses.getOrDefault(task.getId(), TaskState.READY);
                status = random.nextBoolean() ? advance(state, task, status) : status;
                statuses.put(task.getId(), status);
                TaskStatus.Builder reported = report.addUpdatesBuilder()
                        .setTaskId(task.getId())
                        .getStatusBuilder()
                        .setState(status);
                if (status == TaskState.RUNNING) {
                    Reachability.Builder sockets =
                            reported.getContainerBuilder().getReachabilityBuilder();
                    if (!task.getSpec().getContainer().getImage().endsWith(SafeUpdateSimulation.SILENT)) {
                        sockets.addListeningBuilder().setPort(80);
                    }
                }
            }
        }
        List<Command> reports = new ArrayList<>();
        reports.add(Command.newBuilder()
                .setReportSessions(ReportSessions.newBuilder().setManagerId(id).addNodeIds(id))
                .build());
        reports.add(Command.newBuilder()
                .setReportTaskStatus(ReportTaskStatus.newBuilder().addNodes(report))
                .build());
        for (VolumeOperation operation : VolumeOperations.ofNode(state, id)) {
            boolean fails = faulty && random.nextInt(operation.hasRestoreCheckpoint() ? 3 : 40) == 0;
            reports.add(Command.newBuilder()
                    .setReportVolume(VolumeReport.newBuilder()
                            .setNodeId(id)
                            .setStack(operation.getStack())
                            .setOperationId(operation.getId())
                            .setState(fails ? VolumeReport.State.FAILED : perform(operation)))
                    .build());
        }
        return reports;
    }

    private TaskState advance(ClusterState state, Task task, TaskState status) {
        String image = task.getSpec().getContainer().getImage();
        String version = SafeUpdateSimulation.schema(image);
        boolean isolates = StackUpdates.isolates(state, SafeUpdateSimulation.STACK);
        if (status.getNumber() > TaskState.RUNNING_VALUE || task.getDesiredState() == TaskState.READY) {
            return status;
        } else if (!TaskStates.isDesired(task)) {
            running.remove(task.getId());
            return TaskState.SHUTDOWN;
        } else if (status == TaskState.READY) {
            if (version.compareTo(data.schema()) < 0) {
                var _ = verdict.violation(
                        "no version runs on newer data", version + " started on the data of " + data.schema());
            }
            data = new Data(data.writes(), version);
            running.add(task.getId());
            if (isolates) {
                isolated.add(task.getId());
            }
            return TaskState.STARTING;
        } else if (image.endsWith(SafeUpdateSimulation.BROKEN)) {
            running.remove(task.getId());
            return TaskState.FAILED;
        } else if (!isolates) {
            isolated.remove(task.getId());
        }
        return TaskState.RUNNING;
    }

    private VolumeReport.State perform(VolumeOperation operation) {
        if (operation.hasCheckpoint()) {
            VolumeOperation.Checkpoint checkpoint = operation.getCheckpoint();
            checkpoints
                    .keySet()
                    .removeIf(other -> !other.equals(checkpoint.getId())
                            && !checkpoint.getKeepIdsList().contains(other));
            if (!checkpoint.getLast()) {
                return VolumeReport.State.READY;
            }
            checkpoints.putIfAbsent(checkpoint.getId(), data);
        } else if (operation.hasRestoreCheckpoint()
                && restored.add(operation.getRestoreCheckpoint().getId())) {
            data = Objects.requireNonNull(
                    checkpoints.remove(operation.getRestoreCheckpoint().getId()), "checkpoint");
            if (operation.getRestoreCheckpoint().getKeptSuffix().startsWith(".replaced-")) {
                // The owner has asked to set the later writes aside.
                acknowledged = data.writes();
            }
        } else if (operation.hasDiscardCheckpoint()) {
            checkpoints.remove(operation.getDiscardCheckpoint());
        }
        return VolumeReport.State.SUCCEEDED;
    }
}
