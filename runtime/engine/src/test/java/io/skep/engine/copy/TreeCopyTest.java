package io.skep.engine.copy;

import static io.skep.engine.copy.TestTrees.LISTING;
import static io.skep.engine.copy.TestTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compares copies with their sources through find, getfattr and sha256sum, which share no code with the copy. */
@Tag("privileged")
@Timeout(120)
final class TreeCopyTest {
    @TempDir
    Path directory;

    private Path source = Path.of("");
    private Path target = Path.of("");

    @BeforeEach
    void createDirectories() throws IOException {
        source = Files.createDirectory(directory.resolve("source"));
        target = Files.createDirectory(directory.resolve("target"));
    }

    @Test
    void preservesAllMetadata() throws Exception {
        shell(source, TestTrees.ALL_METADATA);
        String accessTimes = "stat -c '%n %x' random a";
        String accessed = shell(source, accessTimes);
        copy();
        assertThat(shell(source, accessTimes)).isEqualTo(accessed);
        assertThat(shell(copied(), accessTimes)).isEqualTo(accessed);
        assertThat(allocatedKibibytes("sparse")).isLessThanOrEqualTo(8);
        assertThat(allocatedKibibytes("zeros")).isGreaterThanOrEqualTo(1024);
        assertIdentical();
    }

    @Test
    void skipsTheHolesOfAHugeFile() throws Exception {
        shell(source, "truncate -s 8T disk; echo end >> disk");
        copy();
        assertThat(shell(copied(), "stat -c %s disk; tail -c 4 disk")).isEqualTo("8796093022212\nend\n");
    }

    @Test
    void laterPassesSendOnlyChangedBlocks() throws Exception {
        shell(source, "head -c 20M /dev/urandom > table; for i in $(seq 100); do echo $i > $i; done");
        try (CopySession session = begin(CopySession.LATER)) {
            assertThat(session.pass(false)).isGreaterThan(20 << 20);
            assertThat(session.pass(false)).isLessThan(100);
            shell(
                    source,
                    "touch -r table ../time; echo x | dd of=table bs=1 seek=9999999 conv=notrunc status=none;"
                            + " touch -r ../time table");
            assertThat(session.pass(true)).isBetween(128L << 10, 129L << 10);
        }
        assertIdentical();
    }

