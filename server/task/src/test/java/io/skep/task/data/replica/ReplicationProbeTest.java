package io.skep.task.data.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.ReplicationSupport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads a directory with the layout of /sys. */
final class ReplicationProbeTest {
    @TempDir
    Path sys;

    @ParameterizedTest
    @CsvSource({"SD, true", "MMC, false"})
    void findsAnSdCardBelowAnEncryptedPartition(String type, boolean expected) throws IOException {
        write("mmcblk0/device/type", type);
        write("mmcblk0/mmcblk0p2/partition", "2");
        Files.createSymbolicLink(
                Files.createDirectories(sys.resolve("dm-0/slaves")).resolve("mmcblk0p2"),
                Path.of("../../mmcblk0/mmcblk0p2"));

        assertThat(ReplicationProbe.isSdCard(sys.resolve("dm-0"))).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"device, 100, false, 100", "device, -1, false, 0", "tun_flags, 10, false, 0", "phy80211, '', true, 0"})
    void believesOnlyTheSpeedOfHardware(String entry, String speed, boolean wireless, int megabits) throws IOException {
        write(entry, "");
        write("speed", speed);
        ReplicationSupport.Builder support = ReplicationSupport.newBuilder();
        ReplicationProbe.describeLink(sys, support);

        assertThat(support.getWireless()).isEqualTo(wireless);
        assertThat(support.getLinkMegabits()).isEqualTo(megabits);
    }

    private void write(String name, String text) throws IOException {
        Files.createDirectories(sys.resolve(name).getParent());
        Files.writeString(sys.resolve(name), text + "\n");
    }
}
