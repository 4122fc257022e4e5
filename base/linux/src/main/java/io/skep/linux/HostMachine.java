package io.skep.linux;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reports the host's name, architecture and memory, and this process's descriptor and thread counts. */
public final class HostMachine {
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

    private static long entries(Path folder) {
        try (var entries = Files.list(folder)) {
            return entries.count();
        } catch (IOException e) {
            return 0;
        }
    }

    /** The memory of this machine, whatever of it this process may use. */
    public static long memoryBytes() {
        try (var lines = Files.lines(Path.of("/proc/meminfo"))) {
            return lines.filter(line -> line.startsWith("MemTotal:"))
                    .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
                    .findFirst()
                    .orElse(0);
        } catch (IOException e) {
            // There is no /proc here. On Linux this would be a tenth of a start.
            return ManagementFactory.getPlatformMXBean(com.sun.management.OperatingSystemMXBean.class)
                    .getTotalMemorySize();
        }
    }
}
