package io.skep.agent.exec;

import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Carries out operations on this node's volumes. Called on the agent's serial executor, so methods must not block. */
public interface VolumeOperator {
    /** Fails every operation. */
    VolumeOperator NONE = (_, context) -> {
        var _ = context.report(VolumeReport.newBuilder()
                .setState(VolumeReport.State.FAILED)
                .setError("this node has no container engine")
                .build());
        return () -> {};
    };

    /**
     * Starts an operation that the leader has just confirmed. A cancelled one on the same volume may still be ending.
     * After a restart of the daemon, an operation that had started is started again.
     */
    Execution start(VolumeOperation operation, Context context);

    /** Receives all operations of this node whenever they change, so that it can discard the data of other ones. */
    default void retain(List<VolumeOperation> operations) {}

    /** Returns the marks of this node's copies of pinned volumes. It must not wait for the container runtime. */
    default List<VolumeMark> marks() {
        return List.of();
    }

    /** A started operation. */
    @FunctionalInterface
    interface Execution {
        /** Ends the operation, if it still runs, because it is no longer assigned. */
        void cancel();

        /** Receives a new version of the operation, with the same ID. */
        default void update(VolumeOperation operation) {}
    }

    /** An operation's access to the cluster. Thread-safe. */
    interface Context {
        /**
         * Sends a report, with retries, unless a later one replaces it first. Its IDs need not be set.
         *
         * @return completes when this report or a later one is committed or the operation is unassigned, but does not
         *     wait for a RUNNING report; true if the leader has confirmed the operation
         */
        CompletableFuture<Boolean> report(VolumeReport report);

        /**
         * Opens a connection for bulk data to a manager, which the caller must close.
         *
         * @throws IOException if the manager's address is unknown
         */
        ManagerTransport.Connection connect(String managerId) throws IOException;
    }
}
