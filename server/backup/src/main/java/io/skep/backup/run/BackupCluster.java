package io.skep.backup.run;

import io.skep.backup.app.AppNodes;
import io.skep.backup.file.StateBackup;
import io.skep.control.data.activity.Activity;
import io.skep.store.ClusterState;
import io.skep.store.view.StackFileTree;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** What backups need from the manager on which they run. Methods throw {@code CommandException} without a quorum. */
public interface BackupCluster {
    /** Returns a state that contains every acknowledged write. */
    ClusterState read();

    /** Returns this manager's latest state, without waiting. */
    ClusterState localState();

    /** Waits until {@link #localState} meets a condition or the time is up, and returns it in either case. */
    ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout) throws InterruptedException;

    /** Runs a command, and returns the ID in its result. */
    String execute(UpdateBackups.Builder change);

    /** The same for a request of the owner, which queues while the data is busy, and is built again after a wait. */
    String executeInTurn(Activity request, Supplier<UpdateBackups.Builder> change) throws InterruptedException;

    /** Returns a backup of a state that was read from this manager. */
    StateBackup backUp(ClusterState state);

    /** Writes the registry images of a state to a directory, as an OCI image layout. */
    void exportRegistry(ClusterState state, Path directory) throws IOException, InterruptedException;

    /** Loads the registry images of a state from such a directory; returns the names of those that it lacks. */
    List<String> importRegistry(ClusterState state, Path directory) throws IOException, InterruptedException;

    /** Writes the file trees of a state to a directory; returns those that no manager has. */
    List<StackFileTree> exportFileTrees(ClusterState state, Path directory) throws IOException;

    /** Loads the file trees of a state from such a directory; returns those that it lacks. */
    List<StackFileTree> importFileTrees(ClusterState state, Path directory) throws IOException;

    AppNodes nodes();
}
