package io.skep.task.data.storage;

import io.skep.agent.exec.TaskFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * A place of this node with an app's data: a volume, a replica, a host path or a shared volume. Methods may block in
 * the kernel, and belong on a platform thread.
 */
public sealed interface DataStorage permits LocalVolumeStorage, ReplicaStorage, SharedVolumeStorage, HostPathStorage {
    /** Cancels a replacement just before it happens, by throwing. */
    @FunctionalInterface
    interface LastCheck {
        void run() throws IOException, InterruptedException;
    }

    /** Returns the directory or file with the current data. Fails if that is missing or outdated. */
    Path tree() throws IOException, TaskFailure, InterruptedException;

    /** Returns a private directory in which an operation assembles new data. The operation deletes it. */
    Path stage(String operationId) throws IOException, InterruptedException;

    /**
     * Fails if a running container would keep using the replaced data.
     *
     * @param includingTasks false to pass over the tasks that the operation's hold is about to stop
     */
    void requireUnused(boolean includingTasks) throws IOException;

    /**
     * Durably makes a tree in the {@linkplain #stage staging directory} the data, and keeps the former as old data.
     * After a crash the former data is in its place or among the old data, and a second attempt completes the work.
     */
    void replace(Path staged, LastCheck lastCheck) throws IOException, InterruptedException;

    /** Returns its old data, oldest first: the names of volumes, or paths. */
    List<String> kept() throws IOException;
}
