package io.skep.control.deployment.update;

import io.skep.apitypes.stack.DeploymentProgress.ProblemCode;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.RunProgress;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Shows a client how far some services of a stack are, by the verdict that deployments use. It needs no deployment, so
 * that an unchanged stack is awaited without a write.
 */
public final class StackProgress {
    /** A task may be pending for a cause that the owner has just removed. */
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    /**
     * The state of one service.
     *
     * @param status a line for the user
     * @param problem why it is not healthy; empty if it is
     * @param failed whether waiting is pointless
     * @param blocked whether its tasks wait for another service
     * @param failedTaskId empty if no task has failed
     * @param started see {@link StartProgress#hasStarted}
     * @param ready see {@link StartProgress#isReady}
     */
    public record Entry(
            String name,
            String status,
            String problem,
            @Nullable ProblemCode problemCode,
            boolean failed,
            boolean blocked,
            String failedTaskId,
            boolean started,
            boolean ready) {}

    private StackProgress() {}

    /**
     * Describes services, except those that a deployment has yet to change.
     *
     * @param since earlier failures of tasks do not count
     */
    public static List<Entry> of(ClusterState state, String stack, List<Service> services, Instant since, Instant now) {
        StackUpdate active = StackUpdates.active(state, stack);
        StackUpdate.Builder update = active == null ? StackUpdate.newBuilder().setStack(stack) : active.toBuilder();
        if (active == null) {
            update.getMetaBuilder().setCreatedAt(ProtoTimes.timestamp(since));
        }
        if (update.getPhase() != Phase.RESTARTING) {
            update.setPhase(Phase.STARTING).setSince(ProtoTimes.timestamp(since));
        }
        List<Service> shown = services.stream()
                .filter(service -> update.getAppliedList().contains(DisplayFormat.serviceName(service))
                        || !update.getServicesList().contains(DisplayFormat.serviceName(service)))
                .toList();
        StackHealth health = new StackHealth(state, update.build(), now, since, _ -> true);
        StartProgress start = new StartProgress(state, health);
        StackHealth.Problem worst = health.problem(shown);
        String failed = worst != null
                        && worst.fatal()
                        && (!worst.taskId().isEmpty() || since.plus(PATIENCE).isBefore(now))
                ? worst.service()
                : "";
        return shown.stream()
                .map(service -> {
                    String name = DisplayFormat.serviceName(service);
                    StackHealth.Problem problem = name.equals(failed) ? worst : health.problem(List.of(service));
                    List<Task> tasks = tasks(state, service);
                    return new Entry(
                            name,
                            status(state, service, tasks, problem, health.awaitedPorts(service)),
                            problem == null ? "" : problem.text(),
                            problem == null ? null : problem.code(),
                            name.equals(failed),
                            tasks.stream()
                                    .anyMatch(task ->
                                            task.getHeld() && !error(task).isEmpty()),
                            problem == null ? "" : problem.taskId(),
                            start.hasStarted(service),
                            start.isReady(service));
                })
                .toList();
    }

    /** Returns the up-to-date tasks that run, are about to, or have completed for good. */
    private static List<Task> tasks(ClusterState state, Service service) {
        boolean job = TaskStates.isJob(service);
        List<Task> all = job
                ? RunProgress.tasks(state, service)
                : state.tasksOfService(service.getId()).stream()
                        .filter(task -> task.getDesiredState() != TaskState.REMOVE
                                && !TaskFreshness.isDirty(state, service, task))
                        .toList();
        List<Task> live = all.stream()
                .filter(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task))
                .toList();
        return all.stream()
                .filter(task -> (TaskStates.isDesired(task) && !TaskStates.isTerminal(task))
                        || (task.getStatus().getState() == TaskState.COMPLETE && (job || live.isEmpty())))
                .toList();
    }

    private static String status(
            ClusterState state,
            Service service,
            List<Task> tasks,
            StackHealth.@Nullable Problem problem,
            String awaitedPorts) {
        if (service.getStopped()) {
            return "stopped; to start it, run: skep start " + DisplayFormat.serviceName(service);
        }
        ServiceSpec spec = service.getSpec();
        long wanted = spec.hasReplicated()
                ? spec.getReplicated().getReplicas()
                : spec.hasReplicatedJob()
                        ? spec.getReplicatedJob().getTotalCompletions()
                        : slots(service, tasks, _ -> true);
        if (service.hasSchedule()) {
            return spec.hasReplicatedJob() && wanted == 0 ? "suspended" : "scheduled";
        }
        long completed = slots(service, tasks, task -> task.getStatus().getState() == TaskState.COMPLETE);
        long running = slots(service, tasks, TaskStates::isServing);
        boolean completes = TaskStates.isJob(service) || completed > 0;
        String counts = completes ? completed + "/" + wanted + " completed" : running + "/" + wanted + " running";
        if (problem == null) {
            return counts;
        } else if (!awaitedPorts.isEmpty()) {
            return counts + ", waiting for it to listen on " + awaitedPorts;
        } else if (!completes && running >= wanted) {
            return counts + ", verifying";
        }
        Task failed = state.tasks().get(problem.taskId());
        return counts
                + tasks.stream()
                        .map(StackProgress::error)
                        .filter(error -> !error.isEmpty())
                        .sorted()
                        .findFirst()
                        .map(obstacle -> ": " + obstacle)
                        .orElse(failed == null || error(failed).isEmpty() ? "" : "; last error: " + error(failed));
    }

    private static long slots(Service service, List<Task> tasks, Predicate<Task> counts) {
        return tasks.stream()
                .filter(counts)
                .map(task -> TaskStates.isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot()))
                .distinct()
                .count();
    }

    private static String error(Task task) {
        return task.getStatus().getErr();
    }
}
