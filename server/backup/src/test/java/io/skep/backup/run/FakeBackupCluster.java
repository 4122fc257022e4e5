package io.skep.backup.run;

import io.skep.backup.app.AppNodes;
import io.skep.backup.file.StateBackup;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.StackFileTree;
import io.skep.wire.Cluster;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** A manager whose volume jobs run until the test ends them. A volume named SERVICE-X has that service's dump. */
final class FakeBackupCluster implements BackupCluster {
    /** The volumes whose backups have started, and the other steps that have ended. */
    final BlockingQueue<String> events = new LinkedBlockingQueue<>();

    private ClusterState state;

    volatile Runnable onQueued = () -> {};

    FakeBackupCluster(ClusterState state) {
        this.state = state;
    }

    synchronized void change(Consumer<Transaction> change) {
        Transaction transaction = new Transaction(state, Instant.EPOCH);
        change.accept(transaction);
        state = transaction.commit();
        notifyAll();
    }

    synchronized void changeCluster(Consumer<Cluster.Builder> change) {
        Cluster.Builder cluster = Lookups.requireCluster(state).toBuilder();
        change.accept(cluster);
        change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
    }

    synchronized void changeJob(String name, Consumer<VolumeJob.Builder> change) {
        VolumeRecord.Builder volume = Objects.requireNonNull(state.volumes().get(name)).toBuilder();
        change.accept(volume.getJobBuilder());
        change(transaction -> transaction.put(Kind.VOLUME, volume.build()));
    }

    @Override
    public ClusterState read() {
        return localState();
    }

    @Override
    public synchronized ClusterState localState() {
        return state;
    }

    @Override
    public synchronized ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout)
            throws InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (!condition.test(state) && deadline - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
        }
        return state;
    }

    @Override
    public String execute(UpdateBackups.Builder change) {
        if (change.hasRunCompleted()) {
            changeCluster(cluster -> cluster.getBackupsBuilder().setLastRun(change.getRunCompleted()));
            return "";
        }
        if (change.hasDefer()) {
            change(transaction -> transaction.put(
                    Kind.VOLUME,
                    BackupRecords.due(
                            Objects.requireNonNull(transaction.state().volumes().get(change.getDefer())),
                            Instant.EPOCH)));
            return "";
        }
        if (change.hasRestoreVolume()) {
            UpdateBackups.Restore restore = change.getRestoreVolume();
            changeJob(
                    restore.getVolume(),
                    job -> job.setId("restore")
                            .setRestore(true)
                            .setNodeId(restore.getNodeId())
                            .setPhase(VolumeJob.Phase.SUCCEEDED));
            return "restore";
        }
        String name = change.getBackUpVolume();
        if (change.hasBackUpVolume()) {
            changeJob(name, job -> job.clear().setId(name).addDumpsBuilder().setServiceId(name.split("-", 2)[0]));
        }
        events.add(name + change.getStepResult().getStep());
        return name;
    }

    @Override
    public String executeInTurn(Activity request, Supplier<UpdateBackups.Builder> change) throws InterruptedException {
        if (new Activities(localState()).conflict(request) != null) {
            onQueued.run();
        }
        var _ = awaitLocalState(current -> new Activities(current).conflict(request) == null, Duration.ofMinutes(5));
        return execute(change.get());
    }

    @Override
    public StateBackup backUp(ClusterState read) {
        return StateBackup.of(read, "manager", true, Instant.EPOCH);
    }

    @Override
    public void exportRegistry(ClusterState read, Path directory) {
        throw new UnsupportedOperationException();
    }

    @Override
    public List<String> importRegistry(ClusterState read, Path directory) {
        throw new UnsupportedOperationException();
    }

    @Override
    public List<StackFileTree> exportFileTrees(ClusterState read, Path directory) {
        throw new UnsupportedOperationException();
    }

    @Override
    public List<StackFileTree> importFileTrees(ClusterState read, Path directory) {
        throw new UnsupportedOperationException();
    }

    @Override
    public AppNodes nodes() {
        return new FakeAppNodes();
    }
}
