package io.skep.backup.run;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.app.AppNodes;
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
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Nodes that all have the same version of every image, and no files. */
final class FakeAppNodes implements AppNodes {
    final Set<String> holders = new HashSet<>();
    String digest = "";
    boolean pullable;
    boolean fails;
    int exports;

    @Override
    public Map<AppNodes.Lookup, AppBackupCalls.ImageAnswer> findImages(List<AppNodes.Lookup> lookups) {
        return lookups.stream()
                .filter(lookup -> holders.contains(lookup.node().getId()))
                .collect(Collectors.toMap(
                        lookup -> lookup, _ -> new AppBackupCalls.ImageAnswer(digest, pullable, true)));
    }

    @Override
    public void exportImage(Node node, AppBackup.Image image, Path file) throws IOException {
        exports++;
        Files.writeString(file, digest);
        if (fails) {
            throw new IOException("lost the connection");
        }
    }

    @Override
    public SavedPaths savePaths(Node node, AppBackupCalls.Selection selection) {
        return SavedPaths.newBuilder().addAllAbsent(selection.paths()).build();
    }

    @Override
    public void openRepository(Node node, BackupRepository repository) {}

    @Override
    public NodeInventory inventory(Node node, InventoryOrder order) {
        return NodeInventory.getDefaultInstance();
    }

    @Override
    public ProjectRecipe saveProject(Node node, ProjectBackupOrder order) {
        throw new UnsupportedOperationException();
    }

    @Override
    public AppRestoreReport.Outcome restoreProject(Node node, ProjectRestoreOrder order) {
        throw new UnsupportedOperationException();
    }

    @Override
    public DrillRecord drill(Node node, DrillOrder order) {
        throw new UnsupportedOperationException();
    }
}
