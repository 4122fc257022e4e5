package io.skep.engine.gate;

import io.skep.common.EngineException;
import io.skep.common.volume.MountLabels;
import io.skep.engine.record.MountPoint;
import org.jspecify.annotations.Nullable;

/** The cause of an {@link EngineException} for a container that the {@link StartGate} does not admit. */
public final class StartRefusal extends Exception {
    /** What is in the way. */
    public enum Reason {
        HELD,
        STACK_DATA,
        OTHER_WRITER,
        /** The other writer is the task that this one replaces. */
        PREDECESSOR
    }

    private final Reason reason;
    private final String destination;

    /** @param text the obstacle and the fix */
    StartRefusal(Reason reason, MountPoint mount, String text) {
        super(text, null, false, false);
        this.reason = reason;
        this.destination = MountLabels.normalized(mount.getDestination());
    }

    /** Returns the refusal behind a failure, or null if it has another cause. */
    public static @Nullable StartRefusal causing(EngineException failure) {
        return failure.getCause() instanceof StartRefusal refusal ? refusal : null;
    }

    public Reason reason() {
        return reason;
    }

    /** Returns the normalized path of the mount in the container. */
    public String destination() {
        return destination;
    }
}
