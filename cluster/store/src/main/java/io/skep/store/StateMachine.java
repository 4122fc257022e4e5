package io.skep.store;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The replicated state machine. One consensus thread calls all methods, in log order, except that
 * {@link Snapshot#writeTo} may run concurrently with later calls.
 */
public interface StateMachine {
    /** Applies one committed entry. The same entries in the same order give the same state everywhere. */
    void apply(long index, ByteString entry);

    /** Returns the current state, to be written while later entries are applied. */
    Snapshot snapshot();

    /** Replaces the state by one that {@link Snapshot#writeTo} wrote. */
    void restore(InputStream in) throws IOException;

    /** An immutable copy of the state. */
    interface Snapshot {
        void writeTo(OutputStream out) throws IOException;
    }
}
