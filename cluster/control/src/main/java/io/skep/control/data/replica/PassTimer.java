package io.skep.control.data.replica;

import io.skep.store.Transaction;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Advances the passes of all sets. Unlike a turn of {@link ReplicaSupervisor}, which they rarely need, that is cheap.
 */
final class PassTimer {
    private boolean changed;
    private @Nullable Instant wake;

    void markChanged() {
        changed = true;
    }

    /** @param names includes the first volume of each set */
    void act(Transaction transaction, Instant now, Set<String> names) {
        if (!changed && (wake == null || wake.isAfter(now))) {
            return;
        }
        changed = false;
        wake = null;
        for (String name : names) {
            VolumeRecord volume = transaction.state().volumes().get(name);
            PeriodicSet set = volume == null ? null : PeriodicSet.ledBy(transaction.state(), volume);
            if (set != null && !set.shared().hasTakeover()) {
                PeriodicPasses.advance(transaction, now, set, time -> isDue(time, now));
            }
        }
    }

    private boolean isDue(Instant time, Instant now) {
        if (time.isAfter(now)) {
            wake = earlier(time);
        }
        return !time.isAfter(now);
    }

    /** Returns the earlier of a time and the next deadline of a pass. */
    @Nullable
    Instant earlier(@Nullable Instant time) {
        return time == null || (wake != null && wake.isBefore(time)) ? wake : time;
    }
}
