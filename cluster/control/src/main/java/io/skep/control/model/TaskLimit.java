package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import org.jspecify.annotations.Nullable;

/**
 * Limits the total number of tasks that services may request. Every manager holds all tasks in its heap, and one that
 * runs out of memory does so again at each start, before it can accept the command that would remove them.
 */
public final class TaskLimit {
    /** The heap that a daemon needs without tasks. */
    private static final long BASE_BYTES = 32L << 20;

    /** A running task, and its share of a response that lists all tasks. */
    private static final long TASK_BYTES = 3072;

    private static final long STEP = 1000;

    private TaskLimit() {}

    public static long ofHeap(long heapBytes) {
        return Math.max(STEP, (heapBytes - BASE_BYTES) / TASK_BYTES / STEP * STEP);
    }

    /**
     * Rejects a spec that takes the cluster over the limit of its smallest manager. One that asks for no more tasks
     * than before is always accepted.
     *
     * @param before null for a new service
     */
    public static void check(ClusterState state, @Nullable ServiceSpec before, ServiceSpec after) {
        long wanted = tasks(state, after);
        long previous = before == null ? 0 : tasks(state, before);
        if (wanted <= previous) {
            return;
        }
        long limit = of(state);
        if (limit == Long.MAX_VALUE) {
            return;
        }
        long others = -previous;
        for (Service service : state.services().values()) {
            others += tasks(state, service.getSpec());
        }
        if (others + wanted > limit) {
            throw new CommandException(
                    CommandException.Code.INVALID_ARGUMENT,
                    "service " + after.getAnnotations().getName() + " asks for too many tasks: the managers' memory"
                            + " holds " + limit + ", of which " + Math.max(0, limit - others)
                            + " are left for it; use fewer replicas, or raise SKEP_HEAP_MEGABYTES on the managers");
        }
    }

    /** Returns the limit of the smallest manager, or {@link Long#MAX_VALUE} if none reports one. */
    public static long of(ClusterState state) {
        return state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER)
                .mapToLong(node -> node.getDescription().getTaskLimit())
                .filter(limit -> limit > 0)
                .min()
                .orElse(Long.MAX_VALUE);
    }

    /** A job keeps its completed tasks. The cap keeps sums from overflowing. */
    private static long tasks(ClusterState state, ServiceSpec spec) {
        long count = switch (spec.getModeCase()) {
            case REPLICATED -> spec.getReplicated().getReplicas();
            case REPLICATED_JOB -> spec.getReplicatedJob().getTotalCompletions();
            case GLOBAL, GLOBAL_JOB -> state.nodes().size();
            case MODE_NOT_SET -> 1;
        };
        return Math.min(count, Integer.MAX_VALUE);
    }
}
