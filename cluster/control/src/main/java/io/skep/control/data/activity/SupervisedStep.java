package io.skep.control.data.activity;

import io.skep.control.data.DataUsers;
import io.skep.store.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What the current step of an operation needs, waits for, and how long it may take. */
public final class SupervisedStep {
    private static final Duration STOP_LIMIT = Duration.ofMinutes(5);
    private static final Duration COPY_LIMIT = Duration.ofMinutes(15);
    private static final long SLOW_BYTES_PER_SECOND = 5 << 20;
    private static final long SLOW_FILES_PER_SECOND = 500;
    private static final long ALLOWANCE_SECONDS_MAX = Duration.ofDays(7).toSeconds();

    private final String operationId;
    private final String name;
    private List<String> nodeIds = List.of();
    private List<String> stopping = List.of();
    private String workingNodeId = "";
    private Object progress = "";
    private @Nullable Duration limit;
    private @Nullable Instant since;

    private SupervisedStep(String operationId, String name) {
        this.operationId = operationId;
        this.name = name;
    }

    /** Returns a step. Its name, such as "the final copy", precedes "took more than". */
    public static SupervisedStep of(String operationId, String name) {
        return new SupervisedStep(operationId, name);
    }

    /** Returns the limit for a copy. It covers the verification on a slow disk, during which a node reports nothing. */
    public static Duration copyLimit(long bytes, long files) {
        return COPY_LIMIT.plusSeconds(
                Math.clamp(bytes / SLOW_BYTES_PER_SECOND + files / SLOW_FILES_PER_SECOND, 0, ALLOWANCE_SECONDS_MAX));
    }

    /** Names the nodes without which the step cannot continue. */
    public SupervisedStep on(List<String> ids) {
        nodeIds = List.copyOf(ids);
        return this;
    }

    /** Sets the time limit. A new leader starts it again, because no node can report while there is none. */
    public SupervisedStep within(Duration duration) {
        limit = duration;
        return this;
    }

    /** Counts the limit from a stored time instead, under any leader. */
    public SupervisedStep since(Instant start) {
        since = start;
        return this;
    }

    /** Starts the limit again whenever this value changes. */
    public SupervisedStep withProgress(Object value) {
        progress = value;
        return this;
    }

    /** Waits for the tasks of these volumes; without another limit, for five minutes beyond their grace period. */
    public SupervisedStep stopping(List<String> volumes, String nodeId) {
        stopping = List.copyOf(volumes);
        workingNodeId = nodeId;
        return this;
    }

    String name() {
        return name;
    }

    List<String> nodeIds() {
        return nodeIds;
    }

    /** Returns a value that changes when the limit starts again. */
    Object position() {
        return List.of(operationId, name, progress);
    }

    Instant start(Instant firstSeen) {
        return since == null ? firstSeen : since;
    }

    boolean awaitsTasks() {
        return !stopping.isEmpty();
    }

    boolean haveTasksStopped(ClusterState state) {
        return awaitsTasks() && DataUsers.haveStopped(state, stopping, workingNodeId);
    }

    @Nullable
    Duration limit(ClusterState state) {
        if (limit != null || !awaitsTasks()) {
            return limit;
        }
        long graceSeconds = DataUsers.activeTasks(state, stopping)
                .mapToLong(task ->
                        task.getSpec().getContainer().getStopGracePeriod().getSeconds())
                .max()
                .orElse(0);
        return STOP_LIMIT.plusSeconds(Math.clamp(graceSeconds, 0, ALLOWANCE_SECONDS_MAX));
    }
}
