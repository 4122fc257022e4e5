package io.skep.task;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.NetworkAttacher;
import io.skep.agent.exec.NodeAddresses;
import io.skep.agent.exec.RuntimeOutage;
import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.exec.TaskLogSink;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerConnector;
import io.skep.apitypes.backup.SurvivorStatus.KeptCopy;
import io.skep.common.EngineEvent;
import io.skep.common.files.FileTreeSource;
import io.skep.common.volume.ReplicaPorts;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.engine.Engine;
import io.skep.engine.EngineEvents;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.LiveContainers;
import io.skep.engine.device.DeviceInventory;
import io.skep.engine.device.DeviceMonitor;
import io.skep.engine.gate.ReplacementGate;
import io.skep.engine.gate.StackClaimStore;
import io.skep.engine.gc.ServiceImages;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.volume.Volumes;
import io.skep.engine.volume.WriterFences;
import io.skep.image.ImagePeers;
import io.skep.image.ImageProgress;
import io.skep.image.SpareImages;
import io.skep.linux.HostCertificates;
import io.skep.network.Networks;
import io.skep.task.container.ContainerStates;
import io.skep.task.container.TaskCertificates;
import io.skep.task.container.TaskContainer;
import io.skep.task.container.TaskFiles;
import io.skep.task.container.TaskNode;
import io.skep.task.container.TaskTrees;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.EngineVolumeOperator;
import io.skep.task.data.backup.EngineVolumeJobs;
import io.skep.task.data.lease.LeaseGuard;
import io.skep.task.data.lease.LeasedWriters;
import io.skep.task.data.lease.SharedVolumeAccess;
import io.skep.task.data.lease.SourceLeases;
import io.skep.task.data.periodic.PeriodicWorkers;
import io.skep.task.data.periodic.ProjectCopies;
import io.skep.task.data.periodic.StoredCopyCheck;
import io.skep.task.data.replica.EngineReplicas;
import io.skep.task.image.ClusterImagePeers;
import io.skep.task.image.ImageKeeper;
import io.skep.task.image.ServiceImageQuery;
import io.skep.task.image.TaskImages;
import io.skep.task.network.ContainerAttachments;
import io.skep.task.network.NodeNetworkConfigurer;
import io.skep.task.network.TaskNetworks;
import io.skep.task.observer.ObserverContext;
import io.skep.task.project.ProjectReporter;
import io.skep.wire.Config;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeDevices;
import io.skep.wire.PluginDescription;
import io.skep.wire.ProjectClaim;
import io.skep.wire.ProxyConfig;
import io.skep.wire.Secret;
import io.skep.wire.StackClaims;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import io.skep.wire.Task;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs swarm tasks as containers of this engine.
 *
 * <p>A task's container is identified by a label, so this agent or a restarted one finds an existing container and
 * resumes with it. The engine may still be starting: only the threads of operations wait for it.
 */
public final class EngineExecutor implements TaskExecutor, AutoCloseable {
    private final Supplier<Containers> containers;
    private final TaskNetworks networks;
    private final TaskVolumes volumes;
    private final TaskTrees trees;
    private final StackClaimStore stackClaims;
    private final ReplacementGate replacement;
    private final EngineVolumeOperator volumeOperator;
    private final EngineReplicas replicas;
    private final EngineVolumeJobs volumeJobs;
    private final SharedVolumeAccess sharedVolumes;
    private final SourceLeases sourceLeases;
    private final LeaseGuard leaseGuard;
    private final ContainerAttachments attachments;
    private final NodeNetworkConfigurer networkConfigurer;
    private final TaskImages images;
    private final ImageKeeper imageKeeper;
    private final Supplier<List<String>> volumeDrivers;
    private final DeviceMonitor devices;
    private final ProjectReporter projects;
    private final Consumer<ImagePeers> peers;
    private final Supplier<TaskNode> node;
    private final TaskFiles files;
    private final TaskCertificates certificates;
    private final AutoCloseable subscription;
    private volatile @Nullable ManagerConnector connector;
    private final StandbyChecker standby = new StandbyChecker(this, () -> connector);
    private volatile Consumer<RuntimeOutage> outageListener = _ -> {};
    private volatile Consumer<List<ProjectClaim>> projectClaims = _ -> {};
    private final AtomicLong failures = new AtomicLong();

