package io.skep.task.data.periodic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerTransport;
import io.skep.engine.container.TestEngine;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.CopyRefresher;
import io.skep.engine.copy.TreeFingerprint;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeHandover;
import io.skep.engine.volume.Volumes;
import io.skep.linux.LinuxFiles;
import io.skep.task.data.backup.EngineVolumeJobs;
import io.skep.task.data.lease.LeaseGuard;
import io.skep.task.data.lease.LeasedWriters;
import io.skep.task.data.lease.SourceLeases;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.CopyLocation;
import io.skep.wire.KeptFiles;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicReport;
import io.skep.wire.SourceRecords.SentData;
import io.skep.wire.StandbyRecord;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Receives and installs the copy of a volume, a directory and a file. The node's second disk is a tmpfs. */
@Timeout(120)
@Tag("privileged")
final class CopyInstallerTest implements VolumeOperator.Context {
    private static final Duration HISTORY = Duration.ofDays(30);

    private final Instant start = Instant.now().minus(HISTORY);
    private final TestEngine engine = new TestEngine();
    private final Path dataRoot = engine.fixture.directory;
    private final ClaimedPaths paths = new ClaimedPaths(dataRoot, List::of);
    private final StandbyPlaces places = new StandbyPlaces(dataRoot, paths);
    private final SourceLeases leases = new SourceLeases(
            dataRoot.resolve("leases"),
            new LeasedWriters(
                    engine::containers,
                    new EngineVolumeJobs(engine::containers, engine::execs, dataRoot, dataRoot).pauses(),
                    engine.fences.freezer(dataRoot),
                    dataRoot));
    private final FormerData former = new FormerData(engine::volumes, this::users, paths, leases);
    private final VolumeOperation.Builder operation =
            VolumeOperation.newBuilder().setId("operation");
    private final CopyLocation.Builder location =
            operation.getPeriodicBuilder().getLocationBuilder().setId("first");
    private final SortedMap<String, Path> sources = new TreeMap<>();
    private final List<Path> mounts = new ArrayList<>();
    private final Path root;
    private final Path photos;
    private final Path settings;
    private List<KeptFiles> emptied = List.of();
    private long sentBytes;
    private boolean current = true;

    CopyInstallerTest(@TempDir Path root) throws Exception {
        this.root = root;
        this.photos = root.resolve("app/photos");
        this.settings = root.resolve("app/settings");
        write("source/db/rows", "copied");
        write("source/photos/beach", "copied");
        write("source/settings", "copied");
        operation.addVolumesBuilder().setName("db").setUid("uid").setGeneration(3);
        operation.addVolumesBuilder().setName("photos").setHostPath(photos.toString());
        operation.addVolumesBuilder().setName("settings").setHostPath(settings.toString());
        operation
                .getVolumesList()
                .forEach(claim -> sources.put(ClaimedPaths.source(claim), root.resolve("source/" + claim.getName())));
    }

    @AfterEach
    void close() throws IOException {
        for (Path mount : mounts) {
            LinuxFiles.unmount(mount, LinuxFiles.MNT_DETACH);
        }
        engine.close();
    }

    enum Layout {
        ONE_DISK,
        CHOSEN_DISK,
        MOUNT_POINT,
        MOUNTED_LATER
    }

    @ParameterizedTest
    @EnumSource
    void installsRepeatablyAndKeepsWhatWasThere(Layout layout) throws Exception {
        if (layout == Layout.CHOSEN_DISK) {
            location.setDirectory(mount("disk").toString());
        } else if (layout == Layout.MOUNT_POINT) {
            mount("app/photos");
        }
        pass();
        if (layout == Layout.MOUNTED_LATER) {
            mount("app");
        }
        write("app/photos/own", "own");
        engine.volumes().create(CreateVolume.newBuilder().setName("db").build());
        Files.writeString(data("db").resolve("own"), "own");

        install();
        // As after a crash just before each step was recorded.
        for (Map.Entry<String, StandbyRecord.Root> each :
                stored().record().getRootsMap().entrySet()) {
            stored().put(each.getKey(), each.getValue().toBuilder().clearInstalled());
        }
        Map<String, String> kept = install();
        stored().delete();

        assertThat(List.of(data("db").resolve("rows"), photos.resolve("beach"), settings))
                .allSatisfy(file -> assertThat(file).hasContent("copied"));
        assertThat(List.of(data("db").resolve("own"), photos.resolve("own"))).noneMatch(Files::exists);
        assertThat(Path.of(kept.getOrDefault("photos", ""), "own")).hasContent("own");
        assertThat(data(kept.getOrDefault("db", "")).resolve("own")).hasContent("own");
        assertThat(VolumeGeneration.all(dataRoot.resolve("volumes")))
                .containsEntry("db", new VolumeGeneration("uid", 3));
        assertThat(List.of(data("db"), photos.toRealPath()))
                .allMatch(path -> path.startsWith(root.resolve("disk")) == (layout == Layout.CHOSEN_DISK));
    }

