package io.skep.engine.volume;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.OldData;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.record.VolumeUsage;
import io.skep.engine.volume.shipped.ShippedVersion;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The volumes of this engine, of all {@linkplain VolumeDriver drivers}. Their names are unique across drivers.
 *
 * <p>A volume is referenced by every container that names it, running or not, and mounted while one of them runs. Both
 * counts are kept in memory and rebuilt from the container records.
 *
 * <p>Thread-safe. The monitor guards the counts and is never held during I/O. A call to a driver blocks only its own
 * volume, because an unresponsive server or plugin can take minutes.
 */
public final class Volumes {
    /** The name of the built-in driver. */
    public static final String LOCAL = "local";

    /** The label of a volume without a user-chosen name. */
    public static final String ANONYMOUS = "com.docker.volume.anonymous";

    private static final Logger LOG = LoggerFactory.getLogger(Volumes.class);
    private static final int NAME_BYTES = 32;

    private final LocalDriver local;
    private final PluginDriver plugins;
    private final SharedDriver shared;
    private final VolumeStaging staging;
    private final VolumeCheckpoints checkpoints = new VolumeCheckpoints(this);
    private final ReplicaData replicas = new ReplicaData(this);
    private final InstantSource clock;
    private final Consumer<EngineEvent> events;
    private final SecureRandom random = new SecureRandom();
    private final NameLocks locks = new NameLocks();
    private final Map<String, Volume> byName = new ConcurrentSkipListMap<>();
    private final Map<String, Set<String>> users = new HashMap<>();
    private final Map<String, Set<String>> mounted = new HashMap<>();

    /**
     * Reads the records of all volumes.
     *
     * @param directory of the local volumes; other drivers keep their records beside it
     */
    public Volumes(
            Path directory,
            VolumePlugins found,
            SharedRoot sharedRoot,
            Executor executor,
            InstantSource clock,
            Consumer<EngineEvent> events)
            throws IOException {
        this.local = new LocalDriver(directory);
        this.plugins =
                new PluginDriver(found, new ExternalVolumeStore(directory.resolveSibling("plugin-volumes")), executor);
        this.shared = new SharedDriver(sharedRoot, new ExternalVolumeStore(directory.resolveSibling("shared-volumes")));
        this.staging = new VolumeStaging(this, directory);
        this.clock = clock;
        this.events = events;
        for (VolumeDriver driver : List.of(plugins, shared, local)) {
            driver.load().forEach(volume -> byName.put(volume.getName(), volume));
        }
    }

    public VolumeStaging staging() {
        return staging;
    }

    public VolumeCheckpoints checkpoints() {
        return checkpoints;
    }

    public ReplicaData replicas() {
        return replicas;
    }

    private VolumeDriver driverOf(Volume volume) {
        return isOfPlugin(volume) ? plugins : isShared(volume) ? shared : local;
    }

    private static boolean isOfPlugin(Volume volume) {
        return !volume.getDriver().equals(LOCAL);
    }

    /** Returns whether a volume belongs to this node alone. */
    public static boolean isOnThisNode(Volume volume) {
        return !isOfPlugin(volume) && !isShared(volume);
    }

    /** A local volume of an earlier release may have the label, so the scope decides. */
    static boolean isShared(Volume volume) {
        return !isOfPlugin(volume) && volume.getScope().equals(SharedDriver.SCOPE);
    }

    /** Returns the volumes that this engine has a record of, sorted by name, without contacting a plugin. */
    public List<Volume> all() {
        return List.copyOf(byName.values());
    }

    /**
     * Returns this engine's volumes and those of all plugins, sorted by name.
     *
     * @param warnings receives a message for each plugin that does not respond; its known volumes are still listed
     */
    public List<Volume> list(Consumer<String> warnings) {
        Map<String, Volume> listed = new TreeMap<>();
        Map<String, List<Volume>> reported = plugins.list(warnings);
        reported.values().forEach(volumes -> volumes.forEach(volume -> listed.putIfAbsent(volume.getName(), volume)));
        for (Volume volume : all()) {
            String name = volume.getName();
            // A volume that its plugin no longer lists was removed through another node.
            if (!reported.containsKey(volume.getDriver()) || listed.containsKey(name) || isUsed(name)) {
                listed.put(name, volume);
            }
        }
        return List.copyOf(listed.values());
    }

    /**
     * Returns the record of a volume, without contacting a plugin.
     *
     * @throws EngineException NOT_FOUND if this engine has none
     */
    public Volume require(String name) {
        Volume volume = byName.get(name);
        if (volume == null) {
            throw notFound(name);
        }
        return volume;
    }

