package io.skep.operations.backup;

import io.skep.backup.app.AppNodes;
import io.skep.backup.file.StateBackup;
import io.skep.backup.run.BackupCluster;
import io.skep.control.data.activity.Activity;
import io.skep.engine.Engine;
import io.skep.image.RegistryStore;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ActivityTurns;
import io.skep.registry.RegistryLayout;
import io.skep.store.ClusterState;
import io.skep.store.view.StackFileTree;
import io.skep.wire.BackupHeader;
import io.skep.wire.Command;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Gives backups access to this node's manager and to its copies of the cluster registry and the file trees. */
public final class ManagerBackupCluster implements BackupCluster {
    private final SwarmNode node;
    private final ClusterAccess cluster;
    private final @Nullable Engine engine;

    public ManagerBackupCluster(SwarmNode node, ClusterAccess cluster, @Nullable Engine engine) {
        this.node = node;
        this.cluster = cluster;
        this.engine = engine;
    }

    @Override
    public ClusterState read() {
        return cluster.read();
    }

    @Override
    public ClusterState localState() {
        return cluster.localState();
    }

    @Override
    public ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout)
            throws InterruptedException {
        return cluster.awaitLocalState(condition, timeout);
    }

    @Override
    public String execute(UpdateBackups.Builder change) {
        return cluster.execute(Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setUpdateBackups(change)
                        .build())
                .getId();
    }

    @Override
    public String executeInTurn(Activity request, Supplier<UpdateBackups.Builder> change) throws InterruptedException {
        return ActivityTurns.execute(
                        cluster, request, () -> Command.newBuilder().setUpdateBackups(change.get()))
                .getId();
    }

    @Override
    public StateBackup backUp(ClusterState state) {
        BackupHeader.Builder header =
                StateBackup.of(state, node.status().nodeId(), true, Instant.now()).header().toBuilder();
        cluster.members().forEach(member -> header.addManagerAddresses(member.address()));
        return new StateBackup(header.build(), state);
    }

    @Override
    public void exportRegistry(ClusterState state, Path directory) throws IOException, InterruptedException {
        RegistryLayout.write(registry(), state, directory);
    }

    @Override
    public List<String> importRegistry(ClusterState state, Path directory) throws IOException, InterruptedException {
        return RegistryLayout.read(registry(), state, directory);
    }

    @Override
    public List<StackFileTree> exportFileTrees(ClusterState state, Path directory) throws IOException {
        return node.fileTrees().export(StackFileTree.of(state), directory);
    }

    @Override
    public List<StackFileTree> importFileTrees(ClusterState state, Path directory) throws IOException {
        return node.fileTrees().restore(StackFileTree.of(state), directory);
    }

    @Override
    public AppNodes nodes() {
        return new RemoteAppNodes(cluster);
    }

    private RegistryStore registry() throws IOException {
        if (engine == null) {
            throw new IOException("this manager has no container engine, and so no copy of the registry");
        }
        return engine.images().registry();
    }
}