    /** The callbacks for container events, by container ID. */
    private final Map<String, List<Runnable>> watchers = new ConcurrentHashMap<>();

    /** By task id, until the task is removed. */
    private final Map<String, EngineController> controllers = new ConcurrentHashMap<>();

    /** Released at each engine event, to wake the callers of {@link #awaitStart}. */
    private final Set<Semaphore> starts = ConcurrentHashMap.newKeySet();

    /**
     * Creates an executor.
     *
     * @param node the node properties for task templates
     * @param filesDirectory a dedicated directory for the tasks' secrets and configs, preferably on a tmpfs
     */
    public EngineExecutor(Engine engine, Supplier<TaskNode> node, Path filesDirectory) {
        this(
                engine::containers,
                engine::networks,
                engine::volumes,
                new TaskTrees(engine::containers, engine::volumes, engine::userOf),
                engine.fences(),
                engine.replacement(),
                new EngineVolumeJobs(
                        engine::containers,
                        engine::execs,
                        engine.settings().dataRoot(),
                        engine.settings().execRoot()),
                engine.volumesDirectory(),
                engine.settings().execRoot(),
                engine.events(),
                pull(engine),
                () -> engine.images().spares(),
                engine::volumeDrivers,
                engine.devices(),
                engine::setImagePeers,
                node,
                filesDirectory);
    }

    /** Follows Docker's pull policy: a tag is always pulled, and a digest only if it is not present locally. */
    private static TaskImages pull(Engine engine) {
        boolean offline = "1".equals(System.getenv("DOCKER_SERVICE_PREFER_OFFLINE_IMAGE"));
        return new TaskImages() {
            @Override
            public void pull(String image, String auth, Consumer<ImageProgress> progress) throws InterruptedException {
                if (image.startsWith("sha256:") || ((offline || image.contains("@")) && has(image))) {
                    return;
                }
                engine.images().distribution().pull(image, "", auth, progress);
            }

            @Override
            public boolean has(String image) {
                return engine.images().queries().has(image);
            }
        };
    }

    EngineExecutor(
            Supplier<Containers> containers,
            Supplier<Networks> networks,
            Supplier<Volumes> volumes,
            TaskTrees trees,
            WriterFences fences,
            ReplacementGate replacement,
            EngineVolumeJobs volumeJobs,
            Path volumesDirectory,
            Path execRoot,
            EngineEvents events,
            TaskImages images,
            Supplier<SpareImages> spareImages,
            Supplier<List<String>> volumeDrivers,
            DeviceMonitor devices,
            Consumer<ImagePeers> peers,
            Supplier<TaskNode> node,
            Path filesDirectory) {
        this.containers = containers;
        this.networks = new TaskNetworks(networks, containers);
        this.attachments = new ContainerAttachments(containers);
        this.networkConfigurer = new NodeNetworkConfigurer(networks, attachments);
        this.volumes = new TaskVolumes(volumes, this::containers);
        this.trees = trees;
        this.stackClaims = new StackClaimStore(Objects.requireNonNull(volumesDirectory.getParent()));
        this.replacement = replacement;
        this.volumeJobs = volumeJobs;
        this.sharedVolumes = new SharedVolumeAccess(fences);
        this.replicas = new EngineReplicas(volumesDirectory, execRoot, volumes, containers);
        Path periodic = PeriodicWorkers.directory(volumesDirectory);
        this.sourceLeases = new SourceLeases(
                periodic, new LeasedWriters(containers, volumeJobs.pauses(), fences.freezer(execRoot), execRoot));
        this.leaseGuard = new LeaseGuard(periodic.resolve("guard.pb"), SourceLeases.TAKEOVER_DELAY);
        this.volumeOperator = new EngineVolumeOperator(
                containers,
                volumes,
                this.volumes,
                volumeJobs,
                images,
                volumesDirectory,
                execRoot,
                replicas,
                sourceLeases,
                leaseGuard);
        this.images = images;
        this.imageKeeper = new ImageKeeper(spareImages, volumesDirectory.resolveSibling("kept-images"));
        this.volumeDrivers = volumeDrivers;
        this.devices = devices;
        this.projects = new ProjectReporter(containers, networks, InstantSource.system());
        this.peers = peers;
        this.node = node;
        this.files = new TaskFiles(filesDirectory);
        this.certificates = new TaskCertificates(files, new HostCertificates(System.getenv()), this::find);
        this.subscription = events.listen(this::onEvent);
    }

