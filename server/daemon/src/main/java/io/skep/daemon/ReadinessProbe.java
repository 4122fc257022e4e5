package io.skep.daemon;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Repeats a check that may block, and raises its condition once it has kept failing.
 *
 * <p>Time is counted in calls of {@link #tick}, not read from a clock. A host that is overloaded or suspended delays
 * the ticks as much as the check, and so raises no alarm. One check runs at a time. Thread-safe.
 */
final class ReadinessProbe {
    static final Duration PERIOD = Duration.ofSeconds(5);

    /**
     * How many ticks may pass after the last success.
     *
     * @param failing if the check fails
     * @param blocked if it does not return
     */
    record Limits(int failing, int blocked) {}

    private final Supplier<Optional<NodeCondition>> check;
    private final NodeCondition whenBlocked;
    private final Limits limits;
    private final NodeConditions conditions;
    private final Executor threads;
    private boolean checking;
    private int ticksSinceSuccess;
    private @Nullable NodeCondition failure;
    private @Nullable NodeCondition raised;

    /** Creates a probe, which must be the only source of conditions of the type of {@code whenBlocked}. */
    ReadinessProbe(
            Supplier<Optional<NodeCondition>> check,
            NodeCondition whenBlocked,
            Limits limits,
            NodeConditions conditions,
            Executor threads) {
        this.check = check;
        this.whenBlocked = whenBlocked;
        this.limits = limits;
        this.conditions = conditions;
        this.threads = threads;
    }

    /** Starts the next check, and returns the condition if it is raised. */
    synchronized Optional<NodeCondition> tick() {
        ticksSinceSuccess++;
        if (ticksSinceSuccess > (failure == null ? limits.blocked() : limits.failing())) {
            raised = failure == null ? whenBlocked : failure;
            conditions.replace(whenBlocked.type(), List.of(raised));
        }
        if (!checking) {
            checking = true;
            threads.execute(this::run);
        }
        return Optional.ofNullable(raised);
    }

    private void run() {
        Optional<NodeCondition> result = Optional.of(whenBlocked);
        try {
            result = check.get();
        } finally {
            record(result.orElse(null));
        }
    }

    private synchronized void record(@Nullable NodeCondition result) {
        checking = false;
        failure = result;
        if (result == null) {
            ticksSinceSuccess = 0;
            if (raised != null) {
                raised = null;
                conditions.replace(whenBlocked.type(), List.of());
            }
        }
    }
}
