package io.skep.apitypes.stack;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A stack's deployments and the kept copies of its data.
 *
 * @param current the number of the deployment whose specs the stack has
 * @param canReturnToStart whether a rollback can return to number 0, the stack before its first recorded deployment
 * @param beforeLastEdit if the last change is an edit that can be undone, the {@code To} of the rollback that undoes it
 * @param deployments newest first
 * @param copies newest first
 * @param warnings the nodes that could not be asked
 * @param policy the stack's policy
 */
public record DeploymentHistory(
        long current,
        boolean canReturnToStart,
        @Nullable Long beforeLastEdit,
        List<StackDeployment> deployments,
        List<KeptData> copies,
        List<String> warnings,
        @Nullable Policy policy) {

    /**
     * How a stack is <a href="../reference/deployment-rules.md#the-policy-of-a-stack">deployed</a>.
     *
     * @param copiesIfCheap whether the data that is cheap to copy is copied before a new image starts
     * @param keepsFailed whether a deployment that fails stays, instead of being rolled back
     * @param pullsFirst whether all new images are pulled before the first change, however long that takes
     * @param proceedsWhenReady whether services change once their migrations are ready, without a verdict on those
     * @param servesEarly whether the only task of a service gets requests before its first health check
     * @param keepsUserStops whether a task with data stays stopped after {@code docker stop}
     */
    public record Policy(
            boolean copiesIfCheap,
            boolean keepsFailed,
            boolean pullsFirst,
            boolean proceedsWhenReady,
            boolean servesEarly,
            boolean keepsUserStops) {}

    /**
     * Data that a deployment has kept.
     *
     * @param name the name for {@code skep volume rm}
     * @param kind what it holds
     * @param deployment the number of the deployment that has kept it
     * @param returnsTo for a {@code copy}, the {@code To} of the rollback that restores it
     * @param volumes the volumes that it comes from
     * @param partial for a {@code copy}, whether some of its volumes were already restored
     * @param size in bytes; -1 if unknown
     * @param expiresAt when it is deleted; absent for never
     */
    public record KeptData(
            String name,
            Kind kind,
            long deployment,
            @Nullable Long returnsTo,
            List<String> volumes,
            @Nullable Boolean partial,
            long size,
            @Nullable Instant expiresAt) {}

    /** The kinds of kept data. */
    public enum Kind {
        /** The data from just before a safe update. */
        COPY,
        /** The data that a failed update left. */
        FAILED,
        /** The data that a rollback set aside. */
        REPLACED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * How much to list.
     *
     * @param quick whether to ask no node, and so list only the kind {@code copy}
     */
    public record Query(boolean quick) {}
}
