package io.skep.proxy;

import io.skep.certs.PrivateFiles;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.FirewallAdvice;
import io.skep.common.network.Subnet;
import io.skep.linux.AtomicFiles;
import io.skep.linux.SearchPath;
import io.skep.network.dns.LanClients;
import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure;
import io.skep.wire.LoginUse;
import io.skep.wire.ProbePlan;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyLogins;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.ProxyTunnel;
import io.skep.wire.ServedCertificate;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the HTTPS proxy on this node as the managers configure it. While the proxy is off, it has no thread and no file.
 *
 * <p>HAProxy outlives the daemon. The last configuration is kept in the runtime directory, so the next daemon
 * supervises it without a manager, and private keys never reach the disk.
 *
 * <p>Thread-safe. One thread applies the latest configuration, and skips those that it has missed.
 */
public final class NodeProxy implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeProxy.class);
    private static final ProxyConfig OFF = ProxyConfig.getDefaultInstance();
    private static final Duration PROCESS_CHECK = Duration.ofMillis(500);
    private static final Duration RETRY = Duration.ofSeconds(3);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

    /** Bounds the time until a new IPv6 prefix or an upgraded HAProxy takes effect. */
    private static final Duration FULL_CHECK = Duration.ofSeconds(30);

    private static final String CONFIG_FILE = "config.pb";

    /** Up to 0.6.0, a configuration with a login was stored under this name. */
    private static final String LOGIN_CONFIG_FILE = "config-2.pb";

    private static final String BLOCKS_FILE = "blocks";

    /** The last attempt to apply a configuration. Its failure is empty if HAProxy runs or has stopped as wanted. */
    private record Attempt(ProxyConfig config, String failure) {}

    private final String program;
    private final Path directory;
    private final List<Subnet> lanClients;
    private final Consumer<Map<String, ProxyBackend>> mesh;
    private final NodeConditions conditions;
    private final HaproxyProcess process;
    private final Haproxy haproxy;
    private final HaproxyWatchdog watchdog;
    private final BackendMonitor monitor;
    private final BlockingQueue<Boolean> wakes = new ArrayBlockingQueue<>(1);
    private final DeviceAddresses devices = new DeviceAddresses(() -> wakes.offer(true));
    private final BackendTlsCheck tlsCheck;
    private final DeviceCheck deviceCheck;

    private volatile ProxyConfig desired = OFF;
    private volatile Supplier<List<InetAddress>> lanAddresses = List::of;
    private volatile @Nullable Thread thread;
    private volatile boolean serving;
    private volatile boolean shuttingDown;
    private volatile @Nullable Attempt attempt = new Attempt(OFF, "");
    private boolean closed;

    // Only the thread uses these, once it has started.
    private ProxyConfig stored = OFF;
    private BackendBlocks blocks = new BackendBlocks();

    /**
     * Creates a proxy that is off.
     *
     * @param program the name or path of HAProxy's binary
     * @param directory a runtime directory that only this proxy uses
     * @param probeHistory a file that outlasts a reboot, for the responses that probes have got
     * @param lanClients the subnets of {@code lan-clients}
     * @param mesh opens the backends, by {@linkplain ProxyBackend#serviceId id}
     * @param targets returns the tasks that the mesh has for them
     */
    public NodeProxy(
            String program,
            Path directory,
            Path probeHistory,
            List<Subnet> lanClients,
            Consumer<Map<String, ProxyBackend>> mesh,
            Supplier<Map<ProxyBackend, ProxyTargets>> targets,
            NodeConditions conditions) {
        this.program = program;
        this.directory = directory;
        this.lanClients = List.copyOf(lanClients);
        this.mesh = mesh;
        this.conditions = conditions;
        this.process = new HaproxyProcess(directory);
        this.haproxy = new Haproxy(directory, process);
        this.watchdog = new HaproxyWatchdog(directory, process);
        this.tlsCheck = new BackendTlsCheck(directory);
        this.deviceCheck = new DeviceCheck(directory, conditions);
        // Every other probe reads the rules.
        OwnFirewall firewall = new OwnFirewall(Duration.ofSeconds(ProbeSeries.PERIOD + 5));
        this.monitor = new BackendMonitor(
                directory,
                probeHistory,
                targets,
                devices::addressOf,
                port -> firewall.blocks(new FirewallAdvice.Port(port, "tcp")));
    }

    /** Continues with the configuration of the previous daemon, if any. Must precede any update. */
    public synchronized void resume() {
        if (!Files.exists(directory)) {
            return;
        }
        attempt = null;
        try {
            blocks = BackendBlocks.parse(Files.readString(directory.resolve(BLOCKS_FILE)));
            String file = Files.exists(directory.resolve(CONFIG_FILE)) ? CONFIG_FILE : LOGIN_CONFIG_FILE;
            stored = ProxyConfig.parseFrom(Files.readAllBytes(directory.resolve(file)));
            desired = stored;
        } catch (IOException | NumberFormatException e) {
            LOG.warn("proxy: failed to read the last configuration, waiting for a manager: {}", e.toString());
        }
        wake();
    }

    /** Sets the source of this node's addresses on the LAN, whose IPv6 neighbours are LAN clients. */
    public void setLanAddresses(Supplier<List<InetAddress>> addresses) {
        lanAddresses = addresses;
        wakes.offer(true);
    }

    /** Returns whether HAProxy was running and up to date at the last check, apart from rejected certificates. */
    public boolean isServing() {
        return serving;
    }

    /** Returns whether HAProxy runs, but has found no manager that serves the dashboard. */
    public boolean lacksDashboard() {
        try {
            return serving && new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET)).isDown("dashboard");
        } catch (IOException e) {
            LOG.debug("proxy: failed to read the dashboard's health: {}", e.toString());
            return false;
        }
    }

    /** Sets what this node probes, which may include published ports while the proxy is off. */
    public void probe(ProbePlan plan) {
        monitor.follow(plan);
    }

    /** Returns this node's probes that have been failing for a while. */
    public List<BackendFailure> backendFailures() {
        return monitor.failures();
    }

    /** Returns the oldest tasks of the services that have passed a probe. */
    public List<String> probedTasks() {
        return monitor.probedTasks();
    }

    /** Sets the listener for changes of {@link #backendFailures} and {@link #probedTasks}. It must not block. */
    public void setBackendListener(Runnable changed) {
        monitor.setListener(changed);
    }

    /** Returns why these settings failed, or an empty string if they are in effect; nothing until they were tried. */
    public Optional<String> failureOf(ProxySettings settings) {
        ProxySettings wanted = settings.getEnabled() ? settings : OFF.getSettings();
        Attempt last = attempt;
        return last != null && last.config().getSettings().equals(wanted)
                ? Optional.of(last.failure())
                : Optional.empty();
    }

    /** Returns the certificates of the last configuration that was tried; nothing while a newer one is pending. */
    public Optional<List<ServedCertificate>> certificates() {
        return Optional.ofNullable(attempt).map(last -> last.config().getCertificatesList());
    }

    /** Returns the logins in effect; nothing while HAProxy may still admit others. */
    public Optional<ProxyLogins> logins() {
        return Optional.ofNullable(attempt)
                .filter(last -> last.failure().isEmpty() || process.pid().isEmpty())
                .map(last -> last.config().getLogins());
    }

    /** Returns the last uses of sessions and tokens here. */
    public List<LoginUse> loginUses() {
        return haproxy.logins().uses();
    }

    /** Sets the listener for changes of {@link #loginUses}. It must not block. */
    public void setLoginListener(Runnable changed) {
        haproxy.logins().setListener(changed);
    }

    public boolean logsRequests() {
        return desired.getSettings().getRequestLog();
    }

    /** Returns the last configuration from the managers, which is empty while the proxy is off. */
    public ProxyConfig config() {
        return desired;
    }

    /** Returns the address at which containers reach this proxy, if it serves a name. */
    public Optional<InetAddress> addressOf(String name) {
        List<String> names = desired.getLocalNamesList();
        return serving && (names.contains(name) || names.contains("*." + name.substring(name.indexOf('.') + 1)))
                ? lanAddresses.get().stream()
                        .filter(Inet4Address.class::isInstance)
                        .findFirst()
                : Optional.empty();
    }

    /** Returns the socket to which HAProxy sends webhooks. */
    public Path webhookSocket() {
        return directory.resolve(Haproxy.CHROOT).resolve("webhook.sock");
    }

    /** Applies a configuration in the background. */
    public synchronized void update(ProxyConfig config) {
        ProxyConfig next = config.getSettings().getEnabled() ? config : OFF;
        if (!closed && !next.equals(desired)) {
            attempt = null;
            desired = next;
            wake();
        }
    }

    /** Stops HAProxy in the background, deletes its files, and ends the probes. */
    public void turnOff() {
        probe(ProbePlan.getDefaultInstance());
        update(OFF);
    }

    /** Stops HAProxy and waits for that, because the host shuts down or Skep is being removed. */
    public void shutDown() throws InterruptedException {
        shuttingDown = true;
        synchronized (this) {
            turnOff();
            closed = true;
        }
        Thread running = thread;
        if (running != null && !running.join(STOP_TIMEOUT)) {
            running.interrupt();
            process.stop();
        }
    }

    private void wake() {
        wakes.offer(true);
        if (thread == null) {
            thread = Thread.ofVirtual().name("proxy").start(this::supervise);
        }
    }

    private void supervise() {
        try {
            while (true) {
                wakes.clear();
                ProxyConfig config = desired;
                if (!reconcile(config)) {
                    var _ = wakes.poll(RETRY.toMillis(), TimeUnit.MILLISECONDS);
                } else if (!config.equals(OFF)) {
                    awaitChange();
                } else if (retire()) {
                    return;
                }
            }
        } catch (InterruptedException _) {
            LOG.debug("proxy: supervisor stopped");
        } finally {
            haproxy.logins().releaseAll();
        }
    }

    /** Ends the thread, unless the proxy has been turned on again. */
    private synchronized boolean retire() {
        if (desired.equals(OFF)) {
            thread = null;
        }
        return thread == null;
    }

    private void awaitChange() throws InterruptedException {
        long end =
                System.nanoTime() + haproxy.logins().checkInterval(FULL_CHECK).toNanos();
        while (wakes.poll(PROCESS_CHECK.toMillis(), TimeUnit.MILLISECONDS) == null && System.nanoTime() - end < 0) {
            if (process.pid().isEmpty()) {
                LOG.warn("proxy: HAProxy has exited, restarting it");
                return;
            }
            if (watchdog.suspectsFreeze()) {
                return;
            }
        }
    }

    /** Returns false if the attempt must be repeated. */
    private boolean reconcile(ProxyConfig config) throws InterruptedException {
        try {
            if (config.equals(OFF)) {
                if (shuttingDown) {
                    process.finishRequests();
                }
                serving = false;
                remove();
                attempt = new Attempt(config, "");
                return true;
            }
            Optional<Long> frozen = watchdog.killIfFrozen();
            if (frozen.isPresent()) {
                return fail(config, ProxyConditions.frozen(frozen.get()));
            }
            List<NodeCondition> problems = run(config);
            report(problems);
            serving = process.pid().isPresent();
            if (serving || !problems.isEmpty()) {
                attempt = new Attempt(config, serving ? "" : problems.getFirst().message());
            }
            return serving;
        } catch (IOException | RuntimeException e) {
            serving = false;
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            return fail(config, ProxyConditions.failed(e, directory));
        }
    }

    private boolean fail(ProxyConfig config, NodeCondition failure) {
        serving = false;
        report(List.of(failure));
        attempt = new Attempt(config, failure.message());
        return false;
    }

    private void report(List<NodeCondition> problems) {
        conditions.replace(NodeCondition.Type.PROXY, problems);
    }

    private void remove() throws IOException, InterruptedException {
        monitor.watch(OFF, Map.of());
        process.stop();
        deviceCheck.stop();
        stored = OFF;
        AtomicFiles.deleteTree(directory);
        mesh.accept(Map.of());
        report(List.of());
        LOG.info("proxy: stopped");
    }

    private List<NodeCondition> run(ProxyConfig config) throws IOException, InterruptedException {
        if (!ports(config).equals(ports(stored))) {
            process.stop();
        }
        List<ProxyRoute> routes = config.getRoutesList();
        Map<String, ProxyBackend> backends = RouteBackends.assign(blocks, routes);
        store(config);
        Map<String, ProxyBackend> inMesh = RouteBackends.without(backends, routes, ProxyRoute::getDirect);
        mesh.accept(inMesh);
        monitor.watch(config, inMesh);
        Optional<String> binary = SearchPath.find(program);
        if (binary.isEmpty()) {
            // A running process would keep serving routes that are gone.
            process.stop();
            return List.of(ProxyConditions.notInstalled());
        }
        List<NodeCondition> problems = new ArrayList<>();
        if (process.pid().isEmpty()) {
            problems.addAll(ProxyConditions.portsInUse(ports(config)));
        }
        if (problems.isEmpty()) {
            ProxyHost host = ProxyHost.read(LanClients.subnets(lanClients, lanAddresses.get()));
            host = host.withUnusableTls(tlsCheck.unusable(binary.get(), routes, host, problems::add));
            ProxyConfig local = forThisHost(config, problems::add);
            haproxy.apply(binary.get(), ProxyRenderer.render(local, backends, host))
                    .forEach((certificate, reason) -> problems.add(ProxyConditions.rejected(certificate, reason)));
            haproxy.logins().check(config, Instant.now());
            deviceCheck.update(binary.get(), local.getRoutesList(), host);
        }
        return problems;
    }

    /** Resolves the devices' names, and omits a tunnel whose port is taken, so that everything else is served. */
    private ProxyConfig forThisHost(ProxyConfig config, Consumer<NodeCondition> problems)
            throws IOException, InterruptedException {
        ProxyConfig.Builder local = config.toBuilder();
        devices.resolve(local, problems);
        ProxyTunnel tunnel = config.getSettings().getTunnel();
        if (tunnel.getPort() != 0
                && !haproxy.listensFor(tunnel)
                && !ProxyConditions.portsInUse(List.of(tunnel.getPort())).isEmpty()) {
            problems.accept(ProxyConditions.tunnelPortInUse(tunnel.getPort()));
            local.getSettingsBuilder().clearTunnel();
        }
        return local.build();
    }

    private static List<Integer> ports(ProxyConfig config) {
        return List.of(config.getSettings().getHttpPort(), config.getSettings().getHttpsPort());
    }

    private void store(ProxyConfig config) throws IOException {
        if (!config.equals(stored)) {
            PrivateFiles.createDirectory(directory);
            AtomicFiles.write(directory.resolve(BLOCKS_FILE), blocks.format().getBytes(StandardCharsets.UTF_8));
            PrivateFiles.write(directory.resolve(CONFIG_FILE), config.toByteArray(), PrivateFiles.Readers.OWNER);
            Files.deleteIfExists(directory.resolve(LOGIN_CONFIG_FILE));
            stored = config;
        }
    }

    /** Stops supervising. HAProxy keeps running, unless it has been turned off. */
    @Override
    public void close() {
        monitor.close();
        Thread running;
        synchronized (this) {
            closed = true;
            running = thread;
        }
        if (running == null) {
            return;
        }
        if (!desired.equals(OFF)) {
            running.interrupt();
        }
        try {
            var _ = running.join(STOP_TIMEOUT);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
