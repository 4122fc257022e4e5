package io.skep.agent.session;

import io.skep.agent.task.StatusReporter;
import io.skep.agent.task.TaskRunner;
import io.skep.wire.Assignment;
import io.skep.wire.AssignmentChange;
import io.skep.wire.AssignmentChange.AssignmentAction;
import io.skep.wire.AssignmentsMessage;
import io.skep.wire.Config;
import io.skep.wire.Secret;
import io.skep.wire.Task;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Tracks the tasks, secrets and configs assigned to this node, across sessions.
 *
 * <p>A complete message replaces everything: tasks that it does not list are removed. An incremental message changes
 * only the listed items. Within a message, secrets and configs are applied before tasks, regardless of their order. A
 * desired state lower than the known one is ignored. Confined to the serial executor.
 */
public final class AssignmentTracker {
    private final TaskRunner runner;
    private final StatusReporter reporter;
    private final StatusQueue statuses;
    private final Map<String, Task> tasks = new LinkedHashMap<>();
    private final Map<String, Secret> secrets = new LinkedHashMap<>();
    private final Map<String, Config> configs = new LinkedHashMap<>();
    private String resultsIn = "";

    public AssignmentTracker(TaskRunner runner, StatusReporter reporter, StatusQueue statuses) {
        this.runner = runner;
        this.reporter = reporter;
        this.statuses = statuses;
    }

    /** Prepares for a new stream, whose first message is complete. */
    void resetStream() {
        resultsIn = "";
    }

    /**
     * Applies one message.
     *
     * @return false if it does not follow the previous message, so that a new stream is required
     */
    public boolean apply(AssignmentsMessage message) {
        boolean complete = message.getType() == AssignmentsMessage.Type.COMPLETE;
        if (!complete && !message.getAppliesTo().equals(resultsIn)) {
            return false;
        }
        resultsIn = message.getResultsIn();
        if (complete) {
            secrets.clear();
            configs.clear();
        }
        boolean dependenciesChanged = complete;
        for (AssignmentChange change : message.getChangesList()) {
            dependenciesChanged |= applyDependency(change);
        }
        if (dependenciesChanged) {
            runner.setDependencies(List.copyOf(secrets.values()), List.copyOf(configs.values()));
        }
        Set<String> listed = new LinkedHashSet<>();
        for (AssignmentChange change : message.getChangesList()) {
            if (change.getAssignment().hasTask()) {
                applyTask(change, listed);
            }
        }
        if (complete) {
            for (String id : List.copyOf(tasks.keySet())) {
                if (!listed.contains(id)) {
                    removeTask(id);
                }
            }
            runner.retain(listed);
        }
        return true;
    }

    /** Returns whether the change was about a secret or config. */
    private boolean applyDependency(AssignmentChange change) {
        boolean remove = change.getAction() == AssignmentAction.REMOVE;
        Assignment assignment = change.getAssignment();
        if (assignment.hasSecret()) {
            put(secrets, assignment.getSecret().getId(), assignment.getSecret(), remove);
        } else if (assignment.hasConfig()) {
            put(configs, assignment.getConfig().getId(), assignment.getConfig(), remove);
        } else {
            return false;
        }
        return true;
    }

    private static <T> void put(Map<String, T> table, String id, T value, boolean remove) {
        if (remove) {
            table.remove(id);
        } else {
            table.put(id, value);
        }
    }

    private void applyTask(AssignmentChange change, Set<String> listed) {
        Task task = change.getAssignment().getTask();
        if (change.getAction() == AssignmentAction.REMOVE) {
            removeTask(task.getId());
            return;
        }
        listed.add(task.getId());
        Task known = tasks.get(task.getId());
        if (known != null
                && task.getDesiredState().getNumber() < known.getDesiredState().getNumber()) {
            return;
        }
        tasks.put(task.getId(), task);
        statuses.track(task.getId());
        runner.assign(task, reporter);
    }

    private void removeTask(String id) {
        if (tasks.remove(id) != null) {
            runner.remove(id);
            statuses.untrack(id);
        }
    }
}
