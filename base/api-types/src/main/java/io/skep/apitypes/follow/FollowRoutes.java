package io.skep.apitypes.follow;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.DryRunQuery;
import io.skep.apitypes.None;
import io.skep.apitypes.PutResult;
import java.util.List;

/**
 * Deployment from git. The cluster <a href="../guides/image-updates.md#deployment-from-git">deploys a stack from a
 * repository</a>. A viewer needs {@code --allow environment} to see logs and causes of failure.
 */
public final class FollowRoutes {
    /** Lists the followed stacks without their logs, for {@code skep stack following}. */
    public static final ApiRoute<None, None, List<FollowedStackDetails>> LIST =
            ApiRoute.of("GET", "/skep/followed-stacks").returnsList(FollowedStackDetails.class);

    /** Returns a followed stack with its logs. */
    public static final ApiRoute<None, None, FollowedStackDetails> INSPECT =
            ApiRoute.of("GET", "/skep/followed-stacks/{name}").returns(FollowedStackDetails.class);

    /**
     * Replaces all settings and credentials of a stack, for {@code skep stack follow}. The caller becomes its owner.
     */
    public static final ApiRoute<DryRunQuery, FollowRequest, PutResult> FOLLOW = ApiRoute.of(
                    "PUT", "/skep/followed-stacks/{name}")
            .withQuery(DryRunQuery.class)
            .takes(FollowRequest.class)
            .returns(PutResult.class);

    /** Stops following, for {@code skep stack unfollow}. */
    public static final ApiRoute<None, None, None> UNFOLLOW =
            ApiRoute.of("DELETE", "/skep/followed-stacks/{name}").returnsNoBody(204);

    /** Ends a pause and requests a poll, for {@code skep stack sync}. */
    public static final ApiRoute<SyncQuery, None, None> SYNC = ApiRoute.of("POST", "/skep/followed-stacks/{name}/sync")
            .withQuery(SyncQuery.class)
            .returnsNoBody(202);

    /** Returns the public key for a repository's encrypted files. The first call creates the key. */
    public static final ApiRoute<None, None, ClusterRecipient> AGE_RECIPIENT =
            ApiRoute.of("POST", "/skep/age-recipient").returns(ClusterRecipient.class);

    private FollowRoutes() {}
}
