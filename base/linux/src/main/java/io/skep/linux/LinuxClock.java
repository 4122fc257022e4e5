package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.time.Instant;
import java.util.Optional;

/** Reads the synchronization state of the kernel clock. */
public final class LinuxClock {
    private static final int TIMEX_BYTES = 208;
    private static final int TIMEX_SECONDS = 72;

    /** TIME_ERROR, which adjtimex returns when the clock is not synchronized. */
    private static final int NOT_SYNCHRONISED = 5;

    private static final MemorySegment ADJTIMEX = NativeCall.function("adjtimex");

    private LinuxClock() {}

    /** Returns whether any time daemon keeps the clock synchronized. */
    public static boolean isSynchronized() throws LinuxException {
        return synchronizedTime().isPresent();
    }

    /** Returns the kernel's time, in whole seconds, if a program such as an NTP client keeps it synchronised. */
    public static Optional<Instant> synchronizedTime() throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            // A zeroed struct timex makes the call read-only.
            MemorySegment answer = call.allocate(TIMEX_BYTES);
            int state = call.check(call.call(ADJTIMEX, answer.address()), "read the clock state");
            return state == NOT_SYNCHRONISED
                    ? Optional.empty()
                    : Optional.of(Instant.ofEpochSecond(answer.get(ValueLayout.JAVA_LONG, TIMEX_SECONDS)));
        }
    }
}
