package io.skep.task;

import io.skep.agent.exec.TaskFailure;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeCheckpoints;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.UUID;
import java.util.function.Supplier;

/** Copies volumes to a staging directory, and makes the copies their {@linkplain VolumeCheckpoints checkpoints}. */
final class CheckpointTaker implements VolumeWorker {
    private final VolumeOperation operation;
    private final Supplier<Volumes> volumes;
    private final VolumePasses passes;

    CheckpointTaker(VolumeOperation operation, Supplier<Volumes> volumes, VolumePasses passes) {
        this.operation = operation;
        this.volumes = volumes;
        this.passes = passes;
    }

    static String stagingId(VolumeOperation operation) {
        return "checkpoint-" + UUID.nameUUIDFromBytes(operation.getIdBytes().toByteArray());
    }

    @Override
    public void update(VolumeOperation next) {
        passes.update(next);
    }

    @Override
    public void run() throws IOException, TaskFailure, InterruptedException {
        VolumeOperation.Checkpoint wanted = operation.getCheckpoint();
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
        if (!missing.isEmpty()) {
            take(missing);
        }
    }

    private void take(List<Volume> missing) throws IOException, InterruptedException {
        SortedMap<String, Path> roots = VolumePasses.roots(missing);
        Path directory = volumes.get().staging().open(stagingId(operation), roots.keySet());
        // What an earlier daemon copied may not have reached the disk.
        AtomicFiles.deleteTree(directory);
        try (TreeMirror mirror = new TreeMirror(roots, Files.createDirectory(directory), InstantSource.system())) {
            passes.run(mirror.begin(), mirror::pass);
            passes.requireNoWriters(true);
            for (Volume volume : missing) {
                volumes.get()
                        .checkpoints()
                        .add(volume, operation.getCheckpoint().getId(), directory.resolve(volume.getName()));
            }
        } catch (IOException e) {
            if (!Thread.currentThread().isInterrupted()) {
                // At once, because a manager on a full disk cannot commit the failure.
                AtomicFiles.deleteTree(directory);
            }
            throw e;
        }
    }
}
