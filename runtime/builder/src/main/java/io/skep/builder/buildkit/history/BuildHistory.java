package io.skep.builder.buildkit.history;

import io.skep.buildkit.control.BuildHistoryEvent;
import io.skep.buildkit.control.BuildHistoryRequest;
import io.skep.buildkit.control.BuildRecord;
import io.skep.buildkit.control.StatusResponse;
import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.linux.AtomicFiles;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the running builds and the last {@value #RECORDS_MAX} completed ones.
 *
 * <p>Each completed build is one atomically written file of length-delimited messages: the record, then the progress.
 * Completed builds are not held in memory. A history error never fails a build: records that cannot be written or read
 * are skipped.
 */
public final class BuildHistory {
    public static final int RECORDS_MAX = 50;
    private static final Logger LOG = LoggerFactory.getLogger(BuildHistory.class);

    private final Path directory;
    private final Map<String, BuildRecord> running = new HashMap<>();
    private final Set<Consumer<BuildHistoryEvent>> listeners = new CopyOnWriteArraySet<>();

    public BuildHistory(Path directory) {
        this.directory = directory;
    }

    public synchronized void started(BuildRecord record) {
        running.put(record.getRef(), record);
        publish(BuildHistoryEvent.Type.STARTED, record);
    }

    public synchronized void completed(BuildRecord record, List<StatusResponse> progress) {
        running.remove(record.getRef());
        try {
            ByteArrayOutputStream content = new ByteArrayOutputStream();
            record.writeDelimitedTo(content);
            for (StatusResponse each : progress) {
                each.writeDelimitedTo(content);
            }
            Files.createDirectories(
                    directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            for (Path old : files().stream().skip(RECORDS_MAX - 1).toList()) {
                Files.delete(old);
            }
            AtomicFiles.write(file(record.getRef()), content.toByteArray());
            Files.setLastModifiedTime(file(record.getRef()), FileTime.from(Times.of(record.getCompletedAt())));
        } catch (IOException e) {
            LOG.warn("build: failed to write history record in {}: {}", directory, e.getMessage());
        }
        publish(BuildHistoryEvent.Type.COMPLETE, record);
    }

    /** Sends the existing records and then, unless the request exits early, new events until {@link #unsubscribe}. */
    public synchronized void subscribe(BuildHistoryRequest request, Consumer<BuildHistoryEvent> listener) {
        running.values().forEach(record -> listener.accept(event(BuildHistoryEvent.Type.STARTED, record)));
        if (!request.getActiveOnly()) {
            for (Path file : request.getRef().isEmpty() ? files() : List.of(file(request.getRef()))) {
                record(file).ifPresent(record -> listener.accept(event(BuildHistoryEvent.Type.COMPLETE, record)));
            }
        }
        if (!request.getEarlyExit()) {
            listeners.add(listener);
        }
    }

    public void unsubscribe(Consumer<BuildHistoryEvent> listener) {
        listeners.remove(listener);
    }

    /** Replays the progress of a completed build. Returns false if it is not in the history. */
    public boolean replay(String reference, Consumer<StatusResponse> client) throws IOException {
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file(reference)))) {
            var _ = BuildRecord.parseDelimitedFrom(in);
            StatusResponse next;
            while ((next = StatusResponse.parseDelimitedFrom(in)) != null) {
                client.accept(next);
            }
            return true;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    public synchronized void remove(String reference) throws IOException {
        if (running.containsKey(reference)) {
            throw EngineException.conflict("build " + reference + " is still running: remove it after it has finished");
        }
        if (!Files.deleteIfExists(file(reference))) {
            throw EngineException.notFound(
                    "build " + reference + " not found in history: see docker buildx history ls");
        }
        publish(
                BuildHistoryEvent.Type.DELETED,
                BuildRecord.newBuilder().setRef(reference).build());
    }

    private void publish(BuildHistoryEvent.Type type, BuildRecord record) {
        listeners.forEach(each -> each.accept(event(type, record)));
    }

    private static BuildHistoryEvent event(BuildHistoryEvent.Type type, BuildRecord record) {
        return BuildHistoryEvent.newBuilder().setType(type).setRecord(record).build();
    }

    /** Hashes the reference, because the client chooses it and it is not safe as a file name. */
    private Path file(String reference) {
        return directory.resolve(
                Digests.of(reference.getBytes(StandardCharsets.UTF_8)).substring("sha256:".length()));
    }

    /** Returns all files, the newest first. */
    private List<Path> files() {
        return Stream.ofNullable(directory.toFile().listFiles())
                .flatMap(Stream::of)
                .sorted(Comparator.comparingLong(File::lastModified).reversed())
                .map(File::toPath)
                .toList();
    }

    private Optional<BuildRecord> record(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            // Skip the temporary file of an interrupted write, whose name does not match its record.
            return Optional.ofNullable(BuildRecord.parseDelimitedFrom(in))
                    .filter(record -> file(record.getRef()).equals(file));
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
