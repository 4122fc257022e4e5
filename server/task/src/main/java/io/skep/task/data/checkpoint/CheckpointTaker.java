package io.skep.task.data.checkpoint;

import com.google.common.collect.Sets;
import com.google.common.io.Closer;
import io.skep.agent.exec.TaskFailure;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeCheckpoints;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.worker.PausedPass;
import io.skep.task.data.worker.VolumePasses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Copies volumes and host paths to staging directories, and makes the copies their checkpoints. */
public final class CheckpointTaker implements VolumeWorker {
    private final VolumeOperation operation;
    private final Supplier<Volumes> volumes;
    private final VolumePasses passes;
    private final ClaimedPaths paths;
    private final PausedPass pausedPass;

    public CheckpointTaker(
            VolumeOperation operation,
            Supplier<Volumes> volumes,
            VolumePasses passes,
            ClaimedPaths paths,
            PausedPass pausedPass) {
        this.pausedPass = pausedPass;
        this.paths = paths;
        this.operation = operation;
        this.volumes = volumes;
        this.passes = passes;
    }

    public static String stagingId(VolumeOperation operation) {
        return "checkpoint-" + UUID.nameUUIDFromBytes(operation.getIdBytes().toByteArray());
    }

    @Override
    public void update(VolumeOperation next) {
        passes.update(next);
    }

    @Override
    public void run() throws IOException, TaskFailure, InterruptedException {
        VolumeOperation.Checkpoint wanted = operation.getCheckpoint();
        if (wanted.getLive()) {
            requireCheap();
        }
        VolumeCheckpoints checkpoints = volumes.get().checkpoints();
        List<Volume> missing = new ArrayList<>();
        for (Volume volume : passes.requireVolumes()) {
            checkpoints.discard(
                    volume,
                    id -> !id.equals(wanted.getId()) && !wanted.getKeepIdsList().contains(id));
            if (checkpoints.exists(volume, wanted.getId())) {
                // The daemon may have been killed before its sync.
                DiskSync.fileSystem(Path.of(volume.getMountpoint()));
            } else {
                missing.add(volume);
            }
        }
        Map<VolumeClaim, BoundPath> missingPaths = missingPaths(wanted);
        if (!missing.isEmpty() || !missingPaths.isEmpty()) {
            take(missing, missingPaths);
        }
    }

    private void requireCheap() throws IOException, InterruptedException {
        CopyBudget budget = new CopyBudget();
        for (VolumeClaim claim : operation.getVolumesList()) {
            try {
                if (claim.getHostPath().isEmpty()) {
                    Path data = Path.of(passes.require(claim).getMountpoint());
                    budget.measure(claim.getName(), data, Objects.requireNonNull(data.getParent()));
                } else {
                    BoundPath path = passes.requirePath(claim);
                    if (ClaimedPaths.outermost(operation).contains(claim)) {
                        budget.measure(claim.getName(), path.real(), openStaging(claim, path));
                    }
                }
            } catch (IOException | TaskFailure e) {
                budget.leaveOut(claim.getName(), String.valueOf(e.getMessage()));
            }
        }
        budget.require();
    }

    private Path openStaging(VolumeClaim claim, BoundPath path) throws IOException {
        return paths.staging()
                .open(stagingId(operation), claim.getName(), paths.checkpoints().location(path));
    }

    private Map<VolumeClaim, BoundPath> missingPaths(VolumeOperation.Checkpoint wanted)
            throws IOException, InterruptedException {
        List<String> kept = new ArrayList<>(wanted.getKeepIdsList());
        kept.add(wanted.getId());
        Map<VolumeClaim, BoundPath> missing = new LinkedHashMap<>();
        for (Map.Entry<VolumeClaim, BoundPath> each : passes.requirePaths().entrySet()) {
            paths.checkpoints().discardApartFrom(each.getKey(), kept);
            if (paths.checkpoints().exists(each.getKey(), wanted.getId())) {
                DiskSync.fileSystem(paths.checkpoints().location(each.getValue()));
            } else {
                missing.put(each.getKey(), each.getValue());
            }
        }
        return missing;
    }

