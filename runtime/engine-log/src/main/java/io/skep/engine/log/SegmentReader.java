package io.skep.engine.log;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NoSuchFileException;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Reads the matching lines of consecutive segments, with one open at a time. Not thread-safe. */
final class SegmentReader implements Closeable {
    private final Iterator<LogSegment> segments;
    private final Predicate<LogLine> wanted;
    private final Consumer<IOException> onDamage;
    private final EntryBuffer entries = new EntryBuffer();
    private Iterator<LogLine> decoded = Collections.emptyIterator();
    private @Nullable InputStream in;

    /** @param onDamage called for an unreadable segment, whose remainder is skipped */
    SegmentReader(List<LogSegment> segments, Predicate<LogLine> wanted, Consumer<IOException> onDamage) {
        this.segments = segments.iterator();
        this.wanted = wanted;
        this.onDamage = onDamage;
    }

    /** Returns the next matching line, or null at the end. */
    @Nullable
    LogLine next() throws InterruptedException {
        while (true) {
            while (decoded.hasNext()) {
                LogLine line = decoded.next();
                if (wanted.test(line)) {
                    return line;
                }
            }
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            if (in == null && !segments.hasNext()) {
                return null;
            }
            decodeMore();
        }
    }

    @SuppressWarnings("ThreadPriorityCheck")
    private void decodeMore() {
        try {
            if (in == null) {
                // Virtual threads are not preempted, and the agent's heartbeats share their carriers.
                Thread.yield();
                in = segments.next().open();
            }
            if (entries.fill(in, Long.MAX_VALUE) >= 0) {
                decoded = entries.decode().iterator();
                return;
            }
        } catch (NoSuchFileException _) {
            // The archive has deleted it since the search began.
        } catch (IOException e) {
            onDamage.accept(e);
        }
        close();
    }

    @Override
    public void close() {
        entries.clear();
        if (in != null) {
            LogSnapshot.closeReader(in);
            in = null;
        }
    }
}
