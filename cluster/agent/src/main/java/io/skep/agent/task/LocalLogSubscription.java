package io.skep.agent.task;

import io.skep.agent.exec.TaskLogSink;
import io.skep.wire.LogMessage;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;

/**
 * Merges the logs of the local tasks that match a subscription into one stream. With {@code follow}, it also includes
 * tasks assigned later, from their first line, and runs until it is closed. Confined to the serial executor; bounded by
 * the number of tasks on the node.
 */
final class LocalLogSubscription {
    private final TaskManager manager;
    private final LogSelector selector;
    private final LogSubscriptionOptions options;
    private final TaskLogSink sink;

    /** The cancel action of each task whose log is being read. A task is read once. */
    private final Map<String, Runnable> begun = new LinkedHashMap<>();

    private int unfinished;
    private boolean over;

    LocalLogSubscription(TaskManager manager, LogSelector selector, LogSubscriptionOptions options, TaskLogSink sink) {
        this.manager = manager;
        this.selector = selector;
        this.options = options;
        this.sink = sink;
    }

    /** Starts reading the logs of the current tasks. */
    void start(List<Task> tasks) {
        unfinished++;
        tasks.forEach(task -> startIfSelected(task, options));
        onTaskLogEnd();
    }

    boolean isClosed() {
        return over;
    }

    /** A task was assigned to this node. */
    void onAssigned(Task task) {
        if (options.getFollow()) {
            startIfSelected(task, options.toBuilder().clearTail().build());
        }
    }

    private void startIfSelected(Task task, LogSubscriptionOptions wanted) {
        if (over || begun.containsKey(task.getId()) || !isSelected(task)) {
            return;
        }
        unfinished++;
        begun.put(task.getId(), () -> {});
        begun.put(task.getId(), manager.executor().logs(task, wanted, new TaskLogSink() {
            @Override
            public CompletionStage<Boolean> write(LogMessage message) {
                return sink.write(message);
            }

            @Override
            public void onEnd() {
                manager.submit(LocalLogSubscription.this::onTaskLogEnd);
            }
        }));
    }

    private boolean isSelected(Task task) {
        return selector.getTaskIdsList().contains(task.getId())
                || selector.getServiceIdsList().contains(task.getServiceId())
                || selector.getNodeIdsList().contains(task.getNodeId());
    }

    private void onTaskLogEnd() {
        unfinished--;
        if (unfinished == 0 && !options.getFollow()) {
            close();
        }
    }

    /** Closes the subscription if it is still open. */
    void close() {
        if (over) {
            return;
        }
        over = true;
        new ArrayList<>(begun.values()).forEach(Runnable::run);
        sink.onEnd();
    }
}
