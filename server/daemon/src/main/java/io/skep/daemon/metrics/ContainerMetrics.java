package io.skep.daemon.metrics;

import io.skep.common.label.StackLabels;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerUsage;
import io.skep.engine.container.ContainerUsage.BlockIo;
import io.skep.engine.container.ContainerUsage.Cpu;
import io.skep.engine.container.ContainerUsage.Memory;
import io.skep.engine.container.ContainerUsage.NetworkIo;
import io.skep.engine.container.ContainerUsage.Traffic;
import io.skep.engine.record.ContainerRecord;
import io.skep.linux.KernelFile;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** Writes the usage of the running containers under cAdvisor's names and labels. */
final class ContainerMetrics {
    /** Pairs of a container label and its metric label. Other container labels may hold credentials. */
    private static final List<Map.Entry<String, String>> EXPORTED_LABELS = Stream.of(
                    "com.docker.compose.project",
                    "com.docker.compose.service",
                    StackLabels.NAMESPACE,
                    "com.docker.swarm.node.id",
                    "com.docker.swarm.service.id",
                    "com.docker.swarm.service.name",
                    "com.docker.swarm.task.id",
                    "com.docker.swarm.task.name")
            .map(label -> Map.entry(label, "container_label_" + label.replace('.', '_')))
            .toList();

    /** Pairs of a state label and its letters in /proc. */
    private static final List<Map.Entry<MetricLabels, String>> PROCESS_STATES = List.of(
            Map.entry(MetricLabels.of("state", "running"), "R"),
            Map.entry(MetricLabels.of("state", "sleeping"), "S"),
            Map.entry(MetricLabels.of("state", "stopped"), "Tt"),
            Map.entry(MetricLabels.of("state", "uninterruptible"), "D"));

    private static final MetricLabels ALL_CPUS = MetricLabels.of("cpu", "total");

    private final Exposition out;
    private final List<Row> rows = new ArrayList<>();
    private final Map<String, MetricLabels> devices = new HashMap<>();

    private record Row(
            MetricLabels labels,
            long startSeconds,
            double cpuSeconds,
            Cpu cpu,
            Memory memory,
            long memoryLimitBytes,
            String processStates,
            Map<MetricLabels, BlockIo> disks,
            Map<MetricLabels, NetworkIo> interfaces) {}

    ContainerMetrics(Exposition out, Collection<Container> containers) {
        this.out = out;
        for (Container container : containers) {
            ContainerUsage usage = container.usage();
            if (usage != null) {
                read(container.record(), usage);
            }
        }
    }

    private void read(ContainerRecord container, ContainerUsage usage) {
        Map<MetricLabels, BlockIo> disks = new LinkedHashMap<>();
        for (BlockIo io : usage.blockIo()) {
            disks.put(devices.computeIfAbsent(io.device(), ContainerMetrics::deviceLabel), io);
        }
        Map<MetricLabels, NetworkIo> interfaces = new LinkedHashMap<>();
        String network = container.getHostConfig().getNetworkMode();
        // The traffic of a shared namespace would be counted twice.
        if (!network.equals("host") && !network.startsWith("container:")) {
            for (NetworkIo io : usage.networkIo()) {
                interfaces.put(MetricLabels.of("interface", io.name()), io);
            }
        }
        Cpu cpu = usage.cpu();
        Memory memory = usage.memory();
        long limit = usage.memoryLimitBytes();
        String states = usage.processStates();
        // Read last: if the container has exited meanwhile, the other values may be 0.
        double cpuSeconds = usage.cpuSeconds();
        if (cpuSeconds >= 0) {
            long start = container.getState().getStartedAt().getSeconds();
            rows.add(new Row(labels(container), start, cpuSeconds, cpu, memory, limit, states, disks, interfaces));
        }
    }

    private static MetricLabels labels(ContainerRecord container) {
        // Not the real cgroup: existing dashboards select containers with id=~"/docker/.*".
        MetricLabels labels = MetricLabels.of("id", "/docker/" + container.getId())
                .and("image", container.getConfig().getImage())
                .and("name", container.getName());
        for (Map.Entry<String, String> label : EXPORTED_LABELS) {
            labels = labels.andUnlessEmpty(
                    label.getValue(), container.getConfig().getLabelsOrDefault(label.getKey(), ""));
        }
        return labels;
    }

