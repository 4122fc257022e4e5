package io.skep.control.data.volume;

import io.skep.control.model.ProtoTimes;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The records of old data that a rename has set aside instead of a deletion. {@link StaleCopyReaper} deletes it when it
 * expires. Any use ends that: a task, another rename, a move, an import or a restore.
 */
public final class SetAsideRecords {
    public static final Duration RETENTION = Duration.ofDays(7);

    /** The rename has created the record, and then given it the data. */
    private static final long GENERATION = 2;

    private SetAsideRecords() {}

    /** Returns when a volume's data is deleted, or null if it stays. */
    public static @Nullable Instant expiry(VolumeRecord volume) {
        return wasSetAside(volume)
                        && volume.getGeneration() == GENERATION
                        && volume.getData() == VolumeRecord.Data.ADOPTED
                        && volume.getStartedGeneration() == 0
                        && !volume.hasReplication()
                        && !volume.hasPeriodicWish()
                ? ProtoTimes.instant(volume.getRename().getSetAside().getExpiresAt())
                : null;
    }

    /** Returns whether the data has expired, so that at most a stale copy is left of it. */
    static boolean hasExpired(VolumeRecord volume) {
        return wasSetAside(volume) && volume.getNodeId().isEmpty();
    }

    private static boolean wasSetAside(VolumeRecord volume) {
        VolumeRename rename = volume.getRename();
        return rename.hasSetAside()
                && rename.getPhase() == VolumeRename.Phase.COMPLETED
                && rename.getTo().equals(volume.getName());
    }
}
