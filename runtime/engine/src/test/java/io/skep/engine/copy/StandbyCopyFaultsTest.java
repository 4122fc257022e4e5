package io.skep.engine.copy;

import static io.skep.engine.copy.TestTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.linux.DiskSync;
import io.skep.property.Property;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Interrupts passes. The standby must have either its last copy or the new one, and the next pass must succeed. */
@Tag("privileged")
@Tag("full")
final class StandbyCopyFaultsTest {
    /** Has every kind of change, and can be repeated. */
    private static final String CHANGES = """
            cd one; mkdir -p d0; [ -e x ] || head -c 20000 /dev/urandom > d0/photo
            head -c 9 /dev/urandom | dd of=table bs=1 seek=140000 conv=notrunc status=none
            if [ -d x ]; then mv x/photo d0; rm -r x; ln table x; else rm -f x; mv d0 x; fi
            cd ../two; rm -f new*; head -c 140000 /dev/urandom > new$$
            """;

    private enum Kind {
        CANCEL,
        POWER_CUT,
        FULL_DISK
    }

    @TempDir
    Path directory;

    private int pairs;
    private boolean struck;

    @BeforeEach
    void mount() throws Exception {
        shell(
                directory,
                "for d in source standby; do mkdir $d; truncate -s 64M $d.img; /sbin/mkfs.ext4 -q -m 0 -b 4096 -I 256 $d.img; mount -o loop $d.img $d; done");
    }

    @AfterEach
    void unmount() throws Exception {
        shell(directory, "umount source standby");
    }

    private RefreshPair newPair() throws Exception {
        shell(directory, "rm -rf source/* standby/*");
        pairs++;
        RefreshPair pair = new RefreshPair(
                directory.resolve("source/" + pairs), directory.resolve("standby/" + pairs), "one", "two");
        pair.checkpointBytes = TreeScanner.BLOCK_BYTES;
        shell(pair.source, "echo z > one/z; echo z > two/z");
        return pair;
    }

    @Test
    void survivesAPowerCutOfTheStandbyAtEveryPoint() throws Exception {
        RefreshPair pair = newPair();
        Random random = new Random(1);
        Set<Boolean> committed = new HashSet<>();
        struck = true;
        for (int point = 1; struck; point++) {
            shell(pair.source, CHANGES);
            committed.add(interrupt(pair, "standby", Kind.POWER_CUT, point, random));
            var _ = pair.refresh();
        }
        assertThat(committed).hasSize(2);
        assertThat(pair.passes).isGreaterThan(100);
    }

    @Property(tries = 6)
    void survivesAnySequenceOfChangesAndFaults(Random random) throws Exception {
        RefreshPair pair = newPair();
        for (int pass = 0; pass < 15; pass++) {
            shell(pair.source, changes(random, 8));
            // With the real clock nothing is stable, so there is a pause, and a last write just before it.
            pair.clock = random.nextInt(3) == 0 ? InstantSource.system() : CopySession.LATER;
            String late = changes(random, 3);
            pair.pauser = () -> {
                StandbyCopyTest.run(pair.source, late);
                return () -> {};
            };
            if (random.nextInt(3) == 0) {
                pair.limitBytes = random.nextInt(700_000);
            }
            String side = random.nextBoolean() ? "source" : "standby";
            var _ = interrupt(pair, side, Kind.values()[random.nextInt(3)], 1 + random.nextInt(250), random);
        }
        var _ = pair.refresh();
        for (String root : pair.roots.keySet()) {
            assertThat(shell(pair.tree(root), TestTrees.LISTING))
                    .isEqualTo(shell(pair.source.resolve(root), TestTrees.LISTING));
        }
        assertThat(shell(pair.target, "find . -name staged")).isEmpty();
    }

    @Property(tries = 3)
    void copiesOneMomentOfTreesThatChangeDuringThePass(Random random) throws Exception {
        RefreshPair pair = newPair();
        for (int pass = 0; pass < 10; pass++) {
            shell(pair.source, changes(random, 8));
            List<String> moments = new ArrayList<>(List.of(pair.listSource()));
            pair.sourceFault = _ -> {
                if (pair.pauses == 0 && random.nextInt(20) == 0) {
                    // The clock is ahead, so a write must not share its tick with the one before.
                    shell(pair.source, "touch t; until touch u; [ u -nt t ]; do :; done\n" + changes(random, 3));
                    moments.add(pair.listSource());
                }
                return false;
            };
            var _ = pair.pass();
            assertThat(pair.listCopy()).isIn(moments);
        }
    }

    private static String changes(Random random, int count) {
        String files = "for f in a b/a c; do [ -e $f ] || head -c %d /dev/urandom > $f; done"
                .formatted(random.nextInt(500_000));
        String rewrite = "[ -f c ] && head -c %d /dev/urandom > c".formatted(random.nextInt(700_000));
        return String.join(
                "\n",
                "cd one",
                TestTrees.randomChanges(random, count),
                files,
                "cd ../two",
                random.nextBoolean() ? files : rewrite,
                TestTrees.randomChanges(random, count),
                "sync -f .");
    }

    /** Runs a pass with a fault; returns whether it was committed. */
    private boolean interrupt(RefreshPair pair, String side, Kind kind, int point, Random random) throws Exception {
        String before = pair.listCopy();
        // With -f the file system's journal reaches the disk, but the files' data does not.
        String cut = "/usr/sbin/xfs_io -x -c 'shutdown" + (random.nextBoolean() ? " -f' " : "' ") + side;
        struck = false;
        RefreshPair.Fault fault = at -> {
            struck |= at == point;
            if (at == point && kind != Kind.CANCEL) {
                shell(directory, kind == Kind.POWER_CUT ? cut : "fallocate -l 1G " + side + "/filler || true");
            }
            return at == point && kind != Kind.FULL_DISK;
        };
        pair.sourceFault = side.equals("source") ? fault : RefreshPair.NONE;
        pair.standbyFault = side.equals("source") ? RefreshPair.NONE : fault;
        boolean acknowledged = false;
        try {
            var _ = pair.pass();
            acknowledged = true;
        } catch (IOException e) {
            if (!struck && !"connection lost".equals(e.getMessage())) {
                throw e;
            }
        }
        if (struck && kind == Kind.POWER_CUT) {
            shell(directory, "umount %1$s; mount -o loop %1$s.img %1$s".formatted(side));
        } else if (Files.deleteIfExists(directory.resolve(side + "/filler"))) {
            DiskSync.fileSystem(directory.resolve(side));
        }
        String after = pair.listCopy();
        if (acknowledged || !after.equals(before)) {
            assertThat(after).as("%s of the %s at point %d", kind, side, point).isEqualTo(pair.listSource());
        }
        assertThat(pair.standby().verify()).isEmpty();
        return !after.equals(before);
    }
}