    private void take(List<Volume> missing, Map<VolumeClaim, BoundPath> missingPaths)
            throws IOException, InterruptedException {
        Map<Path, List<Volume>> byDirectory = new LinkedHashMap<>();
        Map<Path, VolumeClaim> stagedPaths = new LinkedHashMap<>();
        List<TreeMirror> mirrors = new ArrayList<>();
        try (Closer open = Closer.create()) {
            stage(missing, byDirectory);
            TreeSize total = new TreeSize(0, 0);
            for (Map.Entry<Path, List<Volume>> each : byDirectory.entrySet()) {
                TreeMirror mirror = open.register(
                        new TreeMirror(VolumePasses.roots(each.getValue()), each.getKey(), InstantSource.system()));
                total = total.plus(mirror.begin());
                mirrors.add(mirror);
            }
            for (Map.Entry<VolumeClaim, BoundPath> each : missingPaths.entrySet()) {
                BoundPath path = each.getValue();
                Path directory = openStaging(each.getKey(), path);
                stagedPaths.put(directory, each.getKey());
                AtomicFiles.deleteTree(directory.resolve(HostPathStaging.TREE));
                TreeMirror mirror = open.register(new TreeMirror(path.asTree(), directory, InstantSource.system()));
                total = total.plus(begin(mirror, path));
                mirrors.add(mirror);
            }
            passes.run(total, (last, progress) -> pass(mirrors, last, progress));
            passes.requireNoWriters(true);
            for (Map.Entry<Path, VolumeClaim> each : stagedPaths.entrySet()) {
                paths.checkpoints()
                        .add(each.getValue(), operation.getCheckpoint().getId(), each.getKey());
            }
            for (Map.Entry<Path, List<Volume>> each : byDirectory.entrySet()) {
                for (Volume volume : each.getValue()) {
                    volumes.get()
                            .checkpoints()
                            .add(
                                    volume,
                                    operation.getCheckpoint().getId(),
                                    each.getKey().resolve(volume.getName()));
                }
            }
        } catch (IOException e) {
            if (!Thread.currentThread().isInterrupted()) {
                // At once, because a manager on a full disk cannot commit the failure.
                for (Path directory : Sets.union(byDirectory.keySet(), stagedPaths.keySet())) {
                    AtomicFiles.deleteTree(directory);
                }
            }
            throw e;
        }
    }

    private void pass(List<TreeMirror> mirrors, boolean last, Consumer<TreeSize> progress) throws IOException {
        if (last && operation.getCheckpoint().getLive()) {
            pausedPass.run(operation.getVolumesList(), mirrors, progress);
        } else {
            VolumePasses.inTurn(mirrors.stream()
                            .<VolumePasses.Copier>map(mirror -> mirror::pass)
                            .toList())
                    .pass(last, progress);
        }
    }

    /** Gives each volume an empty directory on its own file system. A replica first grows to hold the copy. */
    private void stage(List<Volume> missing, Map<Path, List<Volume>> byDirectory) throws IOException {
        List<Volume> local = missing.stream()
                .filter(volume -> !ReplicaData.includes(volume) && !ExternalData.includes(volume))
                .toList();
        if (!local.isEmpty()) {
            Path directory = volumes.get()
                    .staging()
                    .open(stagingId(operation), VolumePasses.roots(local).keySet());
            // What an earlier daemon copied may not have reached the disk.
            AtomicFiles.deleteTree(directory);
            byDirectory.put(Files.createDirectory(directory), local);
        }
        for (Volume volume : missing) {
            if (ReplicaData.includes(volume)) {
                byDirectory.put(ReplicaData.openStaging(volume), List.of(volume));
                volumes.get().replicas().reserve(volume, Path.of(volume.getMountpoint()));
            } else if (ExternalData.includes(volume)) {
                byDirectory.put(ReplicaData.openStaging(volume), List.of(volume));
            }
        }
    }

    private static TreeSize begin(TreeMirror mirror, BoundPath path) throws IOException {
        TreeSize size = mirror.begin();
        if (path.isMountPoint()) {
            TreeMirror.requireSpace(path.real(), size, "free up space in " + path.real() + ", which a restore needs");
        }
        return size;
    }
}
