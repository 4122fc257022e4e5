package io.skep.control.deployment.follow;

import io.skep.wire.GitDeploymentOrBuilder;

/** Why a commit waits for the stack's owner, and what the owner can do. */
public record CommitWait(String summary, String advice) {
    public static CommitWait of(GitDeploymentOrBuilder deployment) {
        String waits = "commit " + FollowedStacks.abbreviate(deployment.getCommit()) + " waits, because it would ";
        return deployment.getWidensAccess()
                ? new CommitWait(
                        waits + "widen access" + (deployment.getLeftSourcesCount() > 0 ? " and leave data behind" : ""),
                        "push a commit that keeps the restriction, or accept this one")
                : new CommitWait(waits + "leave data behind", "carry the data over, or deploy without it");
    }
}
