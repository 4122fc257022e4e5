package io.skep.task.data.worker;

import io.skep.agent.exec.TaskFailure;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.util.List;

/** The blocking part of one volume operation. It runs on its own platform thread, which is interrupted to cancel it. */
public interface VolumeWorker extends AutoCloseable {
    VolumeWorker UNSUPPORTED = () -> {
        throw new IOException("this Skep version does not support the operation; upgrade the node");
    };

    /** Does the work. Its outcome is reported to the managers. */
    void run() throws IOException, TaskFailure, InterruptedException;

    /** Receives a new version of the operation, on another thread. Must not block. */
    default void update(VolumeOperation operation) {}

    /** Returns the operation's own fields for the report of its success. */
    default VolumeReport.Builder result() {
        return VolumeReport.newBuilder();
    }

    /** The same for the report of its failure. */
    default VolumeReport.Builder failure() {
        return VolumeReport.newBuilder();
    }

    /** Returns the volumes that a restore has left as they were. */
    default List<String> unrestoredVolumes() {
        return List.of();
    }

    /** Returns where the target of a move keeps earlier files of its host paths. */
    default List<String> setAside() {
        return List.of();
    }

    /**
     * Closes its connections. Called after the outcome is reported, so that the managers get it before the peer's
     * connection error.
     */
    @Override
    default void close() {}
}
