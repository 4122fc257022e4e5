package io.skep.daemon.hardware;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeConditions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class HardwareMonitorTest {
    private static final Duration PERIOD = Duration.ofSeconds(5);
    private static final String MOUNTS = "proc/self/mountinfo";

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final Path root;
    private final HardwareMonitor monitor;

    HardwareMonitorTest(@TempDir Path root) throws IOException {
        this.root = root;
        this.monitor = new HardwareMonitor(root, PERIOD, conditions);
        write(MOUNTS, "");
    }

    @Test
    void shortVoltageDropsAreOneConditionUntilAnHourAfterTheLast() throws IOException {
        AtomicInteger changes = new AtomicInteger();
        var _ = conditions.listen((_, _) -> changes.incrementAndGet());
        write("sys/class/hwmon/hwmon0/name", "ina226");
        write("sys/class/hwmon/hwmon0/in0_lcrit_alarm", "1");
        write("sys/class/hwmon/hwmon1/name", "rpi_volt");
        assertThat(afterMinutes(1)).isEmpty();
        for (int drop = 0; drop < 3; drop++) {
            write("sys/class/hwmon/hwmon1/in0_lcrit_alarm", "1");
            monitor.check();
            write("sys/class/hwmon/hwmon1/in0_lcrit_alarm", "0");
            assertThat(afterMinutes(59)).singleElement().asString().startsWith("undervoltage: ");
        }
        assertThat(afterMinutes(2)).isEmpty();
        assertThat(changes).hasValue(2);
    }

    @ParameterizedTest
    @CsvSource({
        "thermal/cooling_device0/type, pwm-fan, cpufreq-cpu0, thermal/cooling_device0/cur_state, 2, 0",
        "hwmon/hwmon0/name, coretemp, rpi_volt, thermal/thermal_zone0/temp, 80300, 79800"
    })
    void throttlingCountsOnceItLasts(
            String nameFile, String otherName, String name, String file, String hot, String cool) throws IOException {
        write("sys/class/" + nameFile, otherName);
        write("sys/class/" + file, hot);
        assertThat(afterMinutes(5)).isEmpty();
        write("sys/class/" + nameFile, name);
        assertThat(afterMinutes(2)).isEmpty();
        assertThat(afterMinutes(1)).singleElement().asString().startsWith("cpu_throttled: ");
        write("sys/class/" + file, cool);
        assertThat(afterMinutes(59)).hasSize(1);
        assertThat(afterMinutes(1)).isEmpty();
    }

    @Test
    void shortEpisodesOfAnIntelCpuDoNotCount() throws IOException {
        long total = 0;
        for (long millis : List.of(900_000L, 9000L, 9000L, 200L, 9000L, 9000L, 9000L)) {
            assertThat(conditions.all()).isEmpty();
            total += millis;
            write("sys/devices/system/cpu/cpu0/thermal_throttle/package_throttle_total_time_ms", Long.toString(total));
            var _ = afterMinutes(1);
        }
        assertThat(conditions.all()).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({
        "0x01 0x0a, 0x01, 90% of its estimated lifetime",
        "0x0b 0x01, 0x02, all of its estimated lifetime",
        "0x00 0x00, 0x02, 80% of its reserved blocks",
        "0x0a 0x05, 0x03, 90% of its reserved blocks"
    })
    void reportsOnlyWornEmmc(String life, String reserve, String used) throws IOException {
        write("sys/block/mmcblk0/device/type", "SD");
        write("sys/block/mmcblk1/device/life_time", "0x09 0x09");
        write("sys/block/mmcblk1/device/pre_eol_info", "0x01");
        for (String disk : List.of("mmcblk2", "mmcblk2boot0")) {
            write("sys/block/" + disk + "/device/life_time", life);
            write("sys/block/" + disk + "/device/pre_eol_info", reserve);
        }
        assertThat(afterMinutes(1)).containsExactly("emmc_wear: the eMMC device mmcblk2 has used " + used);
    }

    @Test
    void reportsArraysAndPoolsUntilTheyAreRebuilt() throws IOException {
        write("sys/block/md0/md/level", "raid0");
        write("sys/block/md127/md/degraded", "1");
        write("sys/block/md127/md/raid_disks", "4 (3)");
        write("proc/spl/kstat/zfs/arcstats", "");
        write("proc/spl/kstat/zfs/tank/state", "DEGRADED");
        assertThat(afterMinutes(1))
                .containsExactly(
                        "raid_degraded: the RAID array md127 lacks 1 of its 4 devices",
                        "raid_degraded: the ZFS pool tank has the state DEGRADED");
        write("sys/block/md127/md/degraded", "0");
        write("proc/spl/kstat/zfs/tank/state", "ONLINE");
        assertThat(afterMinutes(1)).isEmpty();
    }

    @Test
    void tellsFailedFileSystemsFromThoseThatAreMeantToBeReadOnly() throws IOException {
        write(MOUNTS, """
                20 1 179:2 / / rw,noatime shared:1 - ext4 /dev/root rw,errors=remount-ro
                21 20 179:1 / /boot ro,relatime - vfat /dev/mmcblk0p1 ro
                22 20 179:1 /overlays /srv/overlays rw,relatime - vfat /dev/mmcblk0p1 ro
                23 20 0:40 / /mnt/my\\040disk rw,relatime shared:2 master:3 - btrfs /dev/sda1 ro,subvol=/
                24 20 0:40 /photos /srv/photos rw,relatime - btrfs /dev/sda1 ro,subvol=/photos
                25 20 0:41 / /run/layers rw,relatime - overlay overlay ro,lowerdir=/a:/b
                26 20 253:0 / /srv/data rw,relatime - ext4 /dev/mapper/data rw,errors=remount-ro""");
        write("sys/fs/ext4/dm-0/errors_count", "2");
        Files.createSymbolicLink(
                Files.createDirectories(root.resolve("sys/dev/block")).resolve("253:0"),
                Path.of("../../devices/virtual/block/dm-0"));
        assertThat(afterMinutes(1))
                .containsExactly(
                        "file_system: the file system at /mnt/my disk (/dev/sda1) has turned read-only",
                        "file_system: the file system at /srv/data (/dev/mapper/data) has errors, and may have turned read-only");
    }

    /** The mount has its own namespace, or the daemons of other tests would report it. */
    @Test
    @Tag("privileged")
    void reportsARealExt4ErrorOnThisKernel() throws IOException {
        Process holder = new ProcessBuilder("unshare", "--mount", "sh", "-ec", """
                PATH=$PATH:/usr/sbin:/sbin
                truncate -s 8M disk; mkfs.ext4 -q disk; mkdir data
                mount -o loop,errors=remount-ro disk data
                device=$(findmnt -no SOURCE "$PWD/data")
                echo mounted; read -r _
                echo test >"/sys/fs/ext4/${device##*/}/trigger_fs_error"
                touch data/file 2>/dev/null || echo unwritable
                echo end; read -r _
                """)
                .directory(root.toFile())
                .redirectErrorStream(true)
                .start();
        try {
            assertThat(holder.inputReader().readLine()).isEqualTo("mounted");
            Files.delete(root.resolve(MOUNTS));
            Files.createSymbolicLink(root.resolve(MOUNTS), Path.of("/proc/" + holder.pid() + "/mountinfo"));
            Files.createSymbolicLink(root.resolve("sys"), Path.of("/sys"));
            String start = "file_system: the file system at " + root.toRealPath() + "/data ";
            assertThat(afterMinutes(1)).noneMatch(text -> text.startsWith(start));

            holder.outputWriter().append('\n').flush();
            assertThat(holder.inputReader().readLine()).isEqualTo("unwritable");
            assertThat(afterMinutes(1)).anyMatch(text -> text.startsWith(start));
        } finally {
            holder.destroyForcibly().onExit().join();
            Files.deleteIfExists(root.resolve("sys"));
            Files.deleteIfExists(root.resolve(MOUNTS));
        }
    }

    @ParameterizedTest
    @CsvSource({"1, 99000, 0, 1", "1, 90000, 10, 1", "1, 90000, 0, 0", "0, 98000, 0, 0"})
    void anIntelEpisodeWithoutABreakShowsInTheTemperature(
            String episodes, String millicelsius, String offset, int expected) throws IOException {
        write("sys/devices/system/cpu/cpu0/thermal_throttle/package_throttle_count", episodes);
        write("sys/devices/system/cpu/cpu0/thermal_throttle/package_throttle_total_time_ms", "0");
        write("sys/class/thermal/cooling_device4/type", "TCC Offset");
        write("sys/class/thermal/cooling_device4/cur_state", offset);
        write("sys/class/hwmon/hwmon2/name", "coretemp");
        write("sys/class/hwmon/hwmon2/temp1_crit", "100000");
        write("sys/class/hwmon/hwmon2/temp1_input", millicelsius);
        assertThat(afterMinutes(2)).isEmpty();
        assertThat(afterMinutes(2)).hasSize(expected);
    }

    private List<String> afterMinutes(int minutes) {
        for (long calls = Duration.ofMinutes(minutes).dividedBy(PERIOD); calls > 0; calls--) {
            monitor.check();
        }
        return conditions.all().stream()
                .map(active -> active.condition().type().id() + ": "
                        + active.condition().message())
                .toList();
    }

    private void write(String file, String text) throws IOException {
        Files.createDirectories(root.resolve(file).resolveSibling(""));
        Files.writeString(root.resolve(file), text + "\n");
    }
}
