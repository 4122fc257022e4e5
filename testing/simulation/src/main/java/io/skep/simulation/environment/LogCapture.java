package io.skep.simulation.environment;

import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/** Routes the log output of the current thread to the run that it executes. */
public final class LogCapture {
    /** Receives the log events of one thread. */
    public interface Sink {
        boolean wants(Level level);

        void logged(Level level, String logger, String text, @Nullable Throwable cause);
    }

    private static final ThreadLocal<@Nullable Sink> SINK = new ThreadLocal<>();

    private LogCapture() {}

    public static void setSink(@Nullable Sink sink) {
        SINK.set(sink);
    }

    public static @Nullable Sink sink() {
        return SINK.get();
    }
}
