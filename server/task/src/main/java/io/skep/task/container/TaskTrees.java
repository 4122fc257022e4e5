package io.skep.task.container;

import io.skep.agent.exec.TaskFailure;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.files.FileTreeSource;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.Mount;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.NameLocks;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.engine.volume.shipped.ShippedVersion;
import io.skep.engine.volume.shipped.ShippedVolume;
import io.skep.engine.volume.shipped.ShippedVolume.Isolation;
import io.skep.engine.volume.shipped.VersionView;
import io.skep.store.view.StackFileTree;
import io.skep.wire.Task;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the shipped directories of a task into the volumes of its container.
 *
 * <p>A volume that holds only this version is filled while the task is prepared, so the old task still runs during the
 * download. A writable volume is updated when the task starts, after the old task has stopped.
 */
public final class TaskTrees {
    private static final Logger LOG = LoggerFactory.getLogger(TaskTrees.class);
    private static final String SERVICE_LABEL = "com.docker.swarm.service.id";

    private final Supplier<Containers> containers;
    private final Supplier<Volumes> volumes;
    private final Function<ContainerRecord, ContainerUser> containerUsers;
    private final NameLocks locks = new NameLocks();
    private volatile @Nullable FileTreeSource source;

    /** A volume of a container, with the first mount that names its files. */
    private record Shipment(MountPoint point, Mount mount, ShippedVersion version) {
        boolean isCache() {
            return mount.getReadOnly()
                    && ShippedVersion.isCache(mount.getVolumeOptions().getLabelsMap());
        }

        boolean outlivesVersion() {
            return !point.getAnonymous() && !isCache();
        }
    }

    public TaskTrees(
            Supplier<Containers> containers,
            Supplier<Volumes> volumes,
            Function<ContainerRecord, ContainerUser> containerUsers) {
        this.containerUsers = containerUsers;
        this.containers = containers;
        this.volumes = volumes;
    }

    public void setSource(FileTreeSource trees) {
        source = trees;
    }

    /** Fails unless the managers could serve the files that each new task of a service needs. */
    public void requireStored(Task task) throws IOException {
        for (StackFileTree tree : StackFileTree.required(task.getServiceAnnotations(), task.getSpec())) {
            requireSource().index(tree.stack(), tree.digest()).close();
        }
    }

    private FileTreeSource requireSource() {
        FileTreeSource trees = source;
        if (trees == null) {
            throw new EngineException(EngineException.Kind.UNAVAILABLE, "this node is not connected to its swarm");
        }
        return trees;
    }

    /** Fills the read-only volumes and the task's own copies. */
    public void prepare(Task task, Container container) throws TaskFailure, InterruptedException {
        for (Shipment shipment : shipments(container.record()).values()) {
            if (!shipment.outlivesVersion()) {
                provide(task, container, shipment);
            }
        }
    }

    /** Fills or updates the writable volumes. */
    public void beforeStart(Task task, Container container) throws TaskFailure, InterruptedException {
        for (Shipment shipment : shipments(container.record()).values()) {
            if (shipment.outlivesVersion()) {
                provide(task, container, shipment);
            }
        }
    }

    /** Moves the files that an exited container wrote in its version views into the volumes, for later tasks. */
    public void afterExit(Container container) throws IOException {
        for (MountPoint point : container.record().getMountsList()) {
            Shipment shipment = shipment(container.record(), point, false);
            if (shipment != null && shipment.outlivesVersion()) {
                VersionView view = new VersionView(Path.of(point.getSource()), container.id());
                if (view.exists()) {
                    try (var _ = locks.lock(point.getName())) {
                        view.close();
                    }
                }
            }
        }
    }

    private static Map<String, Shipment> shipments(ContainerRecord container) {
        Map<String, Shipment> shipments = new LinkedHashMap<>();
        for (MountPoint point : container.getMountsList()) {
            Shipment shipment = shipment(container, point, true);
            if (shipment != null) {
                shipments.putIfAbsent(point.getName(), shipment);
            }
        }
        return shipments;
    }

    /** @param strict whether invalid labels are an error, or mean no files */
    private static @Nullable Shipment shipment(ContainerRecord container, MountPoint point, boolean strict) {
        for (Mount mount : container.getHostConfig().getMountsList()) {
            Map<String, String> labels = mount.getVolumeOptions().getLabelsMap();
            if (labels.containsKey(SkepLabel.FILES.key())
                    && ConfinedRoot.clean(mount.getTarget()).equals(ConfinedRoot.clean(point.getDestination()))) {
                try {
                    ShippedVersion version = ShippedVersion.of(labels);
                    return version == null ? null : new Shipment(point, mount, version);
                } catch (EngineException e) {
                    if (strict) {
                        throw e;
                    }
                }
            }
        }
        return null;
    }