    /** Sets the source of the files that stacks ship. */
    public void setFileTrees(FileTreeSource source) {
        trees.setSource(source);
    }

    private void onEvent(EngineEvent event) {
        projects.onEvent(event);
        imageKeeper.onEvent(event);
        if (event.action().equals("start") && !event.attributes().containsKey(TaskContainer.LABEL_TASK)) {
            Thread.startVirtualThread(sourceLeases::afterStart);
        }
        starts.forEach(Semaphore::release);
        watchers.getOrDefault(event.id(), List.of()).forEach(Runnable::run);
    }

    @Override
    public String unavailableReason() {
        return "";
    }

    @Override
    public List<PluginDescription> drivers() {
        List<PluginDescription> drivers = new ArrayList<>();
        for (String log : LogDrivers.names()) {
            drivers.add(driver("Log", log));
        }
        for (String network : TaskContainer.NETWORK_DRIVERS) {
            drivers.add(driver("Network", network));
        }
        for (String volume : volumeDrivers.get()) {
            drivers.add(driver("Volume", volume));
        }
        String fileSystemId = sharedVolumes.fileSystemId();
        if (!fileSystemId.isEmpty()) {
            drivers.add(driver(SharedVolumeTerms.ROOT_PLUGIN_TYPE, fileSystemId));
        }
        return drivers;
    }

    @Override
    public NodeDevices devices() {
        DeviceInventory inventory = devices.inventory();
        return NodeDevices.newBuilder()
                .addAllNames(inventory.names())
                .addAllUnlisted(inventory.unlisted())
                .setGpus(inventory.gpus())
                .build();
    }

    @Override
    public void describeProjects(NodeDescription.Builder description) {
        projects.describe(description);
    }

    @Override
    public void setStackClaims(StackClaims claims) {
        stackClaims.replace(claims);
        projectClaims.accept(claims.getProjectsList());
        if (!claims.getReplaceable()) {
            replacement.open();
        }
    }

    @Override
    public void setReplaced(Optional<String> reason) {
        reason.ifPresentOrElse(replacement::close, replacement::open);
    }

    public ProjectReporter projects() {
        return projects;
    }

    /** Lets this node's projects be protected. Called before the node starts. */
    public void setProjectCopies(ProjectCopies copies) {
        projectClaims = copies::setClaims;
        volumeOperator.setProjects(copies);
    }

    @Override
    public void describeStorage(NodeDescription.Builder description, InetAddress advertisedAddress) {
        replicas.probe().addTo(description.setHeldImages(imageKeeper.held()), advertisedAddress);
    }

    @Override
    public void setDescriptionListener(Runnable listener) {
        projects.setListener(listener);
        imageKeeper.setListener(listener);
        replicas.probe().setListener(listener);
        devices.setListener(listener);
        standby.setListener(listener);
    }

    @Override
    public void setStandbyDuties(List<StandbyDuty> duties) {
        standby.setDuties(duties);
    }

    @Override
    public List<StandbyCheck> standbyChecks() {
        return standby.checks();
    }

    @Override
    public List<KeptCopy> keptCopies() throws IOException {
        return copyCheck().list();
    }

    @Override
    public void setOutageListener(Consumer<RuntimeOutage> listener) {
        outageListener = listener;
    }

    /** Ends the tasks that have no process, because the engine can neither start them nor see them exit. Blocks. */
    public void endTasksWithoutProcess(Engine engine, String reason) throws IOException {
        long checkedNanos = System.nanoTime();
        LiveContainers live = engine.liveContainers();
        outageListener.accept(new RuntimeOutage() {
            @Override
            public String reason() {
                return reason;
            }

            @Override
            public boolean abandon(Task task) {
                EngineController controller = controllers.get(task.getId());
                return !live.hasId(task.getStatus().getContainer().getContainerId())
                        && !live.hasLabel(TaskContainer.LABEL_TASK, task.getId())
                        && (controller == null || controller.abandon(checkedNanos));
            }
        });
    }

