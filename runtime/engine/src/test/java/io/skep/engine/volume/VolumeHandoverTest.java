package io.skep.engine.volume;

import static io.skep.engine.copy.TestTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.channel.DefaultEventLoop;
import io.netty.channel.EventLoopGroup;
import io.skep.common.NodeConditions;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Hands the data of volume old over to volume new. Each use of {@link #restart} reads the disk again. */
final class VolumeHandoverTest {
    private static final List<String> STEPS = List.of(
            "mv -T volumes/new/_data volumes/kept/_data",
            "echo uid 2 >volumes/new/generation",
            "mv -T volumes/old/_data volumes/new/_data");

    @TempDir
    Path directory;

    private final EventLoopGroup loops = new DefaultEventLoop();

    @AfterEach
    void stopLoops() {
        var _ = loops.shutdownGracefully();
    }

    @ParameterizedTest
    @ValueSource(ints = {-1, 0, 1, 2, 3})
    void completesAfterACrashAtAnyStep(int steps) throws Exception {
        Files.writeString(create("old").resolve("file"), "rows");
        Files.writeString(create("new").resolve("file"), "initialized");
        if (steps >= 0) {
            var _ = create("kept");
            for (String step : STEPS.subList(0, steps)) {
                shell(directory, step);
            }
        }
        assertThat(handover().isDone()).isEqualTo(steps == STEPS.size());
        if (steps < STEPS.size()) {
            handover().run("kept");
        }

        assertThat(handover().isDone()).isTrue();
        assertThat(contents()).containsExactly("kept: initialized", "new: rows");
    }

    @Test
    void keepsNothingOfAnEmptyVolume() throws Exception {
        Files.writeString(create("old").resolve("file"), "rows");
        var _ = create("new");
        handover().run("kept");

        assertThat(contents()).containsExactly("new: rows");
    }

    @Test
    void changesNothingWithoutTheSource() throws Exception {
        Files.writeString(create("new").resolve("file"), "initialized");

        assertThat(handover().isDone()).isFalse();
        assertThatThrownBy(() -> handover().run("kept")).hasMessage("volume old is missing");
        assertThat(contents()).containsExactly("new: initialized");
    }

    private VolumeHandover handover() throws IOException {
        return new VolumeHandover(
                restart(), "old", CreateVolume.newBuilder().setName("new").build(), new VolumeGeneration("uid", 2));
    }

    private Path create(String name) throws IOException {
        return Path.of(restart()
                .create(CreateVolume.newBuilder()
                        .setName(name)
                        .setDriver("local")
                        .build())
                .getMountpoint());
    }

    private List<String> contents() throws IOException {
        List<String> contents = new ArrayList<>();
        for (Volume volume : restart().all()) {
            if (!VolumeGeneration.hasLostData(volume)) {
                contents.add(volume.getName() + ": " + Files.readString(Path.of(volume.getMountpoint(), "file")));
            }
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
