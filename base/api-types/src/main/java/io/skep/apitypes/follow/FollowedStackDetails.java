package io.skep.apitypes.follow;

import io.skep.apitypes.json.JsonName;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A stack that the cluster deploys from git.
 *
 * @param name the stack's name
 * @param url the repository's URL
 * @param branch a branch or tag; empty for the default branch
 * @param path a directory or Compose file in the repository; empty for its root
 * @param composeFiles relative to {@code Path}; later ones override earlier ones
 * @param intervalSeconds the time between polls, from 5 to 86,400; 0 for the default
 * @param timeoutSeconds the longest time for a new version to become healthy, up to 3,600; 0 for the default
 * @param noSafe whether to use rolling updates, which neither copy nor restore data
 * @param allowHttpToken whether the token may be sent to an {@code http://} URL
 * @param owner the user whose permissions the deployments have
 * @param credentials the names of the stored credentials
 * @param state its <a href="../guides/image-updates.md#after-a-push">state</a>
 * @param error the cause of that state, or empty
 * @param headCommit the branch's latest known commit
 * @param appliedCommit the deployed commit
 * @param drift the changes that were made outside git
 * @param webhookPath the path that requests a poll; only for operators
 * @param deployments newest first
 */
public record FollowedStackDetails(
        String name,
        String url,
        String branch,
        String path,
        List<String> composeFiles,
        int intervalSeconds,
        int timeoutSeconds,
        boolean noSafe,
        @JsonName("AllowHTTPToken") boolean allowHttpToken,
        String owner,
        List<String> credentials,
        State state,
        String error,
        String headCommit,
        String appliedCommit,
        List<String> drift,
        String webhookPath,
        List<Deployment> deployments) {
    /**
     * The deployment of a commit.
     *
     * @param number its sequence number
     * @param commit the commit's hash
     * @param subject the first line of the commit's message
     * @param state its progress or result
     * @param startedAt when it started
     * @param finishedAt a time in RFC 3339 format; empty until it has finished
     * @param error why it failed or waits, or empty
     * @param log its output; absent in a list of stacks
     */
    public record Deployment(
            long number,
            String commit,
            String subject,
            DeploymentState state,
            Instant startedAt,
            String finishedAt,
            String error,
            @Nullable String log) {}

    /** The condition of a followed stack. */
    public enum State {
        /** A requested poll is queued or in progress. */
        CHECKING,
        /** A deployment is queued or in progress. */
        DEPLOYING,
        /** The latest commit is applied. */
        DEPLOYED,
        /** The latest commit failed. */
        FAILED,
        /** The repository cannot be read. */
        UNREACHABLE,
        /** The latest commit would leave data behind or widen access, which the owner has not accepted. */
        WAITING,
        /** The cluster was restored to an earlier time. */
        PAUSED,
        /** The owner has lost the permission to deploy it. */
        SUSPENDED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /** The progress or result of a deployment. */
    public enum DeploymentState {
        /** It is queued. */
        PENDING,
        /** It is in progress. */
        RUNNING,
        /** The commit was applied. */
        SUCCEEDED,
        /** It ended with an error. */
        FAILED,
        /** It was cancelled. */
        CANCELLED,
        /** It would leave data behind or widen access, and has changed nothing. */
        WAITING,
        /** A value of a newer release. */
        UNKNOWN
    }
}
