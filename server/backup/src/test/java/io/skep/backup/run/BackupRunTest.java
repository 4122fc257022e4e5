package io.skep.backup.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupRunner.Result;
import io.skep.backup.state.BackupFixtures;
import io.skep.common.Times;
import io.skep.control.model.Lookups;
import io.skep.linux.AtomicFiles;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupRepository;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.io.ByteArrayInputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The services db and web have dump commands, which hang until a test ends their jobs. */
@Timeout(300)
final class BackupRunTest {
    private static final List<String> VOLUMES = List.of("db-1", "db-2", "web-1");

    @TempDir
    Path root;

    private FakeBackupCluster cluster;

    @BeforeEach
    void deploy() throws Exception {
        cluster = new FakeBackupCluster(BackupFixtures.STATE);
        for (String name : List.of("db", "web")) {
            Service.Builder service = Service.newBuilder().setId(name);
            service.getSpecBuilder()
                    .getAnnotationsBuilder()
                    .setName("dumped-" + name)
                    .putLabels("io.skep.backup.command", "dump");
            for (String volume : VOLUMES) {
                if (volume.startsWith(name)) {
                    service.getSpecBuilder()
                            .getTaskBuilder()
                            .getContainerBuilder()
                            .addMounts(Mount.newBuilder()
                                    .setType(Mount.Type.VOLUME)
                                    .setSource(volume));
                    cluster.change(transaction -> transaction.put(
                            Kind.VOLUME,
                            VolumeRecord.newBuilder().setName(volume).build()));
                }
            }
            cluster.change(transaction -> transaction.put(Kind.SERVICE, service.build()));
        }
        use(BackupRepository.newBuilder()
                .setLocation(root + "/repository")
                .setPassword("password")
                .build());
    }

    private void use(BackupRepository repository) {
        cluster.changeCluster(each -> each.getBackupsBuilder()
                .getSettingsBuilder()
                .setPassword("password")
                .setRepository(repository));
    }

    private BackupRun newRun() {
        return new BackupRun(cluster, ResticDirectories.of(root, root.resolve("exec")), Duration.ZERO);
    }

    private FutureTask<List<Result>> start(List<String> kinds) {
        BackupRun run = newRun();
        FutureTask<List<Result>> results = new FutureTask<>(() -> run.run(VOLUMES, kinds));
        Thread.ofPlatform().daemon().start(results);
        return results;
    }

    private void expect(String... events) throws InterruptedException {
        for (String event : events) {
            assertThat(cluster.events.take()).isEqualTo(event);
        }
    }

    private void succeed(String volume) {
        cluster.changeJob(volume, job -> job.setPhase(VolumeJob.Phase.SUCCEEDED));
    }

    @Test
    void aHangingDumpHoldsUpOnlyItsOwnAppAndTheRetention() throws Exception {
        FutureTask<List<Result>> results = start(List.of("state", "retention"));
        expect("db-1", "db-2", "web-1", "state");
        succeed("web-1");
        succeed("db-1");
        succeed("db-2");
        // A restore of the app takes the volumes' snapshots from before the state's.
        expect("state", "retention");
        assertThat(results.get()).hasSize(6);
    }

    @Test
    void aScheduledRunStopsWaitingAtItsLimit() throws Exception {
        BackupRun run = newRun();
        assertThat(run.run(VOLUMES, List.of(), Duration.ofMillis(1))).isEmpty();
        assertThat(run.isUnfinished()).isTrue();
    }

    @Test
    void aCancelledRunStartsNothingMore() throws Exception {
        FutureTask<List<Result>> results = start(List.of("retention"));
        expect("db-1", "db-2", "web-1");
        cluster.changeCluster(each -> each.getBackupsBuilder().setCancellations(1));
        assertThat(results.get()).containsExactly(new Result("run", "", "it was cancelled"));
        assertThat(cluster.events).isEmpty();
    }

