package io.skep.backup.run;

import io.skep.backup.app.AppNodes;
import io.skep.backup.file.StateBackup;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.model.CommandException;
import io.skep.store.ClusterState;
import io.skep.store.view.StackFileTree;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A manager whose states and commands are about one of the cluster's repositories. Thread-safe. */
public final class RepositoryView implements BackupCluster {
    private record Seen(ClusterState whole, ClusterState view) {}

    private final BackupCluster cluster;
    private final String name;
    private volatile @Nullable Seen last;

    public RepositoryView(BackupCluster cluster, String name) {
        this.cluster = cluster;
        this.name = name;
    }

    /** Returns a view of each repository, or of the one that is named. */
    public static List<RepositoryView> selected(BackupCluster cluster, String name) {
        ClusterState state = cluster.read();
        var _ = BackupRunner.settings(state);
        List<String> names = BackupRepositories.names(state);
        if (!name.isEmpty() && !names.contains(name)) {
            throw new CommandException(
                    CommandException.Code.NOT_FOUND,
                    "no backup repository is named " + name + "; choose from " + String.join(", ", names));
        }
        return (name.isEmpty() ? names : List.of(name))
                .stream().map(each -> new RepositoryView(cluster, each)).toList();
    }

    public String name() {
        return name;
    }

    /** Starts a message about a repository with its name, if the cluster has several. */
    public static String about(ClusterState view, String message) {
        return BackupRepositories.areSeveral(view)
                ? "repository " + BackupRepositories.first(view) + ": " + message
                : message;
    }

    @SuppressWarnings("ReferenceEquality")
    private ClusterState view(ClusterState whole) {
        Seen seen = last;
        if (seen == null || seen.whole() != whole) {
            seen = new Seen(whole, BackupRepositories.view(whole, name));
            last = seen;
        }
        return seen.view();
    }

    /** A leader of the previous release knows only the first repository, which has no name there. */
    private UpdateBackups.Builder addressed(UpdateBackups.Builder change) {
        ClusterState state = cluster.localState();
        return BackupRepositories.areSeveral(state) || !name.equals(BackupRepositories.first(state))
                ? change.setRepository(name)
                : change;
    }

    @Override
    public ClusterState read() {
        return view(cluster.read());
    }

    @Override
    public ClusterState localState() {
        return view(cluster.localState());
    }

    @Override
    public ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout)
            throws InterruptedException {
        return view(cluster.awaitLocalState(state -> condition.test(view(state)), timeout));
    }

    @Override
    public String execute(UpdateBackups.Builder change) {
        return cluster.execute(addressed(change));
    }

    @Override
    public String executeInTurn(Activity request, Supplier<UpdateBackups.Builder> change) throws InterruptedException {
        return cluster.executeInTurn(request, () -> addressed(change.get()));
    }

    @Override
    public StateBackup backUp(ClusterState state) {
        return cluster.backUp(state);
    }

    @Override
    public void exportRegistry(ClusterState state, Path directory) throws IOException, InterruptedException {
        cluster.exportRegistry(state, directory);
    }

    @Override
    public List<String> importRegistry(ClusterState state, Path directory) throws IOException, InterruptedException {
        return cluster.importRegistry(state, directory);
    }

    @Override
    public List<StackFileTree> exportFileTrees(ClusterState state, Path directory) throws IOException {
        return cluster.exportFileTrees(state, directory);
    }

    @Override
    public List<StackFileTree> importFileTrees(ClusterState state, Path directory) throws IOException {
        return cluster.importFileTrees(state, directory);
    }

    @Override
    public AppNodes nodes() {
        return cluster.nodes();
    }
}
