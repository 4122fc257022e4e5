package io.skep.engine.log;

import io.skep.common.Times;
import io.skep.engine.record.LogSeries;
import io.skep.engine.record.TaskRun;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSpace;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;
import java.util.zip.ZipException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The logs of removed tasks. Each has a directory with numbered gzip segments and a record, which is written last.
 *
 * <p>Above the size limit, the service that uses the most space loses logs: first the repeated failures of crash loops,
 * then its oldest segments. Nothing is synced, because readers tolerate damaged files. Not thread-safe, apart from
 * {@link #write}.
 */
final class LogArchive {
    private static final Logger LOG = LoggerFactory.getLogger(LogArchive.class);

    /** What a task counts for at least, which bounds the number of files and of records in memory. */
    static final int TASK_BYTES_MIN = 64 << 10;

    static final FileAttribute<?> OWNER_ONLY =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

    private static final int REPEATED_FAILURES_KEPT = 10;
    private static final int BLOCK_BYTES = 4 << 10;
    private static final String RECORD = "task.pb";

    private final Path root;
    private final long bytesMax;

    /** By container ID, in the order of arrival. */
    private final LinkedHashMap<String, ArchivedLog> logs = new LinkedHashMap<>();

    /** The log of one task. Segment 0 is the newest. */
    record ArchivedLog(String id, TaskRun run, int segments, long bytes) {
        long countedBytes() {
            return Math.max(bytes, TASK_BYTES_MIN);
        }

        String service() {
            return run.getSeries().getServiceName();
        }
    }

    LogArchive(Path root, long bytesMax) {
        this.root = root;
        this.bytesMax = bytesMax;
        Map<LogSeries, LogSeries> shared = new HashMap<>();
        List<ArchivedLog> found = new ArrayList<>();
        for (String id : Objects.requireNonNullElse(root.toFile().list(), new String[0])) {
            try {
                TaskRun run =
                        TaskRun.parseFrom(Files.readAllBytes(root.resolve(id).resolve(RECORD)));
                if (run.getSequence() == 0) {
                    throw new IOException("truncated record");
                }
                found.add(measure(
                        id,
                        run.toBuilder()
                                .setSeries(shared.computeIfAbsent(run.getSeries(), series -> series))
                                .build()));
            } catch (IOException e) {
                LOG.info("logs: removing the incomplete archive of container {}: {}", id, e.toString());
                remove(id);
            }
        }
        found.sort(Comparator.comparingLong(log -> log.run().getSequence()));
        found.forEach(log -> logs.put(log.id(), log));
    }

    /** Gives a log another key, if it exists. */
    void setAside(String id) {
        ArchivedLog log = logs.get(id);
        if (log == null) {
            return;
        }
        String other = id + "." + log.run().getSequence();
        try {
            Files.move(root.resolve(id), root.resolve(other));
        } catch (IOException e) {
            LOG.warn("logs: removing the archive of container {}: {}", id, e.toString());
            remove(id);
            return;
        }
        List<ArchivedLog> all = List.copyOf(logs.values());
        logs.clear();
        all.stream()
                .map(each -> each.id().equals(id) ? measure(other, each.run()) : each)
                .forEach(each -> logs.put(each.id(), each));
    }

    private ArchivedLog measure(String id, TaskRun run) {
        int segments = 0;
        long bytes = 2L * BLOCK_BYTES;
        while (Files.exists(segment(id, segments))) {
            bytes += diskBytes(segment(id, segments++));
        }
        return new ArchivedLog(id, run, segments, bytes);
    }

    private static long diskBytes(Path file) {
        return Math.ceilDiv(file.toFile().length(), BLOCK_BYTES) * BLOCK_BYTES;
    }

    private Path segment(String id, int number) {
        return root.resolve(id).resolve(number + ".gz");
    }

    Collection<ArchivedLog> logs() {
        return logs.values();
    }

    boolean contains(String id) {
        return logs.containsKey(id);
    }

    /** Returns a log's segments, oldest first. */
    List<LogSegment> segments(ArchivedLog log) {
        return IntStream.range(0, log.segments())
                .<LogSegment>mapToObj(
                        number -> () -> LogSegment.gunzip(Files.newInputStream(segment(log.id(), number))))
                .toList()
                .reversed();
    }

    /** Compresses the end of a log: as much as the size limit, and a quarter of the free disk space at most. */
    void write(String id, List<LogSegment> segments) throws IOException {
        Files.createDirectories(root.resolve(id), OWNER_ONLY);
        long left = Math.min(bytesMax, DiskSpace.of(root).availableBytes() / 4);
        for (int number = 0; number < segments.size() && left > 0; number++) {
            try (InputStream in = segments.reversed().get(number).open();
                    OutputStream file = Files.newOutputStream(segment(id, number));
                    OutputStream out = new FastGzip(file)) {
                left -= in.transferTo(out);
            } catch (ZipException | EOFException e) {
                LOG.warn("logs: skipping a damaged log file of container {}: {}", id, e.toString());
            }
        }
    }

    /** Adds a log whose segments have been written. */
    void commit(String id, TaskRun ended) throws IOException {
        TaskRun.Builder run = ended.toBuilder()
                .setSequence(
                        logs.isEmpty() ? 1 : logs.lastEntry().getValue().run().getSequence() + 1);
        logs.values().stream()
                .map(ArchivedLog::run)
                .filter(other ->
                        other.getSeries().equals(ended.getSeries()) && CrashLoops.BY_START.compare(other, ended) < 0)
                .max(CrashLoops.BY_START)
                // Sharing the series keeps one copy of its labels in memory.
                .ifPresent(previous ->
                        run.setSeries(previous.getSeries()).setRepeatedFailure(CrashLoops.repeats(previous, ended)));
        Files.write(root.resolve(id).resolve(RECORD), run.build().toByteArray());
        logs.put(id, measure(id, run.build()));
        shrink(bytesMax);
    }

    /** Deletes logs until the rest fits into a size; returns whether it deleted any. */
    boolean shrink(long limitBytes) {
        Map<String, Long> usage = new LinkedHashMap<>();
        logs.values().forEach(log -> usage.merge(log.service(), log.countedBytes(), Long::sum));
        long excess = usage.values().stream().mapToLong(Long::longValue).sum() - limitBytes;
        boolean exceeded = excess > 0;
        while (excess > 0) {
            String largest = Collections.max(usage.entrySet(), Map.Entry.comparingByValue())
                    .getKey();
            long freed = removeOldestSegment(leastUseful(largest));
            usage.merge(largest, -freed, Long::sum);
            excess -= freed;
        }
        return exceeded;
    }

    private ArchivedLog leastUseful(String service) {
        List<ArchivedLog> own = logs.values().stream()
                .filter(log -> log.service().equals(service))
                .toList();
        List<ArchivedLog> repeated =
                own.stream().filter(log -> log.run().getRepeatedFailure()).toList();
        ArchivedLog oldest = own.getFirst();
        // The end of a first failure outlasts all its repetitions, however large they are.
        boolean firstFailure =
                oldest.segments() <= 2 && !oldest.run().getFailure().isEmpty();
        return repeated.size() > (firstFailure ? 0 : REPEATED_FAILURES_KEPT) ? repeated.getFirst() : oldest;
    }

    /** Returns the number of counted bytes that this frees. */
    private long removeOldestSegment(ArchivedLog log) {
        if (log.segments() <= 1) {
            remove(log.id());
            return log.countedBytes();
        }
        Path oldest = segment(log.id(), log.segments() - 1);
        ArchivedLog rest = new ArchivedLog(log.id(), log.run(), log.segments() - 1, log.bytes() - diskBytes(oldest));
        delete(oldest);
        logs.put(log.id(), rest);
        return log.countedBytes() - rest.countedBytes();
    }

    void removeFinishedBefore(Instant time) {
        for (ArchivedLog log : List.copyOf(logs.values())) {
            if (Times.of(log.run().getFinishedAt()).isBefore(time)) {
                remove(log.id());
            }
        }
    }

    void remove(String id) {
        logs.remove(id);
        delete(root.resolve(id));
    }

    private static void delete(Path path) {
        try {
            AtomicFiles.deleteTree(path);
        } catch (IOException e) {
            LOG.warn("logs: failed to delete {}: {}", path, e.toString());
        }
    }

    /** Prefers speed, because the container's removal waits. */
    private static final class FastGzip extends GZIPOutputStream {
        FastGzip(OutputStream out) throws IOException {
            super(out, 16 << 10);
            def.setLevel(Deflater.BEST_SPEED);
        }
    }
}
