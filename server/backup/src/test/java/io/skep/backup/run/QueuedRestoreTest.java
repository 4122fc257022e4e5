package io.skep.backup.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.backup.state.BackupFixtures;
import io.skep.store.Kind;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class QueuedRestoreTest {
    private final FakeBackupCluster cluster = new FakeBackupCluster(BackupFixtures.STATE);

    @Test
    void theNodeIsChosenAfterTheMoveThatItWaitedFor(@TempDir Path root) throws InterruptedException {
        putVolume("a", VolumeMove.Phase.STOPPING);
        cluster.onQueued = () -> putVolume("b", VolumeMove.Phase.COMPLETED);

        BackupRunner.Restored restored = new BackupRunner(cluster, ResticDirectories.of(root, root.resolve("exec")))
                .restoreVolume(
                        "data",
                        state -> Objects.requireNonNull(state.volumes().get("data"))
                                .getNodeId(),
                        new ResticSnapshot(
                                "0123abcd", Instant.EPOCH, "c", "volume=data", "u/1", 1, 0, SnapshotFacts.UNKNOWN, ""));

        assertThat(restored.job().getNodeId()).isEqualTo("b");
    }

    private void putVolume(String nodeId, VolumeMove.Phase phase) {
        VolumeRecord.Builder volume = VolumeRecord.newBuilder().setName("data").setNodeId(nodeId);
        volume.getMoveBuilder()
                .setId("move")
                .setPhase(phase)
                .addVolumesBuilder()
                .setName("data");
        cluster.change(transaction -> transaction.put(Kind.VOLUME, volume.build()));
    }
}
