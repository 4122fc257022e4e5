package io.skep.daemon.metrics;

import io.skep.common.Timings;
import io.skep.common.Timings.Operation;
import io.skep.engine.Engine;
import io.skep.manager.ClusterAccess;
import io.skep.manager.Manager;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** Counts and times this node's operations from its creation on, which is the first scrape. Thread-safe. */
final class ActivityMetrics implements Timings.Listener {
    /** Histograms by operation and detail. Details are API routes or constants, so their number is bounded. */
    private final Map<Operation, Map<String, LatencyHistogram>> histograms = new EnumMap<>(Operation.class);

    private final LongAdder events = new LongAdder();
    private final LongAdder oomKills = new LongAdder();

    ActivityMetrics(MetricSources sources) {
        for (Operation operation : Operation.values()) {
            histograms.put(operation, new ConcurrentSkipListMap<>());
        }
        sources.api().timings().listen(this);
        Engine engine = sources.engine();
        if (engine != null) {
            engine.timings().listen(this);
            var _ = engine.events().listen(event -> {
                events.increment();
                if (event.action().equals("oom")) {
                    oomKills.increment();
                }
            });
        }
    }

    /** Listens to this node's manager, which is replaced when the node is promoted or joins another swarm. */
    void follow(@Nullable ClusterAccess cluster) {
        if (cluster instanceof Manager manager) {
            manager.timings().listen(this);
        }
    }

    @Override
    public void finished(Operation operation, String detail, long nanos) {
        histogram(operation, detail).add(nanos);
    }

    private Map<String, LatencyHistogram> byDetail(Operation operation) {
        return Objects.requireNonNull(histograms.get(operation));
    }

    private LatencyHistogram histogram(Operation operation, String detail) {
        return byDetail(operation).computeIfAbsent(detail, _ -> new LatencyHistogram());
    }

    void write(Exposition out, boolean manager) {
        out.histogram("engine_daemon_container_actions_seconds", "Duration of container actions");
        writeActions(out, Operation.CONTAINER_ACTION, List.of("create", "delete", "start"));
        out.histogram("engine_daemon_image_actions_seconds", "Duration of image actions");
        writeActions(out, Operation.IMAGE_ACTION, List.of("delete", "pull"));
        out.histogram("engine_daemon_network_actions_seconds", "Duration of network actions");
        writeActions(out, Operation.NETWORK_ACTION, List.of("allocate", "connect", "release"));
        long failed = histogram(Operation.FAILED_HEALTH_CHECK, "").count();
        out.counter("engine_daemon_health_checks_total", "Health checks").add((double)
                (failed + histogram(Operation.PASSED_HEALTH_CHECK, "").count()));
        out.counter("engine_daemon_health_checks_failed_total", "Failed health checks")
                .add((double) failed);
        out.counter("engine_daemon_events_total", "Engine events").add(events.doubleValue());
        out.counter("skep_host_container_oom_kills_total", "Containers that ended after an OOM kill")
                .add(oomKills.doubleValue());

        out.histogram("skep_api_request_duration_seconds", "Time from an API request until its response begins");
        byDetail(Operation.API_REQUEST).forEach((route, histogram) -> {
            String[] parts = route.split(" ", 2);
            histogram.write(out, MetricLabels.of("method", parts[0]).and("route", parts[1]));
        });
        if (manager) {
            write(out, Operation.RAFT_COMMIT, "swarm_raft_transaction_latency_seconds", "Time to commit a Raft entry");
            write(out, Operation.RAFT_SNAPSHOT, "swarm_raft_snapshot_latency_seconds", "Time to write a Raft snapshot");
            write(out, Operation.STORE_READ, "swarm_store_read_tx_latency_seconds", "Time of a linearizable read");
            write(out, Operation.STORE_WRITE, "swarm_store_write_tx_latency_seconds", "Time of a write from the API");
        }
    }

    private void writeActions(Exposition out, Operation operation, List<String> actions) {
        actions.forEach(action -> histogram(operation, action).write(out, MetricLabels.of("action", action)));
    }

    private void write(Exposition out, Operation operation, String name, String help) {
        histogram(operation, "").write(out.histogram(name, help), MetricLabels.NONE);
    }
}