    @Test
    void detectsWritesThroughAMappingThatWasAlreadyDirty() throws Exception {
        try (Arena arena = Arena.ofConfined();
                FileChannel file = FileChannel.open(
                        source.resolve("mapped"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE);
                CopySession session = begin(CopySession.LATER)) {
            MemorySegment page = file.map(FileChannel.MapMode.READ_WRITE, 0, 4096, arena);
            page.set(ValueLayout.JAVA_BYTE, 0, (byte) 1);
            var _ = session.pass(false);
            page.set(ValueLayout.JAVA_BYTE, 0, (byte) 2);
            var _ = session.pass(true);
        }
        assertIdentical();
    }

    @Test
    void detectsSwappedDirectoriesWhoseFilesLookAlike() throws Exception {
        shell(source, "mkdir a b; echo 1 > a/f; echo 2 > b/f; touch -r a/f b/f");
        try (CopySession session = begin(CopySession.LATER)) {
            var _ = session.pass(false);
            shell(source, "mv a c; mv b a; mv c b");
            var _ = session.pass(true);
        }
        assertIdentical();
    }

    @Test
    void followsRandomChangesBetweenPasses() throws Exception {
        Random random = new Random(22);
        try (CopySession session = begin(CopySession.LATER)) {
            for (int pass = 0; pass < 40; pass++) {
                shell(source, TestTrees.randomChanges(random, 8));
                var _ = session.pass(false);
                assertIdentical();
            }
        }
    }

    @Test
    void lastPassVisitsOnlyWhatHasChanged() throws Exception {
        try (var _ = TestTrees.mount("ext4", directory)) {
            shell(directory, "mkdir source target");
            shell(source, "mkdir a b c; touch {a,b,c}/{1..1500}; ln b/1 b/link");
            try (CopySession session = begin(CopySession.LATER)) {
                var _ = session.pass(false);
                shell(source, "ln a/700 ../outside; chmod 600 ../outside; rm ../outside c/5; touch c/new");
                List<TreeSize> visits = new ArrayList<>();
                session.sender.pass(true, visits::add);
                assertThat(visits).hasSize(5).last().extracting(TreeSize::files).isEqualTo(4505L);
            }
            assertIdentical();
        }
    }

    @Test
    void resumesAnInterruptedCopy() throws Exception {
        shell(source, "head -c 10M /dev/urandom > one; head -c 10M /dev/urandom > two");
        try (CopySession session = begin(InstantSource.system())) {
            session.limitBytes = 15 << 20;
            assertThatThrownBy(() -> session.pass(false)).hasMessage("connection lost");
            assertThat(session.finish()).contains("closed the connection");
        }
        // As after a power loss.
        shell(copied(), "dd if=/dev/zero of=one bs=1M count=1 conv=notrunc status=none; echo left > over");
        assertThat(copy()).isBetween(6L << 20, 7L << 20);
        assertIdentical();
    }

    @Test
    void verificationNamesAFileThatDiffers() throws Exception {
        shell(source, "echo right > file");
        try (CopySession session = begin(CopySession.LATER)) {
            var _ = session.pass(false);
            shell(copied(), "echo wrong > file; touch -r ../../source/file file");
            assertThatThrownBy(() -> session.pass(true))
                    .hasMessage("verification failed: the content of \"data/file\" differs");
            assertThat(session.finish()).isNotEmpty();
        }
    }

    @Test
    void staysInTheVolumeWhileDirectoriesBecomeSymlinks() throws Exception {
        shell(
                directory,
                "mkdir outside source/d; for i in $(seq 20); do echo SECRET > outside/$i; echo $i > source/d/$i; done;"
                        + " ln -s $PWD/outside source/link");
        Thread swapper = Thread.ofPlatform().start(() -> {
            try {
                while (!Thread.currentThread().isInterrupted()) {
                    for (String name : List.of("d", "link")) {
                        Files.move(source.resolve(name), source.resolve("x"));
                        Files.move(source.resolve("x"), source.resolve(name));
                    }
                }
            } catch (IOException e) {
                throw new IllegalStateException(e);
            }
        });
        try (CopySession session = begin(InstantSource.system())) {
            try {
                for (int pass = 0; pass < 30; pass++) {
                    var _ = session.pass(false);
                    assertThat(shell(copied(), "grep -rl SECRET . || true")).isEmpty();
                }
            } finally {
                swapper.interrupt();
                swapper.join();
            }
            var _ = session.pass(true);
        }
        assertIdentical();
    }

    @Test
    void rejectsChangesOutsideTheVolume() throws Exception {
        Path outside = Files.createDirectory(directory.resolve("outside"));
        Files.writeString(outside.resolve("secret"), "x");
        String before = shell(outside, LISTING);
        TreeMetadata.Builder file = TreeMetadata.newBuilder().setMode(0100644);
        TreeMetadata.Builder link =
                TreeMetadata.newBuilder().setMode(0120777).setSymlinkTarget(bytes(outside.toString()));
        List<TreeChange.Builder> invalid = List.of(
                TreeChange.newBuilder().setCreate(entry("data/../../outside/new", file)),
                TreeChange.newBuilder().setCreate(entry(outside + "/new", file)),
                TreeChange.newBuilder().setCreate(entry("other", file)),
                TreeChange.newBuilder().setCreate(entry("data", link)),
                TreeChange.newBuilder().setCreate(entry("data/link/new", file)),
                TreeChange.newBuilder().setDelete(bytes("data/link/secret")),
                TreeChange.newBuilder().setPatch(entry("data/link", file)),
                TreeChange.newBuilder()
                        .setMetadata(
                                entry("data/link", TreeMetadata.newBuilder().setMode(0040777))),
                TreeChange.newBuilder()
                        .setCreate(entry(
                                "data/hard", TreeMetadata.newBuilder().setHardLinkTo(bytes("data/link/secret")))));
        Files.createSymbolicLink(source.resolve("link"), outside);
        for (TreeChange.Builder change : invalid) {
            try (CopySession session = begin(CopySession.LATER)) {
                var _ = session.pass(false);
                change.build().writeDelimitedTo(session.toTarget);
                assertThat(session.finish()).as(change.toString()).containsAnyOf("invalid data", "open: ");
            }
        }
        assertThat(shell(outside, LISTING)).isEqualTo(before);
    }

    @Test
    void checksFreeSpaceBeforeItWrites() throws Exception {
        shell(directory, "head -c 10M /dev/zero > source/file; mount -t tmpfs -o size=10M tmpfs target");
        try (CopySession session = new CopySession(source, target, CopySession.LATER)) {
            assertThatThrownBy(session.sender::begin).isInstanceOf(IOException.class);
            assertThat(session.finish()).contains("not enough free space: 11 MiB are needed");
            assertThat(target).isEmptyDirectory();
        } finally {
            shell(directory, "umount target");
        }
    }

    @Test
    void refusesAMountPointAndAnOverlongPath() throws Exception {
        shell(source, "mkdir inner; mount -t tmpfs tmpfs inner");
        try {
            assertThatThrownBy(this::copy).hasMessage("\"data/inner\" is a mount point; unmount it first");
        } finally {
            shell(source, "umount inner");
        }
        shell(source, "mkdir -p " + ("x".repeat(250) + "/").repeat(14));
        assertThatThrownBy(this::copy).hasMessageContaining("is longer than 3500 bytes");
    }

    @Test
    void listsADirectoryThatExceedsTheMemoryBudget() throws Exception {
        shell(source, "seq 1000 | xargs touch");
        List<String> names = new ArrayList<>();
        try (OpenDirectory open = OpenDirectory.of(source)) {
            SortedNames sorted = new SortedNames(open, 10_000, _ -> false);
            for (String name = sorted.next(); name != null; name = sorted.next()) {
                assertThat(sorted.remainingBytes()).isGreaterThanOrEqualTo(5_000);
                names.add(name);
            }
        }
        assertThat(names)
                .isEqualTo(IntStream.rangeClosed(1, 1000)
                        .mapToObj(Integer::toString)
                        .sorted()
                        .toList());
    }

    private static TreeEntry.Builder entry(String path, TreeMetadata.Builder metadata) {
        return TreeEntry.newBuilder().setPath(bytes(path)).setMetadata(metadata);
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private CopySession begin(InstantSource clock) throws IOException {
        CopySession session = new CopySession(source, target, clock);
        try {
            var _ = session.sender.begin();
            return session;
        } catch (IOException e) {
            session.close();
            throw e;
        }
    }

    /** Copies in one pass, and returns its size on the wire. */
    private long copy() throws Exception {
        try (CopySession session = begin(InstantSource.system())) {
            long bytes = session.pass(true);
            assertThat(session.finish()).isEmpty();
            return bytes;
        }
    }

    private Path copied() {
        return target.resolve("data");
    }

    private long allocatedKibibytes(String name) throws Exception {
        return Long.parseLong(shell(copied(), "du -k " + name + " | cut -f1").strip());
    }

    private void assertIdentical() throws Exception {
        assertThat(shell(copied(), LISTING)).isEqualTo(shell(source, LISTING));
    }
}
