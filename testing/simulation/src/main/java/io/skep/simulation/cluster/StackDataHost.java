package io.skep.simulation.cluster;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeClaims;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerTransport;
import io.skep.control.volume.VolumeOperations;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.invariants.DataIdentityRules;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.simulation.invariants.VolumeRules;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.ReportTaskStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * A node of {@link StackDataSimulation}. It advances its tasks and volume operations by at most one step per turn, and
 * goes on with both while it is cut off.
 */
final class StackDataHost implements SimulatedVolumeOperator.Machine {
    final String id;

    private final SimulatedVolumes volumes;
    private final VolumeRules containers;
    private final DataIdentityRules identity;
    private final Random random;
    private final VolumeOperator operator;
    private final Map<String, TaskState> statuses = new TreeMap<>();
    private final Map<String, Run> runs = new TreeMap<>();
    private final List<Runnable> steps = new ArrayList<>();
    private boolean faulty;

    StackDataHost(
            String id, SimulatedVolumes volumes, VolumeRules containers, DataIdentityRules identity, Random random) {
        this.id = id;
        this.volumes = volumes;
        this.containers = containers;
        this.identity = identity;
        this.random = random;
        this.operator = new SimulatedVolumeOperator(volumes, containers, this, random);
    }

    /** An operation, with its last report until that is sent. */
    private final class Run implements VolumeOperator.Context {
        private final VolumeOperator.Execution execution;
        private final List<CompletableFuture<Boolean>> waiting = new ArrayList<>();
        private VolumeReport unsent = VolumeReport.getDefaultInstance();

        Run(VolumeOperation operation) {
            this.execution = operator.start(operation, this);
        }

        @Override
        public CompletableFuture<Boolean> report(VolumeReport report) {
            unsent = report;
            waiting.add(new CompletableFuture<>());
            return waiting.getLast();
        }

        @Override
        public ManagerTransport.Connection connect(String managerId) {
            throw new UnsupportedOperationException("transfers are not simulated");
        }

        void send(VolumeOperation operation, List<Command> reports) {
            execution.update(operation);
            if (!waiting.isEmpty()) {
                reports.add(Command.newBuilder()
                        .setReportVolume(unsent.toBuilder()
                                .setNodeId(id)
                                .setOperationId(operation.getId())
                                .setStack(operation.getStack())
                                .setVolume(
                                        operation.getVolumesCount() == 0
                                                ? ""
                                                : operation.getVolumes(0).getName()))
                        .build());
                waiting.forEach(each -> each.complete(true));
                waiting.clear();
            }
        }
    }

    @Override
    public void later(Runnable step) {
        steps.add(step);
    }

    @Override
    public boolean faultsEnded() {
        return !faulty;
    }

    @Override
    public boolean hasFileSystem() {
        return false;
    }

    @Override
    public List<VolumeMark> marks() {
        return volumes.marks(id);
    }

    void losePower() {
        steps.clear();
        runs.clear();
        statuses.replaceAll((task, status) -> status == TaskState.RUNNING ? exit(task, TaskState.FAILED) : status);
    }

    /** Continues the operations that have begun. While there are faults, a step may take several turns. */
    void work(boolean withFaults) {
        faulty = withFaults;
        List<Runnable> due = List.copyOf(steps);
        steps.clear();
        due.forEach(step -> {
            if (isSlow()) {
                steps.add(step);
            } else {
                step.run();
            }
        });
    }

    private boolean isSlow() {
        return faulty && random.nextInt(3) == 0;
    }

    /** Follows the assignments of a state, and returns the node's reports. */
    List<Command> synchronize(ClusterState state) {
        List<Command> reports = new ArrayList<>();
        reportTasks(state, reports);
        List<VolumeOperation> assigned = VolumeOperations.ofNode(state, id);
        for (String known : List.copyOf(runs.keySet())) {
            if (assigned.stream().noneMatch(operation -> operation.getId().equals(known))) {
                Objects.requireNonNull(runs.remove(known)).execution.cancel();
            }
        }
        for (VolumeOperation operation : assigned) {
            runs.computeIfAbsent(operation.getId(), _ -> new Run(operation)).send(operation, reports);
        }
        return reports;
    }

    private void reportTasks(ClusterState state, List<Command> reports) {
        List<Task> tasks = state.tasksOfNode(id).stream()
                .filter(task -> task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                        && task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE)
                .sorted(Comparator.comparing(Task::getId))
                .toList();
        for (String known : List.copyOf(statuses.keySet())) {
            if (tasks.stream().noneMatch(task -> task.getId().equals(known))) {
                statuses.remove(known);
                containers.onContainerExit(known);
            }
        }
        ReportTaskStatus.NodeReport.Builder report =
                ReportTaskStatus.NodeReport.newBuilder().setNodeId(id);
        for (Task task : tasks) {
            TaskState status = statuses.getOrDefault(task.getId(), TaskState.PREPARING);
            status = isSlow() ? status : advance(task, status);
            statuses.put(task.getId(), status);
            if (status != task.getStatus().getState()) {
                report.addUpdatesBuilder()
                        .setTaskId(task.getId())
                        .getStatusBuilder()
                        .setState(status)
                        .getContainerBuilder()
                        .setExitCode(status == TaskState.FAILED ? 1 : 0);
            }
        }
        if (report.getUpdatesCount() > 0) {
            reports.add(Command.newBuilder()
                    .setReportTaskStatus(ReportTaskStatus.newBuilder().addNodes(report))
                    .build());
        }
    }

    private TaskState advance(Task task, TaskState status) {
        if (status.getNumber() > TaskState.RUNNING_VALUE) {
            return status;
        } else if (!TaskPredicates.isWanted(task)) {
            return exit(task.getId(), TaskState.SHUTDOWN);
        } else if (status == TaskState.RUNNING) {
            boolean broken = task.getSpec().getContainer().getImage().endsWith(SafeUpdateSimulation.BROKEN);
            return broken ? exit(task.getId(), TaskState.FAILED) : status;
        } else if (task.getDesiredState() == TaskState.READY || !acceptsVolumes(task)) {
            return status;
        }
        VolumePredicates.mounted(task).forEach(name -> volumes.open(id, name));
        for (VolumeClaim claim : VolumeClaims.pinned(task)) {
            SimulatedVolumes.Copy copy = volumes.open(id, claim.getName());
            copy.uid = claim.getUid();
            copy.generation = claim.getGeneration();
        }
        containers.onContainerStart(task);
        identity.onContainerStart(task);
        return TaskState.RUNNING;
    }

    private TaskState exit(String taskId, TaskState status) {
        containers.onContainerExit(taskId);
        return status;
    }

    private boolean acceptsVolumes(Task task) {
        try {
            for (VolumeClaim claim : VolumeClaims.pinned(task)) {
                SimulatedVolumes.Copy copy = volumes.find(id, claim.getName());
                VolumeClaims.require(
                        claim, copy != null, copy != null && copy.uid.equals(claim.getUid()) ? copy.generation : 0);
            }
            return true;
        } catch (TaskFailure _) {
            return false;
        }
    }
}
