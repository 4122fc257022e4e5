package io.skep.daemon.adopt;

import io.skep.certs.PrivateFiles;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.temporal.ChronoUnit;

/** The files in which a host keeps the progress of an adoption or a return to Docker. Only root can read them. */
final class AdoptionRecords {
    static final String SNAPSHOT = "snapshot.json";

    /** Skep's image IDs by Docker's. They differ with Docker's containerd image store. */
    static final String IMAGES = "images.json";

    private static final String STAGE = "stage";

    private final Path directory;

    AdoptionRecords(Path directory) {
        this.directory = directory;
    }

    /** Waits for any step that an interrupted run has left running. Closing the result releases the lock. */
    Closeable lock() throws IOException {
        PrivateFiles.createDirectory(directory);
        DiskSync.directory(DataMove.parent(directory));
        FileChannel file = FileChannel.open(path("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        try {
            var _ = file.lock();
            return file;
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    Path path(String name) {
        return directory.resolve(name);
    }

    boolean has(String name) {
        return Files.exists(path(name));
    }

    /** Returns a record, or an empty view if it does not exist. */
    JsonView read(String name) throws IOException {
        return has(name) ? JsonView.read(Files.readAllBytes(path(name))) : JsonView.EMPTY;
    }

    void write(String name, byte[] content) throws IOException {
        PrivateFiles.write(path(name), content, PrivateFiles.Readers.OWNER);
    }

    void writeJson(String name, Object json) throws IOException {
        write(name, JsonText.compact(json).getBytes(StandardCharsets.UTF_8));
    }

    /** Records that something has happened. */
    void mark(String name) throws IOException {
        write(name, new byte[0]);
    }

    void delete(String... names) throws IOException {
        for (String name : names) {
            AtomicFiles.delete(path(name));
        }
    }

    /** Returns when a record was written, for the name of a directory that a repeated step must find again. */
    String timeOf(String name) throws IOException {
        return Files.getLastModifiedTime(path(name))
                .toInstant()
                .truncatedTo(ChronoUnit.SECONDS)
                .toString()
                .replace(":", "");
    }

    AdoptionStage stage() throws IOException {
        return AdoptionStage.parse(has(STAGE) ? Files.readString(path(STAGE)) : "");
    }

    void enter(AdoptionStage stage) throws IOException {
        if (stage == AdoptionStage.NONE) {
            delete(STAGE);
        } else {
            write(STAGE, (stage.text() + "\n").getBytes(StandardCharsets.US_ASCII));
        }
    }
}
