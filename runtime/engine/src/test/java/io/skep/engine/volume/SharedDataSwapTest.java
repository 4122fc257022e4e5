package io.skep.engine.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SharedDataSwapTest {
    @TempDir
    Path home;

    private Path data;

    @BeforeEach
    void createVolume() throws IOException {
        data = directoryWith("_data", "current");
    }

    @Test
    void installsTheRestoredDataAndKeepsThePrevious() throws IOException {
        try (SharedDataSwap swap = SharedDataSwap.prepare(data, directoryWith("download", "restored"))) {
            swap.commit();
        }
        assertThat(data.resolve("file")).hasContent("restored");
        assertThat(files()).hasSize(2).last().asString().matches("_data\\.replaced-\\d{8}T\\d{6}Z/file=current");
    }

    @Test
    void changesNothingAfterAWriterHasStarted() throws IOException {
        try (SharedDataSwap swap = SharedDataSwap.prepare(data, directoryWith("download", "restored"))) {
            SharedDataSwap.cancelAll(home);
            assertThatThrownBy(swap::commit).hasMessageContaining("a task has started to write");
        }
        assertThat(files()).containsExactly("_data/file=current");
    }

    @Test
    void aWriterUndoesASwapThatStoppedBetweenItsRenames() throws IOException {
        try (SharedDataSwap swap = SharedDataSwap.prepare(data, directoryWith("download", "restored"));
                Stream<Path> swaps = Files.list(home.resolve("swaps"))) {
            Files.move(data, swaps.findAny().orElseThrow().resolve("old"));
            SharedDataSwap.cancelAll(home);
            assertThat(data.resolve("file")).hasContent("current");
            assertThatThrownBy(swap::commit).hasMessageContaining("a task has started to write");
        }
        assertThat(files()).containsExactly("_data/file=current");
    }

    @Test
    void aWriterFinishesASwapWhoseNodeWasLostAfterTheRenames() throws IOException {
        SharedDataSwap.prepare(data, directoryWith("download", "restored")).commit();
        SharedDataSwap.cancelAll(home);
        assertThat(data.resolve("file")).hasContent("restored");
        assertThat(files()).hasSize(2).last().asString().matches("_data\\.replaced-.*/file=current");
    }

    @Test
    void aLaterRestoreCancelsAnAbandonedOne() throws IOException {
        try (SharedDataSwap abandoned = SharedDataSwap.prepare(data, directoryWith("first", "abandoned"));
                SharedDataSwap later = SharedDataSwap.prepare(data, directoryWith("second", "restored"))) {
            later.commit();
            assertThatThrownBy(abandoned::commit).isInstanceOf(IOException.class);
        }
        assertThat(data.resolve("file")).hasContent("restored");
    }

    private Path directoryWith(String name, String content) throws IOException {
        Path directory = Files.createDirectory(home.resolve(name));
        Files.writeString(directory.resolve("file"), content);
        return directory;
    }

    /** Returns each file of the volume's directory with its content, the current data first. */
    private List<String> files() throws IOException {
        try (Stream<Path> all = Files.walk(home)) {
            List<String> files = new ArrayList<>();
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                files.add(
                        file.startsWith(data) ? 0 : files.size(), home.relativize(file) + "=" + Files.readString(file));
            }
            return files;
        }
    }
}
