package io.skep.engine.copy;

import static io.skep.engine.copy.TestTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.volume.SpaceShortageException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("privileged")
@Timeout(120)
final class StandbyCopyTest {
    private static final String ALL_TIMES = "find . -printf '%p %i %C@\\n' | sort";
    private static final String FILES = "find . -printf '%p %y %m %T@ %l\\n' -type f -exec cksum {} + | sort";

    @TempDir
    Path directory;

    private AutoCloseable disk = () -> {};
    private RefreshPair pair;

    @BeforeEach
    void createPair() throws Exception {
        disk = TestTrees.mount("xfs", directory);
        pair = new RefreshPair(directory.resolve("source"), directory.resolve("target"), "db", "photos");
        change(
                "head -c 4M /dev/urandom > db/table; mkdir photos/2026; for i in 1 2 3 4; do head -c 1M /dev/urandom > photos/2026/$i; done");
    }

    @AfterEach
    void unmount() throws Exception {
        disk.close();
    }

    @Test
    void preservesAllMetadataOfDirectoriesAndFiles() throws Exception {
        var _ = pair.refresh();
        change("echo 1 > app.conf; cd db\n" + TestTrees.ALL_METADATA);
        pair.roots.put("/srv/app.conf", pair.source.resolve("app.conf"));
        assertThat(pair.pass().changed()).isTrue();
        assertThat(shell(pair.tree("db"), TestTrees.LISTING))
                .isEqualTo(shell(pair.source.resolve("db"), TestTrees.LISTING));
        assertIdle();
        change("echo 2 > new; mv new app.conf");
        var _ = pair.pass();
        assertThat(pair.tree("/srv/app.conf")).hasContent("2");
        assertThat(pair.standby().complete().orElseThrow().label().toStringUtf8())
                .isEqualTo("pass 4");
    }

    @Test
    void readsNoFileAgainAfterARestart() throws Exception {
        var _ = pair.refresh();
        assertIdle();
        change("echo new > photos/2026/5");
        long before = readBytes();
        var _ = pair.pass();
        assertThat(readBytes() - before).isLessThan(4 << 20);
        assertThat(pair.pauses).isZero();
    }

    @Test
    void stagesOneBlockForAChangedBlockAndNoneForARenamedDirectory() throws Exception {
        var _ = pair.refresh();
        change("echo x | dd of=db/table bs=1 seek=999999 conv=notrunc status=none; mv photos/2026 photos/old");
        pair.gate = () -> assertThat(Long.valueOf(run(pair.target, "du -ck copy/*/staged | tail -1 | cut -f1")
                        .trim()))
                .isBetween(128L, 300L);
        assertThat(pair.refresh().sentBytes()).isBetween(128L << 10, 130L << 10);
        change(
                "cd photos; mv old 0; mv 0/1 one; touch -r 0/2 t; echo x | dd of=0/2 conv=notrunc status=none; touch -r t 0/2");
        assertThat(pair.refresh().sentBytes()).isBetween(128L << 10, 130L << 10);
    }

    @Test
    void resumesAFirstCopyOverALinkThatKeepsFailing() throws Exception {
        for (int attempt = 0; attempt < 3; attempt++) {
            pair.limitBytes = 2500 << 10;
            assertThatThrownBy(pair::pass).hasMessage("connection lost");
            assertThat(pair.standby().complete()).isEmpty();
        }
        assertThat(pair.refresh().sentBytes()).isLessThan(2 << 20);
    }

    @Test
    void sendsNothingDuringThePauseAndNothingFromAfterIt() throws Exception {
        pair.clock = earlier();
        AtomicReference<String> paused = new AtomicReference<>();
        pair.pauser = () -> {
            change("head -c 1M /dev/urandom > photos/late; echo late >> db/table");
            paused.set(pair.listSource());
            long sent = pair.sentBytes;
            return () -> {
                assertThat(pair.sentBytes).isEqualTo(sent);
                change("rm photos/late; echo later >> db/table");
            };
        };
        var _ = pair.pass();
        assertThat(pair.pauses).isOne();
        assertThat(pair.listCopy()).isEqualTo(paused.get());
    }

