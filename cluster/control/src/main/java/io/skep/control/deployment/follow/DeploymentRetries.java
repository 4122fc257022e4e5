package io.skep.control.deployment.follow;

import io.skep.common.Times;
import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Requests the polls that retry a commit whose update ended before the new version ran. A CI job, for example, pushes
 * the image some minutes after the commit.
 */
public final class DeploymentRetries implements Loop {
    static final Duration PERIOD = Duration.ofMinutes(30);

    private static final Duration DELAY_MIN = Duration.ofSeconds(10);
    private static final Duration DELAY_MAX = Duration.ofMinutes(5);

    private final Map<String, Instant> dueAt = new TreeMap<>();

    public DeploymentRetries(ClusterState state) {
        state.followedStacks().values().forEach(this::schedule);
    }

    /** Returns when to retry a deployment that has just ended, or null to give up. */
    static @Nullable Instant next(GitDeployment deployment, Instant now) {
        Duration age = Duration.between(Times.of(deployment.getStartedAt()), now);
        if (!deployment.getRetryCause().isEmpty() && age.compareTo(PERIOD) >= 0) {
            return null;
        }
        return now.plusSeconds(Math.clamp(age.toSeconds(), DELAY_MIN.toSeconds(), DELAY_MAX.toSeconds()));
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof FollowedStack stack) {
            schedule(stack);
        } else if (event.before() instanceof FollowedStack removed) {
            dueAt.remove(removed.getId());
        }
    }

    private void schedule(FollowedStack stack) {
        GitDeployment deployment = FollowedStacks.toRetry(stack);
        if (deployment != null && deployment.hasRetryAt()) {
            dueAt.put(stack.getId(), Times.of(deployment.getRetryAt()));
        } else {
            dueAt.remove(stack.getId());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        List<String> due = dueAt.entrySet().stream()
                .filter(entry -> !entry.getValue().isAfter(now))
                .map(Map.Entry::getKey)
                .toList();
        for (String name : due) {
            if (transaction.isFull()) {
                return;
            }
            dueAt.remove(name);
            FollowTransitions.requestRetry(transaction, name);
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return dueAt.values().stream().min(Comparator.naturalOrder()).orElse(null);
    }
}
