package io.skep.task.data.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.engine.container.TestEngine;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.storage.DataStorages;
import io.skep.wire.BackupRepository;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Restores a local volume with the real restic. */
@Timeout(120)
@Tag("privileged")
final class VolumeRestorerTest {
    @TempDir
    Path root;

    @Test
    void fencedRestoreKeepsTheDataAndRemovesItsDownload() throws Exception {
        BackupRepository repository = BackupRepository.newBuilder()
                .setLocation(root.resolve("repository").toString())
                .setPassword("password")
                .build();
        try (TestEngine engine = new TestEngine();
                Restic restic =
                        new Restic(repository, ResticDirectories.of(root.resolve("data"), root.resolve("run")))) {
            Volume volume = engine.volumes()
                    .create(CreateVolume.newBuilder().setName("db").build());
            Path data = Path.of(volume.getMountpoint());
            Files.writeString(data.resolve("rows"), "backed up");
            restic.init();
            VolumeOperation.Builder operation = VolumeOperation.newBuilder().setId("restore1");
            operation.addVolumesBuilder().setName("db");
            operation
                    .getJobBuilder()
                    .getJobBuilder()
                    .setRestore(true)
                    .setSnapshot(restic.backUp(data, "cluster", "db", Duration.ofMinutes(1))
                            .snapshot());
            Files.writeString(data.resolve("rows"), "current");
            DataStorages storages = new DataStorages(
                    engine::volumes,
                    () -> new VolumeUsers(engine.containers(), engine.volumes()),
                    new TaskVolumes(engine::volumes, engine::containers),
                    new ClaimedPaths(root, List::of));
            SnapshotRestorer restorer = new SnapshotRestorer(() -> storages.of(operation.getVolumes(0)));

            assertThatThrownBy(() -> restorer.run(operation.build(), restic, new LateWriter(volume)))
                    .isInstanceOf(IOException.class)
                    .hasMessage("a task has started to write to the volume meanwhile; try again");

            assertThat(data.resolve("rows")).hasContent("current");
            assertThat(engine.volumes().all()).extracting(Volume::getName).containsExactly("db");
        }
    }

    /** A task that claims the volume right after the leader has confirmed the stop. */
    private record LateWriter(Volume volume) implements VolumeJobWorker.TaskStopper {
        @Override
        public void stop() {}

        @Override
        public void requireStopped() throws IOException {
            new VolumeGeneration("uid", 2).mark(volume);
        }
    }
}
