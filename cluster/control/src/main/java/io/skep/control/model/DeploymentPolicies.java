package io.skep.control.model;

import io.skep.wire.DeploymentPolicy;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdateOrBuilder;
import io.skep.wire.StartStackUpdate;
import java.util.List;

/**
 * Says which {@link DeploymentPolicy} applies. A stack gets one when it is created, and each entry of its history
 * inherits that. It decides what a plain deployment copies and what its failure does, whichever client submits it.
 */
public final class DeploymentPolicies {
    private static final DeploymentPolicy NEW_STACK =
            DeploymentPolicy.newBuilder().setCopiesIfCheap(true).build();

    /** The verbs of Compose return once the containers have started, and promise the copy. */
    private static final DeploymentPolicy COMPOSE_VERB =
            NEW_STACK.toBuilder().setPullsFirst(true).setProceedsWhenReady(true).build();

    private static final DeploymentPolicy NEW_COMPOSE_STACK = COMPOSE_VERB.toBuilder()
            .setServesEarly(true)
            .setKeepsUserStops(true)
            .build();

    private DeploymentPolicies() {}

    /**
     * Returns a stack's policy. Entries from before 0.6.0 have none, so their requests decide.
     *
     * @param history oldest first
     */
    public static DeploymentPolicy ofStack(List<StackUpdate> history) {
        for (StackUpdate entry : history.reversed()) {
            if (entry.hasStackPolicy()) {
                return entry.getStackPolicy();
            } else if (entry.getRequest().getCopyIfCheap() && !LiveCopies.isForRun(entry)) {
                return NEW_COMPOSE_STACK.toBuilder().setKeepsFailed(true).build();
            } else if (entry.getFirst()) {
                break;
            }
        }
        return DeploymentPolicy.getDefaultInstance();
    }

    /** Returns the policy by which one deployment proceeds. A request can add a copy, but not take one away. */
    public static DeploymentPolicy of(StackUpdateOrBuilder update) {
        StartStackUpdate request = update.getRequest();
        DeploymentPolicy policy =
                request.getFollowsPolicy() ? update.getStackPolicy() : DeploymentPolicy.getDefaultInstance();
        return request.getCopyIfCheap()
                ? policy.toBuilder().mergeFrom(COMPOSE_VERB).build()
                : policy;
    }

    /**
     * Gives a new entry its stack's policy. A stack that was removed counts as new.
     *
     * @param history the earlier entries, oldest first
     */
    public static void inherit(List<StackUpdate> history, StackUpdate.Builder entry) {
        if (entry.getPreviousCount() > 0 || !entry.getUndoes().isEmpty()) {
            entry.setStackPolicy(ofStack(history));
        } else {
            entry.setStackPolicy(entry.getRequest().getCopyIfCheap() ? NEW_COMPOSE_STACK : NEW_STACK);
        }
    }

    /**
     * Subjects a plain deployment to the policy that it has inherited. Safe updates and rollbacks have their own rules.
     */
    public static void enforce(StackUpdate.Builder entry) {
        StartStackUpdate.Builder request = entry.getRequestBuilder();
        if (!request.getPlain() || !entry.getUndoes().isEmpty()) {
            return;
        }
        // The skep compose of 0.6.0 sends keep_failed although no user has asked for it.
        boolean asked = request.getKeepFailed() && !request.getCopyIfCheap();
        // Nobody watches a commit, so its failure must not stay.
        boolean byPolicy = entry.getStackPolicy().getKeepsFailed() && !request.getAutomatic();
        request.setFollowsPolicy(true).setKeepFailed(asked || byPolicy);
    }
}
