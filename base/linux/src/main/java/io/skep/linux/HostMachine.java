package io.skep.linux;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Reports the host's name, architecture and memory, and this process's descriptor and thread counts. */
public final class HostMachine {
    /** The index of starttime in /proc/self/stat, counted from the end of the command name. */
    private static final int START_TIME_FIELD = 20;

    private HostMachine() {}

    /** Returns the host name; on Linux, that of this process's UTS namespace. */
    public static String hostname() {
        try {
            return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
        } catch (IOException e) {
            try {
                return InetAddress.getLocalHost().getHostName();
            } catch (UnknownHostException unknown) {
                return "localhost";
            }
        }
    }

    /**
     * Returns the architecture that this node runs images for: that of the machine, unless it emulates another one and
     * the system property {@code skep.architecture} names that.
     */
    public static String architecture() {
        return System.getProperty("skep.architecture", System.getProperty("os.arch", ""));
    }

    /** Returns the number of open descriptors of this process, or 0 if unknown. */
    public static long openDescriptorCount() {
        return entries(Path.of("/proc/self/fd"));
    }

    /** Returns the number of operating system threads of this process, or 0 if unknown. */
    public static long threadCount() {
        return entries(Path.of("/proc/self/task"));
    }

    private static long entries(Path directory) {
        try (var entries = Files.list(directory)) {
            return entries.count();
        } catch (IOException e) {
            return 0;
        }
    }

    /** Returns the time since the boot, including suspend. */
    public static Duration uptime() throws IOException {
        String hundredths =
                Files.readString(Path.of("/proc/uptime")).split(" ", -1)[0].replace(".", "");
        return Duration.ofMillis(10 * Long.parseLong(hundredths));
    }

    /** Returns the time since this process started, unaffected by clock changes; zero if unknown. */
    public static Duration processAge() {
        try {
            String status = Files.readString(Path.of("/proc/self/stat"));
            // In hundredths of a second since the boot.
            String started = status.substring(status.lastIndexOf(')')).split(" ", -1)[START_TIME_FIELD];
            Duration age = uptime().minusMillis(10 * Long.parseLong(started));
            return age.isNegative() ? Duration.ZERO : age;
        } catch (IOException e) {
            return Duration.ZERO;
        }
    }

    /** Returns the host's total memory, regardless of this process's limit. */
    public static long memoryBytes() {
        try (var lines = Files.lines(Path.of("/proc/meminfo"))) {
            return lines.filter(line -> line.startsWith("MemTotal:"))
                    .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
                    .findFirst()
                    .orElse(0);
        } catch (IOException e) {
            // Only for systems without /proc: on Linux, this call would take a tenth of the startup time.
            return ManagementFactory.getPlatformMXBean(com.sun.management.OperatingSystemMXBean.class)
                    .getTotalMemorySize();
        }
    }
}
