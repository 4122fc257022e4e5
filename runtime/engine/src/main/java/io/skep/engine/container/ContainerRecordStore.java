package io.skep.engine.container;

import io.skep.engine.record.ContainerRecord;
import io.skep.linux.AtomicFiles;
import io.skep.network.ContainerRecords;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores container records on disk, in one directory per container id.
 *
 * <p>A record is replaced atomically. A directory without a record is left over from an interrupted create and is
 * deleted on load.
 */
public final class ContainerRecordStore implements ContainerRecords {
    private static final Logger LOG = LoggerFactory.getLogger(ContainerRecordStore.class);
    private static final String RECORD = "container.pb";

    private final Path directory;

    public ContainerRecordStore(Path directory) throws IOException {
        this.directory = directory;
        Files.createDirectories(directory);
    }

    @Override
    public Path directory(String id) {
        return directory.resolve(id);
    }

    /** Reads all records. A corrupt one is logged, skipped and left on disk. */
    List<ContainerRecord> load() throws IOException {
        List<ContainerRecord> records = new ArrayList<>();
        try (DirectoryStream<Path> each = Files.newDirectoryStream(directory)) {
            for (Path container : each) {
                Path file = container.resolve(RECORD);
                if (!Files.exists(file)) {
                    AtomicFiles.deleteTree(container);
                    continue;
                }
                try {
                    records.add(read(container.getFileName().toString()));
                } catch (IOException e) {
                    LOG.error("failed to read container record {}, skipping the container: {}", file, e.getMessage());
                }
            }
        }
        return records;
    }

    @Override
    public ContainerRecord read(String id) throws IOException {
        ContainerRecord record =
                ContainerRecord.parseFrom(Files.readAllBytes(directory(id).resolve(RECORD)));
        if (!record.getId().equals(id)) {
            throw new IOException("record belongs to container \"" + record.getId() + "\"");
        }
        return record;
    }

    void save(ContainerRecord record) throws IOException {
        Path container = directory(record.getId());
        Files.createDirectories(container);
        AtomicFiles.write(container.resolve(RECORD), record.toByteArray());
    }

    /**
     * Saves a record although the thread is interrupted, unless the engine has done that to stop. The operation's other
     * steps then fail too, and the next engine repeats them only if it finds the earlier record, as after a crash.
     */
    void saveUnlessStopped(ContainerRecord record, BooleanSupplier engineStopped) throws IOException {
        try {
            save(record);
        } catch (ClosedByInterruptException _) {
            if (engineStopped.getAsBoolean()) {
                LOG.debug("container {}: state change deferred to the next engine start", record.getName());
                return;
            }
            var _ = Thread.interrupted();
            try {
                saveUnlessStopped(record, engineStopped);
            } finally {
                Thread.currentThread().interrupt();
            }
        }
    }

    void deleteAllButRecord(String id) throws IOException {
        try (DirectoryStream<Path> others = Files.newDirectoryStream(directory(id), each -> !each.endsWith(RECORD))) {
            for (Path each : others) {
                AtomicFiles.deleteTree(each);
            }
        }
    }

    /** Deletes the record first, so that a partly deleted container is not loaded again. */
    void delete(String id) throws IOException {
        AtomicFiles.delete(directory(id).resolve(RECORD));
        AtomicFiles.deleteTree(directory(id));
    }
}
