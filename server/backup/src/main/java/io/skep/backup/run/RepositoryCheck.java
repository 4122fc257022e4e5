package io.skep.backup.run;

import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticException;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupOutcome;
import io.skep.wire.Cluster;
import io.skep.wire.ProjectBackup;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Checks that a cluster could be restored from its repository. Each check reads another part of the data. The part
 * advances only after a success, so damage is reported until it is repaired.
 */
public final class RepositoryCheck {
    public static final int PARTS = 10;

    private RepositoryCheck() {}

    /** Returns the part that the next check reads, from 1 to {@value #PARTS}. */
    public static int nextPart(ClusterState state) {
        BackupOutcome outcome = Lookups.requireCluster(state)
                .getBackups()
                .getStepsOrDefault(BackupStatus.CHECK, BackupOutcome.getDefaultInstance());
        return Math.floorMod(outcome.getSuccesses(), PARTS) + 1;
    }

    /** Runs the check, and returns the ID of the state snapshot that it verified. */
    static String run(Restic restic, ClusterState state) throws IOException, InterruptedException {
        Cluster cluster = Lookups.requireCluster(state);
        List<ResticSnapshot> own = restic.snapshots().stream()
                .filter(each -> each.clusterId().equals(cluster.getId()))
                .toList();
        try {
            restic.check(nextPart(state), PARTS);
        } catch (ResticException e) {
            throw new IOException(
                    e.getMessage() + "; for the details run \"restic check --read-data\" on the repository", e);
        }
        requireSnapshots(state, own);
        if (cluster.getBackups().getSettings().getRepository().getAppendOnly()
                && !restic.refusesDeletion(cluster.getId())) {
            throw new IOException(
                    "it is no longer append-only: it has let this manager delete a test snapshot; correct its server, or accept that by naming it again with \"skep backup configure --repository\"");
        }
        ResticSnapshot newest = own.reversed().stream()
                .filter(each -> each.tag().equals(ResticSnapshot.STATE))
                .findFirst()
                .orElseThrow(() ->
                        new IOException("the repository has no backup of the cluster state; run \"skep backup run\""));
        var _ = BackupRunner.open(restic, newest, cluster.getBackups().getSettings());
        return newest.shortId();
    }

    private static void requireSnapshots(ClusterState state, List<ResticSnapshot> snapshots) throws IOException {
        Set<String> tags = snapshots.stream().map(ResticSnapshot::tag).collect(Collectors.toSet());
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.hasLastBackup() && !tags.contains(ResticSnapshot.volumeTag(volume.getName()))) {
                throw new IOException("volume " + volume.getName() + " was backed up, but the repository has no"
                        + " snapshot of it; check that all nodes reach the same one, and run \"skep backup run\"");
            }
        }
        for (ProjectBackup project : ProjectBackups.all(state)) {
            if (project.getOutcome().hasSucceededAt() && !RecipeSnapshots.isWhole(project.getKey(), snapshots)) {
                throw new IOException("the repository has lost a part of the last backup of project "
                        + ProjectBackups.qualifiedName(state, project) + "; run \"skep backup run\"");
            }
        }
        for (AppBackup app : Lookups.requireCluster(state).getBackups().getAppsList()) {
            if (!AppSnapshots.tags(app).allMatch(tags::contains)) {
                throw new IOException("the repository has lost an image or the files of "
                        + StackUpdates.title(app.getName()) + "; run \"skep backup run\"");
            }
        }
    }
}
