package io.skep.simulation.cluster;

import io.skep.control.deployment.follow.FollowTransitions;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.CommandException;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.FollowReport;
import io.skep.wire.FollowedStack;
import io.skep.wire.UpdateFollowedStacks;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the production state machine of a followed stack against a simulated repository. Two runners overlap, as a
 * former leader and its successor do, and crash between any two steps. They poll only on request, or after an error.
 *
 * <p>It has its own state and random source, and does not affect the rest of a run.
 */
final class FollowSimulation {
    private static final String STACK = "shop";
    private static final int ROUNDS = 5;
    private static final int FAULTY_TURNS = 80;
    private static final int RECOVERY_TURNS = 40;

    private final ViolationRecorder verdict;
    private final Random random;
    private final List<GitRunner> runners = List.of(new GitRunner(), new GitRunner());

    /** The branch's commits in the order of their pushes. One comes again after a forced push. */
    private final List<String> pushes = new ArrayList<>(List.of("good0"));

    private final Set<String> failed = new TreeSet<>();
    private ClusterState state = ClusterState.empty();
    private int storedPush;
    private boolean faulty;

    FollowSimulation(ViolationRecorder verdict, Random random) {
        this.verdict = verdict;
        this.random = random;
    }

    void run() {
        UpdateFollowedStacks.Follow.Builder follow = UpdateFollowedStacks.Follow.newBuilder();
        follow.getSettingsBuilder().getSourceBuilder().setUrl("https://git.test/shop");
        transact(transaction -> FollowTransitions.follow(transaction, Instant.EPOCH, STACK, follow.build(), null));
        for (int round = 0; round < ROUNDS && verdict.first() == null; round++) {
            disturb();
            for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
                runners.getFirst().turn();
            }
            String head = pushes.getLast();
            if (!failed.contains(head) && !stack().getAppliedCommit().equals(head)) {
                var _ = verdict.violation(
                        "latest commit deployed",
                        "the branch is at " + head + ", and the stack at " + stack().getAppliedCommit());
            }
        }
    }

    private void disturb() {
        faulty = true;
        for (int turn = 0; turn < FAULTY_TURNS; turn++) {
            switch (random.nextInt(16)) {
                case 0 -> runners.get(random.nextInt(runners.size())).reset();
                case 1 -> push((random.nextBoolean() ? "good" : "bad") + pushes.size());
                case 2 -> push(pushes.get(random.nextInt(pushes.size())));
                case 3, 4 -> runners.getLast().turn();
                default -> runners.getFirst().turn();
            }
        }
        faulty = false;
    }

    private void push(String commit) {
        pushes.add(commit);
        transact(transaction -> FollowTransitions.sync(transaction, STACK, false));
    }

    private FollowedStack stack() {
        return FollowedStacks.require(state, STACK);
    }

    private void transact(Consumer<Transaction> change) {
        Transaction transaction = new Transaction(state, Instant.EPOCH);
        change.accept(transaction);
        state = transaction.isEmpty() ? state : transaction.commit();
    }

    /** The runner of one manager. */
    private final class GitRunner {
        private @Nullable FollowedStack seen;
        private @Nullable FollowReport report;
        private int seenPush;

        void turn() {
            if (seen == null) {
                FollowedStack stack = stack();
                boolean idle = stack.getPendingPolls() == 0
                        && stack.getPollError().isEmpty()
                        && FollowedStacks.unfinished(stack) == null;
                seen = idle ? null : stack;
            } else if (report == null) {
                report = perform(seen);
                if (report == null) {
                    reset();
                }
            } else {
                store(report);
            }
        }

        private @Nullable FollowReport perform(FollowedStack stack) {
            boolean down = faulty && random.nextInt(6) == 0;
            if (FollowedStacks.due(stack) == null) {
                seenPush = pushes.size();
                return down
                        ? FollowedStacks.polled(stack, "", "down")
                        : FollowedStacks.polled(stack, pushes.getLast(), "");
            }
            FollowReport.Builder fetch = FollowReport.newBuilder().setRevision(stack.getRevision());
            return (down ? fetch.setFetchError("down") : fetch.setStarted("subject")).build();
        }

        private void store(FollowReport step) {
            reset();
            try {
                transact(transaction -> FollowTransitions.report(transaction, Instant.EPOCH, STACK, step));
            } catch (CommandException _) {
                return;
            }
            if (!step.getPolled().getHead().isEmpty()) {
                if (seenPush < storedPush) {
                    var _ = verdict.violation(
                            "latest commit deployed", "push " + seenPush + " replaced push " + storedPush);
                }
                storedPush = seenPush;
            } else if (step.hasStarted()) {
                deploy(stack());
            } else if (!step.getFinished().getError().isEmpty()) {
                failed.add(step.getFinished().getError());
            }
        }

        private void deploy(FollowedStack stack) {
            String commit = stack.getDeployments(0).getCommit();
            if (failed.contains(commit)) {
                var _ = verdict.violation("failed commit not retried", commit + " was started after it had failed");
            }
            seen = stack;
            report = FollowReport.newBuilder()
                    .setRevision(stack.getRevision())
                    .setFinished(FollowReport.Finished.newBuilder().setError(commit.startsWith("bad") ? commit : ""))
                    .build();
        }

        void reset() {
            seen = null;
            report = null;
        }
    }
}
