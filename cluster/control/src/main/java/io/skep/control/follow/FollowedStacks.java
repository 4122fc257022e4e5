package io.skep.control.follow;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.wire.ApiCaller;
import io.skep.wire.FollowReport;
import io.skep.wire.FollowedStack;
import io.skep.wire.FollowedStackOrBuilder;
import io.skep.wire.GitDeployment;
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

    /** Returns the report for a poll, or null if there is nothing to store. One of head and error is empty. */
    public static @Nullable FollowReport polled(FollowedStack stack, String head, String error) {
        boolean requested = stack.getPendingPolls() > 0;
        // Errors contain timings, so a different text alone is not worth a write.
        boolean unchanged = error.isEmpty()
                ? stack.getPollError().isEmpty() && head.equals(stack.getHead()) && unfinished(stack) == null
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
