package io.skep.task.data.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.record.ContainerRecord;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.storage.DataStorages;
import io.skep.wire.BackupRepository;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Restores the sources of bind mounts with the real restic. */
@Timeout(180)
@Tag("privileged")
final class BindRestorerTest {
    private final List<ContainerRecord> running = new ArrayList<>();

    @TempDir
    Path root;

    @Test
    void restoresAFileAndAMountPointAndKeepsTheFormerData() throws Exception {
        BackupRepository repository = BackupRepository.newBuilder()
                .setLocation(root.resolve("repository").toString())
                .setPassword("password")
                .build();
        Path disk = Files.createDirectory(root.resolve("disk"));
        run("mount", "-t", "tmpfs", "tmpfs", disk.toString());
        try (Restic restic = new Restic(repository, ResticDirectories.of(root.resolve("data"), root.resolve("run")))) {
            restic.init();
            Path file = Files.writeString(disk.resolve("acme.json"), "backed up");
            VolumeOperation ofFile = backUp(restic, file);
            VolumeOperation ofDisk = backUp(restic, disk);
            Files.writeString(file, "newer");

            ContainerRecord.Builder other = ContainerRecord.newBuilder().setName("/other");
            other.addMountsBuilder().setType("bind").setSource(file.toString());
            running.add(other.build());
            assertThatThrownBy(() -> restore(restic, ofDisk)).hasMessageContaining("container other uses");
            running.clear();

            restore(restic, ofFile);
            assertThat(contents(disk)).containsExactlyInAnyOrder("acme.json: backed up", "acme.json.replaced: newer");

            Files.writeString(file, "newest");
            restore(restic, ofDisk);
            assertThat(contents(disk))
                    .containsExactlyInAnyOrder(
                            "acme.json: backed up",
                            ".replaced/acme.json: newest",
                            ".replaced/acme.json.replaced: newer");
        } finally {
            run("umount", disk.toString());
        }
    }

    @Test
    void theOldDataInAMountPointIsInNoBackupOrCopy() throws Exception {
        BackupRepository repository = BackupRepository.newBuilder()
                .setLocation(root.resolve("repository").toString())
                .setPassword("password")
                .build();
        Path disk = Files.createDirectory(root.resolve("disk [1]*")).toRealPath();
        run("mount", "-t", "tmpfs", "tmpfs", disk.toString());
        try (Restic restic = new Restic(repository, ResticDirectories.of(root.resolve("data"), root.resolve("run")))) {
            restic.init();
            Files.writeString(disk.resolve("rows"), "backed up");
            VolumeOperation backup = backUp(restic, disk);
            Files.writeString(disk.resolve("rows"), "newer");
            restore(restic, backup);
            assertThat(contents(disk)).contains(".replaced/rows: newer");
            for (String owners :
                    List.of(".replaced-20200101T000000Z", ".skep-copies-mine", "app/.failed-20200101T000000Z")) {
                Path directory = Files.createDirectories(disk.resolve(owners));
                Files.setAttribute(directory, "unix:mode", owners.startsWith("app") ? 0700 : 0755);
                Files.writeString(directory.resolve("note"), "mine");
            }
            String[] expected = {
                "rows: backed up",
                ".replaced/note: mine",
                ".skep-copies-mine/note: mine",
                "app/.failed-20200101T000000Z/note: mine"
            };

            Path inner = Files.createDirectory(disk.resolve("app.replaced-20200101T000000Z"));
            assertThat(OwnDirectories.below(disk)).contains(inner);
            Files.delete(inner);
            String snapshot = restic.backUp(
                            Objects.requireNonNull(disk.getParent()),
                            List.of(PartialTree.of(disk, OwnDirectories.below(disk))),
                            "cluster",
                            "app",
                            Duration.ofMinutes(1))
                    .snapshot();
            assertThat(contents(restic.restore(snapshot, Files.createDirectory(root.resolve("restored")))))
                    .containsExactlyInAnyOrder(expected);

            Path copy = Files.createDirectory(root.resolve("copy"));
            try (TreeMirror mirror = new TreeMirror(new BoundPath(disk).asTree(), copy, InstantSource.system())) {
                var _ = mirror.begin();
                mirror.pass(true, _ -> {});
            }
            assertThat(contents(copy.resolve("data"))).containsExactlyInAnyOrder(expected);
        } finally {
            run("umount", disk.toString());
        }
    }

    @Test
    void aLinkIsFollowedButNotIntoTheSystem() throws IOException {
        Path data = Files.createDirectory(root.resolve("data")).toRealPath();
        Path link = Files.createSymbolicLink(root.resolve("link"), data);
        assertThat(BoundPath.of(link + "/missing").real()).isEqualTo(data.resolve("missing"));
        Path system = Files.createSymbolicLink(root.resolve("system"), Path.of("/etc"));
        assertThatThrownBy(() -> BoundPath.of(system.toString())).hasMessageContaining("system path /etc");
    }

    private static VolumeOperation backUp(Restic restic, Path path) throws IOException, InterruptedException {
        VolumeOperation.Builder operation = VolumeOperation.newBuilder();
        operation.addVolumesBuilder().setName("app.bind").setHostPath(path.toString());
        operation
                .getJobBuilder()
                .getJobBuilder()
                .setSnapshot(restic.backUp(path, "cluster", "app", Duration.ofMinutes(1))
                        .snapshot());
        return operation.build();
    }

    private void restore(Restic restic, VolumeOperation operation) throws IOException, InterruptedException {
        DataStorages storages = new DataStorages(
                () -> fail("a host path needs no volumes"),
                () -> fail("a host path needs no volumes"),
                new TaskVolumes(() -> fail("a host path needs no volumes"), () -> fail("a host path needs no volumes")),
                new ClaimedPaths(root.resolve("engine"), () -> running));
        var _ = new SnapshotRestorer(() -> storages.of(operation.getVolumes(0))).run(operation, restic, new NoTasks());
    }

    private static List<String> contents(Path directory) throws IOException {
        List<String> contents = new ArrayList<>();
        try (Stream<Path> paths = Files.walk(directory)) {
            for (Path file : paths.filter(Files::isRegularFile).toList()) {
                contents.add(directory.relativize(file).toString().replaceAll("replaced-[^/]+", "replaced") + ": "
                        + Files.readString(file));
            }
        }
        return contents;
    }

    private static void run(String... command) throws IOException, InterruptedException {
        assertThat(new ProcessBuilder(command).start().waitFor()).isZero();
    }

    private static final class NoTasks implements VolumeJobWorker.TaskStopper {
        @Override
        public void stop() {}

        @Override
        public void requireStopped() {}
    }
}
