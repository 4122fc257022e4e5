package io.skep.engine.log;

import io.skep.engine.record.ContainerRecord;
import java.util.List;

/** The {@code none} log driver, which discards all output. */
public final class NoLog implements ContainerLog {
    @Override
    public void containerStarted(ContainerRecord container) {
        // Nobody follows.
    }

    @Override
    public void write(List<LogLine> lines) {
        // That is what was asked for.
    }

    @Override
    public void containerStopped() {
        // Nobody follows.
    }

    @Override
    public boolean isReadable() {
        return false;
    }

    @Override
    public void read(LogOptions options, Reader reader) {
        throw new UnsupportedOperationException("configured logging driver does not support reading");
    }

    @Override
    public void close() {
        // There is nothing to close.
    }
}
