package io.skep.agent.task;

import com.google.protobuf.Timestamp;
import io.skep.wire.Config;
import io.skep.wire.Secret;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;

/** The task runner of a node without a container engine: rejects every task with a reason. */
public final class RejectingTaskRunner implements TaskRunner {
    private final String reason;
    private final InstantSource clock;

    /**
     * Creates the runner.
     *
     * @param reason shown to users; ASCII only, because it is sent in a header
     */
    public RejectingTaskRunner(String reason, InstantSource clock) {
        this.reason = reason;
        this.clock = clock;
    }

    @Override
    public String unavailableReason() {
        return reason;
    }

    @Override
    public void setDependencies(List<Secret> secrets, List<Config> configs) {
        // Nothing here uses them.
    }

    @Override
    public void assign(Task task, StatusReporter reporter) {
        if (task.getStatus().getState().getNumber() > TaskState.RUNNING_VALUE) {
            return;
        }
        Instant now = clock.instant();
        reporter.report(
                task.getId(),
                TaskStatus.newBuilder()
                        .setState(TaskState.REJECTED)
                        .setTimestamp(Timestamp.newBuilder()
                                .setSeconds(now.getEpochSecond())
                                .setNanos(now.getNano()))
                        .setMessage("rejected: node has no container engine")
                        .setErr(reason)
                        .build());
    }

    @Override
    public void remove(String taskId) {
        // It never ran.
    }
}
