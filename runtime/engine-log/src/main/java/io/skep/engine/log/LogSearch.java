package io.skep.engine.log;

import io.skep.common.Times;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.record.LogFrame;
import io.skep.engine.record.LogQuery;
import io.skep.engine.record.LogSeries;
import io.skep.engine.record.TaskRun;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers one query on a node: merges the stored lines of the selected tasks by time, and then follows them.
 *
 * <p>Memory does not depend on the size of the logs. A log is opened when the merge reaches its first line, and a tail
 * is counted in a first pass instead of being buffered. A slow client blocks the search, never a container.
 */
final class LogSearch implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(LogSearch.class);

    /** Bounds the files that a stalled client keeps open during a crash loop. */
    private static final int FOLLOWED_MAX = 512;

    private final LogQuery query;
    private final LogFilter filter;
    private final Instant started;
    private final OutputStream out;
    private final Map<LogSeries, List<TaskLogScan>> stored = new LinkedHashMap<>();
    private final List<LogSnapshot> snapshots = new ArrayList<>();
    private final Set<Thread> followers = ConcurrentHashMap.newKeySet();
    private final CountDownLatch caughtUp = new CountDownLatch(1);

    /** Warnings beyond its capacity are dropped. */
    private final BlockingQueue<String> warnings = new ArrayBlockingQueue<>(16);

    // Guarded by this, like the output, once the followers run.
    private final Map<LogSeries, Integer> numbers = new HashMap<>();

    LogSearch(LogQuery query, Instant started, OutputStream out) {
        this.query = query;
        this.filter = new LogFilter(query);
        this.started = started;
        this.out = out;
    }

    void addArchived(TaskRun run, List<LogSegment> segments) {
        if (filter.selects(run)) {
            addStored(run, segments);
        }
    }

    void addLive(TaskRun run, JsonFileLog log) {
        if (filter.selects(run)) {
            open(run, log).ifPresent(snapshot -> {
                snapshots.add(snapshot);
                addStored(run, snapshot.segments());
            });
        }
    }

    /** Adds a log that was created after the search began. Called from any thread. */
    void addNew(TaskRun run, JsonFileLog log) {
        if (query.getFollow() && filter.selects(run)) {
            open(run, log).ifPresent(LogSnapshot::close);
        }
    }

    private void addStored(TaskRun run, List<LogSegment> segments) {
        stored.computeIfAbsent(run.getSeries(), _ -> new ArrayList<>())
                .add(new TaskLogScan(run, segments, filter, e -> warn(run, e)));
    }

    private Optional<LogSnapshot> open(TaskRun run, JsonFileLog log) {
        boolean full = followers.size() >= FOLLOWED_MAX;
        if (full) {
            warnings.offer("it follows at most " + FOLLOWED_MAX + " tasks at once; select fewer");
        }
        try {
            LogSnapshot snapshot = log.snapshot(query.getFollow() && !full);
            JsonFileLog.Cursor rest = snapshot.rest();
            if (rest != null) {
                Thread follower = Thread.ofVirtual().name("log-follower").unstarted(() -> follow(run, rest));
                followers.add(follower);
                follower.start();
            }
            return Optional.of(snapshot);
        } catch (IOException e) {
            warn(run, e);
            return Optional.empty();
        }
    }

    /** The warning names no task, because the client may not be allowed to see it. */
    private void warn(TaskRun run, IOException cause) {
        if (!Thread.currentThread().isInterrupted()
                && warnings.offer("a log file is unreadable; see the daemon's log")) {
            LOG.warn("logs: failed to read a log: task.id={}: {}", run.getTaskId(), cause.toString());
        }
    }

    void reject(String reason) throws IOException {
        send(LogFrame.newBuilder().setWarning(reason));
    }

    void run() throws IOException, InterruptedException {
        for (var series : stored.entrySet()) {
            announce(
                    series.getKey(),
                    series.getValue().stream()
                            .flatMap(scan -> filter
                                    .matchedNames(series.getKey(), scan.run().getTaskId())
                                    .stream())
                            .distinct()
                            .toList());
        }
        send(LogFrame.newBuilder().setListed(Times.of(started)));
        merge(narrow());
        closeStored();
        for (String warning = warnings.poll(); warning != null; warning = warnings.poll()) {
            send(LogFrame.newBuilder().setWarning(warning));
        }
        send(LogFrame.newBuilder().setCaughtUp(true));
        caughtUp.countDown();
        while (query.getFollow()) {
            send(LogFrame.newBuilder().setWarning(warnings.take()));
        }
    }

    /** Drops the segments that the query cannot need, and returns how many lines of each series precede its tail. */
    private long[] narrow() throws IOException, InterruptedException {
        long[] surplus = new long[stored.size()];
        LogFrame.Counts.Builder counts = LogFrame.Counts.newBuilder();
        for (List<TaskLogScan> series : stored.values()) {
            series.sort(Comparator.comparing(TaskLogScan::run, CrashLoops.BY_START));
            long count = 0;
            for (TaskLogScan scan : series.reversed()) {
                if (query.hasSince()) {
                    scan.skipTo(Times.of(query.getSince()));
                }
                if (query.hasTail()) {
                    // After a failed start-first update, the task that still runs is not the newest one.
                    count += scan.keepLast(query.getTail() - (scan.run().hasFinishedAt() ? count : 0));
                }
                scan.locate();
            }
            if (query.hasTail()) {
                surplus[counts.getLinesCount()] = count - query.getTail();
                counts.addLines(Math.min(count, query.getTail()));
            }
        }
        send(LogFrame.newBuilder().setCounts(counts));
        return surplus;
    }

    private void merge(long[] surplus) throws IOException, InterruptedException {
        PriorityQueue<TaskLogScan> scans = new PriorityQueue<>(Comparator.comparing(TaskLogScan::time));
        stored.values().forEach(scans::addAll);
        for (TaskLogScan scan = scans.poll(); scan != null; scan = scans.poll()) {
            LogLine line = scan.line();
            int series = number(scan.run().getSeries());
            if (line != null && surplus[series]-- <= 0) {
                write(series, scan.run(), line);
            }
            if (scan.advance()) {
                scans.add(scan);
            }
        }
    }

    private void follow(TaskRun run, JsonFileLog.Cursor rest) {
        try (rest) {
            caughtUp.await();
            for (List<LogLine> lines = rest.next(true); lines != null; lines = rest.next(true)) {
                sendMatches(run, lines);
            }
        } catch (IOException | InterruptedException e) {
            LOG.debug("logs: stopped following: task.id={}: {}", run.getTaskId(), e.toString());
        } finally {
            followers.remove(Thread.currentThread());
        }
    }

    private synchronized void sendMatches(TaskRun run, List<LogLine> lines) throws IOException {
        int series = number(run.getSeries());
        for (LogLine line : lines) {
            if (filter.matches(line.time(), line.text())) {
                write(series, run, line);
            }
        }
        out.flush();
    }

    private int number(LogSeries series) throws IOException {
        Integer number = numbers.get(series);
        return number == null ? announce(series, List.of()) : number;
    }

    private int announce(LogSeries series, List<String> names) throws IOException {
        LogFrame.newBuilder()
                .setSeries(LogFrame.Series.newBuilder().setSeries(series).addAllMatchedNames(names))
                .build()
                .writeDelimitedTo(out);
        numbers.put(series, numbers.size());
        return numbers.size() - 1;
    }

    private void write(int series, TaskRun run, LogLine line) throws IOException {
        LogFrame.newBuilder()
                .setLine(LogFrame.Line.newBuilder()
                        .setSeries(series)
                        .setTaskId(run.getTaskId())
                        .setTime(Times.of(line.time()))
                        .setStderr(line.stream() == OutputStreamKind.STDERR)
                        .setText(line.text()))
                .build()
                .writeDelimitedTo(out);
    }

    private synchronized void send(LogFrame.Builder frame) throws IOException {
        frame.build().writeDelimitedTo(out);
        out.flush();
    }

    private void closeStored() {
        stored.values().forEach(series -> series.forEach(TaskLogScan::close));
        stored.clear();
        snapshots.forEach(LogSnapshot::close);
        snapshots.clear();
    }

    @Override
    public void close() {
        followers.forEach(Thread::interrupt);
        closeStored();
    }
}
