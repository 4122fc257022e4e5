package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.UmlLab;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;

/** Drives one DRBD pair on two real kernels, without a cluster. The test takes the leader's decisions. */
@Tag("privileged")
@Tag("slow")
@Order(3)
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class DrbdPairTest {
    private static final String DATA = "/var/lib/replicas/v/.mount";
    private static final String IMAGE = "/var/lib/replicas/v/data.img";
    private static final String IN_SYNC = "Connected Primary UpToDate/UpToDate mounted";

    /** Prints the number of each row once it is on the disk. */
    private static final String WRITER =
            "for row in $(seq 9999); do echo $row >>" + DATA + "/rows; sync " + DATA + "/rows; echo $row; done";

    @Test
    @Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void everyAcknowledgedWriteSurvivesAPowerCut() throws IOException {
        try (UmlLab lab = new UmlLab("drbd", 2, false)) {
            DrbdNode first = new DrbdNode(lab, 1);
            DrbdNode second = new DrbdNode(lab, 2);
            first.run("attach", "permit", "format");
            first.repeat("mount", "StandAlone Primary UpToDate/Outdated mounted");
            second.run("attach", "connect as standby");
            first.run("connect");
            first.repeat("status", IN_SYNC);
            first.run("forbid");
            assertThat(second.answer("promote")).startsWith("error:");

            BufferedReader acknowledged = lab.start(1, WRITER).inputReader(StandardCharsets.UTF_8);
            for (int row = 1; row <= 10; row++) {
                assertThat(acknowledged.readLine()).isEqualTo(String.valueOf(row));
            }
            lab.control("poweroff", 1);
            long rows = 10 + acknowledged.lines().count();

            second.run("disconnect");
            assertThat(second.answer("promote")).as("without a permission").startsWith("error:");
            second.run("permit", "promote");
            second.repeat("mount", "StandAlone Primary UpToDate/Outdated mounted");
            lab.shell(2, "seq " + rows + " | cmp - <(head -n " + rows + " " + DATA + "/rows)")
                    .expect();

            lab.control("poweron", 1);
            first = new DrbdNode(lab, 1);
            first.run("attach", "connect as standby");
            second.run("connect");
            second.repeat("status", IN_SYNC);
            second.run("forbid");
            grow(lab, second, first);
            breakDisk(lab, second, first);
            fence(lab, second, first);
            assertThat(lab.console(1) + lab.console(2)).doesNotContain("Split-Brain");
        }
    }

    private static void grow(UmlLab lab, DrbdNode primary, DrbdNode standby) {
        standby.run("allocate");
        primary.run("allocate", "grow");
        Await.untilSucceeds(() -> lab.shell(primary.number, "fallocate -l 30M " + DATA + "/large"));
    }

    /** DRBD lets the primary continue without asking, so the standby must remember that it is outdated. */
    private static void breakDisk(UmlLab lab, DrbdNode primary, DrbdNode standby) {
        lab.shell(standby.number, "chattr +i " + IMAGE).expect();
        lab.shell(primary.number, "echo more >>" + DATA + "/rows; sync").expect();
        standby.repeat("status", "Connected Secondary Diskless/UpToDate");
        lab.shell(standby.number, "chattr -i " + IMAGE).expect();
        standby.run("down", "attach", "permit");
        assertThat(standby.answer("promote")).startsWith("error:");
        standby.run("forbid", "connect as standby");
        primary.run("disconnect", "connect");
        primary.repeat("status", IN_SYNC);
    }

    /** A primary that is cut off completes no write, and can be taken down nevertheless. */
    private static void fence(UmlLab lab, DrbdNode primary, DrbdNode standby) throws IOException {
        standby.run("disconnect");
        Process writer = lab.start(primary.number, "echo late >" + DATA + "/late; sync " + DATA + "/late");
        primary.repeat("status", "WFConnection Primary UpToDate/DUnknown frozen mounted");
        assertThat(writer.isAlive()).isTrue();
        primary.run("abort");
        assertThat(writer.onExit().join().exitValue()).isNotZero();
        primary.run("down");
        assertThat(primary.answer("status")).isEqualTo("down");
    }
}
