package io.skep.engine.copy;

import static io.skep.engine.copy.TestTrees.LISTING;
import static io.skep.engine.copy.TestTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Local copies on real file systems, with and without reflinks. */
@Tag("privileged")
@Timeout(300)
final class TreeMirrorTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"ext4", "xfs"})
    void keepsMetadataAndFollowsChanges(String type) throws Exception {
        try (var _ = TestTrees.mount(type, directory);
                TreeMirror mirror = mirror()) {
            shell(source(), TestTrees.ALL_METADATA);
            var _ = mirror.begin();
            pass(mirror, false);
            assertThat(shell(directory, "du -k target/data/sparse | cut -f1").strip())
                    .asInt()
                    .isLessThan(200);
            shell(source(), "fallocate -p -l 30M sparse; echo more >> z");
            pass(mirror, false);
            shell(source(), "rm sparse");
            Random random = new Random(41);
            for (int i = 0; i < 30; i++) {
                shell(source(), TestTrees.randomChanges(random, 1 + random.nextInt(8)));
                pass(mirror, i % 5 == 4);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"ext4", "xfs"})
    void seesWritesThroughADirtyMapping(String type) throws Exception {
        try (var _ = TestTrees.mount(type, directory);
                TreeMirror mirror = mirror();
                Arena arena = Arena.ofConfined();
                RandomAccessFile file =
                        new RandomAccessFile(source().resolve("mapped").toFile(), "rw")) {
            MemorySegment page = file.getChannel().map(FileChannel.MapMode.READ_WRITE, 0, 4096, arena);
            page.fill((byte) 1);
            mirror.pass(false, _ -> {});
            page.fill((byte) 2);
            pass(mirror, true);
        }
    }

    @Test
    void keepsAHardLinkThatWasMadeDuringAPass() throws Exception {
        try (var _ = TestTrees.mount("ext4", directory);
                TreeMirror mirror = mirror()) {
            shell(source(), "mkdir downloads library; echo data > downloads/film");
            mirror.pass(false, done -> {
                if (done.files() == 1) {
                    assertThatCode(() -> shell(source(), "ln downloads/film library/film"))
                            .doesNotThrowAnyException();
                }
            });
            mirror.pass(true, _ -> {});
            assertThat(shell(directory, "stat -c %h target/data/library/film").strip())
                    .isEqualTo("2");
        }
    }

    @Test
    void needsNoSpaceForDataWithReflinks() throws Exception {
        try (var _ = TestTrees.mount("xfs", directory);
                TreeMirror mirror = mirror()) {
            shell(source(), "fallocate -l 160M large; echo data >> large");
            var _ = mirror.begin();
            mirror.pass(true, _ -> {});
            shell(directory, "cmp source/large target/data/large");
        }
    }

    @Test
    void stopsBeforeTheDiskIsFull() throws Exception {
        try (var _ = TestTrees.mount("ext4", directory);
                TreeMirror mirror = mirror()) {
            shell(source(), "fallocate -l 200M large; head -c 100M /dev/zero 1<> large");
            assertThatThrownBy(mirror::begin).hasMessageStartingWith("not enough free space: 201 MiB are needed");
            assertThatThrownBy(() -> mirror.pass(true, _ -> {})).hasMessageStartingWith("not enough free space");
        }
    }

    private Path source() {
        return directory.resolve("source");
    }

    private TreeMirror mirror() throws IOException {
        return new TreeMirror(
                new TreeMap<>(Map.of("data", Files.createDirectory(source()))),
                Files.createDirectory(directory.resolve("target")),
                CopySession.LATER);
    }

    private void pass(TreeMirror mirror, boolean last) throws Exception {
        mirror.pass(last, _ -> {});
        assertThat(shell(directory.resolve("target/data"), LISTING)).isEqualTo(shell(source(), LISTING));
    }
}