    /** Returns how many operations on tasks have failed so far. */
    public long failures() {
        return failures.get();
    }

    void countFailure() {
        failures.incrementAndGet();
    }

    private static PluginDescription driver(String type, String name) {
        return PluginDescription.newBuilder().setType(type).setName(name).build();
    }

    @Override
    public VolumeOperator volumeOperator() {
        return volumeOperator;
    }

    @Override
    public void setDependencies(List<Secret> secrets, List<Config> configs) {
        files.provide(secrets, configs);
    }

    @Override
    public void configureNode(NodeAddresses addresses, NetworkAttacher networkPlaces, ManagerConnector managers) {
        connector = managers;
        projects.setNodeId(addresses.nodeId());
        sharedVolumes.setManagers(managers);
        sourceLeases.setManagers(managers);
        leaseGuard.setAddress(new InetSocketAddress(addresses.listen(), ReplicaPorts.LEASE));
        peers.accept(new ClusterImagePeers(managers));
        imageKeeper.start(managers);
        attachments.setAttacher(networkPlaces);
        networkConfigurer.setAddresses(addresses);
    }

    @Override
    public void setNetworkConfig(ClusterNetworkConfig networking) {
        networkConfigurer.update(networking);
    }

    @Override
    public TaskController controller(Task task) {
        if (task.getSpec().hasAttachment()) {
            return attachments.controller(task);
        }
        EngineController controller = new EngineController(this, task);
        controllers.put(task.getId(), controller);
        return controller;
    }

    @Override
    public CompletableFuture<Set<String>> findRunning(Set<String> taskIds) {
        return CompletableFuture.supplyAsync(
                () -> containers().all().stream()
                        .map(Container::record)
                        // The task reports a client's stop in its status, and may go on after it.
                        .filter(record -> ContainerStates.isRunning(record.getState())
                                || record.getState().getStopRequested())
                        .map(record -> record.getConfig().getLabelsOrDefault(TaskContainer.LABEL_TASK, ""))
                        .filter(taskIds::contains)
                        .collect(Collectors.toSet()),
                Thread::startVirtualThread);
    }

    /** Asks a manager which images this node must keep. Blocks. */
    public ServiceImages serviceImages() throws IOException {
        ManagerConnector managers = connector;
        if (managers == null) {
            throw new IOException("this node is not connected to its swarm");
        }
        ServiceImages swarm = ServiceImageQuery.run(
                managers,
                controllers.values().stream().map(EngineController::task).toList());
        return new ServiceImages(
                Stream.concat(swarm.needed().stream(), imageKeeper.heldNames().stream())
                        .toList(),
                swarm.registryAuths());
    }

    Stream<Task> tasks() {
        return controllers.values().stream().map(EngineController::task);
    }

    void removed(String taskId) {
        controllers.remove(taskId);
    }

    /**
     * Waits briefly, while all containers still run, until other nodes can take over this host's replicated volumes.
     */
    public void prepareShutdown() throws InterruptedException {
        replicas.prepareShutdown();
    }

    /**
     * Stops all containers, including standalone ones, for a host shutdown. All tasks leave load balancing before the
     * first is signalled, because one task's in-flight requests may depend on another task.
     */
    public void stopForShutdown() throws InterruptedException {
        Containers all = containers();
        all.beginShutdown();
        replicas.abortFrozenWrites();
        sourceLeases.beforeHostShutdown();
        List<Callable<@Nullable Void>> withdrawals = new ArrayList<>();
        for (EngineController controller : controllers.values()) {
            withdrawals.add(() -> {
                controller.withdraw();
                return null;
            });
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            // Each has a time limit, and a task that could not be withdrawn is stopped all the same.
            var _ = threads.invokeAll(withdrawals);
        }
        all.stopForShutdown(container -> {
            EngineController controller =
                    controllers.get(container.record().getConfig().getLabelsOrDefault(TaskContainer.LABEL_TASK, ""));
            return controller == null ? container.stopTimeout() : controller.gracePeriod();
        });
        replicas.shutDown();
    }

