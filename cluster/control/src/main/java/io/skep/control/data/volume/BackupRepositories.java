package io.skep.control.data.volume;

import com.google.protobuf.Message;
import io.skep.common.Times;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import io.skep.wire.VolumeBackupResults;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A cluster's backup repositories. The first has its settings and results directly in the cluster's object and the
 * volumes' records, and is the one that drills and restores read. All code is written for that one, and serves another
 * through a {@link #view} of the state in which the two have changed places.
 */
public final class BackupRepositories {
    public static final int REPOSITORIES_MAX = 5;

    /** The name of a repository that was given none. */
    public static final String DEFAULT_NAME = "main";

    private BackupRepositories() {}

    public static String name(ClusterBackups backups) {
        return backups.getName().isEmpty() ? DEFAULT_NAME : backups.getName();
    }

    private static ClusterBackups backups(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? ClusterBackups.getDefaultInstance() : cluster.getBackups();
    }

    public static String first(ClusterState state) {
        return name(backups(state));
    }

    /** Returns the configured repositories, the first one first. */
    public static List<ClusterBackups> all(ClusterState state) {
        return Stream.concat(Stream.of(backups(state)), backups(state).getOthersList().stream())
                .filter(ClusterBackups::hasSettings)
                .toList();
    }

    public static List<String> names(ClusterState state) {
        return all(state).stream().map(BackupRepositories::name).toList();
    }

    public static boolean areSeveral(ClusterState state) {
        return all(state).size() > 1;
    }

    /** Returns the name of the repository that a volume's job uses. */
    public static String of(VolumeJob job) {
        return job.getRepository().isEmpty() ? DEFAULT_NAME : job.getRepository();
    }

    public static Optional<BackupSettings> settings(ClusterState state, VolumeJob job) {
        return all(state).stream()
                .filter(each -> name(each).equals(of(job)))
                .map(ClusterBackups::getSettings)
                .findFirst();
    }

    /** Returns the state with a repository as its first. One that does not exist has no settings there. */
    public static ClusterState view(ClusterState state, String name) {
        Cluster cluster = state.cluster();
        if (cluster == null || name.equals(first(state))) {
            return state;
        }
        Transaction view = new Transaction(state, Times.of(cluster.getMeta().getUpdatedAt()));
        makeFirst(view, name);
        return view.state();
    }

    /** Makes a repository the first for good. */
    public static void makeFirst(Transaction transaction, String name) {
        ClusterState state = transaction.state();
        transaction.put(Kind.CLUSTER, swap(Lookups.requireCluster(state), name));
        for (VolumeRecord volume : state.volumes().values()) {
            VolumeRecord swapped = swap(volume, first(state), name);
            if (!swapped.equals(volume)) {
                transaction.put(Kind.VOLUME, swapped);
            }
        }
    }

    /** Makes a change in the view of a repository. */
    public static <R> R change(Transaction transaction, Instant now, String name, Function<Transaction, R> change) {
        String first = first(transaction.state());
        if (name.equals(first)) {
            return change.apply(transaction);
        }
        Transaction view = new Transaction(view(transaction.state(), name), now);
        R result = change.apply(view);
        view.events().forEach(event -> copy(event, transaction, name, first));
        return result;
    }

    private static <T extends Message> void copy(Event<T> event, Transaction transaction, String name, String first) {
        switch (event.after()) {
            case null -> transaction.remove(event.kind(), event.id());
            case Cluster cluster -> transaction.put(Kind.CLUSTER, swap(cluster, first));
            case VolumeRecord volume ->
                transaction.put(Kind.VOLUME, swap(volume, /* first= */ name, /* name= */ first));
            default -> transaction.put(event.kind(), Objects.requireNonNull(event.after()));
        }
    }

    private static Cluster swap(Cluster cluster, String name) {
        ClusterBackups first = cluster.getBackups();
        ClusterBackups chosen = first.getOthersList().stream()
                .filter(each -> name(each).equals(name))
                .findFirst()
                .orElse(ClusterBackups.newBuilder()
                        .setName(name.equals(DEFAULT_NAME) ? "" : name)
                        .build());
        return cluster.toBuilder()
                .setBackups(chosen.toBuilder()
                        .addAllRules(first.getRulesList())
                        .setCancellations(first.getCancellations())
                        .addAllOthers(Stream.concat(
                                        Stream.of(first.toBuilder()
                                                .clearOthers()
                                                .clearRules()
                                                .clearCancellations()
                                                .build()),
                                        first.getOthersList().stream())
                                .filter(each ->
                                        each.hasSettings() && !name(each).equals(name))
                                .sorted(Comparator.comparing(BackupRepositories::name))
                                .toList()))
                .build();
    }

    /** Returns a volume's record with the results for one repository in the place of those for the first. */
    public static VolumeRecord swap(VolumeRecord volume, String first, String name) {
        if (first.equals(name)) {
            return volume;
        }
        VolumeBackupResults.Builder own = VolumeBackupResults.newBuilder().setError(volume.getBackupError());
        if (volume.hasLastBackup()) {
            own.setLastBackup(volume.getLastBackup());
        }
        if (volume.hasBackupReview()) {
            own.setReview(volume.getBackupReview());
        }
        VolumeBackupResults chosen = volume.getOtherBackupsOrDefault(name, VolumeBackupResults.getDefaultInstance());
        VolumeRecord.Builder next = volume.toBuilder()
                .removeOtherBackups(name)
                .setBackupError(chosen.getError())
                .clearLastBackup()
                .clearBackupReview();
        if (chosen.hasLastBackup()) {
            next.setLastBackup(chosen.getLastBackup());
        }
        if (chosen.hasReview()) {
            next.setBackupReview(chosen.getReview());
        }
        if (!own.build().equals(VolumeBackupResults.getDefaultInstance())) {
            next.putOtherBackups(first, own.build());
        }
        return next.build();
    }

    /** Changes a volume's results for one repository. */
    public static VolumeRecord changeResults(
            ClusterState state, VolumeRecord volume, String name, UnaryOperator<VolumeRecord> change) {
        String first = first(state);
        // The repository of a job that fails may have been removed.
        String existing = names(state).contains(name) ? name : first;
        return swap(change.apply(swap(volume, first, existing)), existing, first);
    }
}
