package io.skep.control.data.volume;

import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activities;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Marks the copies that moves left behind for deletion when their retention expires. It waits while the volume's owner
 * is not ready, because the copy may then be the only data that is left. Data that {@linkplain SetAsideRecords was set
 * aside} becomes such a copy when it expires.
 */
public final class StaleCopyReaper implements Loop {
    private static final Duration RETRY_DELAY = Duration.ofHours(1);

    /** The volumes that have a copy with an expiry. */
    private final Set<String> expiring = new TreeSet<>();

    private boolean changed = true;
    private boolean awaitsActivity;
    private @Nullable Instant wake;

    public StaleCopyReaper(ClusterState state) {
        state.volumes().values().forEach(this::track);
    }

    private void track(VolumeRecord volume) {
        if (volume.getStaleCopiesList().stream().anyMatch(StaleCopy::hasExpiresAt)
                || SetAsideRecords.expiry(volume) != null) {
            expiring.add(volume.getName());
            changed = true;
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        changed |= awaitsActivity && Activities.mayChange(event);
        if (event.kind() == Kind.VOLUME) {
            changed |= expiring.remove(event.id());
        }
        if (event.after() instanceof VolumeRecord volume) {
            track(volume);
        } else if (event.after() instanceof Node after && event.before() instanceof Node before) {
            changed |= Nodes.isReady(after) && !Nodes.isReady(before);
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (!changed && (wake == null || wake.isAfter(now))) {
            return;
        }
        changed = false;
        awaitsActivity = false;
        wake = null;
        for (String name : expiring) {
            if (transaction.isFull()) {
                changed = true;
                return;
            }
            VolumeRecord volume = transaction.state().volumes().get(name);
            // An active move or failover may be replacing one of the copies.
            if (volume != null
                    && !VolumeRecords.isMoving(volume)
                    && !PeriodicCopies.set(volume).hasTakeover()
                    && (SetAsideRecords.hasExpired(volume) || Nodes.isReady(transaction.state(), volume.getNodeId()))) {
                expire(transaction, now, volume);
            }
        }
    }

    private void expire(Transaction transaction, Instant now, VolumeRecord volume) {
        VolumeRecord.Builder next = releasedIfExpired(transaction.state(), now, volume).toBuilder();
        for (StaleCopy.Builder copy : next.getStaleCopiesBuilderList()) {
            Instant expiry = ProtoTimes.instant(copy.getExpiresAt());
            if (isDue(now, expiry) && copy.hasExpiresAt() && Nodes.isReady(transaction.state(), copy.getNodeId())) {
                copy.setDeleting(true);
            }
        }
        if (next.build().equals(volume)) {
            return;
        }
        // A restore or an import may be putting its data in the place of the copy.
        if (new Activities(transaction.state()).isBusy(volume.getName())) {
            awaitsActivity = true;
        } else {
            transaction.put(Kind.VOLUME, next.build());
        }
    }

    private VolumeRecord releasedIfExpired(ClusterState state, Instant now, VolumeRecord volume) {
        Instant expiry = SetAsideRecords.expiry(volume);
        return expiry != null && isDue(now, expiry) && !isMounted(state, volume)
                ? VolumeCopies.withExpiry(VolumeRecords.released(state, volume, now), volume.getNodeId(), now)
                : volume;
    }

    private static boolean isMounted(ClusterState state, VolumeRecord volume) {
        return DataUsers.serviceNames(state).containsKey(volume.getName());
    }

    /** Returns whether a time has come, and otherwise wakes up for it. */
    private boolean isDue(Instant now, Instant time) {
        if (time.isAfter(now) && (wake == null || time.isBefore(wake))) {
            wake = time;
        }
        return !time.isAfter(now);
    }

    /** Applies a node's report on the deletion of its copy. */
    public static void report(Transaction transaction, Instant now, VolumeRecord volume, VolumeReport report) {
        if (report.getState() == VolumeReport.State.SUCCEEDED) {
            VolumeRecord left = VolumeCopies.withoutCopy(volume, report.getNodeId());
            if (SetAsideRecords.hasExpired(left)
                    && left.getStaleCopiesCount() == 0
                    && !isMounted(transaction.state(), left)
                    && !Activities.needRecord(transaction.state(), left.getName())) {
                transaction.remove(Kind.VOLUME, left.getName());
            } else {
                transaction.put(Kind.VOLUME, left);
            }
        } else if (report.getState() == VolumeReport.State.FAILED) {
            transaction.put(Kind.VOLUME, VolumeCopies.withExpiry(volume, report.getNodeId(), now.plus(RETRY_DELAY)));
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return wake;
    }
}
