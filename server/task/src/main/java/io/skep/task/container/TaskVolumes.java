package io.skep.task.container;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeClaims;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.gate.StartRefusal;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.record.Volume;
import io.skep.engine.record.VolumeOptions;
import io.skep.engine.volume.DockerEngineVolumes;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.engine.volume.Volumes;
import io.skep.wire.AnonymousVolume;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks this node's copies of a task's pinned volumes, and marks them with their generation. */
public final class TaskVolumes {
    private static final Logger LOG = LoggerFactory.getLogger(TaskVolumes.class);
    private static final int ANONYMOUS_REPORTED_MAX = 32;

    private final Supplier<Volumes> volumes;
    private final Supplier<Containers> containers;
    private final DockerEngineVolumes dockerVolumes = new DockerEngineVolumes(Path.of("/"));

    public TaskVolumes(Supplier<Volumes> volumes, Supplier<Containers> containers) {
        this.containers = containers;
        this.volumes = volumes;
    }

    /**
     * Creates a task's container. A one-off task, such as a database's client, gets read-only mounts where it would be
     * a second writer. Only the created container tells that, with the settings of its image.
     */
    public Container createContainer(Task task, CreateContainer request, Function<CreateContainer, Container> create)
            throws InterruptedException {
        Container container = create.apply(request);
        Set<String> occupied = task.hasOneOff()
                ? containers.get().startRefusals(container).stream()
                        .map(StartRefusal::destination)
                        .collect(Collectors.toSet())
                : Set.of();
        if (occupied.isEmpty()) {
            return container;
        }
        containers.get().ensureRemoved(container);
        CreateContainer.Builder reader = request.toBuilder();
        reader.getHostConfigBuilder().getMountsBuilderList().stream()
                .filter(mount -> occupied.contains(MountLabels.normalized(mount.getTarget())))
                .forEach(mount -> mount.setReadOnly(true));
        return create.apply(reader.build());
    }

    /** Lets a task wait while the engine would refuse it. A start that is refused leaves an error in the container. */
    public void requireAdmissible(Container container) throws TaskFailure {
        List<StartRefusal> refusals = containers.get().startRefusals(container);
        if (!refusals.isEmpty()) {
            throw waiting(refusals.getFirst());
        }
    }

    public static TaskFailure waiting(StartRefusal refusal) {
        return TaskFailure.waiting(
                refusal.reason() == StartRefusal.Reason.PREDECESSOR
                        ? WaitingReason.PREDECESSOR_WRITES
                        : WaitingReason.OTHER_WRITER,
                "waits: " + refusal.getMessage());
    }

    /**
     * Returns the first few writable anonymous volumes, whose data is lost with the container. Only the node knows the
     * volumes that the image declares.
     */
    public static List<AnonymousVolume> anonymous(ContainerRecord container) {
        return container.getMountsList().stream()
                .filter(mount -> mount.getType().equals("volume") && mount.getAnonymous() && mount.getWritable())
                .limit(ANONYMOUS_REPORTED_MAX)
                .map(mount -> AnonymousVolume.newBuilder()
                        .setTarget(mount.getDestination())
                        .setName(mount.getName())
                        .build())
                .toList();
    }

    /** Checks that no volume is missing or stale. Creating the container would create a missing one empty. */
    public void require(Task task) throws TaskFailure, IOException {
        takeOver(task);
        for (VolumeClaim claim : VolumeClaims.pinned(task)) {
            Volume volume = find(claim.getName());
            require(claim, volume);
            if (volume != null && VolumeGeneration.hasLostData(volume)) {
                // The volume was released, so the task may start empty.
                mark(claim, volume);
                Files.setAttribute(Files.createDirectories(Path.of(volume.getMountpoint())), "unix:mode", 0755);
            }
        }
    }

    /** Checks that no volume would be created empty beside its data in a Docker Engine, unless it was released. */
    public void requireNoneInDocker(Task task, HostConfig host, String node) throws TaskFailure {
        for (Mount mount : host.getMountsList()) {
            String name = mount.getSource();
            if (!mount.getType().equals("volume")
                    || name.isEmpty()
                    || !isForLocalData(mount.getVolumeOptions())
                    || find(name) != null) {
                continue;
            }
            boolean released = task.getVolumeClaimsList().stream()
                    .anyMatch(claim -> claim.getName().equals(name) && claim.getGeneration() > 1);
            Optional<Path> data = released ? Optional.empty() : dockerVolumes.find(name);
            if (data.isPresent()) {
                throw TaskFailure.waiting(
                        WaitingReason.VOLUME_IN_DOCKER,
                        DockerEngineVolumes.advice(name, data.get().toString(), node));
            }
        }
    }

