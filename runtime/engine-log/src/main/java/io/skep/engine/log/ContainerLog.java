package io.skep.engine.log;

import io.skep.engine.record.ContainerRecord;
import java.io.IOException;
import java.util.List;

/** Stores the output of one container. */
public interface ContainerLog extends AutoCloseable {
    /** Takes lines that were written together. */
    void write(List<LogLine> lines) throws IOException;

    /**
     * The container starts: followers wait for what it writes.
     *
     * @throws EngineException when the log cannot be as its user wants it
     */
    void containerStarted(ContainerRecord container);

    /** The container ended: followers have seen all there is. A log that is ended may be written again. */
    void containerStopped();

    /** Returns whether the log can be read. */
    boolean isReadable();

    /**
     * Reads the log, oldest lines first; returns when all was told, with {@code follow} when the container has ended.
     *
     * @throws UnsupportedOperationException when this kind of log cannot be read
     */
    void read(LogOptions options, Reader reader) throws IOException, InterruptedException;

    @Override
    void close() throws IOException;

    /** Receives the lines that are read. */
    @FunctionalInterface
    interface Reader {
        /** Takes the next lines, at least one, as many as there were at once; false ends the reading. */
        boolean lines(List<LogLine> lines) throws IOException, InterruptedException;
    }
}
