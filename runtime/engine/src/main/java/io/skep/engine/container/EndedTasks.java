package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.common.text.ShellWords;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;

/**
 * Keeps the container of a swarm task stopped once the task has ended, which every exit does unless its
 * {@link TaskLink} says otherwise. The replacement gets its host ports and volumes, and possibly its addresses. Running
 * again, it would take them away or share them.
 */
final class EndedTasks {
    private EndedTasks() {}

    static boolean isTask(ContainerRecord record) {
        // The labels alone prove nothing: an image that was committed from a task has them too.
        return record.getName().equals(record.getConfig().getLabelsOrDefault("com.docker.swarm.task.name", ""));
    }

    static void rejectStart(ContainerRecord record) {
        if (isTask(record) && record.getState().getStatus() == ContainerStatus.EXITED) {
            String service = record.getConfig().getLabelsOrDefault("com.docker.swarm.service.name", "");
            throw EngineException.conflict("cannot start container " + record.getName()
                    + ": its task has ended; to start a new task of service " + service
                    + " now, run: skep restart " + ShellWords.quote(service));
        }
    }
}
