package io.skep.control.deployment.follow;

import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.AutomaticUpdates;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.ApiCaller;
import io.skep.wire.FollowReport;
import io.skep.wire.FollowedStack;
import io.skep.wire.FollowedStackOrBuilder;
import io.skep.wire.GitDeployment;
import io.skep.wire.StackUpdate;
import io.skep.wire.StartStackUpdate;
import org.jspecify.annotations.Nullable;

/** Reads the records of followed stacks. */
public final class FollowedStacks {
    private static final int SHORT_COMMIT_LENGTH = 7;

    private FollowedStacks() {}

    public static FollowedStack require(ClusterState state, String name) {
        FollowedStack stack = state.followedStacks().get(name);
        if (stack == null) {
            throw new CommandException(
                    Code.NOT_FOUND, "stack " + name + " follows no repository; see skep stack following");
        }
        return stack;
    }

    /** Returns the deployment that is pending or running, or null. */
    public static @Nullable GitDeployment unfinished(FollowedStackOrBuilder stack) {
        return stack.getDeploymentsCount() == 0 || stack.getDeployments(0).hasFinishedAt()
                ? null
                : stack.getDeployments(0);
    }

    /** Returns the deployment to run, or null if the next step is a poll. */
    public static @Nullable GitDeployment due(FollowedStack stack) {
        GitDeployment deployment = unfinished(stack);
        return deployment == null || deployment.getAwaitsPoll() ? null : deployment;
    }

    /** Returns the deployment of the branch's commit if that waits for the owner, or null. */
    public static @Nullable GitDeployment waiting(FollowedStack stack) {
        return !stack.getFailedCommitsList().contains(stack.getHead())
                ? null
                : stack.getDeploymentsList().stream()
                        .filter(deployment -> deployment.getCommit().equals(stack.getHead()))
                        .findFirst()
                        .filter(GitDeployment::getAwaitsOwner)
                        .orElse(null);
    }

    /** Returns the deployment of the branch's commit if that has failed and will be retried, or null. */
    public static @Nullable GitDeployment toRetry(FollowedStackOrBuilder stack) {
        GitDeployment latest = stack.getDeploymentsCount() == 0 ? null : stack.getDeployments(0);
        return latest != null
                        && latest.getState() == GitDeployment.State.FAILED
                        && !latest.getRetryCause().isEmpty()
                        && latest.getCommit().equals(stack.getHead())
                ? latest
                : null;
    }

    /**
     * Returns the deployment whose outcome the latest one takes over if it has the same files, or null if the latest
     * one has to run.
     */
    public static @Nullable GitDeployment baseline(FollowedStackOrBuilder stack) {
        GitDeployment earlier = previous(stack);
        if (earlier == null) {
            return null;
        }
        boolean settled = earlier.getState() == GitDeployment.State.FAILED
                && !earlier.getRejected()
                && !earlier.getAwaitsOwner()
                && earlier.getRetryCause().isEmpty();
        return settled || earlier.getState() == GitDeployment.State.SUCCEEDED ? earlier : null;
    }

    /** Returns the last deployment that began before the latest one; null if a user has asked for one since. */
    static @Nullable GitDeployment previous(FollowedStackOrBuilder stack) {
        for (int i = 1;
                i < stack.getDeploymentsCount() && !stack.getDeployments(i - 1).getForced();
                i++) {
            GitDeployment each = stack.getDeployments(i);
            if (each.getState() != GitDeployment.State.CANCELLED
                    || each.getAttempts() > 0
                    || !each.getRetryCause().isEmpty()) {
                return each;
            }
        }
        return null;
    }

    /** Returns the key of a deployment's update, by which a new leader finds it. */
    public static String updateKey(GitDeployment deployment) {
        return "git-" + deployment.getId();
    }

    /** Returns whether a request deploys the commit that a followed stack is about to get. */
    public static boolean isCommit(ClusterState state, String name, StartStackUpdate request) {
        FollowedStack stack = state.followedStacks().get(name);
        GitDeployment deployment = stack == null ? null : unfinished(stack);
        return deployment != null && updateKey(deployment).equals(request.getKey());
    }

    /** Returns the activity that a stack's next commit waits for before it is submitted, or null. */
    public static @Nullable Activity blocker(ClusterState state, FollowedStack stack) {
        return due(stack) == null
                        || StackUpdates.history(state, stack.getId()).stream()
                                .anyMatch(update -> isCommit(state, stack.getId(), update.getRequest()))
                ? null
                : AutomaticUpdates.blocker(state, stack.getId());
    }

    /** Returns whether an update ended early, and belongs to a commit that is retried before anyone is notified. */
    public static boolean isRetried(ClusterState state, StackUpdate update) {
        return isCommit(state, update.getStack(), update.getRequest())
                && update.getPhase() == StackUpdate.Phase.ABORTED
                && update.getRestartError().isEmpty();
    }

    /** Returns the report for a poll, or null if there is nothing to store. One of head and error is empty. */
    public static @Nullable FollowReport polled(FollowedStack stack, String head, String error) {
        boolean requested = stack.getPendingPolls() > 0;
        GitDeployment failed = toRetry(stack);
        boolean idle = unfinished(stack) == null && (failed == null || failed.hasRetryAt());
        // Errors contain timings, so a different text alone is not worth a write.
        boolean unchanged = error.isEmpty()
                ? stack.getPollError().isEmpty() && head.equals(stack.getHead()) && idle
                : error.replaceAll("\\d+ ms", "").equals(stack.getPollError().replaceAll("\\d+ ms", ""));
        return unchanged && !requested
                ? null
                : FollowReport.newBuilder()
                        .setRevision(stack.getRevision())
                        .setPolled(FollowReport.Polled.newBuilder()
                                .setHead(head)
                                .setError(error)
                                .setRequested(requested))
                        .build();
    }

    /** Returns who set up the stack; null for a local administrator. */
    public static @Nullable ApiCaller owner(FollowedStack stack) {
        return stack.hasOwner() ? stack.getOwner() : null;
    }

    public static String abbreviate(String commit) {
        return commit.substring(0, Math.min(commit.length(), SHORT_COMMIT_LENGTH));
    }
}
