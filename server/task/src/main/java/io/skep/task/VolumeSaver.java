package io.skep.task;

import io.skep.agent.exec.TaskFailure;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.Execs;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.linux.DiskSync;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeJobOrder;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Backs up a volume of this node. A first pass uploads the data while its writers run, so that the final pass, for
 * which they are paused or stopped, reads only the files that have changed since.
 */
final class VolumeSaver implements VolumeJobWorker.Job {
    private static final String SERVICE_LABEL = "com.docker.swarm.service.id";
    private static final Duration TIMESTAMP_MARGIN = Duration.ofSeconds(2);

    private final Supplier<Containers> containers;
    private final Supplier<Volumes> volumes;
    private final Supplier<Execs> execs;
    private final TaskVolumes claims;
    private final BackupPauses pauses;

    VolumeSaver(
            Supplier<Containers> containers,
            Supplier<Volumes> volumes,
            Supplier<Execs> execs,
            TaskVolumes claims,
            BackupPauses pauses) {
        this.claims = claims;
        this.containers = containers;
        this.volumes = volumes;
        this.execs = execs;
        this.pauses = pauses;
    }

    @Override
    public String run(VolumeOperation operation, Restic restic, VolumeJobWorker.TaskStopper tasks)
            throws IOException, TaskFailure, InterruptedException {
        VolumeJobOrder order = operation.getJob();
        String name = operation.getVolumes(0).getName();
        String tag = ResticSnapshot.volumeTag(name);
        Path data = requireData(operation.getVolumes(0));
        for (VolumeJob.Dump dump : order.getJob().getDumpsList()) {
            dump(name, dump);
        }
        VolumeJob.Mode mode = order.getJob().getMode();
        if (mode == VolumeJob.Mode.LIVE) {
            return restic.backUp(data, order.getClusterId(), tag, Restic.TRANSFER_TIMEOUT)
                    .snapshot();
        }
        Instant start = Instant.now().minus(TIMESTAMP_MARGIN);
        DiskSync.fileSystem(data);
        String first = restic.backUp(data, order.getClusterId(), ResticSnapshot.PARTIAL, Restic.TRANSFER_TIMEOUT)
                .snapshot();
        if (mode == VolumeJob.Mode.STOP) {
            tasks.stop();
        }
        Restic.Saved saved;
        boolean undisturbed;
        // In both modes, this includes standalone containers.
        try (var _ = pauses.pause(running(name))) {
            Duration limit = Duration.ofSeconds(order.getDowntimeLimitSeconds());
            long paused = System.nanoTime();
            Map<String, Object> before = states(name);
            markChangedFiles(data, start);
            try {
                saved = restic.backUp(
                        data,
                        order.getClusterId(),
                        tag,
                        limit.minusNanos(System.nanoTime() - paused),
                        "--parent",
                        first);
            } catch (IOException e) {
                if (System.nanoTime() - paused < limit.toNanos()) {
                    throw e;
                }
                throw new IOException(
                        "the final pass exceeded the downtime limit of " + limit.toSeconds()
                                + " s; raise it with \"skep backup configure --max-downtime\", or use a dump command",
                        e);
            }
            undisturbed = saved.complete() && before.equals(states(name));
        }
        if (!undisturbed) {
            restic.forget(List.of(saved.snapshot()));
            throw new IOException(
                    "the volume was in use during the final pass, because a container was started or unpaused");
        }
        return saved.snapshot();
    }

    /** An empty or outdated directory must not become the newest backup. */
    private Path requireData(VolumeClaim claim) throws IOException, TaskFailure {
        if (claim.getKind() == VolumeRecord.Kind.PINNED) {
            claims.mark(claim);
        }
        Volume volume = volumes.get().require(claim.getName());
        if (claim.getKind() == VolumeRecord.Kind.PINNED && !VolumeGeneration.appliesTo(volume)) {
            throw new IOException("its volume of this name has a driver or a device");
        }
        Path data = Path.of(volume.getMountpoint());
        if (!Files.isDirectory(data, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(data + " is not a directory");
        }
        return data;
    }

    private void dump(String name, VolumeJob.Dump dump) throws IOException, InterruptedException {
        for (Container container : running(name)) {
            if (dump.getServiceId().equals(container.record().getConfig().getLabelsOrDefault(SERVICE_LABEL, ""))) {
                DumpCommand.run(execs.get(), container, dump.getCommand());
                return;
            }
        }
    }

    private List<Container> writers(String name) {
        return containers.get().all().stream()
                .filter(container -> container.record().getMountsList().stream()
                        .anyMatch(mount -> mount.getType().equals("volume")
                                && mount.getName().equals(name)
                                && mount.getWritable()))
                .toList();
    }

    private List<Container> running(String name) {
        return writers(name).stream()
                .filter(container -> List.of(ContainerStatus.RUNNING, ContainerStatus.PAUSED)
                        .contains(container.record().getState().getStatus()))
                .toList();
    }

    /** Changes when a writer starts, stops or is unpaused. One that runs unpaused never equals its earlier state. */
    private Map<String, Object> states(String name) {
        return writers(name).stream()
                .filter(container -> container.record().getState().getStatus() != ContainerStatus.CREATED)
                .collect(Collectors.toMap(
                        Container::id,
                        container -> container.record().getState().getStatus() == ContainerStatus.RUNNING
                                ? new Object()
                                : List.of(
                                        container.record().getState().getStatus(),
                                        container.record().getState().getStartedAt())));
    }

    /**
     * Gives the files that were written since the first pass began a new ctime, so that restic reads them again. A
     * write through a memory mapping updates the timestamps only if its page was clean, which the syncs ensure for the
     * first one after them.
     */
    private static void markChangedFiles(Path data, Instant since) throws IOException {
        DiskSync.fileSystem(data);
        Files.walkFileTree(data, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                if (Thread.currentThread().isInterrupted()) {
                    return FileVisitResult.TERMINATE;
                }
                if (attributes.isRegularFile()
                        && attributes.lastModifiedTime().toInstant().isAfter(since)) {
                    Files.getFileAttributeView(file, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                            .setTimes(attributes.lastModifiedTime(), null, null);
                }
                return FileVisitResult.CONTINUE;
            }
        });
    }
}
