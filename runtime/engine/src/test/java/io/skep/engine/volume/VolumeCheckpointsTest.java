package io.skep.engine.volume;

import static io.skep.engine.copy.TestTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.channel.DefaultEventLoop;
import io.netty.channel.EventLoopGroup;
import io.skep.common.NodeConditions;
import io.skep.engine.copy.TestTrees;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores checkpoints after crashes and on a full disk. Each use of {@link #restart} reads the disk again. */
@Tag("privileged")
@Timeout(300)
final class VolumeCheckpointsTest {
    @TempDir
    Path directory;

    private final EventLoopGroup loops = new DefaultEventLoop();

    @AfterEach
    void stopLoops() {
        var _ = loops.shutdownGracefully();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void restoresOnceAfterACrashAtAnyStep(int steps) throws Exception {
        Volume volume = failedUpdate();
        if (steps > 0) {
            restart()
                    .create(CreateVolume.newBuilder()
                            .setName("db.failed")
                            .setDriver("local")
                            .build());
        }
        if (steps > 1) {
            shell(directory, "mv -T volumes/db/_data volumes/db.failed/_data");
            restart().checkpoints().discard(volume, _ -> true);
        }
        assertThat(restart().checkpoints().restore(volume, "one", ".failed")).isTrue();
        shell(directory, "sed -i s/$/+later/ volumes/db/_data/file");
        assertThat(restart().checkpoints().restore(volume, "one", ".failed")).isTrue();
        assertThat(restart().checkpoints().restore(volume, "one", ".replaced")).isFalse();
        assertThat(contents()).containsExactly("db: old+later", "db.failed: new");
    }

    @Test
    void keepsTheDataOfAnEarlierFailure() throws Exception {
        Volume volume = failedUpdate();
        shell(directory, "mkdir -p volumes/db.failed/_data; printf earlier > volumes/db.failed/_data/file");
        restart().checkpoints().restore(volume, "one", ".failed");
        assertThat(contents()).containsExactly("db: old", "db.failed: earlier", "db.failed-2: new");
    }

    @ParameterizedTest
    @ValueSource(strings = {"ext4", "xfs"})
    void restoresOnADiskThatTheNewVersionHasFilled(String type) throws Exception {
        try (var _ = TestTrees.mount(type, directory)) {
            Volume volume = failedUpdate();
            shell(Path.of(volume.getMountpoint()), """
                    for size in 32M 2M 128K 8K 1K; do while fallocate -l $size $((++n)); do :; done; done
                    seq -f d%g 5000 | xargs mkdir || true
                    """);
            restart().checkpoints().restore(volume, "one", ".failed");
            assertThat(contents()).containsExactly("db: old", "db.failed: new");
        }
    }

    @Test
    void discardsTheChosenCheckpointsAndPartlyDeletedOnes() throws Exception {
        Volume volume = failedUpdate();
        shell(directory, "mkdir -p volumes/db/checkpoints/{two,.deleted-1}/_data");
        restart().checkpoints().discard(volume, "two"::equals);
        assertThat(shell(directory, "ls -A volumes/db/checkpoints")).isEqualTo("one\n");
        assertThatThrownBy(() -> restart().checkpoints().exists(volume, "..")).hasMessageContaining("invalid");
    }

    @Test
    void discardsFailedDataUnlessItHasBeenPinned() throws Exception {
        String suffix = ".failed-20260301T030000Z";
        Volume volume = failedUpdate();
        restart().checkpoints().restore(volume, "one", suffix);
        VolumeGeneration.markUnclaimed(restart().require("db" + suffix));
        restart().checkpoints().discardReplaced("db", suffix);
        restart().checkpoints().discardReplaced("db", "");
        assertThat(contents()).containsExactly("db: old", "db" + suffix + ": new");

        shell(directory, "rm volumes/db.failed-*/generation");
        restart().checkpoints().discardReplaced("db", suffix);
        assertThat(contents()).containsExactly("db: old");
    }

    @Test
    void recognizesWhatARollbackOrAnImportSetsAside() throws Exception {
        Volume volume = failedUpdate();
        Volumes volumes = restart();
        volumes.checkpoints().restore(volume, "one", ".failed-20260301T030000Z");
        for (String name : List.of("db", "db", "db.replaced-by-hand")) {
            Path staged =
                    Files.createDirectory(volumes.staging().openImport(name).resolve("tree"));
            Files.writeString(staged.resolve("file"), "imported");
            var _ = volumes.staging().replace(staged, name);
        }

        assertThat(restart().all()).filteredOn(Volumes::isOldData).hasSize(3);
        assertThat(restart().all())
                .filteredOn(each -> !Volumes.isOldData(each))
                .allMatch(VolumeGeneration::isMarked)
                .extracting(Volume::getName)
                .containsExactly("db", "db.replaced-by-hand");
    }

    private Volume failedUpdate() throws IOException {
        Volumes volumes = restart();
        Volume volume = volumes.create(
                CreateVolume.newBuilder().setName("db").setDriver("local").build());
        Path staged = Files.createDirectory(
                volumes.staging().open("copy", Set.of("db")).resolve("db"));
        Files.writeString(staged.resolve("file"), "old");
        volumes.checkpoints().add(volume, "one", staged);
        Files.writeString(Path.of(volume.getMountpoint(), "file"), "new");
        return volume;
    }

    private List<String> contents() throws IOException {
        List<String> contents = new ArrayList<>();
        for (Volume volume : restart().all()) {
            contents.add(volume.getName() + ": " + Files.readString(Path.of(volume.getMountpoint(), "file")));
        }
        return contents;
    }

    private Volumes restart() throws IOException {
        return new Volumes(
                directory.resolve("volumes"),
                new VolumePlugins(directory.resolve("plugins"), List.of(), loops, loops),
                new SharedRoot(null, new NodeConditions(InstantSource.system())),
                Runnable::run,
                InstantSource.system(),
                _ -> {});
    }
}
