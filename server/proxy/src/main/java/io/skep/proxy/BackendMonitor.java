package io.skep.proxy;

import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Doubt;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this node's {@link ProbePlan}, and keeps the lists of what fails and what has passed. Each has at most
 * {@value #FAILURES_MAX} entries; further ones are left out. It has a thread only while there is a plan.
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
            return https.failure(_ -> Doubt.NONE).isPresent() && https.isFailing();
        }
    }

    private record ProbedRoute(ProxyRoute route, AppProber prober, RouteTransport transport) {}

    private final ProbeHistory history;
    private final Supplier<Map<ProxyBackend, ProxyTargets>> mesh;
    private final Function<String, Optional<String>> devices;
    private final IntPredicate firewall;
    private final Semaphore permits = new Semaphore(ProbeRunner.AT_ONCE_MAX);

    private volatile Watched watched = new Watched(ProxyConfig.getDefaultInstance(), Map.of());
    private volatile ProbePlan plan = ProbePlan.getDefaultInstance();
    private volatile List<BackendFailure> failures = List.of();
    private volatile List<String> probedTasks = List.of();
    private volatile Runnable changed = () -> {};
    private @Nullable Thread thread;
    private boolean closed;

    // Only the stepping thread uses these.
    private final ClientTraffic traffic;
    private final Map<String, ProbedRoute> routes = new TreeMap<>();
    private final Map<DeclaredPort, AppProber> ports = new LinkedHashMap<>();
    private final Map<ProbePlan.Proxy, Listener> listeners = new LinkedHashMap<>();
    private ProxyConfig applied = ProxyConfig.getDefaultInstance();

    /**
     * Creates a monitor without a plan.
     *
     * @param historyFile the file of the {@link ProbeHistory}
     * @param devices returns the address for the name in a device's URL
     * @param firewall whether this host's rules block a port
     */
    BackendMonitor(
            Path directory,
            Path historyFile,
            Supplier<Map<ProxyBackend, ProxyTargets>> mesh,
            Function<String, Optional<String>> devices,
            IntPredicate firewall) {
        this.history = new ProbeHistory(historyFile);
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

    /** Returns the oldest tasks of the services that have passed a probe. */
    List<String> probedTasks() {
        return probedTasks;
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
            ProbeTransport direct = port.getHost().isEmpty()
                    ? (method, _) -> ProbeConnection.send(
                            method,
                            port.getAddress(),
                            port.getPort(),
                            port.getProbe().getPath())
                    : new OwnProxyTransport(port);
            ports.computeIfAbsent(port, _ -> new AppProber(ProbeTarget.of(port), history))
                    .step(
                            now,
                            permits,
                            List.of(new AppProber.Via(port.getNodeId(), direct, true, false)),
                            current.getOldestTasksMap());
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
                ProbeTarget target = ProbeTarget.of(route);
                routes.compute(
                        RouteMap.key(route),
                        (_, known) -> known != null
                                        && ProbeTarget.of(known.route()).equals(target)
                                ? new ProbedRoute(route, known.prober(), known.transport())
                                : new ProbedRoute(route, new AppProber(target, history), new RouteTransport(devices)));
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

        sampleTraffic(now);
        Map<ProxyBackend, ProxyTargets> targets = latest.backends().isEmpty() ? Map.of() : mesh.get();
        for (Map.Entry<String, ProbedRoute> each : routes.entrySet()) {
            ProbedRoute probed = each.getValue();
            ProxyBackend backend = latest.backends().get(RouteBackends.id(probed.route()));
            ProxyTargets tasks = backend == null ? null : targets.get(backend);
            if (probed.transport().update(new RouteTransport.Destination(probed.route(), backend, tasks, httpsPort))) {
                probed.prober().reset();
            }
            probed.prober().observe(traffic, each.getKey());
            probed.prober()
                    .step(
                            now,
                            permits,
                            vias(probed, self, peer, traffic.isServed(each.getKey())),
                            current.getOldestTasksMap());
        }
    }

    private static List<AppProber.Via> vias(ProbedRoute probed, Listener self, Listener peer, boolean served) {
        String ownId = self.proxy().getNodeId();
        ProbeTransport own = probed.transport().through(self.client(), served);
        // Each node connects to a device in place of its own proxy.
        if (probed.route().getProbe().getPath().isEmpty()) {
            return List.of(new AppProber.Via(ownId, own, self.proxy().getCovered(), true));
        }
        boolean covered = peer.proxy().getCovered();
        // A firewall between the nodes must not hide the applications' own failures.
        if (peer.equals(self) || peer.isUnreachable()) {
            return List.of(new AppProber.Via(ownId, own, covered, true));
        }
        return List.of(
                new AppProber.Via(ownId, own, false, true),
                new AppProber.Via(
                        peer.proxy().getNodeId(), probed.transport().through(peer.client(), served), covered, false));
    }

    private void sampleTraffic(long now) {
        try {
            traffic.sample(
                    now,
                    key -> routes.containsKey(key) && !routes.get(key).prober().findsHangs());
        } catch (IOException e) {
            // HAProxy's own failures are a node condition.
            LOG.debug("proxy: failed to read the counters: {}", e.toString());
        }
    }

    private void publish() {
        history.save();
        List<BackendFailure> found = new ArrayList<>();
        for (Listener listener : listeners.values()) {
            listener.https().failure(_ -> Doubt.NONE).ifPresent(found::add);
            listener.http().failure(_ -> Doubt.NONE).ifPresent(found::add);
        }
        ports.values().forEach(port -> port.addFailures(found));
        routes.values().forEach(route -> route.prober().addFailures(found));
        List<BackendFailure> kept = found.stream().limit(FAILURES_MAX).toList();
        List<String> passed = Stream.concat(
                        ports.values().stream(), routes.values().stream().map(ProbedRoute::prober))
                .map(AppProber::passedTask)
                .filter(task -> !task.isEmpty())
                .distinct()
                .sorted()
                .limit(FAILURES_MAX)
                .toList();
        if (!kept.equals(failures) || !passed.equals(probedTasks)) {
            failures = kept;
            probedTasks = passed;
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