    @Test
    void abandonsAPauseWithTooManyChanges() throws Exception {
        pair.clock = earlier();
        pair.spoolBytesMax = 200 << 10;
        pair.pauser = () -> {
            change("head -c 1M /dev/urandom > photos/late");
            return () -> {};
        };
        var _ = pair.refresh();
        assertThat(pair.pauses).isEqualTo(3);
    }

    @Test
    void commitsNothingIfThePauseOrTheGateFails() throws Exception {
        var _ = pair.refresh();
        String before = pair.listCopy();
        change("head -c 1M /dev/urandom > photos/new");
        pair.clock = earlier();
        pair.pauser = () -> () -> {
            throw new IOException("a container started");
        };
        assertThatThrownBy(pair::pass).hasMessage("a container started");
        pair.pauser = () -> () -> {};
        pair.gate = () -> {
            throw new IOException("cancelled");
        };
        assertThatThrownBy(pair::pass).hasMessage("cancelled");
        assertThat(pair.listCopy()).isEqualTo(before);
        pair.gate = () -> {};
        assertThat(pair.refresh().sentBytes()).isLessThan(1000);
    }

    @Test
    void seesMappedWritesOnEachKindOfFileSystem() throws Exception {
        change(
                "mkdir tmpfs overlay l u w; mount -t tmpfs none tmpfs; mount -t overlay -o lowerdir=l,upperdir=u,workdir=w none overlay");
        try {
            for (String root : List.of("db", "tmpfs", "overlay")) {
                pair.roots.put(root, pair.source.resolve(root));
                try (Arena arena = Arena.ofConfined();
                        RandomAccessFile file = new RandomAccessFile(
                                pair.source.resolve(root + "/mapped").toFile(), "rw")) {
                    MemorySegment page = file.getChannel().map(FileChannel.MapMode.READ_WRITE, 0, 4096, arena);
                    for (byte value = 1; value < 4; value++) {
                        page.set(ValueLayout.JAVA_BYTE, 0, value);
                        assertThat(pair.refresh().changed()).as(root).isTrue();
                    }
                    assertIdle();
                }
            }
        } finally {
            change("umount tmpfs overlay");
        }
    }

    @Test
    void seesWritesWithinOneTickOfACoarseClock() throws Exception {
        try (var _ = mountWithWholeSeconds("source/db")) {
            pair.clock = InstantSource.system();
            pair.roots.remove("photos");
            for (int i = 0; i < 4; i++) {
                change("echo " + i + " > db/counter");
                var _ = pair.refresh();
            }
        }
    }

    @Test
    void refusesWhatTheStandbyCannotStoreBeforeItChangesTheCopy() throws Exception {
        try (var _ = mountWithWholeSeconds("target")) {
            change("find db photos -exec touch -d 2020-01-01 {} +");
            pair.roots.remove("photos");
            var _ = pair.refresh();
            String before = pair.listCopy();
            change("echo row >> db/table");
            assertThatThrownBy(pair::pass).hasMessageContainingAll("cannot store", "data/table");
            assertThat(pair.listCopy()).isEqualTo(before);
        }
    }

    @Test
    void keepsTheCopyOfAMissingRoot() throws Exception {
        var _ = pair.refresh();
        String before = pair.listCopy();
        change("rm -r photos; echo row >> db/table");
        assertThatThrownBy(pair::pass).hasMessageStartingWith("photos does not exist");
        assertThat(pair.listCopy()).isEqualTo(before);

        change("mkdir -p photos/thumbnails; rm -r state");
        var _ = pair.refresh();
        assertThat(pair.emptied).containsExactly("photos");
    }

