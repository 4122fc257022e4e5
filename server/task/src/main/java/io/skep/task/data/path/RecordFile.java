package io.skep.task.data.path;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A message in a file of a private directory. It is written durably, and only when it changes. Thread-safe. */
public final class RecordFile<M extends Message> {
    private static final Logger LOG = LoggerFactory.getLogger(RecordFile.class);

    private final Path file;
    private volatile M value;

    private RecordFile(Path file, M value) {
        this.file = file;
        this.value = value;
    }

    public static <M extends Message> RecordFile<M> open(Path file, Parser<M> parser) throws IOException {
        try {
            return new RecordFile<>(
                    file, parser.parseFrom(Files.notExists(file) ? new byte[0] : Files.readAllBytes(file)));
        } catch (IOException e) {
            throw new IOException("failed to read " + file + ": " + e.getMessage(), e);
        }
    }

    /** For a record that the managers' orders fill again. */
    public static <M extends Message> RecordFile<M> openOrReset(Path file, Parser<M> parser, M empty) {
        try {
            return open(file, parser);
        } catch (IOException e) {
            LOG.warn("ignoring a damaged record: {}", e.getMessage());
            return new RecordFile<>(file, empty);
        }
    }

    public M get() {
        return value;
    }

    public synchronized void update(UnaryOperator<M> change) throws IOException {
        M next = change.apply(value);
        if (!next.equals(value)) {
            Path directory = Objects.requireNonNull(file.getParent());
            PathSwap.createParents(file);
            Files.setAttribute(directory, "unix:mode", 0700);
            AtomicFiles.write(file, next.toByteArray());
            value = next;
        }
    }
}
