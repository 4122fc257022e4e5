package io.skep.agent.session;

import io.skep.wire.TaskStatus;
import io.skep.wire.UpdateTaskStatusRequest.TaskStatusUpdate;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Queues task statuses for the manager, and retains the latest status of every task so that a new session can resend
 * them all.
 *
 * <p>Bounded by the number of assigned tasks: only the latest status of a task is queued, and {@link #untrack} drops
 * removed tasks. A status never returns to an earlier state. Confined to the serial executor.
 */
public final class StatusQueue {
    private final Set<String> expected = new LinkedHashSet<>();
    private final Map<String, TaskStatus> known = new LinkedHashMap<>();
    private final Map<String, TaskStatus> waiting = new LinkedHashMap<>();

    /** Starts accepting the statuses of an assigned task. */
    void track(String taskId) {
        expected.add(taskId);
    }

    /** Queues a status; returns whether it is a new status of an assigned task. */
    public boolean offer(String taskId, TaskStatus status) {
        if (!expected.contains(taskId)) {
            return false;
        }
        TaskStatus before = known.get(taskId);
        if (before != null
                && (before.equals(status)
                        || status.getState().getNumber() < before.getState().getNumber())) {
            return false;
        }
        known.put(taskId, status);
        waiting.put(taskId, status);
        return true;
    }

    /** Queues all known statuses again, for a new session. */
    void resendAll() {
        waiting.clear();
        waiting.putAll(known);
    }

    /** Dequeues up to that many statuses, oldest first. */
    List<TaskStatusUpdate> take(int countMax) {
        List<TaskStatusUpdate> batch = new ArrayList<>();
        Iterator<Map.Entry<String, TaskStatus>> entries = waiting.entrySet().iterator();
        while (batch.size() < countMax && entries.hasNext()) {
            Map.Entry<String, TaskStatus> entry = entries.next();
            batch.add(TaskStatusUpdate.newBuilder()
                    .setTaskId(entry.getKey())
                    .setStatus(entry.getValue())
                    .build());
            entries.remove();
        }
        return batch;
    }

    /** Discards the statuses of a task that is no longer assigned. */
    void untrack(String taskId) {
        expected.remove(taskId);
        known.remove(taskId);
        waiting.remove(taskId);
    }
}
