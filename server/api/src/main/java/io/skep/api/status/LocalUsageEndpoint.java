package io.skep.api.status;

import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.usage.UsageCalls;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerUsage;
import io.skep.engine.project.LocalProject;
import io.skep.linux.DiskSpace;
import io.skep.linux.HostUsage;
import io.skep.wire.NodeUsage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Reports the resource usage of this host and its tasks to managers. Only node calls reach it.
 *
 * <p>It samples only on request. CPU is averaged since the previous request; without a recent one it samples twice.
 * Requests within {@link #REUSE} share one result, so the cost does not grow with the number of viewers. Thread-safe.
 */
public final class LocalUsageEndpoint {

    private static final String TASK_LABEL = "com.docker.swarm.task.id";
    private static final Duration REUSE = Duration.ofMillis(800);
    private static final Duration FIRST_INTERVAL = Duration.ofMillis(250);
    private static final Duration INTERVAL_MAX = Duration.ofSeconds(20);

    private final @Nullable Engine engine;
    private final Path dataRoot;
    private final ReentrantLock lock = new ReentrantLock();
    private @Nullable Sample last;
    private NodeUsage usage = NodeUsage.getDefaultInstance();

    private record TaskSample(long nanos, double cpuSeconds, long memoryBytes) {}

    /** @param tasks by task ID, or by container ID for the containers of projects */
    private record Sample(long nanos, HostUsage host, Map<String, TaskSample> tasks, Set<String> ofProjects) {
        boolean isOlderThan(Duration age) {
            return System.nanoTime() - nanos > age.toNanos();
        }
    }

    public LocalUsageEndpoint(@Nullable Engine engine, Path dataRoot) {
        this.engine = engine;
        this.dataRoot = dataRoot;
    }

    public void addTo(Router router) {
        router.add(
                UsageCalls.CURRENT,
                Router.InputMode.WHOLE,
                _ -> new Reply.Buffered(200, "application/x-protobuf", usage().toByteString(), Map.of()));
    }

    private NodeUsage usage() throws InterruptedException {
        lock.lockInterruptibly();
        try {
            Sample before = last;
            if (before == null || before.isOlderThan(INTERVAL_MAX)) {
                before = sample();
                Thread.sleep(FIRST_INTERVAL);
            } else if (!before.isOlderThan(REUSE)) {
                return usage;
            }
            Sample now = sample();
            usage = between(before, now);
            last = now;
            return usage;
        } finally {
            lock.unlock();
        }
    }

    private Sample sample() {
        Map<String, TaskSample> tasks = new HashMap<>();
        boolean ready = engine != null && engine.description().ready();
        Set<String> ofProjects = new HashSet<>();
        if (engine != null && ready) {
            LocalProject.all(engine.containers())
                    .forEach(project -> project.members()
                            .forEach(member -> ofProjects.add(member.record().getId())));
        }
        for (Container container : engine != null && ready ? engine.containers().listed() : List.<Container>of()) {
            String taskId = ofProjects.contains(container.id())
                    ? container.id()
                    : container.record().getConfig().getLabelsOrDefault(TASK_LABEL, "");
            ContainerUsage counters = taskId.isEmpty() ? null : container.usage();
            double cpuSeconds = counters == null ? -1 : counters.cpuSeconds();
            if (counters != null && cpuSeconds >= 0) {
                tasks.put(
                        taskId,
                        new TaskSample(
                                System.nanoTime(), cpuSeconds, counters.memory().workingSetBytes()));
            }
        }
        return new Sample(System.nanoTime(), HostUsage.read(), tasks, ofProjects);
    }

    private NodeUsage between(Sample before, Sample now) {
        HostUsage host = now.host();
        DiskSpace disk = DiskSpace.of(dataRoot);
        NodeUsage.Builder result = NodeUsage.newBuilder()
                .setCpus(host.cpus())
                .setCpu(host.busyCpusSince(before.host()))
                .setMemoryBytes(host.memoryBytes())
                .setMemoryUsedBytes(host.memoryBytes() - host.memoryAvailableBytes())
                .setDiskBytes(disk.usedBytes() + disk.availableBytes())
                .setDiskUsedBytes(disk.usedBytes());
        host.temperatureCelsius().ifPresent(result::setTemperatureCelsius);
        now.tasks().forEach((taskId, task) -> {
            // A task without an earlier sample has started since.
            TaskSample earlier = before.tasks().getOrDefault(taskId, new TaskSample(before.nanos(), 0, 0));
            double cpu = (task.cpuSeconds() - earlier.cpuSeconds()) * 1e9 / (task.nanos() - earlier.nanos());
            (now.ofProjects().contains(taskId) ? result.addContainersBuilder() : result.addTasksBuilder())
                    .setTaskId(taskId)
                    .setCpu(Math.clamp(cpu, 0, host.cpus()))
                    .setMemoryBytes(task.memoryBytes());
        });
        return result.build();
    }
}