    @Test
    @Tag("slow")
    void theSavedStateHasTheResultsOfItsOwnRun() throws Exception {
        ResticDirectories directories = ResticDirectories.of(root, root.resolve("exec"));
        use(new RepositorySetup(directories)
                .prepare(BackupRunner.settings(cluster.read()).getRepository(), BackupRepository.getDefaultInstance())
                .forNodes());
        cluster.changeCluster(each -> each.getBackupsBuilder()
                .putSteps("state", BackupOutcome.newBuilder().setError("full").build()));
        ClusterState atStart = cluster.read();
        BackupOutcome succeeded = BackupOutcome.newBuilder()
                .setSucceededAt(Times.of(Instant.ofEpochSecond(7)))
                .build();
        cluster.changeCluster(each -> each.getBackupsBuilder().putSteps("registry", succeeded));

        Result result = new BackupRunner(cluster, directories).runHere("state", atStart);

        try (Restic restic = new Restic(BackupRunner.settings(atStart).getRepository(), directories)) {
            byte[] file = restic.dump(result.snapshot(), BackupRunner.STATE_FILE, BackupRunner.STATE_FILE_BYTES_MAX);
            byte[] content = new AgeFile(file)
                    .decrypt(List.of(new AgePassphrase("password", AgePassphrase.WORK_FACTOR_DEFAULT)));
            StateBackup saved = StateBackup.decode(new ByteArrayInputStream(Objects.requireNonNull(content)));
            assertThat(saved.cluster().getBackups().getStepsMap())
                    .containsEntry("registry", succeeded)
                    .containsEntry(
                            "state",
                            BackupOutcome.newBuilder()
                                    .setSucceededAt(Times.of(saved.createdAt()))
                                    .build());
        }
    }

    @Test
    @Tag("slow")
    void aRestoreWarnsOfASnapshotThatResticOmits() throws Exception {
        ResticDirectories directories = ResticDirectories.of(root, root.resolve("exec"));
        BackupRepository repository = new RepositorySetup(directories)
                .prepare(BackupRunner.settings(cluster.read()).getRepository(), BackupRepository.getDefaultInstance())
                .forNodes();
        use(repository);
        String clusterId = Lookups.requireCluster(cluster.read()).getId();
        String older;
        String newer;
        try (Restic restic = new Restic(repository, directories)) {
            older = restic.backUp("f", new byte[1], clusterId, "volume=db-1").snapshot();
            newer = restic.backUp("f", new byte[2], clusterId, "volume=db-1").snapshot();
        }
        try (DirectoryStream<Path> files =
                Files.newDirectoryStream(Path.of(repository.getLocation(), "snapshots"), newer + "*")) {
            Path file = files.iterator().next();
            Files.delete(file);
            Files.write(file, new byte[200]);
        }
        AtomicFiles.deleteTree(directories.cache());

        BackupRunner runner = new BackupRunner(cluster, directories);
        ResticSnapshot found = runner.find("volume=db-1", "", null);

        assertThat(found.shortId()).isEqualTo(older);
        assertThat(runner.restoreWarnings(cluster.read(), "db-1", found, Node.getDefaultInstance()))
                .anyMatch(warning -> warning.contains("unreadable snapshots (" + newer + ")"));
    }

    private String check() throws InterruptedException {
        return newRun().run(List.of(), List.of("check")).getFirst().error();
    }

    @Test
    @Tag("slow")
    void theCheckOpensTheStateAndFindsADamagedPackInItsPart() throws Exception {
        use(new RepositorySetup(ResticDirectories.of(root, root.resolve("exec")))
                .prepare(BackupRunner.settings(cluster.read()).getRepository(), BackupRepository.getDefaultInstance())
                .forNodes());
        assertThat(newRun().run(List.of(), List.of("state", "check")))
                .extracting(Result::error)
                .containsExactly("", "");

        Path pack;
        try (Stream<Path> files = Files.walk(root.resolve("repository/data"))) {
            pack = files.filter(Files::isRegularFile)
                    .max(Comparator.comparingLong(file -> file.toFile().length()))
                    .orElseThrow();
        }
        byte[] bytes = Files.readAllBytes(pack);
        bytes[20] ^= 1;
        Files.delete(pack);
        Files.write(pack, bytes);
        // restic assigns a pack to a part by the first byte of its ID.
        int earlierChecks = Integer.parseInt(pack.getFileName().toString().substring(0, 2), 16);
        cluster.changeCluster(each -> each.getBackupsBuilder()
                .putSteps(
                        "check",
                        BackupOutcome.newBuilder().setSuccesses(earlierChecks).build()));

        assertThat(check()).contains("repository contains errors");
    }
}
