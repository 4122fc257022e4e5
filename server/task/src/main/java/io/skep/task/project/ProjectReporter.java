package io.skep.task.project;

import io.skep.common.EngineEvent;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerRecord;
import io.skep.network.Networks;
import io.skep.task.container.ContainerStates;
import io.skep.task.container.TaskContainer;
import io.skep.wire.NodeDescription;
import io.skep.wire.ReportedProjects;
import io.skep.wire.ReportedUpdates;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the report of this node's projects current, and tells the routing mesh where their services are. Its thread
 * runs only after an event of a container, so idle projects cost nothing. Thread-safe.
 */
public final class ProjectReporter implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProjectReporter.class);
    private static final Set<String> ACTIONS = Set.of(
            "create",
            "start",
            "die",
            "stop",
            "destroy",
            "pause",
            "unpause",
            "rename",
            "update",
            "connect",
            "disconnect");
    private static final int RUNNING_MAX = 200;

    /** Each report is a Raft write, and {@code docker compose up} causes hundreds of events. */
    private static final Duration REPORT_INTERVAL = Duration.ofSeconds(1);

    private static final Duration SCAN_INTERVAL = Duration.ofMillis(50);
    private static final Duration RETRY = Duration.ofSeconds(5);

    private final Supplier<Containers> containers;
    private final Supplier<Networks> networks;
    private final InstantSource clock;
    private final CrashHistory crashes = new CrashHistory();
    private final Semaphore changes = new Semaphore(0);
    private final Thread thread = Thread.ofVirtual().name("projects").unstarted(this::run);
    private volatile Runnable listener = () -> {};
    private volatile String nodeId = "";
    private volatile Function<String, ReportedUpdates> updates = _ -> ReportedUpdates.getDefaultInstance();
    private volatile Supplier<List<String>> down = List::of;
    private volatile @Nullable ReportedProjects report;
    private volatile List<String> running = List.of();

    // Only the thread uses these.
    private final Map<String, Map<String, String>> labelsById = new HashMap<>();
    private long scannedNanos;
    private long reportedNanos = System.nanoTime() - REPORT_INTERVAL.toNanos();

    /** The suppliers may wait for the engine to start. */
    public ProjectReporter(Supplier<Containers> containers, Supplier<Networks> networks, InstantSource clock) {
        this.containers = containers;
        this.networks = networks;
        this.clock = clock;
    }

    /** Adds the last report. Never waits. */
    public void describe(NodeDescription.Builder description) {
        ReportedProjects last = report;
        if (last != null) {
            description.setProjects(last);
        }
        description.addAllComposeProjects(running);
    }

    /** Starts reporting to a listener, which replaces any earlier one. */
    public synchronized void setListener(Runnable changed) {
        listener = changed;
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
    }

    /**
     * Sets the sources of the projects' updates, and returns what to call when those have changed.
     *
     * @param remains returns the projects that have a restore point or unused volumes
     */
    public Runnable setUpdates(Function<String, ReportedUpdates> byProject, Supplier<List<String>> remains) {
        updates = byProject;
        down = remains;
        return changes::release;
    }

    public void setNodeId(String id) {
        nodeId = id;
        changes.release();
    }

    public void onEvent(EngineEvent event) {
        if (!event.attributes().containsKey(TaskContainer.LABEL_TASK)
                && (ACTIONS.contains(event.action()) || event.action().startsWith("health_status"))) {
            crashes.onEvent(event);
            changes.release();
        }
    }

    private void run() {
        try {
            while (true) {
                changes.drainPermits();
                Optional<Duration> pause = tryScan();
                if (pause.isEmpty()) {
                    changes.acquire();
                } else {
                    var _ = changes.tryAcquire(pause.get().toNanos(), TimeUnit.NANOSECONDS);
                }
                // The first event after a quiet time is handled at once.
                TimeUnit.NANOSECONDS.sleep(scannedNanos + SCAN_INTERVAL.toNanos() - System.nanoTime());
            }
        } catch (InterruptedException _) {
            LOG.debug("agent: stopped reporting projects");
        }
    }

    private Optional<Duration> tryScan() {
        try {
            return scan();
        } catch (RuntimeException e) {
            LOG.debug("agent: failed to list the containers of projects: {}", e.toString());
            return Optional.of(RETRY);
        } finally {
            scannedNanos = System.nanoTime();
        }
    }

    /** Returns the time after which another scan is due without an event. */
    private Optional<Duration> scan() {
        Containers all = containers.get();
        all.setStartFailureListener(changes::release);
        Map<String, String> drivers = new HashMap<>();
        networks.get().all().forEach(network -> drivers.put(network.getName(), network.getDriver()));
        Instant now = clock.instant();
        ProjectScan scan = new ProjectScan(all, drivers, crashes, record -> labels(all, record), updates, now);
        ReportedProjects found = scan.run(nodeId, down.get());
        labelsById.keySet().retainAll(all.all().stream().map(Container::id).collect(Collectors.toSet()));
        networks.get().cluster().setStandaloneAddresses(scan.addresses());
        // The containers of a host that shuts down have not been stopped by their owner.
        if (all.isShuttingDown()) {
            return Optional.empty();
        }
        List<String> names = runningProjects(all);
        if (!found.equals(report) || !names.equals(running)) {
            Duration early = REPORT_INTERVAL.minusNanos(System.nanoTime() - reportedNanos);
            // A deployment right after "docker compose down" must not be refused.
            if (early.isPositive() && names.equals(running)) {
                return Optional.of(early);
            }
            report = found;
            running = names;
            reportedNanos = System.nanoTime();
            listener.run();
        }
        return scan.validUntil().equals(Instant.MAX)
                ? Optional.empty()
                : Optional.of(Duration.between(now, scan.validUntil()));
    }

    /** Returns the Compose projects that have a running container, which may be one of {@code docker compose run}. */
    private static List<String> runningProjects(Containers all) {
        return all.listed().stream()
                .filter(container -> ContainerStates.isRunning(container))
                .map(container -> container.record().getConfig().getLabelsMap())
                .filter(labels ->
                        labels.containsKey(ProjectMember.NUMBER) && !labels.containsKey(TaskContainer.LABEL_TASK))
                .flatMap(labels -> Stream.ofNullable(labels.get(ProjectMember.PROJECT)))
                .distinct()
                .sorted()
                .limit(RUNNING_MAX)
                .toList();
    }

    /**
     * An image must not give itself a name. A label that restricts access stays, because the owner may have repeated
     * it.
     */
    private Map<String, String> labels(Containers all, ContainerRecord record) {
        return labelsById.computeIfAbsent(record.getId(), _ -> {
            Map<String, String> own = new TreeMap<>(record.getConfig().getLabelsMap());
            own.keySet()
                    .removeIf(
                            key -> !key.startsWith(SkepLabel.PREFIX + "proxy.") && !key.equals(SkepLabel.PROBE.key()));
            if (!own.isEmpty()) {
                all.imageLabels(record).forEach((key, value) -> {
                    if (!restricts(key, value.strip())) {
                        own.remove(key, value);
                    }
                });
            }
            return own;
        });
    }

    private static boolean restricts(String key, String value) {
        return (key.endsWith(".login") && !value.equalsIgnoreCase("none"))
                || (key.endsWith(".access") && value.equalsIgnoreCase("lan"));
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
