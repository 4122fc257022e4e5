package io.skep.control.deployment.follow;

import io.skep.common.Times;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ApiCaller;
import io.skep.wire.FollowReport;
import io.skep.wire.FollowSettings;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.UpdateFollowedStacks;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of a followed stack. A poll that finds a new commit opens a deployment, which the leader's runner
 * fetches, starts and finishes. A new leader starts an unfinished deployment again.
 *
 * <p>A commit that leaves the stack's files as they were takes the outcome of the one before it. So it neither repeats
 * a failed update, nor undoes a rollback.
 */
public final class FollowTransitions {
    private static final int STACKS_MAX = 200;
    private static final int HISTORY_MAX = 20;
    private static final int LOGS_MAX = 5;
    private static final int FAILED_COMMITS_MAX = 100;
    private static final int PENDING_POLLS_MAX = 2;
    private static final int CAUSE_LINES_MAX = 5;

    private final Transaction transaction;
    private final Instant now;
    private final FollowedStack.Builder stack;

    private FollowTransitions(Transaction transaction, Instant now, FollowedStack stack) {
        this.transaction = transaction;
        this.now = now;
        this.stack = stack.toBuilder();
    }

    /**
     * Creates or replaces the settings, and deploys the branch with them. No credential is kept, so that nobody can
     * send another user's to a new URL.
     *
     * @param owner null for a local administrator
     * @return {@code created}, {@code updated} or {@code unchanged}
     */
    public static String follow(
            Transaction transaction,
            Instant now,
            String name,
            UpdateFollowedStacks.Follow request,
            @Nullable ApiCaller owner) {
        FollowValidation.validate(name, request.getSettings());
        FollowedStack stored = transaction.state().followedStacks().get(name);
        if (stored == null && transaction.state().followedStacks().size() >= STACKS_MAX) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "at most " + STACKS_MAX + " stacks can follow a repository; run skep stack unfollow for another");
        }
        if (stored != null
                && stored.getSettings().equals(request.getSettings())
                && Objects.equals(FollowedStacks.owner(stored), owner)) {
            return "unchanged";
        }
        FollowedStack base = stored != null
                ? stored
                : FollowedStack.newBuilder()
                        .setId(name)
                        .setWebhookToken(request.getWebhookToken())
                        .build();
        new FollowTransitions(transaction, now, base).configure(request.getSettings(), owner);
        return stored == null ? "created" : "updated";
    }

    private void configure(FollowSettings settings, @Nullable ApiCaller owner) {
        cancel("the settings changed");
        stack.setSettings(settings)
                .clearOwner()
                .clearHead()
                .clearPollError()
                .clearFailedCommits()
                .clearPaused()
                .setPendingPolls(1);
        if (owner != null) {
            stack.setOwner(owner);
        }
        store();
    }

    /** Stops polls and deployments until {@link #resume}. */
    public static void pause(Transaction transaction, Instant now, FollowedStack stored) {
        FollowTransitions transitions = new FollowTransitions(transaction, now, stored);
        if (FollowedStacks.unfinished(stored) != null) {
            transitions.cancel("the cluster was restored");
            transitions.stack.clearHead();
        }
        transitions.stack.setPaused(true);
        transitions.store();
    }

    public static void resume(Transaction transaction, String name) {
        FollowedStack stored = FollowedStacks.require(transaction.state(), name);
        if (stored.getPaused()) {
            transaction.put(
                    Kind.FOLLOWED_STACK, stored.toBuilder().clearPaused().build());
        }
    }

    /** Returns whether another request for a poll would change nothing. */
    public static boolean isPollQueued(FollowedStack stack) {
        return stack.getPendingPolls() >= PENDING_POLLS_MAX;
    }

    /** Requests a poll. It keeps the revision, so that a step in progress remains valid. */
    public static void sync(Transaction transaction, String name, boolean force) {
        FollowedStack stored = FollowedStacks.require(transaction.state(), name);
        FollowedStack.Builder next =
                stored.toBuilder().setPendingPolls(Math.min(stored.getPendingPolls() + 1, PENDING_POLLS_MAX));
        if (force) {
            if (FollowedStacks.due(stored) != null) {
                throw new CommandException(
                        Code.ALREADY_EXISTS, "stack " + name + " is being deployed; wait with skep stack sync " + name);
            }
            if (FollowedStacks.waiting(stored) != null) {
                next.setAcceptedCommit(stored.getHead());
            }
            forgetHead(next);
        }
        transaction.put(Kind.FOLLOWED_STACK, next.build());
    }

    /** Lets the next poll deploy the branch's commit, even if it is applied or has failed. */
    private static void forgetHead(FollowedStack.Builder stack) {
        forgetFailure(stack);
        stack.clearHead();
    }

    private static void forgetFailure(FollowedStack.Builder stack) {
        List<String> failed = stack.getFailedCommitsList().stream()
                .filter(commit -> !commit.equals(stack.getHead()))
                .toList();
        stack.clearFailedCommits().addAllFailedCommits(failed);
    }

    /** Makes a retry due. It waits for a poll, because the branch may have moved. */
    static void requestRetry(Transaction transaction, String name) {
        FollowedStack.Builder next = FollowedStacks.require(transaction.state(), name).toBuilder();
        next.getDeploymentsBuilder(0).clearRetryAt();
        transaction.put(
                Kind.FOLLOWED_STACK,
                next.setPendingPolls(Math.max(1, next.getPendingPolls())).build());
    }

    /** Tries the commit that waits for the owner again, or the present one if it comes to wait. */
    static void checkDataAgain(Transaction transaction, FollowedStack stored) {
        FollowedStack.Builder next = stored.toBuilder();
        if (FollowedStacks.due(stored) != null) {
            next.setDataChanged(true);
        } else {
            retry(next);
        }
        transaction.put(Kind.FOLLOWED_STACK, next.build());
    }

    private static void retry(FollowedStack.Builder stack) {
        forgetHead(stack.setPendingPolls(Math.min(stack.getPendingPolls() + 1, PENDING_POLLS_MAX)));
    }

    /**
     * Stores the outcome of a step, and returns the new revision.
     *
     * @throws CommandException ABORTED if the record has changed since the step began
     */
    public static long report(Transaction transaction, Instant now, String name, FollowReport report) {
        FollowedStack stored = transaction.state().followedStacks().get(name);
        if (stored == null
                || stored.getRevision() != report.getRevision()
                || report.hasPolled() != (FollowedStacks.due(stored) == null)) {
            throw new CommandException(Code.ABORTED, "stack " + name + " has changed since this step began");
        }
        new FollowTransitions(transaction, now, stored).apply(report);
        return transaction.version();
    }

    private void apply(FollowReport report) {
        switch (report.getStepCase()) {
            case POLLED -> polled(report.getPolled());
            case FETCH_ERROR -> latest().setError(report.getFetchError()).setAwaitsPoll(true);
            case STARTED ->
                latest().setState(GitDeployment.State.RUNNING)
                        .setSubject(report.getStarted())
                        .setAttempts(latest().getAttempts() + 1)
                        .clearError();
            case FINISHED -> finished(report.getFinished());
            case STEP_NOT_SET -> throw Lookups.invalidArgument();
        }
        store();
    }

    private void polled(FollowReport.Polled poll) {
        if (poll.getRequested()) {
            stack.setPendingPolls(stack.getPendingPolls() - 1);
        }
        stack.setPollError(poll.getError());
        if (!poll.getError().isEmpty()) {
            return;
        }
        String head = poll.getHead();
        boolean forced = stack.getHead().isEmpty();
        if (FollowedStacks.unfinished(stack) != null && latest().getCommit().equals(head)) {
            latest().setAwaitsPoll(false).setForced(forced || latest().getForced());
        } else if (!head.equals(stack.getHead())) {
            cancel("the branch moved to " + FollowedStacks.abbreviate(head));
            if (!stack.getFailedCommitsList().contains(head)) {
                open(head);
                latest().setForced(forced);
            }
        } else if (FollowedStacks.toRetry(stack) != null && (poll.getRequested() || !latest().hasRetryAt())) {
            reopen();
        }
        stack.setHead(head);
    }

    /** A retry replaces the failed entry, so that it pushes no other out of the history. */
    private void reopen() {
        forgetFailure(stack);
        latest().setId(transaction.version())
                .setNumber(latest().getNumber() + 1)
                .clearState()
                .clearAttempts()
                .clearFinishedAt()
                .clearError()
                .clearRetryAt();
    }

    private void open(String commit) {
        long number = stack.getDeploymentsCount() == 0 ? 1 : latest().getNumber() + 1;
        stack.addDeployments(
                0,
                GitDeployment.newBuilder()
                        .setId(transaction.version())
                        .setNumber(number)
                        .setCommit(commit)
                        .setStartedAt(Times.of(now)));
        if (stack.getDeploymentsCount() > HISTORY_MAX) {
            stack.removeDeployments(HISTORY_MAX);
        }
        if (stack.getDeploymentsCount() > LOGS_MAX) {
            stack.getDeploymentsBuilder(LOGS_MAX).clearLog();
        }
    }

    private void finished(FollowReport.Finished result) {
        Instant retryAt = result.getAborted() ? DeploymentRetries.next(latest().build(), now) : null;
        latest().setLog(result.getLog()).clearRetryCause().clearDigests().addAllDigests(result.getDigestsList());
        boolean outdated = result.getAwaitsOwner() && stack.getDataChanged();
        stack.clearDataChanged();
        GitDeployment baseline = FollowedStacks.baseline(stack);
        if (outdated) {
            close(GitDeployment.State.CANCELLED, "a volume was renamed meanwhile");
            retry(stack);
        } else if (result.getRepeated() && baseline != null) {
            repeat(baseline);
        } else if (result.getError().isEmpty()) {
            succeed();
            stack.clearAppliedServices()
                    .putAllAppliedServices(StackDrift.fingerprints(transaction.state(), stack.getId()));
        } else if (retryAt != null) {
            fail(result.getError());
            latest().setRetryCause(result.getError()).setRetryAt(Times.of(retryAt));
        } else {
            fail(result.getError());
            latest().setRejected(!result.getSubmitted())
                    .setAwaitsOwner(result.getAwaitsOwner())
                    .setWidensAccess(result.getWidensAccess())
                    .clearLeftSources()
                    .addAllLeftSources(result.getLeftSourcesList());
            if (!wasReported()) {
                announce(result);
            }
        }
    }

    /** The fingerprints stay, so that a manual change or a rollback is still shown as drift. */
    private void repeat(GitDeployment baseline) {
        latest().setRepeated(true);
        if (baseline.getState() == GitDeployment.State.SUCCEEDED) {
            succeed();
            return;
        }
        latest().setLog(baseline.getLog());
        fail(
                baseline.getRepeated()
                        ? baseline.getError()
                        : "the stack's files are still those of commit "
                                + FollowedStacks.abbreviate(baseline.getCommit()) + ", which failed: "
                                + baseline.getError());
    }

    private void succeed() {
        close(GitDeployment.State.SUCCEEDED, "");
        stack.setAppliedCommit(latest().getCommit()).clearAcceptedCommit();
    }

    private void fail(String error) {
        close(GitDeployment.State.FAILED, error);
        List<String> failed = Stream.concat(Stream.of(latest().getCommit()), stack.getFailedCommitsList().stream())
                .limit(FAILED_COMMITS_MAX)
                .toList();
        stack.clearFailedCommits().addAllFailedCommits(failed);
    }

    /** Returns whether the commit before was rejected for the same files and the same reason. */
    private boolean wasReported() {
        GitDeployment previous = FollowedStacks.previous(stack);
        return previous != null
                && previous.getRejected()
                && previous.getError().equals(latest().getError())
                && previous.getDigestsList().equals(latest().getDigestsList());
    }

    private void announce(FollowReport.Finished result) {
        String commit = latest().getCommit();
        if (result.getAwaitsOwner()) {
            CommitWait wait = CommitWait.of(latest());
            NotificationOutbox.post(
                    transaction,
                    now,
                    stack.getId(),
                    wait.summary(),
                    result.getError().lines().limit(CAUSE_LINES_MAX).toList(),
                    wait.advice() + "\nskep stack sync --force " + stack.getId());
        } else if (!result.getNotified()) {
            NotificationOutbox.post(
                    transaction,
                    now,
                    stack.getId(),
                    "failed to deploy commit " + FollowedStacks.abbreviate(commit),
                    result.getError().lines().limit(CAUSE_LINES_MAX).toList(),
                    "read the log, then push a fix\nskep stack following " + stack.getId() + " --log");
        }
    }

    private void cancel(String reason) {
        if (FollowedStacks.unfinished(stack) != null) {
            close(GitDeployment.State.CANCELLED, reason);
        }
    }

    private void close(GitDeployment.State state, String error) {
        latest().setState(state).setError(error).setFinishedAt(Times.of(now));
    }

    private GitDeployment.Builder latest() {
        return stack.getDeploymentsBuilder(0);
    }

    private void store() {
        transaction.put(
                Kind.FOLLOWED_STACK, stack.setRevision(transaction.version()).build());
    }
}
