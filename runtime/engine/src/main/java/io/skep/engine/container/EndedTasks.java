package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.common.ShellWords;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;

/**
 * Keeps the container of a swarm task stopped once it has exited. The exit has ended the task, and its replacement gets
 * its host ports and volumes, and possibly its addresses. Running again, it would take them away or share them.
 */
final class EndedTasks {
    private EndedTasks() {}

    static void rejectStart(ContainerRecord record) {
        // The labels alone prove nothing: an image that was committed from a task has them too.
        boolean task = record.getName().equals(record.getConfig().getLabelsOrDefault("com.docker.swarm.task.name", ""));
        if (task && record.getState().getStatus() == ContainerStatus.EXITED) {
            String service = record.getConfig().getLabelsOrDefault("com.docker.swarm.service.name", "");
            throw EngineException.conflict("cannot start container " + record.getName()
                    + ": its task has ended, and service " + service + " starts a new one as its restart policy says;"
                    + " to start one now, run: skep restart " + ShellWords.quote(service));
        }
    }
}