    @Test
    void keepsNothingOfARootThatMayBeEmpty() throws Exception {
        var _ = pair.refresh();
        change("rm photos/2026/*");
        pair.mayBeEmpty = Set.of("photos");

        var _ = pair.refresh();

        assertThat(pair.emptied).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        echo 1 > photos/.mounted; touch photos/lock | true
        echo started > photos/log                   | true
        tar cf photos/2026.tar 2026                 | false
        """)
    void countsARootAsEmptiedIfOnlyMarkersOrALogAreLeft(String left, boolean emptied) throws Exception {
        change("for i in $(seq 30); do echo $i > photos/2026/$i.xmp; done");
        var _ = pair.refresh();
        change("mv photos/2026 .; " + left);

        var _ = pair.refresh();

        assertThat(pair.emptied.contains("photos")).isEqualTo(emptied);
    }

    @Test
    void tellsANewStandbyThatARootIsEmptied() throws Exception {
        var _ = pair.refresh();
        StandbyCopy.delete(pair.target.resolve("copy"));
        change("rm photos/2026/*");

        var _ = pair.refresh();

        assertThat(pair.emptied).containsExactly("photos");
    }

    @Test
    void copiesAnEmptiedRootAndKeepsItsFormerTree() throws Exception {
        change("ln -s 2026/1 photos/link; echo 1 > photos/.marker; echo full > photos/index; chmod 750 photos/2026");
        var _ = pair.refresh();
        String before = shell(pair.tree("photos"), FILES);
        Object inode = Files.getAttribute(pair.tree("photos").resolve("2026/1"), "unix:ino");
        Path kept = keepEmptied();
        change("mv photos/2026/2 photos/.moved; rm -r photos/2026 photos/link; : > photos/index; echo row >> db/table");

        pair.gate = () -> {
            throw new IOException("cancelled");
        };
        assertThatThrownBy(pair::pass).hasMessage("cancelled");
        assertThat(pair.standby().verify()).isEmpty();
        pair.gate = () -> {};
        var _ = pair.refresh();

        assertThat(shell(kept, FILES)).isEqualTo(before);
        assertThat(Files.getAttribute(kept.resolve("2026/1"), "unix:ino")).isEqualTo(inode);
        assertThat(shell(kept, "find . -type f -links +1")).isEmpty();
        assertThat(pair.standby().hasContent("photos")).isFalse();
        assertThat(pair.standby().hasContent("db")).isTrue();
        assertThat(pair.pass().changed()).isFalse();
    }

    @Test
    void keepsOnlyTheChangedFilesOfALargeRootThatWasReplaced(@TempDir Path large) throws Exception {
        pair = new RefreshPair(large.resolve("source"), large.resolve("target"), "photos");
        change("mkdir photos/2026; echo beach > photos/2026/1; head -c 257M /dev/urandom > photos/film");
        var _ = pair.refresh();
        Path kept = keepEmptied();
        change("rm photos/2026/1");
        pair.replaced = Set.of("photos");

        var _ = pair.refresh();

        assertThat(shell(kept, "find . -type f").strip()).isEqualTo("./2026/1");
    }

    private Path keepEmptied() {
        Path kept = pair.target.resolve("kept");
        pair.keeper = (_, files, _) -> Files.move(Objects.requireNonNull(files), kept);
        return kept;
    }

    @Test
    void addsAndRemovesRootsAtTheCommit() throws Exception {
        var _ = pair.refresh();
        String before = pair.listCopy();
        Path removed = pair.tree("photos");
        pair.roots.put("library", pair.roots.remove("photos"));
        Path placed = pair.standby().place("library", directory.resolve("other"));
        pair.limitBytes = 2 << 20;
        assertThatThrownBy(pair::pass).hasMessage("connection lost");
        assertThat(pair.listCopy()).isEqualTo(before);
        var _ = pair.refresh();
        assertThat(pair.tree("library")).isEqualTo(placed);
        assertThat(removed.getParent()).doesNotExist();
        pair.roots.remove("db");
        assertThat(pair.refresh().changed()).isTrue();
        StandbyCopy.delete(pair.target.resolve("copy"));
        assertThat(pair.target).isEmptyDirectory();
        assertThat(placed.getParent()).doesNotExist();
    }

    @Test
    void startsFromAnOldTreeAndKeepsWhatItReplaces() throws Exception {
        Path kept = directory.resolve("kept");
        Path seed = pair.standby().seed("photos", null, kept);
        change("""
                ln photos/2026/4 photos/link; echo a > photos/index; cp -a photos old; echo new > photos/uploaded
                mkdir old/2027; echo unsent > old/2027/1; echo b > old/index; ln old/index outside; mv old\s""" + seed);
        pair.gate = () -> {
            throw new IOException("cancelled");
        };
        assertThatThrownBy(pair::pass).hasMessage("cancelled");
        assertThat(pair.sentBytes).isLessThan(4200 << 10);
        assertThat(pair.standby().complete()).isEmpty();
        pair.gate = () -> {};
        var _ = pair.refresh();
        change("echo c > photos/index");
        var _ = pair.refresh();
        assertThat(shell(kept, "grep -ra '' | sort")).isEqualTo("2027/1:unsent\nindex:b\n");
        assertThat(pair.source.resolve("outside")).hasContent("b");
    }

    @Test
    void neverDeletesASeed() throws Exception {
        Path own = directory.resolve("own");
        change("mv photos " + pair.standby().seed("photos", own, own.resolve("kept")));
        StandbyCopy.delete(pair.target.resolve("copy"));
        assertThat(own.resolve("kept/2026/4")).hasSize(1 << 20);
    }

    @Test
    void reportsAndRepairsAChangedCopyAndDamagedManifests() throws Exception {
        var _ = pair.refresh();
        Path photos = pair.tree("photos");
        Files.delete(photos.resolve("2026/2"));
        assertThat(pair.standby().verify().orElseThrow()).contains("data/2026/2");
        assertThat(pair.standby().complete()).isEmpty();
        assertThat(pair.refresh().sentBytes()).isBetween(1L << 20, 1100L << 10);

        change("echo x >> photos/2026/1");
        pair.gate = () -> Files.delete(photos.resolve("2026/1"));
        assertThatThrownBy(pair::pass).hasMessageStartingWith("verification failed");
        assertThat(pair.standby().complete()).isEmpty();
        pair.gate = () -> {};
        var _ = pair.refresh();

        shell(
                directory,
                "for f in $(find . -name '*.entries'); do echo damage | dd of=$f conv=notrunc status=none; done");
        assertThat(pair.refresh().changed()).isFalse();
    }

    @Test
    void doesNotKeepSendingWhatDoesNotFit() throws Exception {
        shell(directory, "mount -t tmpfs -o size=30M none target");
        try {
            var _ = pair.refresh();
            String before = pair.listCopy();
            change("head -c 30M /dev/urandom > photos/video");
            assertThatThrownBy(pair::pass).isInstanceOf(SpaceShortageException.class);
            assertThatThrownBy(pair::pass).isInstanceOf(SpaceShortageException.class);
            assertThat(pair.sentBytes).isLessThan(1 << 20);
            assertThat(pair.listCopy()).isEqualTo(before);
            change("truncate -s 12M photos/video");
            var _ = pair.refresh();
        } finally {
            shell(directory, "umount target");
        }
    }

    private void assertIdle() throws Exception {
        String before = shell(directory, ALL_TIMES);
        assertThat(pair.pass().changed()).isFalse();
        assertThat(pair.pauses).isZero();
        assertThat(shell(directory, ALL_TIMES)).isEqualTo(before);
    }

    private AutoCloseable mountWithWholeSeconds(String path) throws Exception {
        shell(directory, "truncate -s 40M coarse; /sbin/mkfs.ext2 -q -I 128 coarse; mount -o loop coarse " + path);
        return () -> shell(directory, "umount " + path);
    }

    /** A clock by which every file has just been written. */
    private static InstantSource earlier() {
        return InstantSource.offset(InstantSource.system(), Duration.ofMinutes(-10));
    }

    private static long readBytes() throws IOException {
        return Long.parseLong(
                Files.readAllLines(Path.of("/proc/self/io")).getFirst().replace("rchar: ", ""));
    }

    private void change(String script) throws IOException {
        run(pair.source, script);
    }

    static String run(Path in, String script) throws IOException {
        try {
            return shell(in, script);
        } catch (InterruptedException e) {
            throw new IOException(e);
        }
    }
}
