package io.skep.task.data.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.skep.common.NodeConditions;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.volume.SharedRoot;
import io.skep.engine.volume.VolumePlugins;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Kills a process at each rename with which it replaces data, on every kind of storage, and then tries again. */
@Tag("privileged")
@Tag("full")
@Timeout(600)
final class DataStorageCrashTest {
    private static final List<String> FILES = List.of("a", "b");
    private static final String RENAMES = "rename,renameat,renameat2";

    enum Kind {
        VOLUME,
        REPLICA,
        SHARED_VOLUME,
        HOST_PATH,
        MOUNT_POINT
    }

    @TempDir
    Path directory;

    @ParameterizedTest
    @EnumSource
    void theFormerDataSurvivesACrashAtEachStep(Kind kind) throws Exception {
        int crashes = 0;
        // strace counts each system call apart.
        for (String call : RENAMES.split(",", -1)) {
            for (int step = 1; crashAndRetry(kind, call, step); step++) {
                crashes++;
            }
        }
        assertThat(crashes).isGreaterThanOrEqualTo(2);
    }

    /** Returns false if the replacement has fewer steps. */
    private boolean crashAndRetry(Kind kind, String call, int step) throws Exception {
        Path root = Files.createDirectory(directory.toRealPath().resolve(call + step));
        Path disk =
                Files.createDirectories(root.resolve(kind == Kind.REPLICA ? "volumes/.replicas/r1/.mount" : "disk"));
        assertThat(run("mount", "-t", "tmpfs", "tmpfs", disk.toString())).isZero();
        try {
            write(new Node(root, kind).create(), "old");
            int status = run(
                    "strace",
                    "-f",
                    "-qq",
                    "-o",
                    "/dev/null",
                    "-e",
                    "trace=" + call,
                    "-e",
                    "inject=" + call + ":signal=KILL:when=" + step,
                    ProcessHandle.current().info().command().orElseThrow(),
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+UseSerialGC",
                    "--enable-native-access=ALL-UNNAMED",
                    "--sun-misc-unsafe-memory-access=allow",
                    "-cp",
                    System.getProperty("java.class.path"),
                    Node.class.getName(),
                    root.toString(),
                    kind.name());
            assertThat(status).isIn(0, 137);

            Node node = new Node(root, kind);
            if (status != 0 && List.of(Kind.HOST_PATH, Kind.MOUNT_POINT).contains(kind)) {
                node.paths.swaps().finishInterrupted();
                Path tree = node.storage.tree();
                assertThat(tree.resolve("a")).as("without a retry").hasSameTextualContentAs(tree.resolve("b"));
            }
            if (status != 0) {
                node.replace();
            }
            for (String file : FILES) {
                assertThat(node.storage.tree().resolve(file)).as(call + step).hasContent("new");
                assertThat(node.keptContents(file)).as(call + step).contains("old");
            }
            return status != 0;
        } finally {
            assertThat(run("umount", disk.toString())).isZero();
        }
    }

    private static void write(Path tree, String content) throws IOException {
        for (String file : FILES) {
            Files.writeString(Files.createDirectories(tree).resolve(file), content);
        }
    }

    private static int run(String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        process.getInputStream().transferTo(System.out);
        return process.waitFor();
    }

    /** The storage of a node whose daemon has just started. */
    static final class Node {
        private final Path root;
        private final Kind kind;
        private final Volumes volumes;
        private final DataStorage storage;
        private final ClaimedPaths paths;

        Node(Path root, Kind kind) throws IOException {
            this.root = root;
            this.kind = kind;
            EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
            var _ = loops.shutdownGracefully();
            this.volumes = new Volumes(
                    root.resolve("volumes"),
                    new VolumePlugins(root.resolve("plugins"), List.of(), loops, loops),
                    new SharedRoot(root.resolve("disk"), new NodeConditions(InstantSource.system())),
                    Runnable::run,
                    InstantSource.system(),
                    _ -> {});
            VolumeClaim.Builder claim = VolumeClaim.newBuilder().setName("data");
            switch (kind) {
                case VOLUME ->
                    claim.setKind(VolumeRecord.Kind.PINNED).setUid("uid").setGeneration(1);
                case REPLICA ->
                    claim.setKind(VolumeRecord.Kind.PINNED)
                            .setUid("uid")
                            .setGeneration(1)
                            .setReplicaId("r1");
                case SHARED_VOLUME -> claim.setKind(VolumeRecord.Kind.SHARED);
                case HOST_PATH -> claim.setHostPath(root.resolve("disk/app").toString());
                case MOUNT_POINT -> claim.setHostPath(root.resolve("disk").toString());
            }
            this.paths = new ClaimedPaths(root.resolve("engine"), List::of);
            this.storage = new DataStorages(
                            () -> volumes,
                            () -> fail("no container runs"),
                            new TaskVolumes(() -> volumes, () -> fail("no container runs")),
                            paths)
                    .of(claim.build(), labels());
        }

        public static void main(String[] arguments) throws IOException, InterruptedException {
            new Node(Path.of(arguments[0]), Kind.valueOf(arguments[1])).replace();
            Runtime.getRuntime().halt(0);
        }

        private Map<String, String> labels() {
            return kind == Kind.SHARED_VOLUME ? Map.of(SkepLabel.VOLUME.key(), SharedVolumeTerms.SHARED) : Map.of();
        }

        /** Returns the directory for the first data. */
        Path create() throws IOException {
            if (kind == Kind.HOST_PATH || kind == Kind.MOUNT_POINT) {
                return root.resolve(kind == Kind.HOST_PATH ? "disk/app" : "disk");
            } else if (kind == Kind.REPLICA) {
                volumes.replicas().attach("data", Map.of(), root.resolve("volumes/.replicas/r1/.mount"));
            }
            return Path.of(volumes.create(CreateVolume.newBuilder()
                            .setName("data")
                            .putAllLabels(labels())
                            .build())
                    .getMountpoint());
        }

        void replace() throws IOException, InterruptedException {
            Path staging = storage.stage("restore1");
            Path download = staging.resolve("download");
            AtomicFiles.deleteTree(download);
            write(download.resolve("tree"), "new");
            storage.replace(download.resolve("tree"), () -> {});
            AtomicFiles.deleteTree(staging);
        }

        /** Returns what the old data has under a file's name. An entry that was set aside twice has a number. */
        Set<String> keptContents(String file) throws IOException {
            Set<String> contents = new TreeSet<>();
            for (String kept : storage.kept()) {
                Path tree = Path.of(
                        kept.startsWith("/") ? kept : volumes.require(kept).getMountpoint());
                for (Path entry : PathSwap.entries(tree, name -> name.startsWith(file))) {
                    contents.add(Files.readString(entry));
                }
            }
            return contents;
        }
    }
}
