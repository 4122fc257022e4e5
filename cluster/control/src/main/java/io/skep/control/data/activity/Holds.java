package io.skep.control.data.activity;

import io.skep.apitypes.ErrorCode;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.ProtoTimes;
import io.skep.wire.VolumeHold;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Places and releases holds. While a volume is held, its tasks are stopped and their replacements stay pending. */
public final class Holds {
    private Holds() {}

    /** Returns the held volume. The reason completes "volume NAME is held: ". */
    public static VolumeRecord place(VolumeRecord volume, String holderId, String reason, Instant now) {
        return volume.toBuilder()
                .setHold(VolumeHold.newBuilder()
                        .setHolder(holderId)
                        .setReason(reason)
                        .setSince(ProtoTimes.timestamp(now)))
                .build();
    }

    /** Leaves the hold of another operation in place. */
    public static VolumeRecord release(VolumeRecord volume, String holderId) {
        return isHeldBy(volume, holderId) ? volume.toBuilder().clearHold().build() : volume;
    }

    /** Checks that a command does not change a record under the hold of another operation. */
    public static void requireNoOther(@Nullable VolumeRecord volume, String holderId) {
        if (volume != null && volume.hasHold() && (holderId.isEmpty() || !isHeldBy(volume, holderId))) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    ErrorCode.BUSY,
                    "volume " + volume.getName() + " is held: "
                            + volume.getHold().getReason() + "; try again afterwards");
        }
    }

    public static boolean isHeldBy(VolumeRecord volume, String holderId) {
        return volume.hasHold() && volume.getHold().getHolder().equals(holderId);
    }
}