    @Test
    void aVolumeOnTheChosenDiskCanBeRolledBackRenamedReplacedAndRemoved() throws Exception {
        Path disk = mount("disk");
        location.setDirectory(disk.toString());
        pass();
        install();
        Volumes volumes = engine.volumes();
        Path staged = Files.createDirectory(
                ReplicaData.openStaging(volumes.require("db")).resolve("db"));
        Files.writeString(staged.resolve("rows"), "checkpoint");
        volumes.checkpoints().add(volumes.require("db"), "update", staged);

        assertThat(volumes.checkpoints().restore(volumes.require("db"), "update", ".failed"))
                .isTrue();
        assertThat(data("db.failed").resolve("rows")).hasContent("copied");

        new VolumeHandover(
                        volumes,
                        "db",
                        CreateVolume.newBuilder().setName("renamed").build(),
                        new VolumeGeneration("next", 1))
                .run("unused");
        Path imported =
                Files.createDirectory(volumes.staging().openImport("renamed").resolve("tree"));
        Files.writeString(imported.resolve("rows"), "imported");
        String kept = volumes.staging().replace(imported, "renamed");

        assertThat(data("renamed").resolve("rows")).hasContent("imported");
        assertThat(data(kept).resolve("rows")).startsWith(disk).hasContent("checkpoint");
        volumes.all().forEach(volume -> volumes.remove(volume.getName(), false));
        assertThat(PathSwap.entries(disk.resolve(ExternalData.DIRECTORY), _ -> true))
                .containsExactly(photos.toRealPath().getParent());
    }

    @Test
    void anUnmountedDiskOrADamagedCopyChangesNothing() throws Exception {
        Path disk = mount("disk");
        location.setDirectory(disk.toString());
        pass();
        Path copy = Path.of(stored().record().getRootsOrThrow(photos.toString()).getDirectory());
        assertThat(copy.resolve("README")).content().contains("periodic copy of " + photos);

        Files.delete(copy.resolve("data/beach"));
        assertThatThrownBy(this::install).hasMessageContaining("beach");
        LinuxFiles.unmount(disk, 0);
        assertThatThrownBy(this::install).hasMessageContaining(disk + ", which is not mounted");
        assertThatThrownBy(this::pass).hasMessageContaining(disk + ", which is not mounted");

        assertThat(disk).isEmptyDirectory();
        assertThat(photos).doesNotExist();
        assertThat(engine.volumes().all()).isEmpty();
    }

    @Test
    void aCopyWithAnotherOwnerIsInstalledAndTheFileIsNamed() throws Exception {
        pass();
        Files.setAttribute(copyOfPhotos().resolve("beach"), "unix:uid", 1234);

        install();

        assertThat(photos.resolve("beach")).hasContent("copied");
        assertThat(stored().record().getCopyChanges()).contains("data/beach", "another owner");
    }

    @Test
    void aCopyThatWasEditedNeedsTheOwnersCommandAndAnEmptiedOneIsRefused() throws Exception {
        write("source/photos/trip", "copied");
        pass();
        Files.setAttribute(copyOfPhotos().resolve("beach"), "unix:uid", 1234);
        assertThat(stored().open().verify()).isPresent();
        Files.writeString(copyOfPhotos().resolve("trip"), "edited");
        assertThatThrownBy(this::install).hasMessageContaining("data/trip");

        operation.getPeriodicBuilder().setAcceptChanges(true);
        Files.delete(copyOfPhotos().resolve("beach"));
        Files.delete(copyOfPhotos().resolve("trip"));
        assertThatThrownBy(this::install).hasMessageContaining("data/beach");

        pass();
        Files.writeString(copyOfPhotos().resolve("trip"), "edited");
        install();
        assertThat(photos.resolve("trip")).hasContent("edited");
        assertThat(stored().record().getCopyChanges()).contains("data/trip");
    }

