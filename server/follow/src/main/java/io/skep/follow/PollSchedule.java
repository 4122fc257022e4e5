package io.skep.follow;

import io.skep.wire.FollowedStack;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Chooses the next source to poll. Requested polls come first. Polls without a configured interval are spaced out, so
 * that their cost does not grow with the number of repositories. Times are on a monotonic clock. Not thread-safe.
 */
final class PollSchedule {
    private static final Duration DEFAULT_INTERVAL = Duration.ofMinutes(1);
    private static final Duration DEFAULT_SPACING = Duration.ofSeconds(20);

    /** Limits the work that a webhook's caller can cause. */
    private static final Duration REQUESTED_INTERVAL = Duration.ofSeconds(1);

    private static final Duration NEVER = Duration.ofDays(-2);

    private final Map<String, Duration> polledAt = new HashMap<>();
    private Duration spacedAt = NEVER;

    /** Returns the stacks of the source that is most due, and records their poll; empty if none is due. */
    List<FollowedStack> next(List<FollowedStack> idle, Duration now) {
        FollowedStack first = idle.stream()
                .filter(stack -> isDue(stack, now))
                .min(Comparator.comparing((FollowedStack stack) -> stack.getPendingPolls() == 0)
                        .thenComparing(this::polledAt))
                .orElse(null);
        if (first == null) {
            return List.of();
        }
        if (first.getPendingPolls() == 0 && first.getSettings().getIntervalSeconds() == 0) {
            spacedAt = now;
        }
        List<FollowedStack> group = idle.stream()
                .filter(stack -> stack.getSettings()
                        .getSource()
                        .equals(first.getSettings().getSource()))
                .toList();
        group.forEach(stack -> polledAt.put(stack.getId(), now));
        return group;
    }

    private boolean isDue(FollowedStack stack, Duration now) {
        Duration age = now.minus(polledAt(stack));
        if (stack.getPendingPolls() > 0) {
            return age.compareTo(REQUESTED_INTERVAL) >= 0;
        }
        int seconds = stack.getSettings().getIntervalSeconds();
        return seconds > 0
                ? age.toSeconds() >= seconds
                : age.compareTo(DEFAULT_INTERVAL) >= 0 && now.minus(spacedAt).compareTo(DEFAULT_SPACING) >= 0;
    }

    private Duration polledAt(FollowedStack stack) {
        return polledAt.getOrDefault(stack.getId(), NEVER);
    }

    void forget(Predicate<String> unfollowed) {
        polledAt.keySet().removeIf(unfollowed);
    }
}