    /** Uses a platform thread, because long system calls and hashing would block the carrier of a virtual one. */
    private void provide(Task task, Container container, Shipment shipment) throws TaskFailure, InterruptedException {
        FutureTask<@Nullable Void> work = new FutureTask<>(() -> {
            try (var _ = locks.lockInterruptibly(shipment.point().getName())) {
                write(task, container, shipment);
            }
            return null;
        });
        Thread thread = Thread.ofPlatform().daemon().name("shipped-files").start(work);
        try {
            work.get();
        } catch (InterruptedException e) {
            thread.interrupt();
            // Wait for the writing thread, because the volume may be removed next.
            thread.join();
            throw e;
        } catch (ExecutionException e) {
            throw failure(shipment, e.getCause() == null ? e : e.getCause());
        }
    }

    private static TaskFailure failure(Shipment shipment, Throwable cause) {
        String files = "the files of " + shipment.point().getDestination();
        if (cause instanceof EngineException known && known.kind() == EngineException.Kind.UNAVAILABLE) {
            return TaskFailure.waiting(
                    WaitingReason.SHIPPED_FILES, "waits: failed to download " + files + ": " + known.text());
        }
        if (!(cause instanceof EngineException || cause instanceof IOException)) {
            LOG.error(
                    "failed to write shipped files: volume.name={}",
                    shipment.point().getName(),
                    cause);
        }
        return TaskFailure.fatal("failed to write " + files + ": " + cause.getMessage());
    }

    private void write(Task task, Container container, Shipment shipment) throws IOException {
        FileTreeSource trees = requireSource();
        String name = shipment.point().getName();
        Volume volume = volumes.get().require(name);
        if (!VolumeGeneration.appliesTo(volume)) {
            throw new IOException("volume " + name + " is shared or has a driver or a device; remove that volume");
        }
        ShippedVolume files = new ShippedVolume(
                Path.of(volume.getMountpoint()),
                trees,
                task.getServiceAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""));
        ContainerUser user = containerUsers.apply(container.record());
        if (shipment.isCache()) {
            files.provideReadOnly(shipment.version(), container.id(), user, earlierCache(task, shipment));
        } else {
            files.provide(shipment.version(), consumer(task, container, shipment, user), () -> keptDirectory(volume));
            if (ReplicaData.includes(volume)) {
                volumes.get().replicas().exportOverwritten(volume);
            }
        }
        for (MountPoint point : container.record().getMountsList()) {
            if (point.getName().equals(name)) {
                files.provideSubpath(ConfinedRoot.clean(point.getSubpath()), container.id(), user);
            }
        }
    }

    /** Returns the read-only volume that the service's latest other version has at the same path, or null. */
    private @Nullable Path earlierCache(Task task, Shipment shipment) {
        return containers.get().all().stream()
                .map(Container::record)
                .filter(other -> task.getServiceId().equals(other.getConfig().getLabelsOrDefault(SERVICE_LABEL, "")))
                .sorted(Comparator.comparing(other -> Times.of(other.getCreated()), Comparator.reverseOrder()))
                .flatMap(other -> other.getMountsList().stream()
                        .filter(point ->
                                point.getDestination().equals(shipment.point().getDestination()))
                        .flatMap(point -> Stream.ofNullable(shipment(other, point, false))))
                .filter(other -> other.isCache() && !other.version().equals(shipment.version()))
                .map(other -> Path.of(other.point().getSource()))
                .findFirst()
                .orElse(null);
    }

    private ShippedVolume.Consumer consumer(Task task, Container container, Shipment shipment, ContainerUser user) {
        String name = shipment.point().getName();
        VolumeUsers users = new VolumeUsers(containers.get(), volumes.get());
        boolean writer = container.record().getMountsList().stream()
                .anyMatch(point -> point.getName().equals(name) && point.getWritable());
        return new ShippedVolume.Consumer(
                container.id(),
                user,
                writer,
                writer && users.running(name, MountPoint::getWritable).isEmpty(),
                isolation(task, shipment, users.running(name, _ -> true)));
    }

    private static Isolation isolation(Task task, Shipment shipment, List<ContainerRecord> running) {
        for (ContainerRecord other : running) {
            for (MountPoint point : other.getMountsList()) {
                Shipment theirs =
                        point.getName().equals(shipment.point().getName()) ? shipment(other, point, false) : null;
                if (theirs != null && !theirs.version().equals(shipment.version())) {
                    return task.hasJobIteration() ? Isolation.ALL_FILES : Isolation.CHANGED_FILES;
                }
            }
        }
        return Isolation.NONE;
    }

    private Path keptDirectory(Volume volume) {
        try {
            if (ReplicaData.includes(volume)) {
                return Files.createDirectories(ReplicaData.overwritten(volume));
            }
            String kept = volumes.get().staging().keptName(volume.getName());
            LOG.info(
                    "volume: setting overwritten or removed files aside: volume.name={} kept.name={}",
                    volume.getName(),
                    kept);
            return ExternalData.createBeside(volumes.get(), volume, kept);
        } catch (IOException e) {
            throw EngineException.internal("failed to keep the overwritten or removed files: " + e.getMessage(), e);
        }
    }
}