    /** Like {@link #require}, but returns null. */
    public @Nullable Volume find(String name) {
        return byName.get(name);
    }

    /** Returns whether a volume only holds a read-only tree of shipped files, and so is removed when it is unused. */
    public boolean isCache(String name) {
        Volume volume = byName.get(name);
        return volume != null
                && VolumeGeneration.appliesTo(volume)
                && ShippedVersion.isCache(volume.getLabelsMap())
                && !VolumeGeneration.isMarked(volume);
    }

    /** Removes the unused caches that a crash has left. */
    public void removeUnusedCaches() {
        for (Volume volume : all()) {
            try {
                if (isCache(volume.getName()) && !isUsed(volume.getName())) {
                    remove(volume.getName(), true);
                }
            } catch (EngineException e) {
                LOG.warn("volume {}: failed to remove: {}", volume.getName(), e.text());
            }
        }
    }

    private static EngineException notFound(String name) {
        return EngineException.notFound("get " + name + ": no such volume");
    }

    /**
     * Returns a volume of this engine or of a plugin, with the plugin's status.
     *
     * @throws EngineException NOT_FOUND if there is none
     */
    public Volume inspect(String name) {
        Volume volume = byName.get(name);
        if (volume == null) {
            return plugins.find(name).orElseThrow(() -> notFound(name));
        }
        return isOfPlugin(volume) ? plugins.inspect(volume) : volume;
    }

    /** Returns whether a container, running or not, uses a volume. */
    public synchronized boolean isUsed(String name) {
        return users.containsKey(name);
    }

    /** Returns whether this engine knows a shared volume of that name. */
    boolean isShared(String name) {
        Volume volume = byName.get(name);
        return volume != null && isShared(volume);
    }

    private synchronized List<String> usersOf(String name) {
        return List.copyOf(users.getOrDefault(name, Set.of()));
    }

    /** Returns the size of a volume, if it is on this node, and how many containers use it. */
    public VolumeUsage usage(String name) {
        Volume volume = require(name);
        long size = -1;
        try {
            if (isOnThisNode(volume)) {
                size = sizeBytes(Path.of(volume.getMountpoint()));
            }
        } catch (IOException e) {
            LOG.warn("volume {}: failed to compute size: {}", name, e.getMessage());
        }
        return VolumeUsage.newBuilder()
                .setSize(size)
                .setRefCount(usersOf(name).size())
                .build();
    }

    ReadOnlyViews views() {
        return local.views();
    }