    private static MetricLabels deviceLabel(String number) {
        String name = KernelFile.read("/sys/dev/block/" + number + "/uevent")
                .text()
                .lines()
                .filter(line -> line.startsWith("DEVNAME="))
                .map(line -> line.replace("DEVNAME=", "/dev/"))
                .findFirst()
                .orElse(number);
        return MetricLabels.of("device", name);
    }

    void write(Instant now) {
        gauge("container_last_seen", "Time of this scrape", _ -> (double) now.getEpochSecond());
        gauge("container_start_time_seconds", "Start of the container", row -> (double) row.startSeconds());
        writeCpu();
        gauge("container_memory_usage_bytes", "Memory including page cache", row ->
                (double) row.memory().usageBytes());
        gauge("container_memory_working_set_bytes", "Memory without inactive page cache", row ->
                (double) row.memory().workingSetBytes());
        gauge("container_memory_cache", "Page cache in bytes", row ->
                (double) row.memory().cacheBytes());
        gauge("container_memory_rss", "Anonymous memory in bytes", row ->
                (double) row.memory().rssBytes());
        gauge("container_spec_memory_limit_bytes", "Memory limit, or 0", row -> (double) row.memoryLimitBytes());
        writeProcesses();
        writeTraffic("receive", NetworkIo::received);
        writeTraffic("transmit", NetworkIo::transmitted);
        counter("container_fs_reads_total", "Reads from block devices", Row::disks, io -> (double) io.reads());
        counter("container_fs_writes_total", "Writes to block devices", Row::disks, io -> (double) io.writes());
        counter("container_fs_reads_bytes_total", "Bytes read", Row::disks, io -> (double) io.readBytes());
        counter("container_fs_writes_bytes_total", "Bytes written", Row::disks, io -> (double) io.writtenBytes());
    }

    private void writeCpu() {
        out.counter("container_cpu_usage_seconds_total", "CPU time");
        rows.forEach(row -> out.add("", row.labels(), ALL_CPUS, row.cpuSeconds()));
        counter("container_cpu_user_seconds_total", "CPU time in user mode", Cpu::userSeconds);
        counter("container_cpu_system_seconds_total", "CPU time in the kernel", Cpu::systemSeconds);
        counter("container_cpu_cfs_periods_total", "Periods of the CPU limit", cpu -> (double) cpu.periods());
        counter("container_cpu_cfs_throttled_periods_total", "Throttled periods", cpu ->
                (double) cpu.throttledPeriods());
        counter("container_cpu_cfs_throttled_seconds_total", "Time throttled by the CPU limit", Cpu::throttledSeconds);
    }

    private void writeProcesses() {
        out.gauge("container_tasks_state", "Processes by state");
        for (Row row : rows) {
            for (Map.Entry<MetricLabels, String> state : PROCESS_STATES) {
                int count = 0;
                for (int i = 0; i < row.processStates().length(); i++) {
                    count += state.getValue().indexOf(row.processStates().charAt(i)) < 0 ? 0 : 1;
                }
                out.add("", row.labels(), state.getKey(), count);
            }
        }
    }

    private void writeTraffic(String direction, Function<NetworkIo, Traffic> traffic) {
        String prefix = "container_network_" + direction;
        counter(prefix + "_bytes_total", "Bytes", Row::interfaces, io ->
                (double) traffic.apply(io).bytes());
        counter(prefix + "_packets_total", "Packets", Row::interfaces, io ->
                (double) traffic.apply(io).packets());
        counter(prefix + "_errors_total", "Errors", Row::interfaces, io ->
                (double) traffic.apply(io).errors());
        counter(prefix + "_packets_dropped_total", "Dropped packets", Row::interfaces, io ->
                (double) traffic.apply(io).dropped());
    }

    private void gauge(String name, String help, ToDoubleFunction<Row> value) {
        out.gauge(name, help);
        for (Row row : rows) {
            out.add(row.labels(), value.applyAsDouble(row));
        }
    }

    private void counter(String name, String help, ToDoubleFunction<Cpu> value) {
        out.counter(name, help);
        for (Row row : rows) {
            out.add(row.labels(), value.applyAsDouble(row.cpu()));
        }
    }

    private <T> void counter(
            String name, String help, Function<Row, Map<MetricLabels, T>> parts, ToDoubleFunction<T> value) {
        out.counter(name, help);
        for (Row row : rows) {
            parts.apply(row).forEach((label, part) -> out.add("", row.labels(), label, value.applyAsDouble(part)));
        }
    }
}
