package io.skep.backup.run;

import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticException;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.BackupOutcome;
import io.skep.wire.Cluster;
import io.skep.wire.VolumeRecord;
import java.io.ByteArrayInputStream;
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
        requireVolumes(state, own);
        ResticSnapshot newest = own.reversed().stream()
                .filter(each -> each.tag().equals(ResticSnapshot.STATE))
                .findFirst()
                .orElseThrow(() ->
                        new IOException("the repository has no backup of the cluster state; run \"skep backup run\""));
        try {
            open(
                    restic.dump(newest.id(), BackupRunner.STATE_FILE, BackupRunner.STATE_FILE_BYTES_MAX),
                    cluster.getBackups().getSettings().getPassword());
        } catch (IOException e) {
            throw new IOException(
                    "the cluster state in snapshot " + newest.shortId() + " does not open: " + e.getMessage(), e);
        }
        return newest.shortId();
    }

    private static void requireVolumes(ClusterState state, List<ResticSnapshot> snapshots) throws IOException {
        Set<String> tags = snapshots.stream().map(ResticSnapshot::tag).collect(Collectors.toSet());
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.hasLastBackup() && !tags.contains(ResticSnapshot.volumeTag(volume.getName()))) {
                throw new IOException("volume " + volume.getName() + " was backed up, but the repository has no"
                        + " snapshot of it; check that all nodes reach the same one, and run \"skep backup run\"");
            }
        }
    }

    private static void open(byte[] file, String password) throws IOException {
        byte[] content =
                new AgeFile(file).decrypt(List.of(new AgePassphrase(password, AgePassphrase.WORK_FACTOR_DEFAULT)));
        if (content == null) {
            throw new IOException("it has an earlier password; run \"skep backup run\"");
        }
        var _ = StateBackup.decode(new ByteArrayInputStream(content));
    }
}
