package io.skep.control.service.job;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.JobRun;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The state of a job's current iteration, derived from its tasks.
 *
 * @param state running, succeeded or failed
 * @param error why it failed, or empty
 */
public record RunProgress(JobRun.State state, String error) {
    private static final int ERROR_LENGTH_MAX = 200;
    private static final RunProgress RUNNING = new RunProgress(JobRun.State.RUNNING, "");

    /** A global job that has no task yet waits for its first eligible node. */
    public static RunProgress of(ClusterState state, Service job) {
        List<Task> tasks = tasks(state, job);
        Set<String> used = new HashSet<>();
        Set<String> completed = new HashSet<>();
        for (Task task : tasks) {
            used.add(slot(job, task));
            if (task.getStatus().getState() == TaskState.COMPLETE) {
                completed.add(slot(job, task));
            } else if (TaskStates.isDesired(task)) {
                return RUNNING;
            }
        }
        long needed = job.getSpec().hasGlobalJob()
                ? 1
                : job.getSpec().getReplicatedJob().getTotalCompletions();
        if (used.size() < needed) {
            return RUNNING;
        }
        return tasks.stream()
                .filter(task -> !completed.contains(slot(job, task)))
                .max(Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId))
                .map(task -> new RunProgress(JobRun.State.FAILED, error(task)))
                .orElse(new RunProgress(JobRun.State.SUCCEEDED, ""));
    }

    /** Returns the tasks of a job's current iteration. */
    public static List<Task> tasks(ClusterState state, Service job) {
        long iteration = job.getJobStatus().getJobIteration().getIndex();
        return state.tasksOfService(job.getId()).stream()
                .filter(task ->
                        task.getJobIteration().getIndex() == iteration && task.getDesiredState() != TaskState.REMOVE)
                .toList();
    }

    private static String slot(Service job, Task task) {
        return TaskStates.isGlobal(job) ? task.getNodeId() : Long.toString(task.getSlot());
    }

    private static String error(Task task) {
        if (!TaskStates.terminatedOnItsOwn(task)) {
            return "a task was stopped because its node was down, drained or shut down";
        }
        String error = task.getStatus().getErr();
        return error.length() > ERROR_LENGTH_MAX ? error.substring(0, ERROR_LENGTH_MAX) + "..." : error;
    }
}
