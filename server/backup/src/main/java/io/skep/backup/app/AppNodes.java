package io.skep.backup.app;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupRepository;
import io.skep.wire.DrillOrder;
import io.skep.wire.DrillRecord;
import io.skep.wire.InventoryOrder;
import io.skep.wire.Node;
import io.skep.wire.NodeInventory;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** What the backup of an app needs from the nodes. */
public interface AppNodes {
    /** A question to one node. */
    record Lookup(Node node, AppBackupCalls.ImageQuestion question) {}

    /** Returns the answers of the nodes that have their image, and respond in time. */
    Map<Lookup, AppBackupCalls.ImageAnswer> findImages(List<Lookup> lookups) throws InterruptedException;

    /** Writes an archive of an image to a file, unless that would fill the disk. */
    void exportImage(Node node, AppBackup.Image image, Path file) throws IOException, InterruptedException;

    /** Fails unless a node can read a repository. */
    void openRepository(Node node, BackupRepository repository) throws IOException, InterruptedException;

    NodeInventory inventory(Node node, InventoryOrder order) throws IOException, InterruptedException;

    /** Has a node back up an app's data and images, and returns the recipe. It has no time limit. */
    ProjectRecipe saveProject(Node node, ProjectBackupOrder order) throws IOException, InterruptedException;

    AppRestoreReport.Outcome restoreProject(Node node, ProjectRestoreOrder order)
            throws IOException, InterruptedException;

    DrillRecord drill(Node node, DrillOrder order) throws IOException, InterruptedException;

    SavedPaths savePaths(Node node, AppBackupCalls.Selection selection) throws IOException, InterruptedException;
}
