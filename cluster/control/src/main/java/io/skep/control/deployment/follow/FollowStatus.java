package io.skep.control.deployment.follow;

import io.skep.control.access.CallerPermissions;
import io.skep.control.access.FollowPolicy;
import io.skep.control.access.login.DashboardLogins;
import io.skep.store.ClusterState;
import io.skep.wire.ApiCaller;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import org.jspecify.annotations.Nullable;

/**
 * The condition of a followed stack.
 *
 * @param error the cause of a problem, or empty
 */
public record FollowStatus(Phase phase, String error) {
    public enum Phase {
        CHECKING,
        DEPLOYING,
        DEPLOYED,
        FAILED,
        UNREACHABLE,
        /** The commit would leave data behind or widen access, which the owner has not accepted. */
        WAITING,
        /** The cluster was restored to an earlier time. */
        PAUSED,
        /** The owner has lost the permission to deploy it. */
        SUSPENDED
    }

    /** Returns the status, including work in progress. The state must be unfiltered. */
    public static FollowStatus of(ClusterState state, FollowedStack stack) {
        FollowStatus problem = problem(state, stack);
        if (problem != null && (problem.phase() == Phase.SUSPENDED || problem.phase() == Phase.PAUSED)) {
            return problem;
        }
        if (FollowedStacks.due(stack) != null) {
            return new FollowStatus(Phase.DEPLOYING, "");
        }
        if (stack.getPendingPolls() > 0) {
            return new FollowStatus(Phase.CHECKING, "");
        }
        return problem != null ? problem : new FollowStatus(Phase.DEPLOYED, "");
    }

    /** Returns the stack's problem, which lasts through retries, or null. */
    public static @Nullable FollowStatus problem(ClusterState state, FollowedStack stack) {
        String suspension = suspension(state, stack);
        if (suspension != null) {
            return new FollowStatus(Phase.SUSPENDED, suspension);
        }
        if (stack.getPaused()) {
            return new FollowStatus(
                    Phase.PAUSED,
                    "the cluster was restored to an earlier time; \"skep stack sync " + stack.getId()
                            + "\" deploys the branch's latest commit, and resumes");
        }
        GitDeployment unfinished = FollowedStacks.unfinished(stack);
        String error =
                stack.getPollError().isEmpty() && unfinished != null ? unfinished.getError() : stack.getPollError();
        if (!error.isEmpty()) {
            return new FollowStatus(Phase.UNREACHABLE, error);
        }
        if (!stack.getFailedCommitsList().contains(stack.getHead())) {
            return null;
        }
        GitDeployment retried = FollowedStacks.toRetry(stack);
        if (retried != null) {
            return new FollowStatus(
                    Phase.FAILED,
                    retried.getError() + "; the cluster retries for " + DeploymentRetries.PERIOD.toMinutes()
                            + " minutes");
        }
        return new FollowStatus(
                FollowedStacks.waiting(stack) == null ? Phase.FAILED : Phase.WAITING,
                stack.getDeploymentsList().stream()
                        .filter(deployment -> deployment.getCommit().equals(stack.getHead()))
                        .map(GitDeployment::getError)
                        .findFirst()
                        .orElse("this commit has failed before"));
    }

    /** Returns why the owner's current permissions allow neither polls nor deployments, or null. */
    public static @Nullable String suspension(ClusterState state, FollowedStack stack) {
        ApiCaller owner = FollowedStacks.owner(stack);
        if (owner == null) {
            return null;
        }
        CallerPermissions rights = CallerPermissions.of(CallerPermissions.access(state), owner);
        boolean revoked =
                rights.isRevoked() || (!owner.getLoginId().isEmpty() && !DashboardLogins.isCurrent(state, owner));
        String denial = revoked
                ? "their certificate or login was revoked"
                : FollowPolicy.denial(rights, stack.getId(), stack.getSettings());
        return denial == null ? null : rights.callerName() + " set it up, and may no longer deploy it: " + denial;
    }
}
