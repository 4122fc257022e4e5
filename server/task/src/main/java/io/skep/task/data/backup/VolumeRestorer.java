package io.skep.task.data.backup;

import io.skep.backup.restic.Restic;
import io.skep.common.text.ByteSizes;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.SharedDataSwap;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.container.TaskVolumes;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Restores a volume on this node. The snapshot is downloaded and verified while the tasks run; they stop only for the
 * rename. Data that the node had before is kept, under the volume's name with {@code .replaced-TIME}.
 */
final class VolumeRestorer implements VolumeJobWorker.Job {
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final TaskVolumes claims;

    VolumeRestorer(Supplier<Volumes> volumes, Supplier<VolumeUsers> users, TaskVolumes claims) {
        this.volumes = volumes;
        this.users = users;
        this.claims = claims;
    }

    @Override
    public String run(VolumeOperation operation, Restic restic, VolumeJobWorker.TaskStopper tasks)
            throws IOException, InterruptedException {
        String name = operation.getVolumes(0).getName();
        String snapshot = operation.getJob().getJob().getSnapshot();
        CreateVolume request = CreateVolume.newBuilder()
                .setName(name)
                .putAllLabels(operation.getJob().getLabelsMap())
                .build();
        if (operation.getVolumes(0).getKind() == VolumeRecord.Kind.SHARED) {
            restoreShared(request, restic, snapshot, tasks);
            return snapshot;
        }
        VolumeStaging staging = volumes.get().staging();
        Path staged = download(
                restic, snapshot, staging.open(operation.getId(), Set.of(name)).resolve("download"));
        stop(tasks, name);
        Volume existing = volumes.get().all().stream()
                .filter(volume -> volume.getName().equals(name))
                .findAny()
                .orElse(null);
        String replicaId = operation.getVolumes(0).getReplicaId();
        if (!replicaId.equals(ReplicaData.idOf(existing))) {
            throw new IOException("its replica is not in use; restore the volume to another node with --to");
        } else if (existing != null && !replicaId.isEmpty()) {
            var _ = volumes.get().replicas().replace(existing, staged, tasks::requireStopped);
            return snapshot;
        } else if (existing == null || VolumeGeneration.isVacant(existing)) {
            VolumeGeneration.markUnclaimed(staging.install(staged, request));
            return snapshot;
        }
        if (!VolumeGeneration.appliesTo(existing)) {
            throw new IOException("its volume " + name + " has a driver or a device; remove that volume first");
        }
        VolumeGeneration.markUnclaimed(existing);
        // After a restart this may be a second run, and the first run's report can complete the job at any time.
        VolumeGeneration generation = VolumeGeneration.of(existing);
        tasks.requireStopped();
        if (ExternalData.includes(existing)) {
            claims.replaceData(existing, generation, staged);
            return snapshot;
        }
        String keptName = staging.keptName(name);
        Volume kept = staging.install(
                staged, CreateVolume.newBuilder().setName(keptName).build());
        try {
            claims.exchangeData(existing, generation, Path.of(kept.getMountpoint()));
        } catch (IOException e) {
            // It holds the download, although its name says that it holds the replaced data.
            volumes.get().remove(keptName, true);
            throw e;
        }
        DiskSync.fileSystem(Path.of(existing.getMountpoint()));
        return snapshot;
    }

    /** A writer on a node that is cut off keeps the former directory, so it cannot damage the restored one. */
    private void restoreShared(CreateVolume request, Restic restic, String snapshot, VolumeJobWorker.TaskStopper tasks)
            throws IOException, InterruptedException {
        Volume volume = volumes.get().create(request);
        if (VolumeGeneration.appliesTo(volume)) {
            throw new IOException(
                    "it has a local volume " + volume.getName() + ", not the shared one; remove that first");
        }
        Path data = Path.of(volume.getMountpoint());
        Path downloads = SharedDataSwap.downloads(data);
        AtomicFiles.deleteTree(downloads);
        // A directory of its own, which the cleanup of an abandoned restore on another node leaves alone.
        Path directory = downloads.resolve(UUID.randomUUID().toString());
        try {
            Path staged = download(restic, snapshot, directory);
            stop(tasks, volume.getName());
            try (SharedDataSwap swap = SharedDataSwap.prepare(data, staged)) {
                tasks.requireStopped();
                swap.commit();
            }
        } finally {
            AtomicFiles.deleteTree(directory);
        }
    }

    private static Path download(Restic restic, String snapshot, Path directory)
            throws IOException, InterruptedException {
        prepareDownload(restic, snapshot, directory);
        Path staged = restic.restore(snapshot, directory);
        DiskSync.fileSystem(directory);
        return staged;
    }

    /** Creates an empty directory, and checks that its disk has the space for a snapshot. */
    static void prepareDownload(Restic restic, String snapshot, Path directory)
            throws IOException, InterruptedException {
        AtomicFiles.deleteTree(directory);
        Files.createDirectories(directory);
        long needed = restic.size(snapshot);
        long free = Files.getFileStore(directory).getUsableSpace();
        if (needed > free) {
            throw new IOException("the backup needs " + ByteSizes.format(needed) + ", and only "
                    + ByteSizes.format(free) + " are free; free some space, or choose another node with --to");
        }
    }

    /** Stops the tasks. Checks for standalone containers first, to avoid a useless task restart. */
    private void stop(VolumeJobWorker.TaskStopper tasks, String name) throws IOException, InterruptedException {
        requireNone(users.get().running(name, _ -> true).stream()
                .filter(container -> !VolumeUsers.isTask(container))
                .toList());
        tasks.stop();
        requireNone(users.get().running(name, _ -> true));
    }

    private static void requireNone(List<ContainerRecord> running) throws IOException {
        if (!running.isEmpty()) {
            throw new IOException(
                    "container " + VolumeUsers.name(running.getFirst()) + " uses the volume; stop it, and try again");
        }
    }
}
