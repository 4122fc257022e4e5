package io.skep.engine;

import io.skep.engine.record.ContainerRecord;
import io.skep.linux.AtomicFiles;
import io.skep.network.ContainerRecords;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores container records on disk, in one directory per container id.
 *
 * <p>A record is replaced atomically. A directory without a record is left over from an interrupted create and is
 * deleted on load.
 */
final class ContainerFolder implements ContainerRecords {
    private static final Logger LOG = LoggerFactory.getLogger(ContainerFolder.class);
    private static final String RECORD = "container.pb";

    private final Path folder;

    ContainerFolder(Path folder) throws IOException {
        this.folder = folder;
        Files.createDirectories(folder);
    }

    @Override
    public Path of(String id) {
        return folder.resolve(id);
    }

    /** Reads all records; one that is damaged is left where it is and said in the log. */
    List<ContainerRecord> load() throws IOException {
        List<ContainerRecord> records = new ArrayList<>();
        try (DirectoryStream<Path> each = Files.newDirectoryStream(folder)) {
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
        ContainerRecord record = ContainerRecord.parseFrom(Files.readAllBytes(of(id).resolve(RECORD)));
        if (!record.getId().equals(id)) {
            throw new IOException("record belongs to container \"" + record.getId() + "\"");
        }
        return record;
    }

    void save(ContainerRecord record) throws IOException {
        Path container = of(record.getId());
        Files.createDirectories(container);
        AtomicFiles.write(container.resolve(RECORD), record.toByteArray());
    }

    void deleteAllButRecord(String id) throws IOException {
        try (DirectoryStream<Path> others = Files.newDirectoryStream(of(id), each -> !each.endsWith(RECORD))) {
            for (Path each : others) {
                AtomicFiles.deleteTree(each);
            }
        }
    }

    /** Deletes the record first, so that a container that is half deleted does not come back. */
    void delete(String id) throws IOException {
        AtomicFiles.delete(of(id).resolve(RECORD));
        AtomicFiles.deleteTree(of(id));
    }
}
