package io.skep.control.data.activity;

import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ActivityLease;
import io.skep.wire.ActivityLease.Phase;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Gives waiting leases their turn, oldest first, and ends those that are not renewed. A new leader renews them all. */
public final class LeaseQueue implements Loop {
    private static final Comparator<ActivityLease> OLDEST_FIRST = Comparator.comparing(
                    (ActivityLease lease) -> ProtoTimes.instant(lease.getMeta().getCreatedAt()))
            .thenComparing(ActivityLease::getId);

    private final Map<String, Instant> expiries = new HashMap<>();
    private boolean changed;
    private boolean anyWaits;
    private @Nullable Instant wake;

    public LeaseQueue(ClusterState state) {
        changed = state.activityLeases().size() > 0;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.ACTIVITY_LEASE) {
            changed = true;
            boolean sameTerm = event.before() instanceof ActivityLease before
                    && event.after() instanceof ActivityLease after
                    && before.getRenewals() == after.getRenewals();
            if (!sameTerm) {
                expiries.remove(event.id());
            }
        } else {
            changed |= (anyWaits || (event.kind() == Kind.NODE && !expiries.isEmpty())) && Activities.mayChange(event);
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (!changed && (wake == null || wake.isAfter(now))) {
            return;
        }
        changed = false;
        anyWaits = false;
        wake = null;
        for (ActivityLease lease : transaction.state().activityLeases().values()) {
            Instant expiry = expiries.computeIfAbsent(lease.getId(), _ -> now.plus(ActivityLeases.TERM));
            if (!expiry.isAfter(now) || isOvertaken(transaction.state(), lease)) {
                ActivityLeases.end(transaction, lease.getId());
            } else if (wake == null || expiry.isBefore(wake)) {
                wake = expiry;
            }
        }
        transaction.state().activityLeases().values().stream()
                .filter(lease -> lease.getPhase() == Phase.WAITING)
                .sorted(OLDEST_FIRST)
                .forEachOrdered(lease -> offerTurn(transaction, lease));
    }

    /**
     * The last step of a conversion is in nobody's way while its node is down, so that the data can be restored
     * elsewhere. When the node returns, that step replaces the volume's directory, with whatever a lease has put there.
     */
    private static boolean isOvertaken(ClusterState state, ActivityLease lease) {
        return lease.getPhase() != Phase.WAITING
                && ConflictTable.decide(ActivityKind.CONVERSION, ActivityKind.valueOf(lease.getKind()))
                        != ConflictTable.Decision.PROCEEDS
                && lease.getDataList().stream()
                        .map(state.volumes()::get)
                        .anyMatch(volume -> volume != null && RecordedActivities.isInstalling(state, volume));
    }

    private void offerTurn(Transaction transaction, ActivityLease lease) {
        ActivityConflict conflict = new Activities(transaction.state()).conflict(RecordedActivities.lease(lease));
        if (conflict == null) {
            transaction.put(
                    Kind.ACTIVITY_LEASE,
                    lease.toBuilder().setPhase(Phase.RUNNING).build());
        } else if (conflict.isRefusal()) {
            // An operation from further up the queue, such as a rename, changes what the request meant.
            ActivityLeases.end(transaction, lease.getId());
        } else {
            anyWaits = true;
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return wake;
    }
}
