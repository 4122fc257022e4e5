package io.skep.control.command;

import com.google.protobuf.Timestamp;
import io.skep.control.data.bind.BindSources;
import io.skep.control.model.CommandResults;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;
import io.skep.wire.ReportTaskStatus;
import io.skep.wire.ReportTaskStatus.NodeReport;
import io.skep.wire.ReportTaskStatus.TaskStatusUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies the task status updates that nodes report. */
final class TaskStatusCommands {
    private static final Logger LOG = LoggerFactory.getLogger(TaskStatusCommands.class);
    private static final int SHARED_LENGTH_MAX = 64;
    private static final int SHARED_MAX = 1000;

    /** Interns common status strings, so that a million tasks do not hold a million copies. */
    private final Map<String, String> shared = new HashMap<>();

    /**
     * Applies each status that is not behind the stored one; a terminal state is final. Removed tasks are skipped. A
     * node's whole report is ignored if it includes another node's task. The receiving manager already rejects such
     * reports, unless the task moved concurrently.
     */
    CommandResult apply(Transaction transaction, Instant now, ReportTaskStatus report) {
        Timestamp appliedAt = ProtoTimes.timestamp(now);
        String manager = intern(report.getManagerId());
        for (NodeReport node : report.getNodesList()) {
            if (reportsOwnTasks(transaction, node)) {
                apply(transaction, appliedAt, manager, node);
            }
        }
        return CommandResults.empty();
    }

    private static boolean reportsOwnTasks(Transaction transaction, NodeReport node) {
        for (TaskStatusUpdate update : node.getUpdatesList()) {
            Task task = transaction.state().tasks().get(update.getTaskId());
            if (task != null && !task.getNodeId().equals(node.getNodeId())) {
                LOG.warn(
                        "control: ignoring status report for a task that is"
                                + " assigned to another node: node.id={} task.id={}",
                        node.getNodeId(),
                        task.getId());
                return false;
            }
        }
        return true;
    }

    private void apply(Transaction transaction, Timestamp appliedAt, String manager, NodeReport node) {
        for (TaskStatusUpdate update : node.getUpdatesList()) {
            Task task = transaction.state().tasks().get(update.getTaskId());
            if (task == null || !update.hasStatus()) {
                continue;
            }
            TaskStatus status = ClosedPorts.addTo(
                    BindSources.withoutFailure(transaction.state(), task, update.getStatus()),
                    transaction.state(),
                    task);
            boolean known = TaskState.forNumber(status.getStateValue()) != null;
            boolean behind = status.getStateValue() < task.getStatus().getStateValue();
            boolean ahead = status.getStateValue() > task.getStatus().getStateValue();
            // A node that lost its local state may report a completed task as failed.
            boolean endsAgain = ahead && TaskStates.isTerminal(task);
            if (!known || behind || endsAgain || (!ahead && isSame(status, task.getStatus()))) {
                continue;
            }
            // Updates and restarts measure from the time when the task began to run.
            boolean keepsRunning = !ahead
                    && status.getState() == TaskState.RUNNING
                    && task.getStatus().hasAppliedAt();
            transaction.put(
                    Kind.TASK,
                    task.toBuilder()
                            .setStatus(status.toBuilder()
                                    .setMessage(intern(status.getMessage()))
                                    .setAppliedBy(manager)
                                    .setAppliedAt(
                                            keepsRunning ? task.getStatus().getAppliedAt() : appliedAt))
                            .build());
            StoppedContainers.onReport(transaction, task, status);
        }
    }

    private String intern(String words) {
        if (words.length() > SHARED_LENGTH_MAX) {
            return words;
        }
        if (shared.size() >= SHARED_MAX) {
            shared.clear();
        }
        String known = shared.putIfAbsent(words, words);
        return known == null ? words : known;
    }

    private static boolean isSame(TaskStatus reported, TaskStatus stored) {
        return reported.toBuilder()
                .clearAppliedBy()
                .clearAppliedAt()
                .build()
                .equals(stored.toBuilder().clearAppliedBy().clearAppliedAt().build());
    }
}
