package io.skep.daemon;

import io.skep.acme.CertificateRunner;
import io.skep.agent.HostDescription;
import io.skep.api.ApiServer;
import io.skep.api.NodeCallHandler;
import io.skep.api.auth.AuditLog;
import io.skep.api.backend.EngineInfo;
import io.skep.api.json.RecipeJson;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.run.BackupScheduler;
import io.skep.certs.tls.BoringSsl;
import io.skep.common.EngineException;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.Signals;
import io.skep.common.SteadyClock;
import io.skep.common.network.HostAndPort;
import io.skep.config.Configuration;
import io.skep.config.Configuration.LogLevel;
import io.skep.config.Configuration.TlsMode;
import io.skep.config.ConfigurationException;
import io.skep.config.LoadedConfiguration;
import io.skep.daemon.adopt.DockerGuard;
import io.skep.daemon.hardware.HardwareMonitor;
import io.skep.daemon.metrics.MetricSources;
import io.skep.daemon.metrics.MetricsServer;
import io.skep.daemon.metrics.RouteSampler;
import io.skep.engine.Engine;
import io.skep.engine.EngineSettings;
import io.skep.engine.gc.ServiceImages;
import io.skep.engine.log.SyslogForwarder;
import io.skep.follow.FollowRunner;
import io.skep.imageupdate.ImageUpdateRunner;
import io.skep.linux.HostCertificates;
import io.skep.linux.HostMachine;
import io.skep.linux.MemoryTurns;
import io.skep.manager.ClusterAccess;
import io.skep.manager.runner.RunnerHost;
import io.skep.node.ClusterSetting;
import io.skep.node.FeatureLevelFile;
import io.skep.node.LanDnsService;
import io.skep.node.NodeRunner;
import io.skep.node.NodeSettings;
import io.skep.node.SettingChecks;
import io.skep.node.SwarmNode;
import io.skep.node.TrustedClock;
import io.skep.notify.AcknowledgementRunner;
import io.skep.notify.NotificationRunner;
import io.skep.notify.NotificationSender;
import io.skep.notify.StandbyAlarm;
import io.skep.operations.backup.FailoverFilesRunner;
import io.skep.operations.backup.ManagerBackupCluster;
import io.skep.operations.project.LocalProjectBackups;
import io.skep.operations.project.LocalProjectCopies;
import io.skep.operations.update.ProjectUpdates;
import io.skep.operations.usage.AvailabilityRunner;
import io.skep.operations.usage.UsageHistory;
import io.skep.operations.usage.UsageSampler;
import io.skep.operations.volume.DataCheckRunner;
import io.skep.proxy.NodeProxy;
import io.skep.proxy.RequestLog;
import io.skep.proxy.RouteCounters;
import io.skep.task.EngineExecutor;
import io.skep.task.container.TaskNode;
import io.skep.wire.Platform;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The daemon's lifecycle: starts its components in order, runs until it is signalled, and closes them in reverse order.
 *
 * <p>Threads: the caller's, which starts the daemon and then waits; one for the background tasks of
 * {@link #housekeeping}; and one per received signal. A reload replaces the configuration atomically; settings that are
 * not reloadable keep their initial values.
 */
final class Daemon {
    /** The default ready callback. Declared here so that it is in the AOT cache. */
    static final Runnable NOTHING = () -> {};

    private static final Logger LOG = LoggerFactory.getLogger(Daemon.class);
    private static final int FORCED = 1;
    private static final int PAUSE_TASKS_MAX = 5000;
    private static final int PAUSE_NODES_MAX = 100;
    private static final String WITHOUT_EXECUTOR = "Skep runs no containers on this node: ";
    private static final Duration CERTIFICATE_CHECK = Duration.ofSeconds(2);
    private static final Duration CLOCK_CHECK = Duration.ofSeconds(2);
    private static final Path DOCKER_SOCKET = Path.of("/run/docker.sock");
    private static final Duration SOCKET_CHECK = Duration.ofSeconds(2);
    private static final Duration LAN_CHECK = Duration.ofSeconds(5);
    private static final Duration EXPIRY_CHECK = Duration.ofHours(1);

    private final Supplier<LoadedConfiguration> reader;
    private final ServiceManager serviceManager;
    private final StopSignal stop = new StopSignal();
    private final HostShutdown hostShutdown;
    private final Deque<Component> components = new ArrayDeque<>();
    private final Deque<Runnable> awaitingProxy = new ArrayDeque<>();
    private final ScheduledExecutorService housekeeping = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("housekeeping").factory());
    private final NodeConditions conditions = new NodeConditions(Clock.systemUTC());
    private final LoadedConfiguration atStart;
    private volatile Configuration configuration;
    private @Nullable EngineExecutor executor;
    private @Nullable ProjectUpdates updates;
    private @Nullable NodeProxy proxy;
    private @Nullable NodeRunner swarmNode;
    private String withoutExecutor = "";
    private volatile @Nullable ServerCertificates certificates;

    /** A started component that must be closed. */
    private record Component(String name, AutoCloseable resource) {}

    /** @param reader reads the configuration again, for a reload */
    Daemon(LoadedConfiguration atStart, Supplier<LoadedConfiguration> reader, ServiceManager serviceManager) {
        this.atStart = atStart;
        this.configuration = atStart.configuration();
        this.reader = reader;
        this.serviceManager = serviceManager;
        this.hostShutdown = new HostShutdown(serviceManager, stop);
    }

    /**
     * Runs the daemon until it is stopped, and returns the exit code.
     *
     * @param whenReady called once the API is being served
     */
    int run(Runnable whenReady) throws StartException {
        Signals.handle("TERM", this::requestStop);
        Signals.handle("INT", this::requestStop);
        Signals.handle("PWR", hostShutdown::request);
        try {
            start();
        } catch (StartException e) {
            close();
            throw e;
        }
        serviceManager.ready();
        LOG.info("skepd {} is ready", BuildVersion.CURRENT.version());
        whenReady.run();
        awaitStop();
        return stop();
    }

    /** Stops the daemon as SIGTERM does. */
    void requestStop() {
        stop.raise();
    }

    private void start() throws StartException {
        atStart.file().ifPresent(file -> LOG.info("config: loaded {}", file));
        conditions.listen(Daemon::logConditions);

        DataDirectory dataDirectory = register("data-root", DataDirectory.open(configuration.dataRoot()));
        try {
            new FeatureLevelFile(configuration.dataRoot()).requireSupported();
        } catch (IOException e) {
            throw new StartException("failed to use data-root " + configuration.dataRoot() + ": " + e.getMessage(), e);
        }
        DiskSpaceMonitor diskSpace = new DiskSpaceMonitor(configuration.dataRoot(), conditions);
        HardwareMonitor hardware = new HardwareMonitor(Path.of("/"), DiskSpaceMonitor.PERIOD, conditions);
        // One wakeup for both.
        schedule(DiskSpaceMonitor.PERIOD, () -> {
            diskSpace.check();
            hardware.check();
        });
        DataDirectory.create(configuration.execRoot(), "rwx--x--x", "exec-root");
        register("pidfile", PidFile.write(configuration.pidFile()));

        ResticDirectories restic = ResticDirectories.of(configuration.dataRoot(), configuration.execRoot());
        try {
            restic.clean();
        } catch (IOException e) {
            LOG.warn("backup: failed to delete temporary files: {}", e.getMessage());
        }

        TrustedClock clock =
                register("clock", new TrustedClock(configuration.dataRoot().resolve("clock"), conditions));
        schedule(CLOCK_CHECK, clock::check);

        BoringSsl.unavailabilityWarning().ifPresent(LOG::warn);
        ServerCertificates serverCertificates = null;
        if (configuration.tls().mode() != TlsMode.OFF) {
            serverCertificates = ServerCertificates.open(configuration.tls(), clock);
            certificates = serverCertificates;
            serverCertificates.logProvider();
            schedule(CERTIFICATE_CHECK, serverCertificates::check);
            schedule(EXPIRY_CHECK, serverCertificates::logExpiry);
            schedule(CERTIFICATE_CHECK, this::updateCertificateConditions);
        }

        Engine engine = engine();
        ApiListeners listeners =
                register("listeners", new ApiListeners(configuration, serviceManager, serverCertificates));
        UsageHistory usage = register("usage history", new UsageHistory(configuration.dataRoot(), clock));
        NodeRunner node = new NodeRunner(nodeSettings(engine, clock, usage));
        EngineInfo info = engineInfo(dataDirectory.engineId());
        ApiServer server = register("API server", new ApiServer(info, node, engine, updates, auditCopy(), conditions));
        // Closed before the API server, so that requests are still served during the leadership transfer.
        swarmNode = register("node", node);
        EngineExecutor tasks = executor;
        if (tasks != null) {
            tasks.setFileTrees(node.taskFileTrees());
            node.settingChecks()
                    .add(
                            ClusterSetting.KEYS,
                            wanted -> SettingChecks.Progress.of(
                                    tasks.hasNetworkKeys(wanted.getEncryptionKeyLamportClock())));
        }
        node.start();
        schedule(GossipMonitor.PERIOD, new GossipMonitor(node, engine)::check);
        if (engine != null && tasks != null) {
            schedule(ReadinessProbe.PERIOD, new ReadinessMonitor(engine, tasks)::check);
            engine.useServiceImages(() -> {
                SwarmNode.Status swarm = node.status();
                return swarm.state() == SwarmNode.LocalState.INACTIVE
                                && swarm.error().isEmpty()
                        ? ServiceImages.NONE
                        : tasks.serviceImages();
            });
            if (configuration.engine().diskGc().orElseGet(dataDirectory::collectsGarbageByDefault)) {
                engine.collectGarbage();
            }
        }
        if (configuration.tls().mode() == TlsMode.MUTUAL) {
            schedule(DockerApiMonitor.PERIOD, new DockerApiMonitor(node, this::apiCertificates, conditions)::check);
        }
        startRunners(node, engine, server, restic, usage);
        RouteSampler routes = new RouteSampler(
                proxy, new RouteCounters(configuration.execRoot().resolve("proxy")), usage);
        scheduleWithProxy(RouteSampler.PERIOD, routes::check);
        if (configuration.metrics().isPresent()) {
            Configuration.Metrics metrics = configuration.metrics().get();
            serveMetrics(
                    metrics.address(),
                    new MetricSources(info, node, engine, server, routes, this::apiCertificates, metrics.containers()));
        }
        DashboardProcess dashboard =
                register("dashboard", new DashboardProcess(server, configuration.execRoot(), conditions));
        node.settingChecks()
                .add(ClusterSetting.PROXY, wanted -> dashboard.progress(node.cluster(), wanted.getProxy(), proxy));
        if (engine != null) {
            logRequests(engine);
        }
        WebhookSocket webhooks = new WebhookSocket(server);
        schedule(DashboardProcess.PERIOD, () -> {
            dashboard.check(node.cluster());
            webhooks.check(proxy);
            startProxyTasks();
        });
        listeners.open(server);
        protectDockerSocket();
        schedule(UsageSampler.PERIOD, new UsageSampler(usage, engine, configuration.dataRoot(), clock)::check);
        HeapTrimmer heap = HeapTrimmer.ofThisProcess();
        schedule(HeapTrimmer.PERIOD, () -> {
            if (mayPause(node.cluster())) {
                heap.trimIfIdle();
            }
        });
        Signals.handle("HUP", () -> housekeeping.execute(this::reload));
    }

    /** A daemon that systemd has given Docker's socket has replaced Docker on this host. */
    private void protectDockerSocket() {
        try {
            Optional<ApiSocketFile> socket =
                    ApiSocketFile.find(serviceManager.select("skepd.socket"), DOCKER_SOCKET, configuration.execRoot());
            if (socket.isPresent()) {
                schedule(SOCKET_CHECK, socket.get()::check);
                if (new DockerGuard(Path.of("/")).guard()) {
                    serviceManager.reloadUnits();
                }
            }
        } catch (IOException e) {
            LOG.warn("failed to keep Docker Engine from starting beside Skep: {}", e.toString());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Registers the work that runs on the leader. */
    private void startRunners(
            NodeRunner node, @Nullable Engine engine, ApiServer server, ResticDirectories restic, UsageHistory usage) {
        Supplier<String> nodeId = () -> node.status().nodeId();
        SteadyClock clock = new SteadyClock(Clock.systemUTC());
        RunnerHost host = register(
                "runners",
                new RunnerHost(
                        nodeId, conditions, clock, Thread.ofPlatform().daemon().factory()));
        host.add(
                new BackupScheduler(restic, conditions, () -> clusterTime(node.cluster())),
                cluster -> new ManagerBackupCluster(node, cluster, engine));
        NotificationSender sender = new NotificationSender(new HostCertificates(System.getenv()));
        host.add(new NotificationRunner(sender, nodeId, clock, server.appStates()));
        host.add(new CertificateRunner(MemoryTurns.HOST));
        host.add(new DataCheckRunner());
        host.add(new FailoverFilesRunner());
        host.add(new AcknowledgementRunner(nodeId, clock));
        host.add(new AvailabilityRunner(usage, server.appStates(), nodeId));
        host.add(new ImageUpdateRunner(configuration.engine().registries(), System.getenv()));
        host.add(new FollowRunner(configuration.dataRoot(), configuration.execRoot(), server::listenAs));
        schedule(RunnerHost.PERIOD, () -> host.check(node.cluster()));
        schedule(StandbyWatch.PERIOD, new StandbyWatch(node, new StandbyAlarm(sender, Clock.systemUTC()))::check);
    }

    private static Instant clusterTime(@Nullable ClusterAccess cluster) {
        return cluster == null ? Instant.now() : cluster.now();
    }

    private void serveMetrics(HostAndPort address, MetricSources sources) throws StartException {
        try {
            register("metrics", MetricsServer.serve(address, sources));
        } catch (IOException e) {
            throw new StartException("failed to listen on metrics-addr " + address + ": " + e.getMessage(), e);
        }
    }

    private List<X509Certificate> apiCertificates() {
        ServerCertificates current = certificates;
        return current == null ? List.of() : current.inUse();
    }

    /** On the manager of a large cluster, a full collection would pause long enough to trigger an election. */
    private static boolean mayPause(@Nullable ClusterAccess cluster) {
        return cluster == null
                || (cluster.localState().tasks().size() <= PAUSE_TASKS_MAX
                        && cluster.localState().nodes().size() <= PAUSE_NODES_MAX);
    }

    /** Creates the engine, which starts in the background. Returns null if this node runs no containers. */
    private @Nullable Engine engine() throws StartException {
        if (!configuration.engine().enabled()) {
            withoutExecutor = WITHOUT_EXECUTOR + "\"engine\" is set to \"none\"";
            LOG.info("engine: disabled by the configuration; this node runs no containers");
            return null;
        }
        EngineSettings settings = EngineConfiguration.settings(configuration);
        try {
            return register("engine", new Engine(settings, conditions));
        } catch (EngineException | IOException e) {
            withoutExecutor = WITHOUT_EXECUTOR + String.valueOf(e.getMessage()).replaceAll("[^ -~]", "?");
            LOG.warn("engine: failed to start, so this node runs no containers: {}", e.getMessage());
            return null;
        }
    }

    private EngineExecutor createExecutor(Engine engine) {
        Platform platform = HostDescription.platform();
        EngineExecutor made = register(
                "tasks",
                new EngineExecutor(
                        engine,
                        () -> new TaskNode(HostMachine.hostname(), platform.getArchitecture(), platform.getOs()),
                        configuration.execRoot().resolve("tasks")));
        executor = made;
        return made;
    }

    private NodeSettings nodeSettings(@Nullable Engine engine, TrustedClock clock, UsageHistory usage) {
        Configuration.Swarm swarm = configuration.swarm();
        EngineExecutor tasks = engine == null ? null : createExecutor(engine);
        LocalProjectBackups projects = engine == null || tasks == null
                ? null
                : new LocalProjectBackups(
                        engine,
                        new RecipeJson(),
                        tasks.volumeJobs().moments(),
                        atStart.file().orElse(Path.of("/etc/skep/daemon.json")));
        if (engine != null && tasks != null && projects != null) {
            ProjectUpdates watch = register(
                    "project updates",
                    new ProjectUpdates(
                            engine, projects, tasks.volumeJobs().moments().pauses()));
            watch.start(tasks.projects().setUpdates(watch::report, watch::withRemains));
            updates = watch;
            projects.resume();
        }
        if (engine != null && tasks != null) {
            LocalProjectCopies copies = new LocalProjectCopies(engine, new RecipeJson());
            tasks.setProjectCopies(copies);
            copies.resume();
        }
        return new NodeSettings(
                configuration.dataRoot(),
                configuration.execRoot(),
                BuildVersion.CURRENT.version(),
                () -> configuration.labels(),
                configuration.nodeGenericResources(),
                tasks,
                withoutExecutor,
                swarm.defaultAdvertiseAddress(),
                swarm.advertiseAddress(),
                swarm.managers().stream().map(HostAndPort::toString).toList(),
                configuration.engine().networks(),
                configuration.lan().interfaceName(),
                lanNames(),
                engine == null ? null : createProxy(engine),
                new NodeCallHandler(engine, projects, updates, configuration.dataRoot(), usage)::handle,
                swarm.dockerDataRoot(),
                swarm.backupInterval(),
                conditions,
                clock,
                HostMachine.processAge());
    }

    private void logRequests(Engine engine) {
        RequestLog requests = register(
                "request log",
                new RequestLog(
                        configuration.execRoot().resolve("proxy"),
                        () -> engine.containers().taskLogs()));
        scheduleWithProxy(DashboardProcess.PERIOD, () -> requests.setEnabled(proxy != null && proxy.logsRequests()));
    }

    private NodeProxy createProxy(Engine engine) {
        NodeProxy made = register(
                "proxy",
                new NodeProxy(
                        "haproxy",
                        configuration.execRoot().resolve("proxy"),
                        configuration.dataRoot().resolve("probes"),
                        configuration.lan().clients(),
                        backends -> engine.networks().cluster().setProxyBackends(backends),
                        () -> engine.networks().cluster().proxyTargets(),
                        conditions));
        made.resume();
        ProxyConsumers consumers = new ProxyConsumers(made, engine, Objects.requireNonNull(executor));
        scheduleWithProxy(ProxyConsumers.PERIOD, consumers::check);
        proxy = made;
        return made;
    }

    private @Nullable LanDnsService lanNames() {
        Configuration.Lan lan = configuration.lan();
        if (lan.domain().isEmpty()) {
            return null;
        }
        LanDnsService names = register(
                "LAN DNS",
                new LanDnsService(
                        lan.domain(),
                        lan.clients(),
                        lan.interfaceName(),
                        configuration.engine().networks().dns(),
                        configuration.dataRoot(),
                        conditions));
        schedule(LAN_CHECK, names::check);
        return names;
    }

    private AuditLog.Forwarder auditCopy() {
        String address = configuration.auditSyslog();
        return address.isEmpty()
                ? (_, _) -> {}
                : register("audit syslog", new SyslogForwarder(address, HostMachine.hostname(), "skep-audit"))::send;
    }

    private EngineInfo engineInfo(String engineId) {
        return new EngineInfo(
                engineId,
                HostMachine.hostname(),
                BuildVersion.CURRENT.version(),
                BuildVersion.CURRENT.commit(),
                "",
                configuration.dataRoot(),
                configuration.execRoot(),
                this::labels,
                () -> configuration.log().level().compareTo(LogLevel.DEBUG) <= 0,
                this::warnings,
                configuration.minApiVersion());
    }

    private List<String> labels() {
        return configuration.labels().entrySet().stream()
                .map(label -> label.getKey() + "=" + label.getValue())
                .toList();
    }

    private List<String> warnings() {
        ServerCertificates current = certificates;
        List<String> warnings = new ArrayList<>(current == null ? List.of() : current.expiryWarnings(Instant.now()));
        BoringSsl.unavailabilityWarning().ifPresent(warnings::add);
        return warnings;
    }

    private void updateCertificateConditions() {
        ServerCertificates current = certificates;
        if (current != null) {
            conditions.replace(NodeCondition.Type.CERTIFICATE, current.expiryConditions(Instant.now()));
        }
    }

    private static void logConditions(List<NodeCondition> raised, List<NodeCondition> cleared) {
        raised.forEach(
                condition -> LOG.warn("node condition {}: {}", condition.type().id(), condition.text()));
        cleared.forEach(condition ->
                LOG.info("node condition {} cleared: {}", condition.type().id(), condition.message()));
    }

    private <T extends AutoCloseable> T register(String name, T resource) {
        components.push(new Component(name, resource));
        return resource;
    }

    /** Schedules a task from the time that the proxy is first turned on. */
    private void scheduleWithProxy(Duration period, Runnable task) {
        awaitingProxy.add(() -> schedule(period, task));
    }

    private void startProxyTasks() {
        while (!awaitingProxy.isEmpty() && proxy != null && proxy.config().hasSettings()) {
            awaitingProxy.remove().run();
        }
    }

    private void schedule(Duration period, Runnable task) {
        Runnable guarded = () -> {
            try {
                task.run();
            } catch (RuntimeException e) {
                LOG.error("background task failed; retrying in {}", period, e);
            }
        };
        var _ = housekeeping.scheduleWithFixedDelay(guarded, 0, period.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Applies the reloadable settings; an invalid configuration changes nothing. */
    private void reload() {
        try {
            LoadedConfiguration next = reader.get();
            configuration = configuration.reloaded(next.configuration());
            StandardErrorLog.configure(configuration.log());
            List<String> later = atStart.changesThatNeedRestart(next);
            if (!later.isEmpty()) {
                LOG.warn("config: changes to {} take effect after a restart", String.join(", ", later));
            }
            LOG.info("configuration reloaded");
        } catch (ConfigurationException error) {
            LOG.warn("failed to reload configuration, keeping the current one: {}", error.getMessage());
        }
        ServerCertificates current = certificates;
        if (current != null) {
            current.reload();
        }
    }

    private void awaitStop() {
        try {
            stop.await();
        } catch (InterruptedException _) {
            LOG.debug("interrupted; stopping");
        }
    }

    private int stop() {
        LOG.info("stopping");
        serviceManager.stopping();
        if (executor != null && proxy != null) {
            hostShutdown.stopContainersIfNeeded(swarmNode, executor, proxy);
        }
        if (executor != null) {
            executor.releaseLeases();
        }
        if (swarmNode != null) {
            swarmNode.releaseFloatingAddress();
        }
        StopSignal.Outcome end = stop.run(this::close, configuration.shutdownTimeout());
        return switch (end) {
            case CLEAN -> {
                LOG.info("stopped");
                yield 0;
            }
            case TIMEOUT -> {
                LOG.warn("shutdown-timeout exceeded; forcing exit");
                yield FORCED;
            }
            case INSISTED -> {
                LOG.warn("received a second signal; forcing exit");
                yield FORCED;
            }
        };
    }

    private void close() {
        housekeeping.shutdownNow();
        while (!components.isEmpty()) {
            Component part = components.pop();
            try {
                part.resource().close();
            } catch (Exception e) {
                LOG.error("failed to close {}", part.name(), e);
            }
        }
    }
}
