package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.control.data.activity.Activity;
import io.skep.control.deployment.follow.CommitWait;
import io.skep.control.deployment.follow.FollowStatus;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.deployment.follow.StackDrift;
import io.skep.store.ClusterState;
import io.skep.wire.FollowedStack;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The findings about stacks that follow git repositories. */
public final class FollowFindings {
    private static final int DETAILS_MAX = 5;

    private FollowFindings() {}

    public static List<Finding> of(ClusterState state, ClusterState visible) {
        List<Finding> findings = new ArrayList<>();
        for (FollowedStack stack : visible.followedStacks().values()) {
            FollowStatus problem = FollowStatus.problem(state, stack);
            if (problem != null) {
                findings.add(describe(stack, problem));
            }
            Activity blocker = FollowedStacks.blocker(visible, stack);
            if (blocker != null) {
                findings.add(new Finding(
                                FindingCode.DEPLOYMENT_IN_PROGRESS,
                                Severity.NOTICE,
                                Subject.stack(stack.getId()),
                                "commit " + FollowedStacks.abbreviate(stack.getHead()) + " is waiting for "
                                        + blocker.title(),
                                List.of(),
                                List.of())
                        .withKey("busy")
                        .silent());
            }
            List<String> drift = StackDrift.of(state, stack);
            if (!drift.isEmpty()) {
                // Whoever made the change needs no message about it.
                findings.add(finding(
                                FindingCode.GIT_DRIFT,
                                Severity.NOTICE,
                                stack,
                                "it differs from commit " + FollowedStacks.abbreviate(stack.getAppliedCommit()),
                                drift.stream(),
                                new Hint(
                                        "commit the changes, or discard them",
                                        "skep stack sync --force " + stack.getId()))
                        .withKey("drift")
                        .silent());
            }
        }
        return findings;
    }

    private static Finding describe(FollowedStack stack, FollowStatus problem) {
        Stream<String> cause = problem.error().lines();
        return switch (problem.phase()) {
            case PAUSED ->
                finding(
                                FindingCode.GIT_PAUSED,
                                Severity.WARNING,
                                stack,
                                "deployment from git is paused, because the cluster was restored to an earlier time",
                                Stream.empty(),
                                new Hint(
                                        "revert the commits that you do not want; then deploy the branch, and resume",
                                        "skep stack sync " + stack.getId()))
                        .withKey("paused");
            case SUSPENDED ->
                finding(
                                FindingCode.GIT_SUSPENDED,
                                Severity.WARNING,
                                stack,
                                "deployment from git is suspended",
                                cause,
                                new Hint("restore the permission, or run skep stack follow as another user", ""))
                        .withKey("suspended");
            // The notification was sent when it failed.
            case FAILED ->
                finding(
                                FindingCode.GIT_DEPLOYMENT_FAILED,
                                Severity.WARNING,
                                stack,
                                "failed to deploy commit " + FollowedStacks.abbreviate(stack.getHead()),
                                cause,
                                new Hint(
                                        "read the log, then push a fix",
                                        "skep stack following " + stack.getId() + " --log"))
                        .withKey("failed")
                        .silent();
            case WAITING -> {
                CommitWait wait = CommitWait.of(Objects.requireNonNull(FollowedStacks.waiting(stack)));
                yield finding(
                                FindingCode.GIT_DEPLOYMENT_WAITING,
                                Severity.WARNING,
                                stack,
                                wait.summary(),
                                cause,
                                new Hint(wait.advice(), "skep stack sync --force " + stack.getId()))
                        .withKey("data")
                        .silent();
            }
            default ->
                finding(
                                FindingCode.GIT_UNREACHABLE,
                                Severity.WARNING,
                                stack,
                                "failed to read repository "
                                        + stack.getSettings().getSource().getUrl(),
                                cause,
                                new Hint(
                                        "check the server, the branch and the credentials, then poll again",
                                        "skep stack sync " + stack.getId()))
                        .withKey("unreachable");
        };
    }

    private static Finding finding(
            FindingCode code,
            Severity severity,
            FollowedStack stack,
            String message,
            Stream<String> details,
            Hint hint) {
        return new Finding(
                code,
                severity,
                Subject.stack(stack.getId()),
                message,
                details.limit(DETAILS_MAX).toList(),
                List.of(hint));
    }
}
