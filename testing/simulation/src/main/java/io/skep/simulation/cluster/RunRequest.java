package io.skep.simulation.cluster;

import io.skep.simulation.invariants.TaskPredicates;
import io.skep.wire.ChangeOneOffTask;
import io.skep.wire.Command;
import io.skep.wire.Task;
import io.skep.wire.TaskState;

/** The client of a "skep run" command, which takes a few turns once its task runs. */
final class RunRequest implements ActivityOwner.Client {
    /** The user gives up on a task that does not start, before its lease would need a renewal. */
    private static final int PATIENCE_TURNS = 40;

    private final ActivityCluster cluster;
    private final String taskId;
    private int turnsLeft;
    private int age;

    RunRequest(ActivityCluster cluster, String taskId, int turns) {
        this.cluster = cluster;
        this.taskId = taskId;
        this.turnsLeft = turns;
    }

    @Override
    public boolean advance() {
        Task task = cluster.state().tasks().get(taskId);
        if (task == null) {
            return true;
        }
        Command.Builder command = Command.newBuilder();
        ChangeOneOffTask.Builder change = command.getChangeOneOffTaskBuilder()
                .setServiceId(task.getOneOff().getServiceId());
        if (!TaskPredicates.isLive(task)
                || ++age > PATIENCE_TURNS
                || (TaskPredicates.is(task, TaskState.RUNNING) && turnsLeft-- == 0)) {
            cluster.activities.excuse(taskId);
            change.setRemove(taskId);
        } else if (task.getDesiredState() == TaskState.READY
                && !task.getNodeId().isEmpty()) {
            change.setStart(taskId);
        } else {
            return false;
        }
        cluster.submit(command);
        return change.hasRemove();
    }
}
