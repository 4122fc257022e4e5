package io.skep.api.logs;

import io.skep.engine.record.LogSeries;
import io.skep.wire.Node;
import org.jspecify.annotations.Nullable;

/** A source of the lines that were written before a search began, in the order of their times. */
interface StoredLines {
    /** Receives the number of lines of a series on a node. */
    @FunctionalInterface
    interface Counter {
        void add(LogSeries series, Node node, long lines);
    }

    /** Waits for the source, and counts its lines if the query has a tail. Precedes {@link #next}. */
    void count(Counter counter) throws InterruptedException;

    /** Returns the next line, or null at the end. A source that fails ends with a warning. */
    @Nullable
    FoundLine next() throws InterruptedException;
}
