package io.skep.engine.log;

import io.skep.common.container.ProjectMember;
import io.skep.common.label.StackLabels;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.LogQuery;
import io.skep.engine.record.LogSeries;
import io.skep.engine.record.TaskRun;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The logs of this node's tasks and projects: those of existing containers, and the {@link LogArchive} of removed ones.
 * The proxy's request log is searched like a task's.
 *
 * <p>Thread-safe. A log moves to the archive under the lock under which searches start, so they see it exactly once.
 */
public final class TaskLogs {
    private static final Logger LOG = LoggerFactory.getLogger(TaskLogs.class);

    public static final Duration EXPIRY_PERIOD = Duration.ofHours(1);

    static final int SEARCHES_MAX = 32;

    private static final Duration RETENTION = Duration.ofDays(14);
    private static final long ARCHIVE_BYTES_MAX = 256 << 20;
    private static final long REQUEST_FILE_BYTES_MAX = 10 << 20;
    private static final int REQUEST_FILES_MAX = 4;

    /** Compose waits for the removal, and Docker's default is a log without a size limit. */
    private static final int PROJECT_SEGMENTS_MAX = 8;

    private static final String LABEL = "com.docker.swarm.";

    private final InstantSource clock;
    private final LogArchive archive;
    private final Map<String, LiveLog> live = new HashMap<>();
    private final Set<LogSearch> searches = new HashSet<>();
    private final Path requestFile;
    private Instant lastExpiry;

    private record LiveLog(JsonFileLog log, Supplier<TaskRun> run) {}

    public TaskLogs(Path directory, InstantSource clock) {
        this(directory, ARCHIVE_BYTES_MAX, clock);
    }

    TaskLogs(Path directory, long archiveBytesMax, InstantSource clock) {
        this.archive = new LogArchive(directory.resolve("tasks"), archiveBytesMax);
        this.requestFile = directory.resolve("requests.log");
        this.clock = clock;
        this.lastExpiry = clock.instant();
    }

    /** Adds a container's log, unless it is neither a task's nor a project's, or has no local files. */
    public void add(ContainerLog log, Supplier<ContainerRecord> container) {
        ContainerLog local = log instanceof ForwardedLog forwarded ? forwarded.localCopy() : log;
        if (local instanceof JsonFileLog files
                && !LogFilter.isRequestLog(describe(container.get()).getSeries())) {
            add(container.get().getId(), files, () -> describe(container.get()));
        }
    }

    private synchronized void add(String id, JsonFileLog log, Supplier<TaskRun> run) {
        // A crash may have interrupted the container's removal.
        if (!archive.contains(id)) {
            live.put(id, new LiveLog(log, run));
            searches.forEach(search -> search.addNew(run.get(), log));
        }
    }

    /** Returns the proxy's request log, which is created on first use. */
    public synchronized ContainerLog requestLog() throws IOException {
        LiveLog open = live.get(LogFilter.REQUEST_LOG);
        if (open != null) {
            return open.log();
        }
        Files.createDirectories(requestFile.getParent(), LogArchive.OWNER_ONLY);
        JsonFileLog log = new JsonFileLog(requestFile, REQUEST_FILE_BYTES_MAX, REQUEST_FILES_MAX, false, _ -> Map.of());
        add(LogFilter.REQUEST_LOG, log, TaskRun::getDefaultInstance);
        return log;
    }

    /** Lets a new container have the ID of a removed one, whose log stays in the archive. */
    public synchronized void releaseId(String id) {
        archive.setAside(id);
    }

    /** Deletes the archive and the request log. */
    public synchronized void clear() throws IOException {
        archive.shrink(0);
        if (Files.exists(requestFile) && requestLog() instanceof JsonFileLog log) {
            remove(LogFilter.REQUEST_LOG);
            log.close();
            for (Path file : log.files()) {
                Files.delete(file);
            }
        }
    }

