package io.skep.raft;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The state machine that Raft replicates. Called by one thread at a time in log order, except that
 * {@link Snapshot#writeTo} runs concurrently with later calls. An exception from any other method stops the Raft node,
 * because its state may have diverged.
 */
public interface ReplicatedStateMachine {
    void apply(long index, ByteString entry);

    Snapshot snapshot();

    void restore(InputStream in) throws IOException;

    /** An immutable point-in-time view of the state. */
    interface Snapshot {
        void writeTo(OutputStream out) throws IOException;
    }
}
