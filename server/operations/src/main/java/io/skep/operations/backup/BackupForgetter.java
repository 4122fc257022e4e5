package io.skep.operations.backup;

import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupRun;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.RepositoryView;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.BackupRepository;
import io.skep.wire.ProjectBackup;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Deletes an app's backups from one repository. */
public final class BackupForgetter {
    private final RepositoryView cluster;
    private final ResticDirectories directories;
    private final List<ProjectBackup> records;
    private final BackupRepository repository;
    private final List<String> snapshots;

    /**
     * Finds the snapshots.
     *
     * @param volumes the volume records that go with the app
     */
    public BackupForgetter(RepositoryView cluster, ResticDirectories directories, NamedTarget app, List<String> volumes)
            throws IOException, InterruptedException {
        this.cluster = cluster;
        this.directories = directories;
        ClusterState state = cluster.read();
        this.records = app.records(state);
        this.repository = BackupRunner.settings(state).getRepository();
        Set<String> tags = new HashSet<>();
        volumes.forEach(name -> tags.add(ResticSnapshot.volumeTag(name)));
        records.forEach(record ->
                tags.addAll(List.of(RecipeSnapshots.tag(record.getKey()), RecipeSnapshots.dataTag(record.getKey()))));
        if (app instanceof NamedTarget.Stack(String stack)) {
            tags.add(AppSnapshots.filesTag(stack));
        }
        Set<String> firstPasses = volumes.stream()
                .flatMap(name -> Stream.ofNullable(state.volumes().get(name)))
                .map(VolumeRecord::getUid)
                .collect(Collectors.toSet());
        String clusterId = Lookups.requireCluster(state).getId();
        try (Restic restic = new Restic(repository, directories)) {
            // One with a path is only a part of a snapshot, which has the recipes of other apps too.
            this.snapshots = restic.snapshots().stream()
                    .filter(each ->
                            each.clusterId().equals(clusterId) && each.path().isEmpty())
                    .filter(each -> tags.contains(each.tag())
                            || records.stream()
                                    .anyMatch(record ->
                                            each.tag().startsWith(ResticSnapshot.volumeTag(record.getKey() + "/")))
                            || (each.tag().equals(ResticSnapshot.PARTIAL)
                                    && firstPasses.contains(each.generation().replaceFirst("/.*", ""))))
                    .map(ResticSnapshot::id)
                    .toList();
        } catch (IOException e) {
            throw new IOException(
                    "nothing was deleted, because repository " + cluster.name() + " does not open: " + e.getMessage(),
                    e);
        }
    }

    /** Adds what it would do to a plan. */
    public void describe(List<String> deleted, List<String> kept) {
        String backups = "its backups in " + repository.getLocation();
        if (!snapshots.isEmpty() && repository.getAppendOnly()) {
            kept.add(backups + ", which is append-only; delete them on its server with: restic forget --prune "
                    + String.join(
                            " ",
                            snapshots.stream().map(id -> id.substring(0, 8)).toList()));
        } else if (!snapshots.isEmpty() || !records.isEmpty()) {
            deleted.add(backups);
        }
    }

    public void run() throws IOException, InterruptedException {
        if (snapshots.isEmpty() && records.isEmpty()) {
            return;
        }
        try (Restic restic = new Restic(repository, directories)) {
            restic.forget(snapshots);
            for (ProjectBackup record : records) {
                var _ = cluster.execute(UpdateBackups.newBuilder().setForgetProject(record.getKey()));
            }
            // Or a recovery would look for the app.
            String error = new BackupRun(cluster, directories)
                    .run(List.of(), List.of(ResticSnapshot.STATE))
                    .getFirst()
                    .error();
            if (!error.isEmpty()) {
                throw new IOException("the app is deleted, but the backup of the cluster state failed: " + error
                        + "; run \"skep backup run\"");
            } else if (!repository.getAppendOnly()) {
                restic.prune();
            }
        }
    }
}
