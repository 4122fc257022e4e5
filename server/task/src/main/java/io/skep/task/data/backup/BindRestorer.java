package io.skep.task.data.backup;

import io.skep.backup.restic.Restic;
import io.skep.control.data.mount.BackupMounts;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.volume.SharedDataSwap;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.PathExchange;
import io.skep.task.container.TaskContainer;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Restores the source of a bind mount on this node. The snapshot is downloaded beside it while the tasks run, and what
 * was there is kept as {@code PATH.replaced-TIME}. A mount point cannot be renamed, so it has both inside.
 */
final class BindRestorer implements VolumeJobWorker.Job {
    private static final String DOWNLOAD = ".skep-restore";

    private final Supplier<List<ContainerRecord>> runningContainers;

    BindRestorer(Supplier<List<ContainerRecord>> runningContainers) {
        this.runningContainers = runningContainers;
    }

    @Override
    public String run(VolumeOperation operation, Restic restic, VolumeJobWorker.TaskStopper tasks)
            throws IOException, InterruptedException {
        VolumeClaim claim = operation.getVolumes(0);
        String snapshot = operation.getJob().getJob().getSnapshot();
        HostPathCheck.requireMounted(claim);
        BoundPath bound = BoundPath.of(claim.getHostPath());
        Path path = bound.real();
        Path parent = Files.createDirectories(Objects.requireNonNull(path.getParent()));
        boolean mountPoint = bound.isMountPoint();
        Path download = mountPoint ? path.resolve(DOWNLOAD) : parent.resolve(DOWNLOAD + "-" + path.getFileName());
        // Fail early, to avoid a useless download and task restart.
        requireNone(claim, users(bound).filter(container -> !isStoppedByHold(container, claim)));
        try {
            VolumeRestorer.prepareDownload(restic, snapshot, download);
            Files.setAttribute(download, "unix:mode", 0700);
            Path staged = restic.restoreEntry(snapshot, download);
            DiskSync.fileSystem(download);
            tasks.stop();
            requireNone(claim, users(bound));
            tasks.requireStopped();
            if (mountPoint) {
                PathSwap.replace(bound, staged, SharedDataSwap.replacedSuffix());
            } else {
                replace(path, staged);
            }
            DiskSync.fileSystem(download);
        } finally {
            AtomicFiles.deleteTree(download);
        }
        return snapshot;
    }

    private Stream<ContainerRecord> users(BoundPath bound) {
        return runningContainers.get().stream()
                .filter(container -> container.getMountsList().stream().anyMatch(bound::contains));
    }

    private static boolean isStoppedByHold(ContainerRecord container, VolumeClaim claim) {
        String service = container.getConfig().getLabelsOrDefault(TaskContainer.LABEL + "service.name", "");
        return BackupMounts.bindName(service, claim.getHostPath()).equals(claim.getName());
    }

    /** Fails if a container uses the path, because it would keep using the replaced data. */
    private static void requireNone(VolumeClaim claim, Stream<ContainerRecord> users) throws IOException {
        ContainerRecord user = users.findFirst().orElse(null);
        if (user != null) {
            throw new IOException("container " + VolumeUsers.name(user) + " uses " + claim.getHostPath()
                    + "; stop it or its service, and try again");
        }
    }

    /** Swaps in the restored data. The old data never enters the download directory, which is deleted afterwards. */
    private static void replace(Path path, Path staged) throws IOException {
        if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
            Files.move(staged, path);
            return;
        }
        Path kept = Files.move(staged, path.resolveSibling(path.getFileName() + SharedDataSwap.replacedSuffix()));
        try {
            PathExchange.exchange(path, kept);
        } catch (IOException e) {
            // It holds the download, although its name says that it holds the replaced data.
            AtomicFiles.deleteTree(kept);
            throw e;
        }
    }
}
