package io.skep.engine.volume;

import io.skep.common.Digests;
import io.skep.engine.record.ExternalVolume;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The records of volumes whose data is not on this node's disk. Files are named by a hash, because a plugin decides
 * which names are valid, and some allow slashes.
 */
final class ExternalVolumeStore {
    private static final Logger LOG = LoggerFactory.getLogger(ExternalVolumeStore.class);

    private final Path directory;

    ExternalVolumeStore(Path directory) {
        this.directory = directory;
    }

    List<ExternalVolume> load() throws IOException {
        List<ExternalVolume> records = new ArrayList<>();
        if (!Files.isDirectory(directory)) {
            return records;
        }
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*.pb")) {
            for (Path file : files) {
                try {
                    ExternalVolume record = ExternalVolume.parseFrom(Files.readAllBytes(file));
                    if (record.getVolume().getName().isEmpty()) {
                        throw new IOException("it is empty; the volume's next use writes it again");
                    }
                    records.add(record);
                } catch (IOException e) {
                    LOG.error("volume {}: failed to read record, skipping the volume: {}", file, e.getMessage());
                }
            }
        }
        return records;
    }

    void save(ExternalVolume record) throws IOException {
        if (!Files.isDirectory(directory)) {
            Files.createDirectories(directory);
            // Driver options often contain credentials.
            Files.setAttribute(directory, "unix:mode", 0700);
        }
        AtomicFiles.write(file(record.getVolume().getName()), record.toByteArray());
    }

    void delete(String name) throws IOException {
        AtomicFiles.delete(file(name));
    }

    private Path file(String name) {
        return directory.resolve(
                HexFormat.of().formatHex(Digests.sha256().digest(name.getBytes(StandardCharsets.UTF_8))) + ".pb");
    }
}
