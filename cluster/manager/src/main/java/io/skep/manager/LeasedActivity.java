package io.skep.manager;

import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.wire.ActivityLease;
import io.skep.wire.ActivityLease.Phase;
import io.skep.wire.ChangeActivity;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The requester's side of an activity's lease, which it renews until it is closed.
 *
 * <p>Where no lease can be stored, as on a full disk, it still waits for the other activities, but they do not wait for
 * it.
 */
public final class LeasedActivity implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LeasedActivity.class);
    private static final Duration RENEWAL_PERIOD = ActivityLeases.TERM.dividedBy(4);
    private static final Duration CHECK_PERIOD = Duration.ofSeconds(1);

    private final ClusterAccess cluster;
    private final Activity activity;
    private final CountDownLatch finished = new CountDownLatch(1);

    private LeasedActivity(ClusterAccess cluster, Activity activity) {
        this.cluster = cluster;
        this.activity = activity;
    }

    /**
     * Queues an activity, without waiting for its turn.
     *
     * @param nodeId the node whose loss ends it, or empty
     * @throws CommandException if it is refused
     */
    public static LeasedActivity begin(ClusterAccess cluster, Activity request, String nodeId) {
        String id = register(cluster, request, nodeId);
        return renewing(cluster, request.withId(id));
    }

    private static String register(ClusterAccess cluster, Activity request, String nodeId) {
        try {
            return send(
                    cluster,
                    ChangeActivity.newBuilder()
                            .setBegin(ActivityLeases.request(request).setNodeId(nodeId)));
        } catch (CommandException e) {
            // An operator's run gets no place in the queue; its task registers it.
            if (e.code() == Code.PERMISSION_DENIED && request.kind() == ActivityKind.RUN) {
                new Activities(cluster.read()).requireNotRefused(request);
                return "";
            }
            // If the only manager's disk is full, these rescue data and free space, and nothing else can begin.
            if (e.code() == Code.UNAVAILABLE
                    && (request.kind() == ActivityKind.EXPORT || request.kind() == ActivityKind.REMOVAL)
                    && cluster.members().size() == 1) {
                new Activities(cluster.localState()).require(request);
                return "";
            }
            throw e;
        }
    }

    /** Takes over a detached lease for the same request, or else begins a new one. */
    public static LeasedActivity resume(ClusterAccess cluster, Activity request, String id) {
        ActivityLease lease = cluster.read().activityLeases().get(id);
        if (lease == null
                || !lease.getKind().equals(request.kind().name())
                || !lease.getDataList().equals(request.data())) {
            return begin(cluster, request, "");
        }
        return renewing(
                cluster,
                request.withId(send(cluster, ChangeActivity.newBuilder().setRenew(id))));
    }

    private static LeasedActivity renewing(ClusterAccess cluster, Activity activity) {
        LeasedActivity lease = new LeasedActivity(cluster, activity);
        if (lease.isRegistered()) {
            Thread.ofVirtual().name("activity-lease").start(lease::renewUntilFinished);
        }
        return lease;
    }

    /** Returns the ID of the lease, or the empty string if none is stored. */
    public String id() {
        return activity.id();
    }

    private boolean isRegistered() {
        return !id().isEmpty();
    }

    /**
     * Waits until the activity may begin, and returns false if the time is up first.
     *
     * @param onWait receives each activity that it waits for
     */
    public boolean awaitTurn(Duration limit, Consumer<Activity> onWait) throws InterruptedException {
        long startNanos = System.nanoTime();
        String announcedId = "";
        ClusterState state = cluster.localState();
        while (true) {
            ActivityConflict conflict = new Activities(state).conflict(activity);
            if (conflict != null
                    && conflict.isRefusal()
                    && state.activityLeases().get(id()) == null) {
                throw conflict.toException();
            }
            if (isRegistered() ? ActivityLeases.require(state, id()).getPhase() != Phase.WAITING : conflict == null) {
                return true;
            }
            if (conflict != null && !conflict.blocker().id().equals(announcedId)) {
                announcedId = conflict.blocker().id();
                onWait.accept(conflict.blocker());
            }
            Duration left = left(limit, startNanos);
            if (!left.isPositive()) {
                return false;
            }
            state = cluster.awaitLocalState(
                    each -> isRegistered() && !isIn(each, Phase.WAITING),
                    left.compareTo(CHECK_PERIOD) < 0 ? left : CHECK_PERIOD);
        }
    }

    /** Stops the tasks of its pinned volumes until it is closed. The leader limits both the wait and the hold. */
    public void stopTasks() throws InterruptedException {
        if (isRegistered()) {
            var _ = send(cluster, ChangeActivity.newBuilder().setHold(id()));
            while (isIn(cluster.read(), Phase.STOPPING)) {
                var _ = cluster.awaitLocalState(state -> !isIn(state, Phase.STOPPING), RENEWAL_PERIOD);
            }
        }
        requireActive();
    }

    /**
     * Checks that the activity still has its turn, and renews it.
     *
     * @throws CommandException ABORTED if the lease has ended
     */
    public void requireActive() {
        if (isRegistered()) {
            var _ = send(cluster, ChangeActivity.newBuilder().setRenew(id()));
        } else {
            new Activities(cluster.read()).require(activity);
        }
    }

    /** Runs a command as part of the activity. */
    public CommandResult execute(Command.Builder command) {
        return cluster.execute(identified(command).setActivityId(id()).build());
    }

    /** Leaves the lease to {@link #resume}, or to expire. Closing then has no effect. */
    public void detach() {
        finished.countDown();
    }

    @Override
    public void close() {
        if (finished.getCount() == 0) {
            return;
        }
        detach();
        // A client that disconnects interrupts its request, and others should not have to wait for the expiry.
        boolean interrupted = Thread.interrupted();
        try {
            if (cluster.localState().activityLeases().get(id()) != null) {
                var _ = send(cluster, ChangeActivity.newBuilder().setEnd(id()));
            }
        } catch (CommandException e) {
            LOG.debug("manager: failed to end the lease of {}, which will expire: {}", activity.title(), e.text());
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void renewUntilFinished() {
        try {
            while (!finished.await(RENEWAL_PERIOD.toMillis(), TimeUnit.MILLISECONDS)) {
                try {
                    requireActive();
                } catch (CommandException e) {
                    LOG.debug("manager: failed to renew the lease of {}: {}", activity.title(), e.text());
                    if (e.code() == Code.ABORTED) {
                        return;
                    }
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean isIn(ClusterState state, Phase phase) {
        ActivityLease lease = state.activityLeases().get(id());
        return lease != null && lease.getPhase() == phase;
    }

    private static Duration left(Duration limit, long startNanos) {
        return limit.minusNanos(System.nanoTime() - startNanos);
    }

    private static String send(ClusterAccess cluster, ChangeActivity.Builder change) {
        return cluster.execute(identified(Command.newBuilder().setChangeActivity(change))
                        .build())
                .getId();
    }

    private static Command.Builder identified(Command.Builder command) {
        return command.clone()
                .setRequestId(
                        command.getRequestId().isEmpty() ? UUID.randomUUID().toString() : command.getRequestId());
    }
}