    private Path copyOfPhotos() throws IOException {
        return Path.of(stored().record().getRootsOrThrow(photos.toString()).getDirectory(), "data");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLibraryAtHomeIsNotSentAgainAndKeepsItsNewerFiles(boolean mountPoint) throws Exception {
        if (mountPoint) {
            mount("app/photos");
        }
        write("app/photos/beach", "edited");
        write("app/photos/trip/new", "newer");
        byte[] block = new byte[1 << 20];
        new Random(1).nextBytes(block);
        for (Path film : List.of(photos.resolve("film"), root.resolve("source/photos/film"))) {
            try (OutputStream out = Files.newOutputStream(film)) {
                for (int i = 0; i < 256; i++) {
                    out.write(block);
                }
            }
        }
        location.setHome(true);

        current = false;
        assertThatThrownBy(this::pass).hasMessage("the pass was cancelled");
        stored().delete();
        assertThat(photos.resolve("beach")).hasContent("edited");
        current = true;
        Path kept = Path.of(pass().getOrDefault("photos", ""));
        install();
        stored().delete();

        assertThat(sentBytes).isLessThan(block.length);
        assertThat(kept.resolve("beach")).hasContent("edited");
        assertThat(kept.resolve("trip/new")).hasContent("newer");
        assertThat(kept.resolve("film")).doesNotExist();
        assertThat(photos.resolve("beach")).hasContent("copied");
        assertThat(photos.resolve("film")).hasSize(256L << 20);
    }

    @ParameterizedTest
    @CsvSource({
        "nothing, true",
        "a later write, false",
        "an older copy, false",
        "another copy, false",
        "a changed copy, false"
    })
    void deletesOldDataOnlyIfTheCopyThatTookOverHadAllOfIt(String difference, boolean deleted) throws Exception {
        Files.writeString(Files.createDirectories(photos).resolve("beach"), "before the failover");
        VolumeClaim claim = operation.getVolumesList().stream()
                .filter(each -> each.getName().equals("photos"))
                .findFirst()
                .orElseThrow();
        try (leases) {
            var _ = leases.beforePass(operation.getPeriodic(), List.of(claim));
            leases.setSentData(
                    "photos",
                    SentData.newBuilder()
                            .setFingerprint(new TreeFingerprint().of(photos).orElseThrow())
                            .setCopyId("away")
                            .setPass(7)
                            .build());
            PeriodicOrder.Builder keep = PeriodicOrder.newBuilder()
                    .setPass(difference.equals("an older copy") ? 6 : 7)
                    .setCopyChanged(difference.equals("a changed copy"));
            keep.getLocationBuilder().setId(difference.equals("another copy") ? "elsewhere" : "away");
            former.supersede(claim, keep.build());
            pass();
            if (difference.equals("a later write")) {
                Files.writeString(photos.resolve("scan"), "only here");
            }

            assertThat(install().containsKey("photos")).isNotEqualTo(deleted);
        }
        assertThat(PathSwap.setAside(new BoundPath(photos))).hasSize(deleted ? 0 : 1);
        assertThat(photos.resolve("beach")).hasContent("copied");
    }

    @Test
    void installedDataBecomesTheCopyAgainAfterAMove() throws Exception {
        Path disk = mount("disk");
        location.setDirectory(disk.toString());
        pass();
        install();
        stored().delete();
        location.setId("second");
        operation.getPeriodicBuilder().addAllReplace(List.of("db", "photos", "settings"));
        write("source/db/rows", "later");

        assertThat(pass()).isEqualTo(Map.of("db", "", "photos", ""));

        assertThat(disk.resolve(ExternalData.DIRECTORY)).isEmptyDirectory();
        install();
        assertThat(data("db").resolve("rows")).hasContent("later");
        assertThat(photos.resolve("beach")).hasContent("copied");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "app", "app/photos", "chosen"})
    void theFilesOfEmptiedDataOutliveTheCopy(String disk) throws Exception {
        if (disk.equals("chosen")) {
            location.setDirectory(mount(disk).toString());
        } else if (!disk.isEmpty()) {
            mount(disk);
        }
        passAt(Duration.ZERO);
        Files.delete(root.resolve("source/db/rows"));
        Files.delete(root.resolve("source/photos/beach"));
        write("source/settings", "");

        passAt(Duration.ofMinutes(15));
        install();
        stored().delete();

        assertThat(data("db")).isEmptyDirectory();
        assertThat(emptied).extracting(KeptFiles::getVolume).containsExactlyInAnyOrder("db", "photos", "settings");
        assertThat(emptied).noneMatch(KeptFiles::getLasting);
        assertThat(oldData()).containsExactlyInAnyOrder("rows=copied", "beach=copied", "settings=copied");
    }

