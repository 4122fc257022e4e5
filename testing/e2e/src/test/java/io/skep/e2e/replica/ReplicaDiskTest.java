package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.UmlLab;
import io.skep.e2e.lab.UmlLab.Guest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A replica's files and file system on two unequal kernels, without a cluster. */
@Tag("privileged")
@Tag("slow")
@Order(3)
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class ReplicaDiskTest {
    private static final Guest NEWER = new Guest("ext4", 512, "trixie", true);
    private static final Guest OLDER = new Guest("xfs", 4096, "bullseye", true);
    private static final String ALONE = "StandAlone Primary UpToDate/Outdated mounted";
    private static final String IN_SYNC = "Connected Primary UpToDate/UpToDate mounted";
    private static final Duration WAIT = Duration.ofMinutes(2);

    /** Takes every block of the host's disk. */
    private static final String FILL = """
            n=0; for size in 1G 64M 4M 256K 4K; do while fallocate -l $size /var/lib/fill$((n += 1)); do :; done; done
            """;

    /** Prints the number of each file that is on the disk, until a write fails. */
    private static final String WRITE = """
            for n in $(seq 40); do dd if=.mount/photo of=.mount/$n bs=1M oflag=direct conv=fsync status=none || break; echo $n; done
            """;

    @Test
    void aSparsePairCostsWhatItHolds() throws IOException {
        try (UmlLab lab = new UmlLab("rdisk", List.of(NEWER, OLDER), false)) {
            DrbdNode first = new DrbdNode(lab, 1);
            DrbdNode second = new DrbdNode(lab, 2);
            createPair(lab, first, second);
            run(
                    lab,
                    1,
                    "fallocate -l 3G .mount/large; rm .mount/large; ! fallocate -l 9G .mount/large || exit 1; rm .mount/large");
            run(lab, 1, "dd if=/dev/zero of=.mount/video bs=1M count=100 conv=fsync; rm .mount/video");
            assertThat(mebibytes(lab, 2)).isGreaterThan(230);
            Await.until(
                    "the deleted file takes no space",
                    WAIT,
                    () -> {
                        first.run("tend");
                        return mebibytes(lab, 1) < 160 && mebibytes(lab, 2) < 160;
                    },
                    lab::logs);

            // The primary's bitmap has forgotten the photo by now.
            second.run("down");
            run(lab, 2, "rm -r ./*");
            first.run("disconnect");
            addStandby(lab, first, second);
            first.run("demote");
            second.run("promote");
            second.repeat("mount", IN_SYNC);
            run(lab, 2, "cd .mount; md5sum -c sum");

            first.run("extend");
            second.run("extend");
            Await.untilSucceeds(() -> {
                second.run("grow");
                return lab.shell(
                        2,
                        "[ $(stat -fc %b /var/lib/replicas/v/.mount) -gt 45000000 ] && grep noinit_itable /proc/mounts");
            });
            assertThat(mebibytes(lab, 1)).isLessThan(256);

            run(lab, 2, "echo test >/sys/fs/ext4/drbd3/trigger_fs_error; sync");
            second.repeat("status", IN_SYNC + " errors");
            second.run("demote", "promote");
            second.repeat("mount", IN_SYNC);

            run(
                    lab,
                    1,
                    "echo rot | dd of=data.img bs=4096 seek=$(debugfs -cR 'bmap photo 9' data.img) conv=notrunc,fsync");
            second.run("compare now");
            second.repeat("compare", "4096 [photo]");
            second.run("permit", "disconnect", "connect");
            second.repeat("status", IN_SYNC);
            assertThat(run(lab, 1, "debugfs -DcR 'cat photo' data.img | md5sum"))
                    .isEqualTo(run(lab, 2, "md5sum <.mount/photo"));
        }
    }

    /** No daemon reacts here: first the standby's host is full, and then the primary's. */
    @ParameterizedTest
    @CsvSource({"ext4, btrfs", "btrfs, xfs", "xfs, ext4"})
    void aFullHostCostsNoAcknowledgedWrite(String primaryHost, String standbyHost) throws IOException {
        List<Guest> guests =
                List.of(new Guest(primaryHost, 512, "host", true), new Guest(standbyHost, 512, "host", true));
        try (UmlLab lab = new UmlLab("rdisk", guests, false)) {
            DrbdNode primary = new DrbdNode(lab, 1);
            DrbdNode standby = new DrbdNode(lab, 2);
            createPair(lab, primary, standby);
            run(lab, 2, FILL);
            run(lab, 1, "for n in a b c; do cp .mount/photo .mount/$n; done; sync");
            standby.repeat("status", "Connected Secondary Diskless/UpToDate");
            lab.control("poweroff", 2);

            // The space ends in the middle of a write.
            run(lab, 1, "fallocate -l 7300K /var/lib/rest; " + FILL + "rm /var/lib/rest; sync");
            List<String> acknowledged = run(lab, 1, WRITE).lines().toList();
            assertThat(acknowledged).hasSizeBetween(1, 39);
            lab.control("poweroff", 1);

            lab.control("poweron", 1);
            primary = new DrbdNode(lab, 1);
            primary.run("attach", "permit", "promote");
            primary.repeat("mount", ALONE);
            primary.run("tend");
            run(
                    lab,
                    1,
                    "cd .mount; md5sum -c sum; for n in a b c " + String.join(" ", acknowledged)
                            + "; do cmp photo $n; done");
            assertThat(run(lab, 1, "! cp .mount/photo .mount/more 2>&1")).contains("No space left");

            lab.control("poweron", 2);
            standby = new DrbdNode(lab, 2);
            standby.run("attach", "permit");
            assertThat(standby.answer("promote")).contains("UpToDate data");
        }
    }

    @Test
    void aPreallocatedPairKeepsItsSpaceAndItsSectorSize() throws IOException {
        try (UmlLab lab = new UmlLab("rdisk", List.of(NEWER, OLDER), false)) {
            DrbdNode first = new DrbdNode(lab, 1);
            DrbdNode second = new DrbdNode(lab, 2);
            first.run("attach", "permit", "format", "connect");
            second.run("attach", "connect as standby");
            first.repeat("mount", IN_SYNC);
            run(lab, 1, "dd if=/dev/zero of=.mount/log bs=512 count=3 oflag=direct conv=fsync; fstrim .mount");
            assertThat(first.answer("status")).isEqualTo(IN_SYNC);
            for (DrbdNode node : List.of(first, second)) {
                assertThat(mebibytes(lab, node.number)).isLessThan(32);
                node.run("tend");
                assertThat(mebibytes(lab, node.number)).isGreaterThan(32);
            }

            first.run("demote", "allocate");
            second.run("promote", "allocate");
            second.repeat("mount", IN_SYNC);
            // The kernel refuses to resize a file system with errors.
            run(lab, 2, "echo test >/sys/fs/ext4/drbd3/trigger_fs_error; sync");
            var _ = Await.untilMatches(
                    "the growth fails",
                    WAIT,
                    () -> second.answer("grow"),
                    answer -> answer.contains("resize2fs failed"));
            second.run("demote", "promote");
            second.repeat("mount", IN_SYNC);
            second.repeat("grow", IN_SYNC);
            run(lab, 2, "fallocate -l 30M .mount/large");
        }
    }

    private static void createPair(UmlLab lab, DrbdNode primary, DrbdNode standby) {
        primary.run("create", "attach", "permit", "format");
        primary.repeat("mount", ALONE);
        run(lab, primary.number, "cd .mount; head -c 3M /dev/urandom >photo; md5sum photo >sum; sync");
        addStandby(lab, primary, standby);
    }

    private static void addStandby(UmlLab lab, DrbdNode primary, DrbdNode standby) {
        primary.run("connect");
        String create =
                Await.untilMatches("the seed", WAIT, () -> primary.answer("seed"), answer -> !answer.equals("later"));
        standby.run(create, "attach", "connect as standby");
        primary.repeat("status", IN_SYNC);
        for (DrbdNode node : List.of(primary, standby)) {
            node.run("tend");
            assertThat(mebibytes(lab, node.number)).isLessThan(160);
            assertThat(run(lab, node.number, "losetup -nO DIO -j data.img").strip())
                    .isEqualTo("1");
        }
    }

    private static long mebibytes(UmlLab lab, int guest) {
        return Long.parseLong(run(lab, guest, "du -smx . | cut -f 1"));
    }

    private static String run(UmlLab lab, int guest, String lines) {
        return lab.shell(guest, "cd /var/lib/replicas/v; " + lines).expect();
    }
}
