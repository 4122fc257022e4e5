package io.skep.engine.container;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.container.EnvironmentVariables;
import io.skep.engine.device.NvidiaRuntime;
import io.skep.engine.gate.HeldData;
import io.skep.engine.gate.ProjectHomes;
import io.skep.engine.gate.ReplacementGate;
import io.skep.engine.gate.StackClaimStore;
import io.skep.engine.gate.StartGate;
import io.skep.engine.gate.StartRefusal;
import io.skep.engine.gate.UpdateWatch;
import io.skep.engine.log.ContainerLog;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.log.TaskLogs;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.runtime.HostConfigValidator;
import io.skep.engine.volume.ImageMounts;
import io.skep.image.ImageSource;
import io.skep.image.ImageSource.Image;
import io.skep.image.ImageUsers;
import io.skep.image.oci.OciPlatform;
import io.skep.linux.HostMachine;
import io.skep.network.LegacyLink;
import io.skep.network.LocalNetwork;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The containers of this engine, indexed by id, name and id prefix.
 *
 * <p>A name is reserved from before a container is created until after it is removed, so concurrent creates never get
 * the same name.
 */
public final class Containers {
    private static final Logger LOG = LoggerFactory.getLogger(Containers.class);
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]+");
    private static final int ID_BYTES = 32;
    private static final Duration UNLIMITED_STOP_TIMEOUT = Duration.ofMinutes(5);

    /** Time to kill a container after its grace period and to record its exit. */
    private static final Duration STOP_MARGIN = Duration.ofMinutes(1);

    private final ContainerContext context;
    private final StartGate gate;
    private final ImageSource images;
    private final LogDrivers logs;
    private final HostConfig defaults;
    private final SecureRandom random = new SecureRandom();
    private final Map<String, Container> byId = new ConcurrentHashMap<>();
    private final Map<String, String> idByName = new ConcurrentHashMap<>();
    private final Map<String, List<String>> keptImages = new ConcurrentHashMap<>();
    private volatile Runnable startFailureListener = () -> {};

    /**
     * Loads all container records; nothing is started before {@link #recover}.
     *
     * @param usual the daemon's defaults for containers
     */
    public Containers(
            ContainerContext parts, ImageSource images, LogDrivers logs, HostConfig usual, ReplacementGate replacement)
            throws IOException {
        this.context = parts;
        this.gate = new StartGate(
                () -> byId.values().stream().map(Container::record).toList(),
                parts.mounts()::findVolume,
                new StackClaimStore(parts.dockerDataRoot().own()),
                replacement,
                parts.dockerDataRoot().own(),
                parts.pipeDirectory().resolveSibling(ReplacementGate.DIRECTORY));
        this.images = images;
        this.logs = logs;
        this.defaults = usual;
        for (ContainerRecord record : parts.records().load()) {
            Container container =
                    new Container(parts, gate, record, logs.open(record), this::unregister, this::onStartFailed);
            parts.taskLogs().add(container.log(), container::record);
            byId.put(record.getId(), container);
            idByName.put(record.getName(), record.getId());
            parts.mounts().register(record);
        }
    }

    /** Adopts running containers and applies restart policies to the others. */
    public void recover() throws InterruptedException {
        try {
            context.networking().recover(supposedToRun());
        } catch (IOException | RuntimeException e) {
            LOG.error("failed to restore container networking", e);
        }
        List<Future<?>> all = new ArrayList<>();
        for (Container container : byId.values()) {
            all.add(context.executor().submit(container::recover));
        }
        for (Future<?> each : all) {
            try {
                each.get();
            } catch (ExecutionException e) {
                LOG.error("failed to restore a container", e.getCause());
            }
        }
    }

    /** Returns the IDs of the containers whose records say that they run or are about to. */
    public Set<String> supposedToRun() {
        return byId.values().stream()
                .filter(each -> each.record().getState().getSupposedToRun())
                .map(Container::id)
                .collect(Collectors.toSet());
    }

    /** Prevents all further container starts, including those by a restart policy. */
    public void beginShutdown() {
        context.shuttingDown().set(true);
    }

    public boolean isShuttingDown() {
        return context.shuttingDown().get();
    }

    /**
     * Stops all containers at the same time, after {@link #beginShutdown}, and waits for them. The next engine applies
     * their restart policies.
     *
     * @param timeouts the grace period of a container; an unlimited one counts as five minutes
     */
    public void stopForShutdown(Function<Container, Duration> timeouts) throws InterruptedException {
        Map<Container, Future<?>> stops = new LinkedHashMap<>();
        Duration longest = Duration.ZERO;
        for (Container container : all()) {
            Duration wanted = timeouts.apply(container);
            Duration timeout = wanted.isNegative() ? UNLIMITED_STOP_TIMEOUT : wanted;
            longest = timeout.compareTo(longest) > 0 ? timeout : longest;
            stops.put(container, context.executor().submit(() -> {
                container.stopForShutdown(timeout);
                return null;
            }));
        }
        long startedNanos = System.nanoTime();
        for (Map.Entry<Container, Future<?>> stop : stops.entrySet()) {
            String name = stop.getKey().record().getName();
            Duration left = longest.plus(STOP_MARGIN).minusNanos(System.nanoTime() - startedNanos);
            try {
                stop.getValue().get(left.toMillis(), TimeUnit.MILLISECONDS);
            } catch (ExecutionException e) {
                LOG.warn("failed to stop container {}", name, e.getCause());
            } catch (TimeoutException e) {
                LOG.warn("failed to stop container {}: timed out", name);
            }
        }
    }

    /** Returns the containers visible to users, which excludes build steps and drills. */
    public Collection<Container> listed() {
        return all().stream().filter(each -> !each.isHidden()).toList();
    }

    /** Returns all containers, the newest first. */
    public Collection<Container> all() {
        return byId.values().stream()
                .sorted(Comparator.comparing(
                                (Container each) -> Times.of(each.record().getCreated()))
                        .reversed()
                        .thenComparing(Container::id))
                .toList();
    }

    /** Returns any container with a label of this value, or null. */
    public @Nullable Container withLabel(String label, String value) {
        return find(record -> value.equals(record.getConfig().getLabelsMap().get(label)));
    }

    /** Returns any container whose record matches, or null. Unlike {@link #all}, it sorts nothing. */
    public @Nullable Container find(Predicate<ContainerRecord> matches) {
        for (Container container : byId.values()) {
            if (matches.test(container.record())) {
                return container;
            }
        }
        return null;
    }

    /** Returns false once a container has been removed. */
    public boolean exists(Container container) {
        return byId.containsKey(container.id());
    }

    public HeldData holds() {
        return gate.holds();
    }

    public UpdateWatch updates() {
        return gate.updates();
    }

    public void setUpdates(Supplier<UpdateWatch> watch) {
        gate.setUpdates(watch);
    }

    public ProjectHomes homes() {
        return gate.homes();
    }

    /** Keeps images from being pruned, as if a stopped container had each. */
    public void keepImages(String project, List<String> imageIds) {
        keptImages.put(project, List.copyOf(imageIds));
    }

    /** Returns why the {@link StartGate} would refuse a container now. */
    public List<StartRefusal> startRefusals(Container container) {
        return gate.refusals(container.record());
    }

    /** Returns the limit that callers observe when they create or start containers in bulk. */
    public OperationLimit startLimit() {
        return context.starts();
    }

    /** Returns the images that each container runs or mounts, and those that are kept for projects. */
    public List<ImageUsers.User> imageUsers() {
        Stream<ImageUsers.User> kept = keptImages.entrySet().stream()
                .flatMap(each ->
                        each.getValue().stream().map(image -> new ImageUsers.User(each.getKey(), image, false)));
        Stream<ImageUsers.User> used = byId.values().stream()
                .map(Container::record)
                .flatMap(each -> Stream.concat(Stream.of(each.getImageId()), ImageMounts.of(each).stream())
                        .distinct()
                        .map(image -> new ImageUsers.User(each.getId(), image, isAlive(each))));
        return Stream.concat(used, kept).toList();
    }

    private static boolean isAlive(ContainerRecord record) {
        return switch (record.getState().getStatus()) {
            case RUNNING, PAUSED, RESTARTING -> true;
            default -> false;
        };
    }

    /**
     * Finds a container.
     *
     * @param reference an id, an id prefix, or a name with an optional leading slash
     * @throws EngineException NOT_FOUND if nothing matches, INVALID if the prefix is ambiguous
     */
    public Container require(String reference) {
        Container byFullId = byId.get(reference);
        if (byFullId != null) {
            return byFullId;
        }
        String id = idByName.get(reference.startsWith("/") ? reference.substring(1) : reference);
        if (id != null) {
            Container named = byId.get(id);
            if (named != null) {
                return named;
            }
        }
        List<Container> found = reference.isEmpty()
                ? List.of()
                : byId.values().stream()
                        .filter(each -> each.id().startsWith(reference))
                        .toList();
        if (found.size() > 1) {
            throw EngineException.invalid("multiple IDs found with provided prefix: " + reference);
        }
        if (found.isEmpty()) {
            throw EngineException.notFound("No such container: " + reference);
        }
        return found.getFirst();
    }

    /**
     * Creates a container.
     *
     * @param name empty to generate one
     * @param platform such as linux/arm64, or empty for the host's
     */
    public Container create(String name, CreateContainer request, String platform) {
        return createFrom(request.getConfig().getImage(), name, request, platform);
    }

    /** Like {@link #create}, from another image than the request names. */
    public Container createFrom(String reference, String name, CreateContainer request, String platform) {
        Image image = images.require(reference, platform);
        try {
            return create(name, request, image);
        } catch (EngineException e) {
            // Clients take NOT_FOUND to mean that they must pull the image.
            throw e.kind() == EngineException.Kind.NOT_FOUND
                    ? new EngineException(EngineException.Kind.INVALID, e.text(), e)
                    : e;
        }
    }

    /** Creates a container from an image that need not be in the store. */
    public Container create(String name, CreateContainer request, Image image) {
        byte[] bytes = new byte[ID_BYTES];
        random.nextBytes(bytes);
        return create(
                ContainerRecord.newBuilder()
                        .setId(HexFormat.of().formatHex(bytes))
                        .setName(name)
                        .setCreated(Times.of(context.clock().instant()))
                        .build(),
                request,
                image);
    }

    /** Creates a container with the ID, name, image name, time of creation and last exit of another engine's. */
    public synchronized void createAs(ContainerRecord former, CreateContainer request) {
        if (byId.containsKey(former.getId())) {
            throw EngineException.conflict("container " + former.getId() + " already exists");
        }
        Image image = images.require(request.getConfig().getImage(), "");
        gate.updates()
                .restoring(former.toBuilder()
                        .setConfig(request.getConfig())
                        .setHostConfig(request.getHostConfig())
                        .build());
        // An adoption that was undone has set only its record aside.
        new ContainerStorage(former.getId(), context.containerd(), context.layers()).delete();
        context.taskLogs().releaseId(former.getId());
        var _ = create(
                former,
                request.toBuilder()
                        .setConfig(request.getConfig().toBuilder()
                                .setImage(former.getConfig().getImage()))
                        .build(),
                image);
    }

    private Container create(ContainerRecord identity, CreateContainer request, Image image) {
        Config config = ContainerConfigMerger.config(request.getConfig(), image.config());
        HostConfig host = ContainerConfigMerger.hostConfig(
                request.getHostConfig(),
                defaults,
                context.host().unifiedCgroups(),
                context.runtimes().defaultName());
        host = host.toBuilder()
                .setResources(context.host().controllers().supportedLimits(host.getResources(), discarded -> {}))
                .build();
        if (config.getEntrypointCount() == 0 && config.getCmdCount() == 0) {
            throw EngineException.invalid("no command specified");
        }
        host = resolveJoined(host);
        HostConfigValidator.check(host, context.host().unifiedCgroups());
        if (!config.getWorkingDir().isEmpty() && !config.getWorkingDir().startsWith("/")) {
            throw EngineException.invalid("the working directory '" + config.getWorkingDir()
                    + "' is invalid, it needs to be an absolute path");
        }
        for (String variable : config.getEnvList()) {
            if (EnvironmentVariables.name(variable).isEmpty()) {
                throw EngineException.invalid("invalid environment variable: " + variable);
            }
        }
        requirePrograms(host);
        if (context.runtimes().emulatesNvidia(host.getRuntime())) {
            host = NvidiaRuntime.withGpus(host, config.getEnvList(), context.cdi());
        }
        logs.check(host.getLogConfig());
        HealthMonitor.check(config);
        SignalNames.number(config.getStopSignal(), SignalNames.TERM);

        String id = identity.getId();
        Config named = withHostname(config, host.getNetworkMode(), id);
        // A refused container must not take the name from the one that a restore creates, even for a moment.
        gate.checkHolds(identity.toBuilder().setConfig(named).build());
        String reserved = reserveName(identity.getName(), id);
        ContainerRecord.Builder record = ContainerRecord.newBuilder()
                .setId(id)
                .setName(reserved)
                .setCreated(identity.getCreated())
                .setImageId(image.id())
                .setManifestDigest(image.manifestDigest())
                .setPlatform(image.platform())
                .setConfig(named)
                .setHostConfig(host)
                .putAllEndpoints(request.getNetworkingConfig().getEndpointsConfigMap())
                .setState(identity.getState())
                .setForDrill(request.getForDrill())
                .setSnapshotter(context.layers().snapshotter());
        if (request.hasOrigin()) {
            record.setOrigin(request.getOrigin());
        }
        boolean made = false;
        ContainerLog log = null;
        try {
            record.setHostConfig(resolveLinks(host, reserved));
            context.networking().validate(record.build());
            Map<String, EndpointSettings> endpoints = context.networking().plannedEndpoints(record.build());
            record.clearEndpoints().putAllEndpoints(endpoints);
            ContainerRecord toMount = record.clone()
                    .setHostConfig(context.dockerDataRoot().redirect(record.getHostConfig()))
                    .build();
            record.addAllMounts(
                    context.mounts().create(toMount, each -> require(each).record()));
            ContainerRecord complete = record.build();
            gate.checkCreation(complete);
            Files.createDirectories(context.records().directory(id));
            log = logs.open(complete);
            Container container = new Container(context, gate, complete, log, this::unregister, this::onStartFailed);
            container.create(image);
            context.taskLogs().add(log, container::record);
            byId.put(id, container);
            made = true;
            return container;
        } catch (IOException e) {
            throw EngineException.internal("failed to create container: " + e.getMessage(), e);
        } finally {
            if (!made) {
                idByName.remove(reserved, id);
                context.mounts().release(record.build(), true);
                discard(id, log);
            }
        }
    }

    /** Returns the ID of an image, after unpacking it if necessary. Fails unless it is stored for this host's CPU. */
    public String requireRunnable(String reference) {
        Image image = images.require(reference, "");
        if (OciPlatform.host().distance(OciPlatform.parse(image.platform()), true) == OciPlatform.UNUSABLE) {
            throw EngineException.invalid(
                    "image " + reference + " is for " + image.platform() + ", not for " + OciPlatform.host());
        }
        return image.id();
    }

    /** Fails if this host lacks the runtime or the init process that a container would need. */
    public void requireSupported(HostConfig request) {
        requirePrograms(ContainerConfigMerger.hostConfig(
                request,
                defaults,
                context.host().unifiedCgroups(),
                context.runtimes().defaultName()));
    }

    private void requirePrograms(HostConfig host) {
        if (host.getInit()) {
            var _ = context.host().requireInit();
        }
        context.runtimes().check(host.getRuntime());
    }

    /** Fails as UNAVAILABLE while one of the {@code Mounts} lies in a shared file system that is not mounted. */
    public void requireMountSources(HostConfig host) {
        context.mounts().requireSources(host);
    }

    /** Returns a warning for each limit that this host does not support; the container runs without it. */
    public List<String> unsupportedLimitWarnings(Resources request) {
        List<String> discarded = new ArrayList<>();
        var _ = context.host().controllers().supportedLimits(request, discarded::add);
        return discarded;
    }

    /** Resolves legacy links on the default bridge. Links in user-defined networks are stored with the endpoint. */
    private HostConfig resolveLinks(HostConfig host, String name) {
        if (!host.getNetworkMode().equals(LocalNetwork.BRIDGE)) {
            return host;
        }
        HostConfig.Builder linked = host.toBuilder().clearLinks();
        for (String link : host.getLinksList()) {
            String target = LegacyLink.target(link);
            try {
                linked.addLinks(
                        LegacyLink.canonicalForm(link, require(target).record().getName(), name));
            } catch (EngineException e) {
                throw EngineException.invalid("could not get container for " + target + ": " + e.text());
            }
        }
        return linked.build();
    }

    /** Sets the default hostname, which depends on the network mode. */
    private Config withHostname(Config config, String networkMode, String id) {
        if (!config.getHostname().isEmpty()) {
            return config;
        }
        if (networkMode.startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)) {
            Config other = require(networkMode.substring(HostConfigValidator.CONTAINER_MODE_PREFIX.length()))
                    .record()
                    .getConfig();
            return config.toBuilder()
                    .setHostname(other.getHostname())
                    .setDomainname(other.getDomainname())
                    .build();
        }
        return config.toBuilder()
                .setHostname(networkMode.equals("host") ? HostMachine.hostname() : id.substring(0, 12))
                .build();
    }

    /** Cleans up after a failed create. */
    private void discard(String id, @Nullable ContainerLog log) {
        try {
            if (log != null) {
                log.close();
            }
            context.records().delete(id);
        } catch (IOException e) {
            LOG.warn("failed to remove container directory after a failed create: {}", e.getMessage());
        }
    }

    /** Replaces names in {@code container:NAME} modes with ids, because a name may be reused. */
    private HostConfig resolveJoined(HostConfig host) {
        return host.toBuilder()
                .setNetworkMode(resolveJoined(host.getNetworkMode()))
                .setPidMode(resolveJoined(host.getPidMode()))
                .setIpcMode(resolveJoined(host.getIpcMode()))
                .build();
    }

    private String resolveJoined(String mode) {
        return mode.startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)
                        && mode.length() > HostConfigValidator.CONTAINER_MODE_PREFIX.length()
                ? HostConfigValidator.CONTAINER_MODE_PREFIX
                        + require(mode.substring(HostConfigValidator.CONTAINER_MODE_PREFIX.length()))
                                .id()
                : mode;
    }

    private String reserveName(String name, String id) {
        if (name.isEmpty()) {
            String made;
            do {
                made = ContainerNameGenerator.random(random);
            } while (idByName.putIfAbsent(made, id) != null);
            return made;
        }
        String wanted = name.startsWith("/") ? name.substring(1) : name;
        if (!NAME.matcher(wanted).matches()) {
            throw EngineException.invalid(
                    "Invalid container name (" + name + "), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed");
        }
        String owner = idByName.putIfAbsent(wanted, id);
        if (owner != null) {
            throw EngineException.conflict("Conflict. The container name \"/" + wanted
                    + "\" is already in use by container \"" + owner
                    + "\". You have to remove (or rename) that container to be able to reuse that name.");
        }
        return wanted;
    }

    /** Returns the labels of a container's image. */
    public Map<String, String> imageLabels(ContainerRecord container) {
        return images.require(container.getImageId(), container.getPlatform())
                .config()
                .getLabelsMap();
    }

    /** Sets the one listener for failed starts, for which Docker has no event. It must not block. */
    public void setStartFailureListener(Runnable listener) {
        startFailureListener = listener;
    }

    private void onStartFailed() {
        startFailureListener.run();
    }

    public TaskLogs taskLogs() {
        return context.taskLogs();
    }

    /** Returns a container's log path, or null unless it uses the json-file driver. */
    public @Nullable Path logFile(Container container) {
        ContainerRecord record = container.record();
        return record.getHostConfig().getLogConfig().getType().equals(LogDrivers.DEFAULT) ? logs.file(record) : null;
    }

    /** Returns the directory with a container's hosts, hostname and resolv.conf, or null if it never started. */
    public @Nullable Path networkFiles(Container container) {
        String mode = container.record().getHostConfig().getNetworkMode();
        Path directory = context.records()
                .directory(
                        mode.startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)
                                ? mode.substring(HostConfigValidator.CONTAINER_MODE_PREFIX.length())
                                : container.id());
        return Files.exists(directory.resolve("resolv.conf")) ? directory : null;
    }

    public void rename(Container container, String name) {
        if (name.isEmpty() || name.equals("/")) {
            throw EngineException.invalid("Neither old nor new names may be empty");
        }
        String before = container.record().getName();
        String wanted = name.startsWith("/") ? name.substring(1) : name;
        if (wanted.equals(before)) {
            throw EngineException.invalid("Renaming a container with the same name as its current name");
        }
        String reserved = reserveName(name, container.id());
        container.rename(reserved);
        idByName.remove(before, container.id());
    }

    /**
     * Removes a {@code --link} without removing either container.
     *
     * @param link {@code CONTAINER/ALIAS}
     */
    public void removeLink(String link) {
        int slash = link.lastIndexOf('/');
        if (slash <= 0) {
            throw EngineException.conflict("Conflict, cannot remove the default link name of the container");
        }
        require(link.substring(0, slash)).connections().removeLink(link.substring(slash + 1));
    }

    public void remove(Container container, boolean force, boolean volumes) throws InterruptedException {
        container.remove(force, volumes);
    }

    /** Removes a container by force, with its anonymous volumes, or waits for the removal that is in progress. */
    public void ensureRemoved(Container container) throws InterruptedException {
        try {
            container.remove(true, true);
        } catch (EngineException e) {
            if (container.record().getState().getStatus() != ContainerStatus.REMOVING) {
                throw e;
            }
            container.waitFor("removed").join();
        }
    }

    /**
     * The result of a container prune.
     *
     * @param ids of the removed containers
     * @param bytes total size of their writable layers
     */
    public record PruneReport(List<String> ids, long bytes) {
        public PruneReport {
            ids = List.copyOf(ids);
        }
    }

    /** Removes the stopped containers that match. */
    public PruneReport prune(Predicate<ContainerRecord> wanted) throws InterruptedException {
        List<String> ids = new ArrayList<>();
        long bytes = 0;
        for (Container container : listed()) {
            ContainerRecord record = container.record();
            if (isAlive(record) || !wanted.test(record)) {
                continue;
            }
            try {
                long size = container.size().writableBytes();
                container.remove(false, false);
                ids.add(container.id());
                bytes += size;
            } catch (EngineException e) {
                LOG.debug("container {}: failed to prune: {}", container.id(), e.text());
            }
        }
        context.events()
                .accept(new EngineEvent(
                        "container",
                        "prune",
                        "",
                        Map.of("reclaimed", Long.toString(bytes)),
                        context.clock().instant()));
        return new PruneReport(ids, bytes);
    }

    /** Called by a container after any kind of removal. */
    private void unregister(Container container) {
        byId.remove(container.id(), container);
        idByName.remove(container.record().getName(), container.id());
    }
}