    @Test
    void anInboxLeavesLittleAndPushesNoWipeOut() throws Exception {
        passAt(Duration.ZERO);
        Files.delete(root.resolve("source/photos/beach"));
        passAt(Duration.ofDays(2));

        for (int i = 1; i <= 6; i++) {
            write("source/photos/scan" + i, i == 2 ? "large".repeat(5000) : "small");
            passAt(Duration.ofDays(4).plusHours(i));
            Files.delete(root.resolve("source/photos/scan" + i));
            passAt(Duration.ofDays(4).plusHours(i).plusMinutes(15));
        }

        assertThat(emptied).singleElement().matches(KeptFiles::getLasting);
        assertThat(oldData()).containsExactlyInAnyOrder("beach=copied", "scan2=largel", "scan5=small", "scan6=small");
        passAt(Duration.ofDays(9));
        assertThat(emptied).isEmpty();
        assertThat(oldData()).containsExactlyInAnyOrder("scan2=largel", "scan5=small", "scan6=small");
        passAt(Duration.ofDays(12));
        assertThat(oldData()).isEmpty();
    }

    @Test
    void aLeadersClockAloneDeletesNoOldData() throws Exception {
        passAt(HISTORY);
        Files.delete(root.resolve("source/photos/beach"));
        passAt(HISTORY);

        passAt(HISTORY.plusDays(365));

        assertThat(oldData()).containsExactly("beach=copied");
    }

    /** Runs a pass that the leader has ordered some time after the start of the history. */
    private void passAt(Duration offset) throws Exception {
        operation
                .getPeriodicBuilder()
                .getAsOfBuilder()
                .setSeconds(start.plus(offset).getEpochSecond());
        pass();
    }

    /** Returns the names and first bytes of the files in all volumes with old data. */
    private List<String> oldData() throws IOException {
        List<String> found = new ArrayList<>();
        for (Path volume : PathSwap.entries(dataRoot.resolve("volumes"), name -> name.contains(".replaced-"))) {
            for (Path file : PathSwap.entries(data(String.valueOf(volume.getFileName())), _ -> true)) {
                String content = Files.readString(file);
                found.add(file.getFileName() + "=" + content.substring(0, Math.min(content.length(), 6)));
            }
        }
        return found;
    }

    private Map<String, String> pass() throws Exception {
        Pipe there = Pipe.open();
        Pipe back = Pipe.open();
        PeriodicReport.Builder report = PeriodicReport.newBuilder();
        try (ExecutorService thread = Executors.newSingleThreadExecutor();
                InputStream in = Channels.newInputStream(there.source());
                OutputStream out = Channels.newOutputStream(back.sink())) {
            Future<CopyRefresher.Outcome> sent = thread.submit(() -> {
                try (InputStream responses = Channels.newInputStream(back.source());
                        OutputStream data = Channels.newOutputStream(there.sink())) {
                    return new CopyRefresher(root.resolve("manifests"), InstantSource.system())
                            .pass(
                                    sources,
                                    Set.of(),
                                    Set.of(),
                                    ByteString.EMPTY,
                                    () -> () -> {},
                                    _ -> {},
                                    responses,
                                    data);
                }
            });
            new PeriodicTarget(
                            operation.build(),
                            this,
                            places,
                            former,
                            new EmptiedData(engine::volumes, dataRoot.resolve("volumes")),
                            new LeaseGuard(root.resolve("guard"), Duration.ZERO),
                            new ProjectSet(operation.build(), () -> {
                                throw new AssertionError("the order has no project");
                            }))
                    .receive(stored(), report, in, out);
            sentBytes = sent.get().sentBytes();
            emptied = report.getEmptiedFilesList();
        }
        return kept(report);
    }

    private Map<String, String> install() throws Exception {
        PeriodicReport.Builder report = PeriodicReport.newBuilder();
        new CopyInstaller(
                        operation.build(),
                        engine::volumes,
                        this::users,
                        dataRoot.resolve("volumes"),
                        paths,
                        places,
                        former)
                .run(stored(), report);
        return kept(report);
    }

    private static Map<String, String> kept(PeriodicReport.Builder report) {
        return report.getKeptList().stream().collect(Collectors.toMap(KeptFiles::getVolume, KeptFiles::getLocation));
    }

    private StoredCopy stored() throws IOException {
        return new StoredCopy(dataRoot.resolve("copies"), location.getId());
    }

    private VolumeUsers users() {
        return new VolumeUsers(engine.containers(), engine.volumes());
    }

    private Path data(String volume) {
        return Path.of(engine.volumes().require(volume).getMountpoint());
    }

    private Path mount(String name) throws IOException {
        Path path = Files.createDirectories(root.resolve(name));
        HostMounts.mount("disk", path, "tmpfs", List.of());
        mounts.add(path);
        return path;
    }

    private void write(String name, String content) throws IOException {
        PathSwap.createParents(root.resolve(name));
        Files.writeString(root.resolve(name), content);
    }

    @Override
    public CompletableFuture<Boolean> report(VolumeReport report) {
        return CompletableFuture.completedFuture(current);
    }

    @Override
    public ManagerTransport.Connection connect(String managerId) throws IOException {
        throw new IOException("no manager");
    }
}
