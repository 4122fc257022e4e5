package io.skep.engine.log;

import io.skep.engine.record.ContainerRecord;
import java.io.IOException;
import java.util.List;

/** Stores the output of one container. */
public interface ContainerLog extends AutoCloseable {
    /** Appends a batch of lines. */
    void write(List<LogLine> lines) throws IOException;

    /**
     * Marks the container as running, so that followers wait for output.
     *
     * @throws EngineException if the log options cannot be applied
     */
    void containerStarted(ContainerRecord container);

    /** Marks the container as exited, so that followers stop waiting. The log may be written again later. */
    void containerStopped();

    boolean isReadable();

    /**
     * Reads the log, oldest lines first. Returns at its end, or with {@code follow} when the container exits.
     *
     * @throws UnsupportedOperationException if the driver does not support reading
     */
    void read(LogOptions options, Reader reader) throws IOException, InterruptedException;

    @Override
    void close() throws IOException;

    /** Receives the lines that are read. */
    @FunctionalInterface
    interface Reader {
        /** Receives a non-empty batch of lines; returns false to stop reading. */
        boolean lines(List<LogLine> lines) throws IOException, InterruptedException;
    }
}
