package io.skep.control.model;

import io.skep.wire.DeploymentPolicy;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdateOrBuilder;
import io.skep.wire.StartStackUpdate;
import java.util.List;

/**
 * Says which {@link DeploymentPolicy} applies. A stack has one, which each entry of its history inherits. It decides
 * how tasks start and stop, and the rest of a deployment if the request leaves that open.
 */
public final class DeploymentPolicies {
    /** As close to Docker Compose as a deployment can be. */
    private static final DeploymentPolicy COMPOSE = DeploymentPolicy.newBuilder()
            .setCopiesIfCheap(true)
            .setKeepsFailed(true)
            .setPullsFirst(true)
            .setProceedsWhenReady(true)
            .setServesEarly(true)
            .setKeepsUserStops(true)
            .build();

    private DeploymentPolicies() {}

    /**
     * Returns a stack's policy. Earlier releases stored none, so their requests decide.
     *
     * @param history oldest first
     */
    public static DeploymentPolicy ofStack(List<StackUpdate> history) {
        for (StackUpdate entry : history.reversed()) {
            if (entry.hasStackPolicy()) {
                return entry.getStackPolicy();
            } else if (choosesPolicy(entry)) {
                return COMPOSE;
            } else if (entry.getFirst()) {
                break;
            }
        }
        return DeploymentPolicy.getDefaultInstance();
    }

    /** Returns the policy by which one deployment proceeds. */
    public static DeploymentPolicy of(StackUpdateOrBuilder update) {
        return update.getRequest().getFollowsPolicy() ? update.getStackPolicy() : requested(update.getRequest());
    }

    /** Returns the policy that a request asks for itself. */
    public static DeploymentPolicy requested(StartStackUpdate request) {
        return request.getCopyIfCheap() ? COMPOSE : DeploymentPolicy.getDefaultInstance();
    }

    /**
     * Gives a new entry its stack's policy, and fills in what its request leaves open. A stack that was removed begins
     * again with the default.
     *
     * @param history the earlier entries, oldest first
     */
    public static void apply(List<StackUpdate> history, StackUpdate.Builder entry) {
        boolean isNew = entry.getPreviousCount() == 0 && entry.getUndoes().isEmpty();
        entry.setStackPolicy(
                choosesPolicy(entry) ? COMPOSE : isNew ? DeploymentPolicy.getDefaultInstance() : ofStack(history));
        DeploymentPolicy policy = of(entry);
        if (policy.getKeepsFailed()) {
            // Its client returns before the verdict.
            entry.getRequestBuilder().setKeepFailed(true).setDetached(true);
        }
        if (policy.equals(COMPOSE)) {
            // For a leader of release 0.5.0, which may have to finish it.
            entry.getRequestBuilder().setCopyIfCheap(true);
        }
    }

    private static boolean choosesPolicy(StackUpdateOrBuilder entry) {
        return entry.getRequest().getCopyIfCheap() && !LiveCopies.isForRun(entry);
    }
}
