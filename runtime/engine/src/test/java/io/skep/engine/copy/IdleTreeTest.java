package io.skep.engine.copy;

import static io.skep.engine.copy.TestTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
@Timeout(120)
final class IdleTreeTest {
    @TempDir
    Path directory;

    @Test
    void seesEveryKindOfWriteButNoRead() throws Exception {
        Path data = directory.resolve("data");
        try (var _ = TestTrees.mount("ext4", directory)) {
            Instant before = Instant.now();
            shell(directory, "mount -o remount,strictatime .; mkdir -p data/a/b; echo 1 > data/a/b/file");
            assertThat(IdleTree.observe(data, directory, before)).isNull();
            for (String write : List.of(
                    "touch -r a/b/file ../time; echo 2 > a/b/file; touch -r ../time a/b/file",
                    "ln a/b/file ../link; echo 3 > ../link; rm ../link",
                    "mv a/b a/c; mv a/c a/b",
                    "touch a/new; rm a/new",
                    "setfattr -n user.note a/b/file",
                    "rm -r a")) {
                try (IdleTree tree =
                        Objects.requireNonNull(IdleTree.observe(data, directory, CopySession.LATER.instant()))) {
                    // The loop waits for the next tick of the file system's clock.
                    shell(data, "grep -r . .; touch ../then; until touch ../now; [ ../now -nt ../then ]; do :; done");
                    assertThat(tree.isUnchanged()).isTrue();
                    shell(data, write);
                    assertThat(tree.isUnchanged()).as(write).isFalse();
                }
            }
        }
    }

    @Test
    void distrustsAFileSystemThatHidesMappedWrites() throws Exception {
        shell(directory, "mkdir data; mount -t tmpfs tmpfs data");
        try {
            assertThat(IdleTree.observe(directory.resolve("data"), directory, CopySession.LATER.instant()))
                    .isNull();
        } finally {
            shell(directory, "umount data");
        }
    }
}
