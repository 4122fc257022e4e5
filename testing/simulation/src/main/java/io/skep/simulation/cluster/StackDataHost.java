package io.skep.simulation.cluster;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeClaims;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerTransport;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.simulation.invariants.VolumeObserver;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.ReportTaskStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeJob;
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
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A node of {@link StackDataSimulation} or {@link ActivitySimulation}. It advances its tasks and volume operations by
 * at most one step per turn, and goes on with both while it is cut off.
 */
final class StackDataHost implements SimulatedVolumeOperator.Machine {
    final String id;

    private final SimulatedVolumes volumes;
    private final VolumeObserver containers;
    private final Consumer<Task> onStart;
    private final Random random;
    private final VolumeOperator operator;
    private final Map<String, TaskState> statuses = new TreeMap<>();
    private final Map<String, Task> running = new TreeMap<>();
    private final Map<String, Run> runs = new TreeMap<>();
    private final List<Runnable> steps = new ArrayList<>();
    private boolean faulty;
    private @Nullable PeriodicWork periodic;

    /** A node's part in periodic copies. */
    interface PeriodicWork {
        VolumeOperator.Execution start(VolumeOperation operation, VolumeOperator.Context context);

        boolean admits(Task task);
    }

    StackDataHost(
            String id, SimulatedVolumes volumes, VolumeObserver containers, Consumer<Task> onStart, Random random) {
        this.id = id;
        this.volumes = volumes;
        this.containers = containers;
        this.onStart = onStart;
        this.random = random;
        this.operator = new SimulatedVolumeOperator(volumes, containers, this, random);
    }

    /** An operation, with its last report until that is sent. */
    private final class Run implements VolumeOperator.Context {
        private final VolumeOperator.Execution execution;
        private final List<CompletableFuture<Boolean>> waiting = new ArrayList<>();
        private VolumeReport unsent = VolumeReport.getDefaultInstance();

        Run(VolumeOperation operation) {
            this.execution = periodic != null && operation.hasPeriodic()
                    ? periodic.start(operation, this)
                    : operator.start(operation, this);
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

        void send(VolumeOperation operation, Predicate<Command> leader) {
            execution.update(operation);
            if (!waiting.isEmpty()) {
                boolean current = leader.test(reportOn(operation, unsent.toBuilder()));
                waiting.forEach(each -> each.complete(current));
                waiting.clear();
            }
        }
    }

    void setPeriodic(PeriodicWork work) {
        periodic = work;
    }

    boolean runsContainers() {
        return !running.isEmpty();
    }

    static Command reportOn(VolumeOperation operation, VolumeReport.Builder report) {
        return Command.newBuilder()
                .setReportVolume(report.setNodeId(operation.getNodeId())
                        .setOperationId(operation.getId())
                        .setStack(operation.getStack())
                        .setVolume(
                                operation.getVolumesCount() == 0
                                        ? ""
                                        : operation.getVolumes(0).getName()))
                .build();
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
    public boolean stopsTasksFor(VolumeJob backup) {
        return backup.getMode() == VolumeJob.Mode.STOP;
    }

    @Override
    public List<VolumeMark> marks() {
        return volumes.marks(id);
    }

    /** Ends the operations, while the containers go on. */
    void stopDaemon() {
        steps.clear();
        runs.clear();
    }

    void losePower() {
        stopDaemon();
        kill(_ -> true);
    }

    void kill(Predicate<Task> which) {
        for (Task task : running.values().stream().filter(which).toList()) {
            statuses.put(task.getId(), exit(task.getId(), TaskState.FAILED));
        }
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

    /**
     * Follows the assignments of a state, except for replicas.
     *
     * @param leader takes a report, and returns whether its operation is current
     */
    void synchronize(ClusterState state, List<VolumeOperation> operations, Predicate<Command> leader) {
        reportTasks(state, leader);
        List<VolumeOperation> assigned =
                operations.stream().filter(operation -> !operation.hasReplica()).toList();
        for (String known : List.copyOf(runs.keySet())) {
            if (assigned.stream().noneMatch(operation -> operation.getId().equals(known))) {
                Objects.requireNonNull(runs.remove(known)).execution.cancel();
            }
        }
        for (VolumeOperation operation : assigned) {
            if (runs.containsKey(operation.getId()) || leader.test(reportOn(operation, VolumeReport.newBuilder()))) {
                runs.computeIfAbsent(operation.getId(), _ -> new Run(operation)).send(operation, leader);
            }
        }
    }

    private void reportTasks(ClusterState state, Predicate<Command> leader) {
        List<Task> tasks = state.tasksOfNode(id).stream()
                .filter(task -> task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                        && task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE)
                .sorted(Comparator.comparing(Task::getId))
                .toList();
        for (String known : List.copyOf(statuses.keySet())) {
            if (tasks.stream().noneMatch(task -> task.getId().equals(known))) {
                statuses.remove(known);
                var _ = exit(known, TaskState.SHUTDOWN);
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
            var _ = leader.test(Command.newBuilder()
                    .setReportTaskStatus(ReportTaskStatus.newBuilder().addNodes(report))
                    .build());
        }
    }

    private TaskState advance(Task task, TaskState status) {
        if (status.getNumber() > TaskState.RUNNING_VALUE || isBlocked(task)) {
            return status;
        } else if (!TaskPredicates.isWanted(task)) {
            return exit(task.getId(), TaskState.SHUTDOWN);
        } else if (status == TaskState.RUNNING) {
            // A one-off task runs its own command instead of the broken application.
            boolean broken = !task.hasOneOff()
                    && task.getSpec().getContainer().getImage().endsWith(SafeUpdateSimulation.BROKEN);
            return broken ? exit(task.getId(), TaskState.FAILED) : status;
        } else if (task.getDesiredState() == TaskState.READY || !acceptsVolumes(task)) {
            return status;
        }
        VolumePredicates.mounted(task).forEach(name -> volumes.open(id, name));
        for (VolumeClaim claim : VolumeClaims.pinned(task)) {
            SimulatedVolumes.Copy copy = volumes.open(id, claim.getName());
            copy.mark(claim);
        }
        containers.onContainerStart(task);
        onStart.accept(task);
        running.put(task.getId(), task);
        return TaskState.RUNNING;
    }

    private TaskState exit(String taskId, TaskState status) {
        running.remove(taskId);
        containers.onContainerExit(taskId);
        return status;
    }

    private boolean isBlocked(Task task) {
        return VolumePredicates.mounted(task).stream()
                .map(name -> volumes.find(id, name))
                .anyMatch(copy -> copy != null && copy.isBlocked());
    }

    private boolean acceptsVolumes(Task task) {
        try {
            for (VolumeClaim claim : VolumeClaims.pinned(task)) {
                SimulatedVolumes.Copy copy = volumes.find(id, claim.getName());
                if (!claim.getReplicaId().equals(copy == null ? "" : copy.replicaId())) {
                    return false;
                }
                VolumeClaims.require(claim, copy != null, copy == null ? 0 : copy.generation(claim));
            }
            return periodic == null || periodic.admits(task);
        } catch (TaskFailure _) {
            return false;
        }
    }
}
