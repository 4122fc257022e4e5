package io.skep.load;

import io.skep.wire.TaskStatus;
import io.skep.wire.UpdateTaskStatusRequest.TaskStatusUpdate;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One agent's unsent task statuses. Like Docker Engine, it keeps only the newest per task, so it is bounded by the
 * number of tasks.
 */
final class PendingStatusReports {
    private final Map<String, TaskStatus> waiting = new LinkedHashMap<>();

    void offer(String taskId, TaskStatus status) {
        waiting.put(taskId, status);
    }

    /** Requeues updates that could not be sent, unless the task has a newer status queued. */
    void requeue(List<TaskStatusUpdate> updates) {
        for (TaskStatusUpdate update : updates) {
            waiting.putIfAbsent(update.getTaskId(), update.getStatus());
        }
    }

    void remove(String taskId) {
        waiting.remove(taskId);
    }

    boolean isEmpty() {
        return waiting.isEmpty();
    }

    /** Removes and returns up to {@code countMax} updates, the longest-waiting tasks first. */
    List<TaskStatusUpdate> take(int countMax) {
        List<TaskStatusUpdate> taken = new ArrayList<>(Math.min(countMax, waiting.size()));
        Iterator<Map.Entry<String, TaskStatus>> entries = waiting.entrySet().iterator();
        while (taken.size() < countMax && entries.hasNext()) {
            Map.Entry<String, TaskStatus> entry = entries.next();
            taken.add(TaskStatusUpdate.newBuilder()
                    .setTaskId(entry.getKey())
                    .setStatus(entry.getValue())
                    .build());
            entries.remove();
        }
        return taken;
    }
}