    private static boolean isForLocalData(VolumeOptions options) {
        return Set.of("", "local").contains(options.getDriverConfig().getName())
                && options.getDriverConfig().getOptionsCount() == 0
                && !Set.of("ephemeral", SharedVolumeTerms.SHARED)
                        .contains(options.getLabelsOrDefault(SkepLabel.VOLUME.key(), ""));
    }

    /** Checks and marks the volumes of a task whose container exists. */
    public void mark(Task task) throws TaskFailure, IOException {
        takeOver(task);
        for (VolumeClaim claim : VolumeClaims.pinned(task)) {
            mark(claim);
        }
    }

    /** Synchronized because a task and its replacement may both try it. */
    private synchronized void takeOver(Task task) throws IOException {
        KeptVolumes.takeOver(task, containers.get(), volumes.get());
    }

    /** Checks a volume, and marks it if it exists. */
    public void mark(VolumeClaim claim) throws TaskFailure, IOException {
        Volume volume = find(claim.getName());
        require(claim, volume);
        if (volume != null && VolumeGeneration.appliesTo(volume)) {
            mark(claim, volume);
        }
    }

    /** Synchronized because tasks that share a volume start at the same time, and would use one temporary file. */
    private synchronized void mark(VolumeClaim claim, Volume volume) throws IOException {
        VolumeGeneration wanted = new VolumeGeneration(claim.getUid(), claim.getGeneration());
        if (!wanted.equals(VolumeGeneration.of(volume))) {
            wanted.mark(volume);
        }
    }

    /**
     * Replaces a volume's data, unless its generation differs from the expected one. A task updates the generation
     * before it starts.
     */
    public synchronized void replaceData(Volume volume, @Nullable VolumeGeneration expected, Path staged)
            throws IOException {
        if (!Objects.equals(expected, VolumeGeneration.of(volume))) {
            throw new IOException("a task has started to write to the volume meanwhile; try again");
        }
        var _ = volumes.get().staging().replace(staged, volume.getName());
    }

    /** Marks the volumes that were pinned while their task ran. If that fails, the next task does it. */
    public void markRunning(Task task) {
        try {
            mark(task);
        } catch (TaskFailure | IOException | EngineException e) {
            LOG.warn("failed to mark a pinned volume: task.id={}: {}", task.getId(), e.getMessage());
        }
    }

    private static void require(VolumeClaim claim, @Nullable Volume volume) throws TaskFailure, IOException {
        if (!claim.getReplicaId().equals(ReplicaData.idOf(volume))
                || (volume != null && ReplicaData.includes(volume) && !ReplicaData.isMounted(volume))) {
            throw TaskFailure.waiting(
                    claim.getReplicaId().isEmpty()
                            ? WaitingReason.VOLUME_STILL_REPLICATED
                            : WaitingReason.REPLICA_MOUNT,
                    claim.getReplicaId().isEmpty()
                            ? "volume " + claim.getName() + " is still replicated on this node"
                            : "waiting for this node to mount the replicated volume " + claim.getName());
        }
        VolumeClaims.require(
                claim,
                volume != null && !VolumeGeneration.hasLostData(volume),
                volume == null ? 0 : generation(claim, volume));
    }

    /** An empty copy of a new volume, such as a failed conversion leaves, is as good as none and has no generation. */
    private static long generation(VolumeClaim claim, Volume volume) throws IOException {
        VolumeGeneration mark = VolumeGeneration.of(volume);
        if (mark == null || !mark.uid().equals(claim.getUid()) || VolumeGeneration.hasLostData(volume)) {
            return 0;
        }
        return claim.getData() == VolumeRecord.Data.NEW && VolumeStaging.isEmpty(Path.of(volume.getMountpoint()))
                ? 0
                : mark.number();
    }

    private @Nullable Volume find(String name) {
        try {
            return volumes.get().require(name);
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.NOT_FOUND) {
                return null;
            }
            throw e;
        }
    }
}
