package io.skep.engine.container;

import io.skep.linux.KernelFile;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads single resource counters of a running container, for callers that sample all containers at once. Unlike
 * {@link ContainerStatsCollector}, it opens only the files of the counters that are asked for. Counters that the kernel
 * lacks are 0.
 */
public final class ContainerUsage {
    private static final double NANOS = 1e9;
    private static final double MICROS = 1e6;
    private static final double TICKS = 100;
    private static final long UNLIMITED = 1L << 62;

    private final String root;
    private final String cgroup;
    private final boolean unified;
    private final int pid;

    public record Cpu(
            double userSeconds, double systemSeconds, long periods, long throttledPeriods, double throttledSeconds) {}

    /** The working set is the usage without inactive page cache, as {@code docker stats} shows it. */
    public record Memory(long usageBytes, long workingSetBytes, long cacheBytes, long rssBytes) {}

    /** The I/O on one device, which is named {@code MAJOR:MINOR}. */
    public record BlockIo(String device, long reads, long writes, long readBytes, long writtenBytes) {}

    public record Traffic(long bytes, long packets, long errors, long dropped) {}

    public record NetworkIo(String name, Traffic received, Traffic transmitted) {}

    /** @param root the directory that has proc and sys, without a final slash */
    ContainerUsage(String root, String cgroup, boolean unified, int pid) {
        this.root = root;
        this.cgroup = cgroup;
        this.unified = unified;
        this.pid = pid;
    }

    private KernelFile file(String controller, String name) {
        return KernelFile.read(root + "/sys/fs/cgroup" + (unified ? "" : "/" + controller) + cgroup + "/" + name);
    }

    /** Returns the CPU time so far, or a negative number if the container has exited. */
    public double cpuSeconds() {
        KernelFile file = file("cpuacct", unified ? "cpu.stat" : "cpuacct.usage");
        return file.isEmpty() ? -1 : unified ? file.number("usage_usec") / MICROS : file.number() / NANOS;
    }

    public Cpu cpu() {
        KernelFile stat = file("cpu", "cpu.stat");
        KernelFile modes = unified ? stat : file("cpuacct", "cpuacct.stat");
        return new Cpu(
                unified ? modes.number("user_usec") / MICROS : modes.number("user") / TICKS,
                unified ? modes.number("system_usec") / MICROS : modes.number("system") / TICKS,
                stat.number("nr_periods"),
                stat.number("nr_throttled"),
                unified ? stat.number("throttled_usec") / MICROS : stat.number("throttled_time") / NANOS);
    }

    public Memory memory() {
        long usage = file("memory", unified ? "memory.current" : "memory.usage_in_bytes")
                .number();
        KernelFile stat = file("memory", "memory.stat");
        return new Memory(
                usage,
                Math.max(0, usage - stat.number(unified ? "inactive_file" : "total_inactive_file")),
                stat.number(unified ? "file" : "total_cache"),
                stat.number(unified ? "anon" : "total_rss"));
    }

    /** Returns 0 without a limit. */
    public long memoryLimitBytes() {
        long limit =
                file("memory", unified ? "memory.max" : "memory.limit_in_bytes").number();
        return limit > UNLIMITED ? 0 : limit;
    }

    List<Long> processIds() {
        return file("cpuacct", "cgroup.procs").text().lines().map(Long::valueOf).toList();
    }

    /** Returns the state of each process, as a letter of {@code ps}. */
    public String processStates() {
        StringBuilder states = new StringBuilder();
        for (long process : processIds()) {
            states.append(processState(process));
        }
        return states.toString();
    }

    private String processState(long process) {
        String stat = KernelFile.read(root + "/proc/" + process + "/stat").text();
        // The state follows the command name, which may contain any character.
        int at = stat.lastIndexOf(')') + 2;
        return at > 1 && at < stat.length() ? stat.substring(at, at + 1) : "";
    }

    /** Returns whether a signal such as SIGSTOP has stopped the main process. */
    public boolean isMainProcessStopped() {
        return processState(pid).equals("T");
    }

    /** Returns whether the cgroup or one of its ancestors is frozen, by whomever. */
    public boolean isFrozen() {
        return unified
                ? file("", "cgroup.events").number("frozen") == 1
                : file("freezer", "freezer.state").text().startsWith("FR");
    }

    public List<BlockIo> blockIo() {
        List<BlockIo> devices = new ArrayList<>();
        if (unified) {
            for (List<String> row : file("", "io.stat").rows()) {
                devices.add(new BlockIo(
                        row.getFirst(),
                        field(row, "rios="),
                        field(row, "wios="),
                        field(row, "rbytes="),
                        field(row, "wbytes=")));
            }
            return devices;
        }
        KernelFile bytes = file("blkio", "blkio.throttle.io_service_bytes_recursive");
        Map<String, Long> read = new LinkedHashMap<>();
        for (List<String> row : bytes.rows()) {
            if (row.size() == 3 && row.get(1).equals("Read")) {
                read.put(row.getFirst(), KernelFile.numberAt(row.get(2), 0));
            }
        }
        if (!read.isEmpty()) {
            KernelFile operations = file("blkio", "blkio.throttle.io_serviced_recursive");
            read.forEach((device, readBytes) -> devices.add(new BlockIo(
                    device,
                    operations.number(device + " Read"),
                    operations.number(device + " Write"),
                    readBytes,
                    bytes.number(device + " Write"))));
        }
        return devices;
    }

    private static long field(List<String> row, String prefix) {
        for (String field : row) {
            if (field.startsWith(prefix)) {
                return KernelFile.numberAt(field, prefix.length());
            }
        }
        return 0;
    }

    /** Returns how many inbound TCP connections the container's network namespace has had. */
    public long inboundConnections() {
        List<List<String>> tcp = KernelFile.read(root + "/proc/" + pid + "/net/snmp")
                .text()
                .lines()
                .filter(line -> line.startsWith("Tcp:"))
                .map(line -> List.of(line.split(" ", -1)))
                .toList();
        int column = tcp.size() == 2 ? tcp.getFirst().indexOf("PassiveOpens") : -1;
        return column < 0 ? 0 : KernelFile.numberAt(tcp.getLast().get(column), 0);
    }

    /** Returns the interfaces of the container's network namespace, without loopback. */
    public List<NetworkIo> networkIo() {
        String table = KernelFile.read(root + "/proc/" + pid + "/net/dev").text();
        List<NetworkIo> interfaces = new ArrayList<>();
        // The two header lines end at the last bar.
        int start = Math.max(0, table.indexOf('\n', table.lastIndexOf('|')));
        for (List<String> row : new KernelFile(table.substring(start).replace(':', ' ')).rows()) {
            if (row.size() > 12 && !row.getFirst().equals("lo")) {
                NetworkIo io = new NetworkIo(row.getFirst(), traffic(row, 1), traffic(row, 9));
                // Loaded tunnel modules add an unused interface each to every namespace.
                if (io.name().startsWith("eth")
                        || io.received().packets() + io.transmitted().packets() > 0) {
                    interfaces.add(io);
                }
            }
        }
        return interfaces;
    }

    private static Traffic traffic(List<String> row, int from) {
        return new Traffic(
                KernelFile.numberAt(row.get(from), 0),
                KernelFile.numberAt(row.get(from + 1), 0),
                KernelFile.numberAt(row.get(from + 2), 0),
                KernelFile.numberAt(row.get(from + 3), 0));
    }
}