    private static TaskRun describe(ContainerRecord container) {
        Map<String, String> labels = container.getConfig().getLabelsMap();
        String taskId = labels.getOrDefault(LABEL + "task.id", "");
        ContainerState state = container.getState();
        LogSeries.Builder series = LogSeries.newBuilder()
                .setServiceId(labels.getOrDefault(LABEL + "service.id", ""))
                .setServiceName(labels.getOrDefault(LABEL + "service.name", ""))
                .setName(labels.getOrDefault(LABEL + "task.name", "").replace("." + taskId, ""))
                .putAllServiceLabels(container.getOrigin().getServiceLabelsMap());
        // The containers of earlier releases have only their own labels.
        String stack = labels.get(StackLabels.NAMESPACE);
        if (!container.hasOrigin() && stack != null && series.getServiceName().startsWith(stack + "_")) {
            series.putServiceLabels(StackLabels.NAMESPACE, stack);
        }
        Optional<ProjectMember> member = ProjectMember.of(
                container.getName(),
                labels,
                container.getHostConfig().getRestartPolicy().getName());
        TaskRun.Builder run = TaskRun.newBuilder()
                .setSeries(member.map(TaskLogs::seriesOf).orElseGet(series::build))
                .setTaskId(member.isPresent() ? container.getId() : taskId)
                .setSpecVersion(container.getOrigin().getSpecVersion())
                .setFailure(CrashLoops.failure(state));
        if (state.hasStartedAt()) {
            run.setStartedAt(state.getStartedAt());
        }
        if (state.hasFinishedAt()) {
            run.setFinishedAt(state.getFinishedAt());
        }
        return run.build();
    }

    private static LogSeries seriesOf(ProjectMember member) {
        String project = ProjectMember.logName(member.project(), member.standalone());
        return LogSeries.newBuilder()
                .setProject(project)
                .setServiceName(project + ":" + member.service())
                .setName(member.standalone() ? member.service() : member.service() + "-" + member.number())
                .build();
    }

    /**
     * Copies the closed log of a container to the archive. A failure loses the log, but must not prevent the removal.
     */
    public void archive(String id) {
        LiveLog ended;
        synchronized (this) {
            ended = live.get(id);
        }
        if (ended == null) {
            return;
        }
        TaskRun run = ended.run().get();
        try (LogSnapshot snapshot = ended.log().snapshot(false)) {
            if (run.hasStartedAt()) {
                List<LogSegment> segments = snapshot.segments();
                int kept = run.getSeries().getProject().isEmpty()
                        ? segments.size()
                        : Math.min(segments.size(), PROJECT_SEGMENTS_MAX);
                archive.write(id, segments.subList(segments.size() - kept, segments.size()));
                synchronized (this) {
                    archive.commit(id, run);
                    remove(id);
                }
            }
        } catch (IOException e) {
            LOG.warn("logs: failed to archive a log: task.id={}: {}", run.getTaskId(), e.toString());
            synchronized (this) {
                archive.remove(id);
            }
        } finally {
            remove(id);
        }
    }

    private synchronized void remove(String id) {
        live.remove(id);
    }

    /** Deletes expired logs, unless the clock has jumped since the last call. Call it every {@link #EXPIRY_PERIOD}. */
    public synchronized void expire() {
        Instant now = clock.instant();
        if (now.isAfter(lastExpiry) && now.isBefore(lastExpiry.plus(EXPIRY_PERIOD.multipliedBy(2)))) {
            archive.removeFinishedBefore(now.minus(RETENTION));
        }
        lastExpiry = now;
    }

    /** Deletes archived logs until the rest fits into a size; returns whether it deleted any. */
    public synchronized boolean shrinkArchive(long bytesMax) {
        return archive.shrink(bytesMax);
    }

    /** Returns the selected tasks that have started. */
    public synchronized List<TaskRun> runs(LogFilter filter) {
        return Stream.concat(
                        archive.logs().stream().map(LogArchive.ArchivedLog::run),
                        live.values().stream().map(each -> each.run().get()))
                .filter(run -> run.hasStartedAt() && filter.selects(run))
                .toList();
    }

    /** Writes the {@link LogFrame}s that answer a query. One that follows runs until the thread is interrupted. */
    public void search(LogQuery query, OutputStream out) throws IOException, InterruptedException {
        if (Files.exists(requestFile)) {
            var _ = requestLog();
        }
        LogSearch search = new LogSearch(query, clock.instant(), out);
        try {
            if (start(search)) {
                search.run();
            } else {
                search.reject("it is serving " + SEARCHES_MAX + " log searches, which is the limit; try again later");
            }
        } finally {
            synchronized (this) {
                searches.remove(search);
            }
            search.close();
        }
    }

    private synchronized boolean start(LogSearch search) {
        if (searches.size() >= SEARCHES_MAX) {
            return false;
        }
        searches.add(search);
        archive.logs().forEach(log -> search.addArchived(log.run(), archive.segments(log)));
        live.values().forEach(each -> search.addLive(each.run().get(), each.log()));
        return true;
    }
}
