package io.skep.linux;

import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;

/**
 * A sample of this host's CPU, memory and temperature.
 *
 * @param cpuSeconds the time of all CPUs since boot, by mode as in /proc/stat
 * @param temperatureCelsius of the hottest thermal zone or CPU sensor
 */
public record HostUsage(
        int cpus,
        Map<String, Double> cpuSeconds,
        long memoryBytes,
        long memoryAvailableBytes,
        OptionalDouble temperatureCelsius) {
    private static final List<String> MODES =
            List.of("user", "nice", "system", "idle", "iowait", "irq", "softirq", "steal");
    private static final double TICKS_PER_SECOND = 100;

    /** Other hwmon sensors are skipped: reading one of a disk may be slow, or wake the disk. */
    private static final Set<String> CPU_SENSORS = Set.of("coretemp", "k10temp", "zenpower");

    public static HostUsage read() {
        return read(Path.of("/"));
    }

    /** @param root the directory that has proc and sys */
    static HostUsage read(Path root) {
        int cpus = 0;
        Map<String, Double> seconds = new LinkedHashMap<>();
        String stat = KernelFile.read(root.resolve("proc/stat").toString()).text();
        // The interrupt counters after the CPUs are most of the file.
        int end = stat.indexOf("\nintr");
        for (List<String> row : new KernelFile(end < 0 ? stat : stat.substring(0, end)).rows()) {
            if (row.getFirst().equals("cpu")) {
                for (int i = 0; i < MODES.size() && i + 1 < row.size(); i++) {
                    seconds.put(MODES.get(i), KernelFile.numberAt(row.get(i + 1), 0) / TICKS_PER_SECOND);
                }
            } else if (row.getFirst().startsWith("cpu")) {
                cpus++;
            }
        }
        KernelFile memory = KernelFile.read(root.resolve("proc/meminfo").toString());
        return new HostUsage(
                cpus,
                Collections.unmodifiableMap(seconds),
                memory.number("MemTotal:") << 10,
                memory.number("MemAvailable:") << 10,
                temperature(root.resolve("sys/class").toFile()));
    }

    /** Returns the average number of busy CPUs since an earlier sample. */
    public double busyCpusSince(HostUsage before) {
        double total = totalSeconds() - before.totalSeconds();
        double idle = idleSeconds() - before.idleSeconds();
        return total <= 0 ? 0 : cpus * Math.clamp(1 - idle / total, 0, 1);
    }

    private double totalSeconds() {
        return cpuSeconds.values().stream().mapToDouble(Double::doubleValue).sum();
    }

    private double idleSeconds() {
        return cpuSeconds.getOrDefault("idle", 0.0) + cpuSeconds.getOrDefault("iowait", 0.0);
    }

    private static OptionalDouble temperature(File classes) {
        List<String> files = new ArrayList<>();
        entries(new File(classes, "thermal"), "thermal_zone").forEach(zone -> files.add(zone + "/temp"));
        for (File sensor : entries(new File(classes, "hwmon"), "hwmon")) {
            if (CPU_SENSORS.contains(KernelFile.read(sensor + "/name").text().strip())) {
                files.add(sensor + "/temp1_input");
            }
        }
        // Sensors that are switched off report an error, 0 or absolute zero.
        return files.stream()
                .mapToDouble(file -> KernelFile.read(file).number() / 1000.0)
                .filter(celsius -> celsius > 0)
                .max();
    }

    private static List<File> entries(File directory, String prefix) {
        File[] found = directory.listFiles((_, name) -> name.startsWith(prefix));
        return found == null ? List.of() : List.of(found);
    }
}
