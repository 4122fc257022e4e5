package io.skep.operations.usage;

import io.skep.common.label.StackLabels;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerUsage;
import io.skep.engine.project.LocalProject;
import io.skep.linux.DiskSpace;
import io.skep.linux.HostUsage;
import io.skep.wire.UsageMetric;
import io.skep.wire.UsageSubject;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Records the usage of this host and of its services and projects once in each minute. Used by one thread. */
public final class UsageSampler {
    /** Much shorter than a minute, so that delays skip none. */
    public static final Duration PERIOD = Duration.ofSeconds(10);

    public static final String NODE = "node";
    static final String SERVICE = "service";
    public static final String PROJECT = "project";

    private static final UsageSubject HOST =
            UsageSubject.newBuilder().setKind(NODE).build();
    private static final String CPU = "CPU";
    private static final String MEMORY = "MemoryBytes";
    private static final String DISK = "DiskBytes";

    private final UsageHistory history;
    private final @Nullable Engine engine;
    private final Path dataRoot;
    private final InstantSource clock;
    private final ServiceDiskUsage disks = new ServiceDiskUsage();
    private long lastMinute;
    private @Nullable HostUsage lastHost;
    private long lastNanos;
    /** By container ID; null until the containers have been sampled. */
    private @Nullable Map<String, Double> lastCpuSeconds;

    public UsageSampler(UsageHistory history, @Nullable Engine engine, Path dataRoot, InstantSource clock) {
        this.history = history;
        this.engine = engine;
        this.dataRoot = dataRoot;
        this.clock = clock;
    }

    public void check() {
        long minute = clock.instant().getEpochSecond() / UsageHistory.STEP_SECONDS;
        Engine ready = engine != null
                        && (minute != lastMinute || lastCpuSeconds == null)
                        && engine.description().ready()
                ? engine
                : null;
        // The engine starts in the background, and is first sampled as soon as it is ready.
        if (minute == lastMinute && ready == null) {
            return;
        }
        lastMinute = minute;
        HostUsage host = HostUsage.read();
        if (lastHost != null) {
            history.add(HOST, CPU, UsageMetric.Aggregation.MEAN, host.busyCpusSince(lastHost));
        }
        lastHost = host;
        addPeak(HOST, MEMORY, host.memoryBytes() - host.memoryAvailableBytes());
        addPeak(HOST, DISK, DiskSpace.of(dataRoot).usedBytes());
        if (ready != null) {
            sampleServices(ready, host.cpus());
        }
    }

    private void sampleServices(Engine ready, int cpus) {
        Map<UsageSubject, List<Container>> services = new HashMap<>();
        Map<UsageSubject, Double> cores = new HashMap<>();
        Map<UsageSubject, Long> memory = new HashMap<>();
        Map<String, Double> cpuSeconds = new HashMap<>();
        long nanos = System.nanoTime();
        Map<String, UsageSubject> projects = new HashMap<>();
        for (LocalProject project : LocalProject.all(ready.containers())) {
            UsageSubject subject = UsageSubject.newBuilder()
                    .setKind(PROJECT)
                    .setName(project.name())
                    .build();
            project.members().forEach(member -> projects.put(member.record().getId(), subject));
        }
        for (Container container : ready.containers().listed()) {
            UsageSubject service = projects.getOrDefault(container.id(), serviceOf(container));
            ContainerUsage usage = service.getName().isEmpty() ? null : container.usage();
            double seconds = usage == null ? -1 : usage.cpuSeconds();
            if (usage == null || seconds < 0) {
                continue;
            }
            services.computeIfAbsent(service, _ -> new ArrayList<>()).add(container);
            memory.merge(service, usage.memory().workingSetBytes(), Long::sum);
            cpuSeconds.put(container.id(), seconds);
            if (lastCpuSeconds != null) {
                // A container without an earlier sample has started since.
                double used = seconds - lastCpuSeconds.getOrDefault(container.id(), 0.0);
                cores.merge(service, Math.clamp(used * 1e9 / (nanos - lastNanos), 0, cpus), Double::sum);
            }
        }
        lastCpuSeconds = cpuSeconds;
        lastNanos = nanos;
        cores.forEach((service, used) -> history.add(service, CPU, UsageMetric.Aggregation.MEAN, used));
        memory.forEach((service, bytes) -> addPeak(service, MEMORY, bytes));
        disks.report(ready.volumes(), services, (service, bytes) -> addPeak(service, DISK, bytes));
    }

    private void addPeak(UsageSubject subject, String metric, long bytes) {
        history.add(subject, metric, UsageMetric.Aggregation.PEAK, (double) bytes);
    }

    private static UsageSubject serviceOf(Container container) {
        Map<String, String> labels = container.record().getConfig().getLabelsMap();
        String name = labels.getOrDefault("com.docker.swarm.service.name", "");
        return UsageSubject.newBuilder()
                .setKind(SERVICE)
                .setName(name)
                .setService(name)
                .setStack(labels.getOrDefault(StackLabels.NAMESPACE, ""))
                .build();
    }
}