    /** Lets the writers of periodically copied data outlast a daemon that stops. Blocks for a few seconds at most. */
    public void releaseLeases() {
        try {
            sourceLeases.beforeDaemonStop();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    StoredCopyCheck copyCheck() {
        return volumeOperator.copyCheck();
    }

    SourceLeases sourceLeases() {
        return sourceLeases;
    }

    Containers containers() {
        return containers.get();
    }

    /** Returns whether this node uses the cluster's network keys of a Lamport time, or newer ones. */
    public boolean hasNetworkKeys(long lamportTime) {
        return networkConfigurer.keyClock() >= lamportTime;
    }

    NodeNetworkConfigurer networkConfigurer() {
        return networkConfigurer;
    }

    TaskNetworks networks() {
        return networks;
    }

    TaskVolumes volumes() {
        return volumes;
    }

    TaskTrees trees() {
        return trees;
    }

    SharedVolumeAccess sharedVolumes() {
        return sharedVolumes;
    }

    ObserverContext observerContext() {
        return new ObserverContext(containers(), networks, volumeJobs.pauses(), node);
    }

    TaskImages images() {
        return images;
    }

    TaskFiles files() {
        return files;
    }

    TaskCertificates certificates() {
        return certificates;
    }

    /** Updates the tasks' certificate files in the background. To be called periodically, which retries failures. */
    public void setCertificates(ProxyConfig config) {
        certificates.update(config, controllers.values().stream().map(EngineController::task));
    }

    TaskNode node() {
        return node.get();
    }

    /** Returns the container of a task, or null when there is none. */
    @Nullable
    Container find(String taskId) {
        return containers().withLabel(TaskContainer.LABEL_TASK, taskId);
    }

    /** Waits for a task's container to start, and returns it. There is no timeout; interrupt the thread to cancel. */
    Container awaitStart(String taskId) throws InterruptedException {
        Semaphore news = new Semaphore(0);
        starts.add(news);
        try {
            while (true) {
                Container container = find(taskId);
                if (container != null && ContainerStates.hasStarted(container)) {
                    return container;
                }
                news.acquire();
                news.drainPermits();
            }
        } finally {
            starts.remove(news);
        }
    }

    /** Calls the watcher at each event of a container, until {@link #unwatch}. */
    void watch(String containerId, Runnable watcher) {
        watchers.merge(
                containerId,
                List.of(watcher),
                (known, added) -> Stream.concat(known.stream(), added.stream()).toList());
    }

    void unwatch(String containerId, Runnable watcher) {
        watchers.computeIfPresent(containerId, (_, known) -> {
            List<Runnable> left =
                    known.stream().filter(other -> !other.equals(watcher)).toList();
            return left.isEmpty() ? null : left;
        });
    }

    @Override
    public Runnable logs(Task task, LogSubscriptionOptions options, TaskLogSink sink) {
        return new TaskLogStreamer(this, task, options, sink).start();
    }

    @Override
    public void removeAll() throws IOException, InterruptedException {
        setStackClaims(StackClaims.getDefaultInstance());
        for (Container container : containers().all()) {
            String taskId = container.record().getConfig().getLabelsMap().get(TaskContainer.LABEL_TASK);
            if (taskId != null) {
                containers().ensureRemoved(container);
                files.remove(taskId);
            }
        }
        // The next cluster that this node joins must not read them.
        containers().taskLogs().clear();
        sharedVolumes.removeAll();
        sourceLeases.clear();
        replicas.takeAllDown();
        imageKeeper.leave();
        connector = null;
        standby.setDuties(List.of());
        controllers.clear();
        attachments.setAttacher(null);
        peers.accept(ImagePeers.NONE);
        networkConfigurer.leave();
        networks.removeAll();
    }

    /** Unsubscribes from engine events; containers keep running. */
    @Override
    public void close() throws Exception {
        var _ = imageKeeper.stop();
        sharedVolumes.close();
        sourceLeases.close();
        standby.setDuties(List.of());
        projects.close();
        subscription.close();
    }

    /** Projects share the turns and pauses of the volumes' backups. */
    public EngineVolumeJobs volumeJobs() {
        return volumeJobs;
    }
}
