package io.skep.proxy;

import io.skep.network.service.BackendProbe;
import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Samples HAProxy's counters, and keeps the list of the services whose requests fail on this node. The list has at most
 * {@value #FAILURES_MAX} entries; further services are left out.
 *
 * <p>Thread-safe. Only one thread at a time may sample.
 */
final class BackendMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(BackendMonitor.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);
    private static final Duration TARGETS_CHECK = Duration.ofSeconds(1);
    private static final int FAILURES_MAX = 256;
    private static final int PROBES_AT_ONCE = 64;

    private record Watched(Map<String, ProxyBackend> backends, int httpsPort) {}

    private final HaproxyProcess process;
    private final HaproxyApi api;
    private final Supplier<Map<ProxyBackend, ProxyTargets>> mesh;

    private volatile Watched watched = new Watched(Map.of(), 0);
    private volatile List<BackendFailure> failures = List.of();
    private volatile Runnable listener = () -> {};

    // Only the sampling thread uses these.
    private final Map<ProxyBackend, BackendHealth> health = new HashMap<>();
    private Map<Integer, BackendCounters> totals = Map.of();
    private long pid;

    /** The port that each block was last judged with. HAProxy's counters outlast a change of the port. */
    private final Map<Integer, Integer> ports = new HashMap<>();

    BackendMonitor(Path directory, Supplier<Map<ProxyBackend, ProxyTargets>> mesh) {
        this.process = new HaproxyProcess(directory);
        this.api = new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET));
        this.mesh = mesh;
    }

    /** Sets the backends to judge, by id. */
    void watch(Map<String, ProxyBackend> backends, int httpsPort) {
        watched = new Watched(new TreeMap<>(backends), httpsPort);
    }

    /** Returns the failures, sorted by service id. */
    List<BackendFailure> failures() {
        return failures;
    }

    void setListener(Runnable changed) {
        listener = changed;
    }

    /**
     * Samples until the thread is interrupted. A change of tasks starts a sample early, which separates their counts.
     */
    void run() {
        Map<ProxyBackend, ProxyTargets> sampled = Map.of();
        Instant due = Instant.MIN;
        try {
            while (true) {
                Thread.sleep(TARGETS_CHECK);
                // The wall clock may jump.
                Instant now = Instant.EPOCH.plusNanos(System.nanoTime());
                try {
                    Map<ProxyBackend, ProxyTargets> targets = mesh.get();
                    if (!now.isBefore(due) || !targets.equals(sampled)) {
                        due = now.plus(PERIOD);
                        sampled = targets;
                        sample(now);
                    }
                } catch (IOException | RuntimeException e) {
                    // HAProxy's own failures are a node condition.
                    LOG.debug("proxy: failed to sample the backends: {}", e.toString());
                }
            }
        } catch (InterruptedException _) {
            health.clear();
            publish(List.of());
        }
    }

    void sample(Instant now) throws IOException {
        Watched current = watched;
        Optional<Long> running = current.backends().isEmpty() ? Optional.empty() : process.pid();
        if (running.isEmpty()) {
            health.clear();
            publish(List.of());
            return;
        }
        count(current.backends(), running.get(), now);
        probe(current.httpsPort(), now);
        List<BackendFailure> found = new ArrayList<>();
        current.backends().forEach((id, backend) -> {
            BackendHealth known = health.get(backend);
            BackendFailure failure = known == null ? null : known.failure(now);
            if (failure != null && found.size() < FAILURES_MAX) {
                found.add(failure.toBuilder()
                        .setServiceId(ProxyBackend.serviceId(id))
                        .setPort(backend.extraPort() ? backend.targetPort() : 0)
                        .build());
            }
        });
        publish(List.copyOf(found));
    }

    private void count(Map<String, ProxyBackend> backends, long running, Instant now) throws IOException {
        Map<Integer, Map<String, Integer>> requests = api.table("requests");
        Map<Integer, Map<String, Integer>> responses = api.table("responses");
        Map<Integer, BackendCounters> before = running == pid ? totals : Map.of();
        Map<Integer, BackendCounters> after = new HashMap<>();
        requests.forEach((key, entry) ->
                after.put(key, BackendCounters.of(entry, responses.getOrDefault(key, Map.of()))));
        totals = after;
        pid = running;

        Map<ProxyBackend, ProxyTargets> targets = mesh.get();
        Map<ProxyBackend, BackendHealth> known = Map.copyOf(health);
        health.clear();
        for (ProxyBackend backend : backends.values()) {
            ProxyTargets tasks = targets.get(backend);
            if (tasks == null) {
                continue;
            }
            int key = ProxyRenderer.key(backend);
            BackendCounters total = after.getOrDefault(key, BackendCounters.ZERO);
            BackendHealth judged = known.get(backend);
            if (judged == null) {
                Integer earlierPort = ports.put(key, backend.targetPort());
                boolean samePort = earlierPort == null || earlierPort == backend.targetPort();
                judged = new BackendHealth(tasks, samePort && total.served() != 0);
            } else {
                judged.count(total.since(before.getOrDefault(key, BackendCounters.ZERO)), tasks, now);
            }
            health.put(backend, judged);
        }
    }

    private void probe(int httpsPort, Instant now) {
        health.entrySet().stream()
                .filter(each -> each.getValue().needsProbe())
                .gather(Gatherers.mapConcurrent(
                        PROBES_AT_ONCE, each -> Map.entry(each.getValue(), probe(each.getKey(), httpsPort))))
                .forEach(each ->
                        each.getValue().ifPresent(result -> each.getKey().probed(result, now)));
    }

    private static Optional<BackendProbe.Result> probe(ProxyBackend backend, int httpsPort) {
        try {
            return Optional.of(BackendProbe.probe(backend, httpsPort));
        } catch (IOException e) {
            LOG.debug("proxy: failed to probe a backend: {}", e.getMessage());
            return Optional.empty();
        }
    }

    private void publish(List<BackendFailure> found) {
        if (!found.equals(failures)) {
            failures = found;
            listener.run();
        }
    }
}