    /** Returns the total size of the files in a directory. */
    public static long sizeBytes(Path directory) throws IOException {
        long[] bytes = {0};
        Files.walkFileTree(directory, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                bytes[0] += attributes.size();
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) {
                // Deleted meanwhile.
                return FileVisitResult.CONTINUE;
            }
        });
        return bytes[0];
    }

    /** Returns whether a volume has old data. That is its only copy, and no container uses it. */
    public static boolean isOldData(Volume volume) {
        return VolumeGeneration.appliesTo(volume) && OldData.isName(volume.getName());
    }

    /** Creates a volume, or returns the existing one of that name unchanged. */
    public Volume create(CreateVolume request) {
        return create(request, _ -> {});
    }

    /** Like {@link #create}, and references the volume before it can be removed. */
    Volume createFor(String containerId, CreateVolume request) {
        return create(request, volume -> addReference(volume.getName(), containerId));
    }

    private Volume create(CreateVolume request, Consumer<Volume> underLock) {
        Volume.Builder requested = toVolume(request);
        if (request.getName().isEmpty()) {
            byte[] bytes = new byte[NAME_BYTES];
            random.nextBytes(bytes);
            requested.setName(HexFormat.of().formatHex(bytes)).putLabels(ANONYMOUS, "");
        }
        String name = requested.getName();
        try (var _ = locks.lock(name)) {
            Volume volume = findOrCreate(requested.build(), !request.getDriver().isEmpty());
            underLock.accept(volume);
            return volume;
        } catch (IOException e) {
            throw EngineException.internal("create " + name + ": " + e.getMessage(), e);
        } catch (EngineException e) {
            throw withContext("create " + name, e);
        }
    }

    /** Adds labels to a local volume. */
    Volume addLabels(String name, Map<String, String> labels) throws IOException {
        try (var _ = locks.lock(name)) {
            Volume labelled =
                    local.create(require(name).toBuilder().putAllLabels(labels).build());
            byName.put(name, labelled);
            return labelled;
        }
    }

    /**
     * Replaces a local volume, whatever refers to it, or creates it.
     *
     * @param data its data directory, if that is not in its own directory
     * @param home becomes its own directory
     */
    void replaceLocal(String name, Map<String, String> labels, @Nullable Path data, @Nullable Path home)
            throws IOException {
        LocalDriver.validate(name, Map.of());
        try (var _ = locks.lock(name)) {
            Volume requested = toVolume(CreateVolume.newBuilder()
                            .setName(name)
                            .putAllLabels(labels)
                            .build())
                    .build();
            byName.remove(name);
            byName.put(name, local.replace(requested, data, home));
        }
    }

    /** Removes the record of a replica's volume, although stopped containers may refer to it. */
    void forgetLocal(Volume volume) throws IOException {
        try (var _ = locks.lock(volume.getName())) {
            if (byName.remove(volume.getName(), volume)) {
                local.remove(volume, true);
            }
        }
    }

    private Volume.Builder toVolume(CreateVolume request) {
        boolean labelledShared =
                request.getLabelsOrDefault(SkepLabel.VOLUME.key(), "").equals(SharedVolumeTerms.SHARED);
        return Volume.newBuilder()
                .setName(request.getName())
                .setScope(labelledShared ? SharedDriver.SCOPE : "local")
                .setDriver(request.getDriver().isEmpty() ? LOCAL : request.getDriver())
                .setCreatedAt(clock.instant().truncatedTo(ChronoUnit.SECONDS).toString())
                .putAllLabels(request.getLabelsMap())
                .putAllOptions(request.getDriverOptsMap());
    }

    private Volume findOrCreate(Volume requested, boolean driverNamed) throws IOException {
        String name = requested.getName();
        Volume existing = byName.get(name);
        if (existing != null && driverNamed && !existing.getDriver().equals(requested.getDriver())) {
            throw EngineException.conflict("create " + name + ": driver '" + existing.getDriver()
                    + "' already has volume '" + name + "': volume name must be unique");
        }
        if (existing != null && isShared(requested) && !isShared(existing)) {
            throw EngineException.conflict(notShared(name));
        }
        if (existing != null && isOfPlugin(existing)) {
            return plugins.exists(existing) ? existing : add(driverNamed ? requested : existing);
        }
        if (existing == null && !driverNamed && !isShared(requested) && !requested.containsLabels(ANONYMOUS)) {
            Optional<Volume> found = plugins.find(name);
            if (found.isPresent()) {
                return add(requested.toBuilder()
                        .setDriver(found.get().getDriver())
                        .clearOptions()
                        .build());
            }
        }
        if (!isOfPlugin(requested)) {
            LocalDriver.validate(name, requested.getOptionsMap());
        }
        return existing == null ? add(requested) : existing;
    }

    private static String notShared(String name) {
        return "volume " + name + " is labelled shared, but this node has another volume of that name; copy its data to"
                + " shared-volume-root if you need it, then run \"docker volume rm " + name + "\" on this node";
    }

    private Volume add(Volume requested) throws IOException {
        Volume volume = driverOf(requested).create(requested);
        byName.put(volume.getName(), volume);
        emitEvent("create", volume, Map.of());
        return volume;
    }

    /** Names the operation in a plugin's error. Other errors already do. */
    private static EngineException withContext(String operation, EngineException failure) {
        return failure.kind() == EngineException.Kind.INTERNAL || failure.kind() == EngineException.Kind.UNAVAILABLE
                ? new EngineException(failure.kind(), operation + ": " + failure.text(), failure)
                : failure;
    }

    /**
     * Removes a volume.
     *
     * @param force whether to accept that it does not exist, or that its plugin does not respond
     */
    public void remove(String name, boolean force) {
        try (var _ = locks.lock(name)) {
            Volume volume = Optional.ofNullable(byName.get(name))
                    .or(() -> plugins.find(name))
                    .orElse(null);
            if (volume == null) {
                if (force) {
                    return;
                }
                throw notFound(name);
            }
            if (ReplicaData.includes(volume)) {
                throw EngineException.conflict(
                        "remove " + name + ": volume is replicated; use \"skep volume rm " + name + "\"");
            }
            List<String> using = usersOf(name);
            if (!using.isEmpty()) {
                throw EngineException.conflict(
                        "remove " + name + ": volume is in use - [" + String.join(", ", using) + "]");
            }
            driverOf(volume).remove(volume, force);
            byName.remove(name);
            emitEvent("destroy", volume, Map.of());
        } catch (IOException e) {
            throw EngineException.internal("remove " + name + ": " + e.getMessage(), e);
        } catch (EngineException e) {
            throw withContext("remove " + name, e);
        }
    }

    /**
     * The result of a volume prune.
     *
     * @param names of the removed volumes
     */
    public record PruneReport(List<String> names, long bytes) {
        public PruneReport {
            names = List.copyOf(names);
        }
    }

    /** Removes the matching local volumes that no container uses. Other drivers' volumes may be in use elsewhere. */
    public PruneReport prune(Predicate<Volume> wanted) {
        List<String> names = new ArrayList<>();
        long bytes = 0;
        for (Volume volume : all()) {
            if (!isOnThisNode(volume)
                    || ReplicaData.includes(volume)
                    || isUsed(volume.getName())
                    || !wanted.test(volume)) {
                continue;
            }
            try {
                long size = sizeBytes(Path.of(volume.getMountpoint()));
                remove(volume.getName(), false);
                names.add(volume.getName());
                bytes += size;
            } catch (EngineException | IOException e) {
                LOG.warn("volume {}: failed to prune: {}", volume.getName(), e.getMessage());
            }
        }
        events.accept(
                new EngineEvent("volume", "prune", "", Map.of("reclaimed", Long.toString(bytes)), clock.instant()));
        return new PruneReport(names, bytes);
    }

    /** Returns the volumes a container uses, each once. */
    static Collection<String> namesUsedBy(ContainerRecord container) {
        Set<String> names = new TreeSet<>();
        for (MountPoint point : container.getMountsList()) {
            if (point.getType().equals("volume")) {
                names.add(point.getName());
            }
        }
        return names;
    }

    /** Records that a container, running or not, uses a volume. */
    synchronized void addReference(String name, String containerId) {
        var _ = put(users, name, containerId);
    }

    synchronized void removeReference(String name, String containerId) {
        var _ = drop(users, name, containerId);
    }

    private synchronized boolean put(Map<String, Set<String>> sets, String name, String containerId) {
        return sets.computeIfAbsent(name, _ -> new TreeSet<>()).add(containerId);
    }

    private synchronized boolean drop(Map<String, Set<String>> sets, String name, String containerId) {
        Set<String> set = sets.get(name);
        if (set == null || !set.remove(containerId)) {
            return false;
        }
        if (set.isEmpty()) {
            sets.remove(name);
        }
        return true;
    }

    /**
     * Checks that the storage of a volume can be used now.
     *
     * @param request describes the volume if it does not exist yet
     */
    void requireAvailable(CreateVolume request) {
        Volume requested = toVolume(request).build();
        Volume volume = byName.getOrDefault(request.getName(), requested);
        if (isShared(requested) && !isShared(volume)) {
            throw new EngineException(EngineException.Kind.UNAVAILABLE, notShared(volume.getName()));
        }
        driverOf(volume).requireAvailable(volume);
    }

    /** Mounts a volume for a container that is about to run, and returns its directory. */
    Path mount(String name, String containerId, Map<String, String> attributes) {
        Volume volume = require(name);
        try {
            Path data = driverOf(volume).mount(volume, containerId);
            markMounted(volume, containerId, attributes);
            return data;
        } catch (IOException e) {
            throw EngineException.internal("failed to mount volume " + name + ": " + e.getMessage(), e);
        } catch (EngineException e) {
            throw isOfPlugin(volume) ? withContext("error while mounting volume '" + name + "'", e) : e;
        }
    }

    /** Adopts the mount of a container that an earlier engine started. */
    void resume(String name, String containerId, Map<String, String> attributes) {
        Volume volume = byName.get(name);
        if (volume != null) {
            driverOf(volume).resume(volume, containerId);
            markMounted(volume, containerId, attributes);
        }
    }

    /** Releases the plugin mounts that an earlier engine made for other containers than these. Does not wait. */
    public void retainMounts(Predicate<String> containerIds) {
        plugins.retainMounts(containerIds);
    }

    private void markMounted(Volume volume, String containerId, Map<String, String> attributes) {
        if (put(mounted, volume.getName(), containerId)) {
            emitEvent("mount", volume, attributes);
        }
    }

    /** Releases the mount of a container that has exited. */
    void unmount(String name, String containerId) {
        boolean wasMounted = drop(mounted, name, containerId);
        Volume volume = byName.get(name);
        if (volume == null) {
            return;
        }
        try {
            driverOf(volume).unmount(volume, containerId);
            if (wasMounted) {
                emitEvent("unmount", volume, Map.of("container", containerId));
            }
        } catch (IOException e) {
            LOG.warn("volume {}: failed to unmount: {}", name, e.getMessage());
        }
    }

    private void emitEvent(String action, Volume volume, Map<String, String> more) {
        Map<String, String> attributes = new HashMap<>(more);
        attributes.put("driver", volume.getDriver());
        events.accept(new EngineEvent("volume", action, volume.getName(), attributes, clock.instant()));
    }
}
