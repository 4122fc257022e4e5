package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostUsageTest {
    @TempDir
    Path root;

    private void write(String name, String text) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, text);
    }

    private HostUsage withCpu(String ticks) throws IOException {
        write("proc/stat", "cpu  " + ticks + "\ncpu0 1 1\ncpu1 1 1\nintr" + " 0".repeat(5000) + "\nctxt 7\n");
        return HostUsage.read(root);
    }

    @Test
    void waitingForIoCountsAsIdle() throws IOException {
        HostUsage before = withCpu("100 0 100 1000 0 0 0 0 0 0");
        HostUsage after = withCpu("200 0 150 1025 25 0 0 0 40 0");

        assertThat(after.cpus()).isEqualTo(2);
        assertThat(after.busyCpusSince(before)).isCloseTo(1.5, within(1e-9));
        assertThat(after.busyCpusSince(after)).isZero();
    }

    @Test
    void readsMemoryInBytes() throws IOException {
        write("proc/meminfo", "MemTotal:        4000 kB\nMemFree:           10 kB\nMemAvailable:    3000 kB\n");

        assertThat(HostUsage.read(root).memoryBytes()).isEqualTo(4000 * 1024);
        assertThat(HostUsage.read(root).memoryAvailableBytes()).isEqualTo(3000 * 1024);
    }

    @Test
    void temperatureIsThatOfTheHottestWorkingZoneOrCpuSensor() throws IOException {
        write("sys/class/thermal/thermal_zone0/temp", "-273150\n");
        write("sys/class/hwmon/hwmon0/name", "drivetemp\n");
        write("sys/class/hwmon/hwmon0/temp1_input", "90000\n");
        assertThat(HostUsage.read(root).temperatureCelsius()).isEmpty();

        write("sys/class/thermal/thermal_zone1/temp", "47500\n");
        assertThat(HostUsage.read(root).temperatureCelsius()).hasValue(47.5);

        write("sys/class/hwmon/hwmon1/name", "k10temp\n");
        write("sys/class/hwmon/hwmon1/temp1_input", "61000\n");
        assertThat(HostUsage.read(root).temperatureCelsius()).hasValue(61);
    }
}
