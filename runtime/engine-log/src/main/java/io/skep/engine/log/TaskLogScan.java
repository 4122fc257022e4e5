package io.skep.engine.log;

import io.skep.engine.record.TaskRun;
import java.io.Closeable;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The position of a search in the stored lines of one task. Not thread-safe. */
final class TaskLogScan implements Closeable {
    private final TaskRun run;
    private final LogFilter filter;
    private final Consumer<IOException> onDamage;
    private List<LogSegment> segments;
    private Instant time = Instant.MIN;
    private @Nullable SegmentReader reader;
    private @Nullable LogLine line;

    TaskLogScan(TaskRun run, List<LogSegment> segments, LogFilter filter, Consumer<IOException> onDamage) {
        this.run = run;
        this.segments = segments;
        this.filter = filter;
        this.onDamage = onDamage;
    }

    TaskRun run() {
        return run;
    }

    /** Returns the time of the current line; before the first {@link #advance}, a time that is not after any line. */
    Instant time() {
        return time;
    }

    @Nullable
    LogLine line() {
        return line;
    }

    /** Drops the segments that end before a time. */
    void skipTo(Instant since) throws InterruptedException {
        while (segments.size() > 1
                && firstTime(segments.get(1)).filter(since::isAfter).isPresent()) {
            segments = segments.subList(1, segments.size());
        }
    }

    /** Finds the time at which a merge must open this log. */
    void locate() throws InterruptedException {
        if (!segments.isEmpty()) {
            time = firstTime(segments.getFirst()).orElse(Instant.MIN);
        }
    }

    private Optional<Instant> firstTime(LogSegment segment) throws InterruptedException {
        try (SegmentReader lines = new SegmentReader(List.of(segment), _ -> true, onDamage)) {
            return Optional.ofNullable(lines.next()).map(LogLine::time);
        }
    }

    /** Keeps only the segments with the last matching lines, and returns the number of all their matches. */
    long keepLast(long wanted) throws InterruptedException {
        List<LogSegment> kept = new ArrayList<>();
        long count = 0;
        for (int i = segments.size() - 1; i >= 0 && count < wanted; i--) {
            long before = count;
            try (SegmentReader lines = matches(List.of(segments.get(i)))) {
                while (lines.next() != null) {
                    count++;
                }
            }
            if (count > before) {
                kept.add(segments.get(i));
            }
        }
        segments = kept.reversed();
        return count;
    }

    private SegmentReader matches(List<LogSegment> of) {
        return new SegmentReader(of, each -> filter.matches(each.time(), each.text()), onDamage);
    }

    /** Moves to the next matching line; returns false at the end. */
    boolean advance() throws InterruptedException {
        if (reader == null) {
            reader = matches(segments);
        }
        line = reader.next();
        if (line == null) {
            close();
            return false;
        }
        time = line.time();
        return true;
    }

    @Override
    public void close() {
        if (reader != null) {
            reader.close();
            reader = null;
        }
    }
}
