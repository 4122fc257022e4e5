package io.skep.engine.log;

import io.skep.engine.record.ContainerRecord;
import java.util.List;

/** The {@code none} log driver, which discards all output. */
public final class NoLog implements ContainerLog {
    @Override
    public void containerStarted(ContainerRecord container) {
        // There are no followers to notify.
    }

    @Override
    public void write(List<LogLine> lines) {
        // Output is discarded.
    }

    @Override
    public void containerStopped() {
        // There are no followers to notify.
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
