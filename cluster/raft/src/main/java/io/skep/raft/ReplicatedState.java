package io.skep.raft;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The state machine that Raft replicates. Called by one thread at a time in log order, except that
 * {@link Frozen#writeTo} runs concurrently with later calls. An exception from any other method stops the Raft node,
 * because its state may have diverged.
 */
public interface ReplicatedState {
    void apply(long index, ByteString entry);

    Frozen freeze();

    void restore(InputStream in) throws IOException;

    /** An immutable point-in-time view of the state. */
    interface Frozen {
        void writeTo(OutputStream out) throws IOException;
    }
}
