package io.skep.daemon.metrics;

import io.skep.api.backend.EngineInfo;
import io.skep.api.backend.HostPlatform;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.linux.DiskSpace;
import io.skep.linux.HostMachine;
import io.skep.linux.HostUsage;
import io.skep.linux.KernelFile;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;

/** Writes the current values that every node has: those of its engine, host and daemon process. */
final class NodeMetrics {
    private final Exposition out;
    private final MetricSources sources;
    private final HostUsage host = HostUsage.read();

    NodeMetrics(Exposition out, MetricSources sources) {
        this.out = out;
        this.sources = sources;
    }

    void write(Collection<Container> containers, boolean manager) {
        writeEngine();
        writeContainerStates(containers);
        String nodeId = sources.node().status().nodeId();
        out.gauge("swarm_node_info", "The swarm that this node is part of, always 1");
        if (!nodeId.isEmpty()) {
            out.add(
                    MetricLabels.of("node_id", nodeId)
                            .and("swarm_id", sources.node().clusterId()),
                    1);
        }
        out.gauge("swarm_node_manager", "Whether this node is a running manager")
                .add(manager);
        writeHost();
        writeHealth();
        writeProcess();
    }

    private void writeEngine() {
        EngineInfo info = sources.info();
        Engine engine = sources.engine();
        out.gauge("engine_daemon_engine_info", "The engine and its operating system, always 1")
                .add(
                        MetricLabels.of("architecture", HostPlatform.unameArchitecture())
                                .and("commit", info.commit())
                                .and("daemon_id", info.id())
                                .and(
                                        "graphdriver",
                                        engine == null
                                                ? "none"
                                                : engine.description().snapshotter())
                                .and("kernel", HostPlatform.kernelVersion())
                                .and("os", HostPlatform.osRelease("PRETTY_NAME", HostPlatform.osType()))
                                .and("os_type", HostPlatform.osType())
                                .and("os_version", HostPlatform.osRelease("VERSION_ID", ""))
                                .and("version", info.version()),
                        1);
        out.gauge("engine_daemon_engine_cpus_cpus", "CPUs of the host").add(host.cpus());
        out.gauge("engine_daemon_engine_memory_bytes", "Memory of the host").add((double) host.memoryBytes());
        out.gauge("engine_daemon_events_subscribers_total", "Open event streams")
                .add(sources.api().eventSubscribers());
    }

    private void writeContainerStates(Collection<Container> containers) {
        int running = 0;
        int paused = 0;
        for (Container container : containers) {
            switch (container.record().getState().getStatus()) {
                case RUNNING, RESTARTING -> running++;
                case PAUSED -> paused++;
                default -> {}
            }
        }
        out.gauge("engine_daemon_container_states_containers", "Containers by state");
        out.add(MetricLabels.of("state", "paused"), paused);
        out.add(MetricLabels.of("state", "running"), running);
        out.add(MetricLabels.of("state", "stopped"), containers.size() - running - paused);
    }

    private void writeHost() {
        out.counter("skep_host_cpu_seconds_total", "Time of all CPUs by mode");
        host.cpuSeconds().forEach((mode, seconds) -> out.add(MetricLabels.of("mode", mode), seconds));
        out.gauge("skep_host_memory_size_bytes", "Memory of the host").add((double) host.memoryBytes());
        out.gauge("skep_host_memory_available_bytes", "Memory that is available without swapping")
                .add((double) host.memoryAvailableBytes());
        DiskSpace disk = DiskSpace.of(sources.info().dataRoot());
        out.gauge("skep_host_disk_size_bytes", "Size of the file system of data-root, without reserved blocks")
                .add((double) (disk.usedBytes() + disk.availableBytes()));
        out.gauge("skep_host_disk_available_bytes", "Free space on the file system of data-root")
                .add((double) disk.availableBytes());
        out.gauge("skep_host_temperature_celsius", "Temperature of the hottest thermal zone or CPU sensor");
        host.temperatureCelsius().ifPresent(out::add);
    }

    private void writeHealth() {
        List<NodeConditions.Active> conditions = sources.node().conditions();
        out.gauge("skep_host_conditions", "Node conditions of this node by type");
        for (NodeCondition.Type type : NodeCondition.Type.values()) {
            long count = conditions.stream()
                    .filter(active -> active.condition().type() == type)
                    .count();
            out.add(MetricLabels.of("type", type), (double) count);
        }
        List<X509Certificate> certificates = sources.apiCertificates().get();
        out.gauge("skep_api_certificate_expiry_timestamp_seconds", "Expiry of the API's TLS certificates");
        if (!certificates.isEmpty()) {
            out.add(MetricLabels.of("certificate", "server"), expiry(certificates.getFirst()));
            certificates.stream()
                    .skip(1)
                    .mapToDouble(NodeMetrics::expiry)
                    .min()
                    .ifPresent(first -> out.add(MetricLabels.of("certificate", "ca"), first));
        }
    }

    private static double expiry(X509Certificate certificate) {
        return (double) certificate.getNotAfter().toInstant().getEpochSecond();
    }

    private void writeProcess() {
        ProcessHandle.Info process = ProcessHandle.current().info();
        out.counter("process_cpu_seconds_total", "CPU time of skepd");
        process.totalCpuDuration().ifPresent(time -> out.add(time.toMillis() / 1000.0));
        out.gauge("process_start_time_seconds", "Start of skepd");
        process.startInstant().ifPresent(start -> out.add((double) start.getEpochSecond()));
        KernelFile status = KernelFile.read("/proc/self/status");
        out.gauge("process_resident_memory_bytes", "Resident memory of skepd").add(status.number("VmRSS:") * 1024.0);
        out.gauge("process_virtual_memory_bytes", "Virtual memory of skepd").add(status.number("VmSize:") * 1024.0);
        out.gauge("process_open_fds", "Open file descriptors of skepd").add((double) HostMachine.openDescriptorCount());
        out.gauge("process_max_fds", "Limit of open file descriptors")
                .add((double) KernelFile.read("/proc/self/limits").number("Max open files"));
    }
}
