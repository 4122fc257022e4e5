package io.skep.simulation.cluster;

import io.skep.control.data.activity.Activity;
import io.skep.wire.ActivityLease;
import io.skep.wire.ChangeActivity;
import io.skep.wire.Command;
import org.jspecify.annotations.Nullable;

/** A request to the API that waits for its turn under a lease, and then works on the data. */
final class LeasedRequest implements ActivityOwner.Client {
    private static final int RENEWAL_TURNS = 10;

    /** Does the work under a lease, and returns why it has failed, or null. */
    interface Work {
        @Nullable
        String run(String leaseId);
    }

    private final ActivityCluster cluster;
    private final Activity activity;
    private final boolean holds;
    private final Work work;
    private int turnsLeft;
    private int age;

    /**
     * Follows a lease that has begun.
     *
     * @param activity has the ID of the lease
     * @param turns how long it takes before the work
     * @param holds whether it stops the tasks for the work
     */
    LeasedRequest(ActivityCluster cluster, Activity activity, int turns, boolean holds, Work work) {
        this.cluster = cluster;
        this.activity = activity;
        this.turnsLeft = turns;
        this.holds = holds;
        this.work = work;
    }

    @Override
    public boolean advance() {
        ActivityLease lease = cluster.state().activityLeases().get(activity.id());
        if (lease == null) {
            return end("its lease has ended");
        }
        if (++age % RENEWAL_TURNS == 0) {
            var _ = change(ChangeActivity.newBuilder().setRenew(lease.getId()));
        }
        if (lease.getPhase() == ActivityLease.Phase.WAITING
                || lease.getPhase() == ActivityLease.Phase.STOPPING
                || turnsLeft-- > 0) {
            return false;
        } else if (holds && lease.getPhase() == ActivityLease.Phase.RUNNING) {
            return !change(ChangeActivity.newBuilder().setHold(lease.getId())) && end("it may not stop the tasks");
        }
        return end(work.run(lease.getId()));
    }

    private boolean end(@Nullable String failure) {
        if (failure != null) {
            cluster.activities.onAbort(activity, failure);
        }
        var _ = change(ChangeActivity.newBuilder().setEnd(activity.id()));
        return true;
    }

    private boolean change(ChangeActivity.Builder change) {
        return cluster.submit(Command.newBuilder().setChangeActivity(change)) != null;
    }
}
