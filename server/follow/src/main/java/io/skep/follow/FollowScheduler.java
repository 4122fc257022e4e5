package io.skep.follow;

import io.skep.common.LeaderJob;
import io.skep.control.deployment.follow.FollowStatus;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.StackUpdates;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.GitSource;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Starts the steps of all followed stacks, one per stack at a time, for one term of the leader. Further steps wait for
 * a free slot.
 */
final class FollowScheduler {
    private static final int POLLS_MAX = 4;

    /** Each needs a JVM. */
    private static final int DEPLOYMENTS_MAX = 2;

    private static final Duration TICK = Duration.ofSeconds(1);
    private static final Duration AFTER_FAILURE = Duration.ofSeconds(5);

    /** The I/O of the steps, which store their outcomes in the cluster state. */
    interface Steps {
        /** Polls once for stacks with the same source. */
        void poll(GitSource source, List<FollowedStack> stacks) throws InterruptedException;

        void deploy(FollowedStack stack, GitDeployment deployment) throws InterruptedException;
    }

    /** A poll for several stacks, or the deployment of one. */
    private record Step(
            List<FollowedStack> stacks, @Nullable GitDeployment deployment, Thread thread) {}

    private final ClusterAccess cluster;
    private final Steps steps;
    private final LeaderJob.Failures failures;
    private final InstantSource steadyClock;
    private final ThreadFactory threads;
    private final Instant startedAt;
    private final PollSchedule schedule = new PollSchedule();
    private final Semaphore wakes = new Semaphore(0);
    private final List<Step> running = new CopyOnWriteArrayList<>();

    FollowScheduler(
            ClusterAccess cluster,
            Steps steps,
            LeaderJob.Failures failures,
            InstantSource steadyClock,
            ThreadFactory threads) {
        this.cluster = cluster;
        this.steps = steps;
        this.failures = failures;
        this.steadyClock = steadyClock;
        this.threads = threads;
        this.startedAt = steadyClock.instant();
    }

    /** Runs until it is interrupted, and returns only when its steps have ended. */
    void run() throws InterruptedException {
        try (AutoCloseable _ = cluster.watch(commit -> {
            if (commit.before().followedStacks() != commit.after().followedStacks()) {
                wakes.release();
            }
        })) {
            // A new leader may not have applied its predecessor's last report yet.
            var _ = cluster.read();
            while (true) {
                wakes.drainPermits();
                reconcile();
                var _ = wakes.tryAcquire(TICK.toMillis(), TimeUnit.MILLISECONDS);
            }
        } catch (InterruptedException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("failed to close the watch", e);
        } finally {
            running.forEach(step -> step.thread().interrupt());
            while (!running.isEmpty()) {
                wakes.acquireUninterruptibly();
            }
        }
    }

    /** Interrupts the obsolete steps, and starts those that are due. Does not block. */
    void reconcile() {
        // Copied first, so that the state includes the reports of all other steps.
        List<Step> busy = List.copyOf(running);
        ClusterState state = cluster.localState();
        Set<String> taken = new HashSet<>();
        for (Step step : busy) {
            step.stacks().forEach(stack -> taken.add(stack.getId()));
            if (step.stacks().stream().allMatch(stack -> isObsolete(state, stack))) {
                step.thread().interrupt();
            }
        }
        List<FollowedStack> toPoll = new ArrayList<>();
        List<FollowedStack> toDeploy = new ArrayList<>();
        for (FollowedStack stack : state.followedStacks().values()) {
            if (!taken.contains(stack.getId()) && !stack.getPaused() && FollowStatus.suspension(state, stack) == null) {
                (FollowedStacks.due(stack) == null ? toPoll : toDeploy).add(stack);
            }
        }
        long deployments =
                busy.stream().filter(step -> step.deployment() != null).count();
        // A former leader may have started the safe update; its result is known only at its end.
        toDeploy.stream()
                .filter(stack ->
                        !StackUpdates.isActive(state, stack.getId()) && FollowedStacks.blocker(state, stack) == null)
                .sorted(Comparator.comparingLong(FollowedStack::getRevision))
                .limit(DEPLOYMENTS_MAX - deployments)
                .forEach(stack -> start(List.of(stack), stack.getDeployments(0)));
        schedule.forget(name -> state.followedStacks().get(name) == null);
        for (long polls = busy.size() - deployments; polls < POLLS_MAX; polls++) {
            List<FollowedStack> group = schedule.next(toPoll, Duration.between(startedAt, steadyClock.instant()));
            if (group.isEmpty()) {
                break;
            }
            toPoll.removeAll(group);
            start(group, null);
        }
    }

    private static boolean isObsolete(ClusterState state, FollowedStack atStart) {
        FollowedStack stack = state.followedStacks().get(atStart.getId());
        return stack == null
                || !stack.getSettings().equals(atStart.getSettings())
                || !Objects.equals(FollowedStacks.owner(stack), FollowedStacks.owner(atStart))
                || FollowStatus.suspension(state, stack) != null;
    }

    private void start(List<FollowedStack> stacks, @Nullable GitDeployment deployment) {
        Thread thread = threads.newThread(() -> {
            try {
                perform(stacks, deployment);
            } catch (InterruptedException _) {
                // Cancelled.
            } finally {
                running.removeIf(step -> step.thread().equals(Thread.currentThread()));
                wakes.release();
            }
        });
        running.add(new Step(stacks, deployment, thread));
        thread.start();
    }

    private void perform(List<FollowedStack> stacks, @Nullable GitDeployment deployment) throws InterruptedException {
        FollowedStack first = stacks.getFirst();
        try {
            if (deployment == null) {
                steps.poll(first.getSettings().getSource(), stacks);
            } else {
                steps.deploy(first, deployment);
            }
        } catch (RuntimeException e) {
            failures.report("a step of stack " + first.getId() + " failed", e);
            var _ = cluster.awaitLocalState(
                    state -> stacks.stream().allMatch(stack -> isObsolete(state, stack)), AFTER_FAILURE);
        }
    }
}
