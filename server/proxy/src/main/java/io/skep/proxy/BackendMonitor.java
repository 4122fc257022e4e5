package io.skep.proxy;

import io.skep.network.service.BackendProbe;
import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.DeclaredPort;
import io.skep.wire.ProbePlan;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this node's {@link ProbePlan}, and keeps the list of what fails. The list has at most {@value #FAILURES_MAX}
 * entries; further ones are left out. It has a thread only while there is a plan.
 *
 * <p>Thread-safe. Only one thread at a time may call {@link #step}.
 */
final class BackendMonitor implements AutoCloseable {
    static final int STEP_SECONDS = 5;

    private static final Logger LOG = LoggerFactory.getLogger(BackendMonitor.class);
    private static final int FAILURES_MAX = 512;

    private record Watched(ProxyConfig config, Map<String, ProxyBackend> backends) {}

    /** A proxy, and the probes of its two ports. */
    private record Listener(ProbePlan.Proxy proxy, ProbeClient client, ProbeRunner https, ProbeRunner http) {
        boolean isUnreachable() {
            return https.failure(_ -> false).isPresent() && https.isFailing();
        }
    }

    private final Supplier<Map<ProxyBackend, ProxyTargets>> mesh;
    private final Function<String, Optional<String>> devices;
    private final IntPredicate firewall;
    private final Semaphore permits = new Semaphore(ProbeRunner.AT_ONCE_MAX);

    private volatile Watched watched = new Watched(ProxyConfig.getDefaultInstance(), Map.of());
    private volatile ProbePlan plan = ProbePlan.getDefaultInstance();
    private volatile List<BackendFailure> failures = List.of();
    private volatile Runnable changed = () -> {};
    private @Nullable Thread thread;
    private boolean closed;

    // Only the stepping thread uses these.
    private final ClientTraffic traffic;
    private final Map<String, RouteWatch> routes = new TreeMap<>();
    private final Map<DeclaredPort, PortWatch> ports = new LinkedHashMap<>();
    private final Map<ProbePlan.Proxy, Listener> listeners = new LinkedHashMap<>();
    private ProxyConfig applied = ProxyConfig.getDefaultInstance();

    /**
     * Creates a monitor without a plan.
     *
     * @param devices returns the address for the name in a device's URL
     * @param firewall whether this host's rules block a port
     */
    BackendMonitor(
            Path directory,
            Supplier<Map<ProxyBackend, ProxyTargets>> mesh,
            Function<String, Optional<String>> devices,
            IntPredicate firewall) {
        this.firewall = firewall;
        this.traffic = new ClientTraffic(directory);
        this.mesh = mesh;
        this.devices = devices;
    }

    /** Sets the routes, and their backends in the mesh by id. */
    void watch(ProxyConfig config, Map<String, ProxyBackend> backends) {
        watched = new Watched(config, Map.copyOf(backends));
    }

    /** Follows a plan in the background. An empty one ends the probes. */
    synchronized void follow(ProbePlan next) {
        plan = next;
        if (thread == null && !closed && next.hasSelf()) {
            thread = Thread.ofVirtual().name("probes").start(this::run);
        }
    }

    List<BackendFailure> failures() {
        return failures;
    }

    void setListener(Runnable listener) {
        changed = listener;
    }

    private void run() {
        long origin = System.nanoTime();
        try {
            ProbePlan current;
            do {
                long now = (Duration.ofNanos(System.nanoTime() - origin).toSeconds() / STEP_SECONDS + 1) * STEP_SECONDS;
                Thread.sleep(Duration.ofSeconds(now).minusNanos(System.nanoTime() - origin));
                current = plan;
                try {
                    step(current, now);
                } catch (RuntimeException e) {
                    LOG.warn("proxy: failed to start the probes: {}", e.toString());
                }
            } while (current.hasSelf() || !retire());
        } catch (InterruptedException _) {
            retainListeners(List.of());
        }
    }

    private synchronized boolean retire() {
        if (!plan.hasSelf()) {
            thread = null;
        }
        return thread == null;
    }

    /** Starts the probes that are due at a time in seconds, and publishes the results so far. */
    void step(ProbePlan current, long now) throws InterruptedException {
        Watched latest = watched;
        apply(current.hasSelf() ? latest.config() : ProxyConfig.getDefaultInstance());
        if (applied.getRoutesCount() > 0) {
            probeProxies(current, latest, now);
        }
        ports.keySet().retainAll(new HashSet<>(current.getPortsList()));
        for (DeclaredPort port : current.getPortsList()) {
            ports.computeIfAbsent(port, PortWatch::new).step(now, permits);
        }
        publish();
    }

    /** Waits for the probes that are under way, and publishes their results. */
    void settle() throws InterruptedException {
        permits.acquire(ProbeRunner.AT_ONCE_MAX);
        permits.release(ProbeRunner.AT_ONCE_MAX);
        publish();
    }

    private void apply(ProxyConfig config) {
        if (config.equals(applied)) {
            return;
        }
        if (config.getRoutesCount() == 0
                || config.getSettings().getHttpPort() != applied.getSettings().getHttpPort()
                || config.getSettings().getHttpsPort() != applied.getSettings().getHttpsPort()) {
            retainListeners(List.of());
        }
        applied = config;
        Set<String> keys = new HashSet<>();
        for (ProxyRoute route : config.getRoutesList()) {
            if (route.hasProbe() && RouteMap.isValid(route)) {
                keys.add(RouteMap.key(route));
                routes.computeIfAbsent(RouteMap.key(route), _ -> new RouteWatch(route))
                        .update(route);
            }
        }
        routes.keySet().retainAll(keys);
    }

    private void retainListeners(List<ProbePlan.Proxy> wanted) {
        listeners.values().stream()
                .filter(each -> !wanted.contains(each.proxy()))
                .forEach(each -> each.client().close());
        listeners.keySet().retainAll(wanted);
    }

    private Listener listener(ProbePlan.Proxy proxy) {
        BackendFailure.Builder subject =
                BackendFailure.newBuilder().setSource(Source.LISTENER).setViaNodeId(proxy.getNodeId());
        return new Listener(
                proxy,
                new ProbeClient(proxy.getAddress(), () -> watched.config()),
                new ProbeRunner(subject.setPort(applied.getSettings().getHttpsPort())),
                new ProbeRunner(subject.setPort(applied.getSettings().getHttpPort())));
    }

    private void probeProxies(ProbePlan current, Watched latest, long now) throws InterruptedException {
        retainListeners(
                listeners.containsKey(current.getPeer()) ? List.of(current.getSelf(), current.getPeer()) : List.of());
        Listener self = listeners.computeIfAbsent(current.getSelf(), this::listener);
        Listener peer = listeners.computeIfAbsent(current.getPeer(), this::listener);
        int httpPort = applied.getSettings().getHttpPort();
        int httpsPort = applied.getSettings().getHttpsPort();
        IntPredicate blocked = peer.equals(self) ? firewall : _ -> false;
        ProbeResult dropped = ProbeResult.failed(Kind.NO_CONNECTION);
        peer.https()
                .startIfDue(
                        now,
                        permits,
                        () -> blocked.test(httpsPort) ? dropped : peer.client().handshake());
        peer.http()
                .startIfDue(
                        now,
                        permits,
                        () -> blocked.test(httpPort)
                                ? dropped
                                : ProbeConnection.knock(peer.proxy().getAddress(), httpPort));

        // A firewall between the nodes must not hide the applications' own failures.
        boolean alone = peer.equals(self) || peer.isUnreachable();
        boolean covered = peer.proxy().getCovered();
        RouteWatch.Via own = new RouteWatch.Via(self.proxy().getNodeId(), self.client(), alone && covered, true);
        List<RouteWatch.Via> requests = alone
                ? List.of(own)
                : List.of(own, new RouteWatch.Via(peer.proxy().getNodeId(), peer.client(), covered, false));
        // HAProxy cannot connect without a request, so each node does that in place of its own proxy.
        List<RouteWatch.Via> connections = List.of(
                new RouteWatch.Via(own.nodeId(), self.client(), self.proxy().getCovered(), true));

        sampleTraffic(now);
        Map<ProxyBackend, ProxyTargets> targets = latest.backends().isEmpty() ? Map.of() : mesh.get();
        for (Map.Entry<String, RouteWatch> each : routes.entrySet()) {
            RouteWatch watch = each.getValue();
            ProxyRoute route = watch.route();
            ProxyBackend backend = latest.backends().get(RouteBackends.id(route));
            ProxyTargets tasks = backend == null ? null : targets.get(backend);
            watch.observe(tasks, traffic);
            watch.step(
                    now,
                    permits,
                    watch.onlyConnects() ? connections : requests,
                    traffic.isServed(each.getKey()),
                    () -> backend == null || tasks == null ? knock(route) : knock(backend, tasks, httpsPort));
        }
    }

    private void sampleTraffic(long now) {
        try {
            traffic.sample(
                    now, key -> routes.containsKey(key) && routes.get(key).onlyConnects());
        } catch (IOException e) {
            // HAProxy's own failures are a node condition.
            LOG.debug("proxy: failed to read the counters: {}", e.toString());
        }
    }

    private @Nullable ProbeResult knock(ProxyRoute route) {
        if (route.getAddressesCount() == 0) {
            return ProbeResult.failed(Kind.NO_TASK);
        }
        String first = route.getAddresses(0);
        return (route.getUrl().isEmpty() ? Optional.of(first) : devices.apply(first))
                .map(address -> ProbeConnection.knock(address, route.getPort()))
                .orElse(null);
    }

    private static @Nullable ProbeResult knock(ProxyBackend backend, ProxyTargets tasks, int httpsPort) {
        if (tasks.addresses().isEmpty()) {
            return ProbeResult.failed(Kind.NO_TASK);
        }
        try {
            return switch (BackendProbe.probe(backend, httpsPort)) {
                case OPEN -> ProbeResult.PASSED;
                case REFUSED -> ProbeResult.failed(Kind.REFUSED);
                case SILENT -> ProbeResult.failed(Kind.NO_CONNECTION);
            };
        } catch (IOException e) {
            LOG.debug("proxy: failed to probe a backend: {}", e.getMessage());
            return null;
        }
    }

    private void publish() {
        List<BackendFailure> found = new ArrayList<>();
        for (Listener listener : listeners.values()) {
            listener.https().failure(_ -> false).ifPresent(found::add);
            listener.http().failure(_ -> false).ifPresent(found::add);
        }
        ports.values().forEach(port -> port.failure().ifPresent(found::add));
        routes.values().forEach(route -> route.addFailures(found));
        List<BackendFailure> kept = found.stream().limit(FAILURES_MAX).toList();
        if (!kept.equals(failures)) {
            failures = kept;
            changed.run();
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (thread != null) {
            thread.interrupt();
        }
    }
}
