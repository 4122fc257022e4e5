package io.skep.task;

import com.google.common.io.Closer;
import io.skep.agent.exec.TaskFailure;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ReplicaData;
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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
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
        Map<Path, List<Volume>> byDirectory = new LinkedHashMap<>();
        List<TreeMirror> mirrors = new ArrayList<>();
        try (Closer open = Closer.create()) {
            stage(missing, byDirectory);
            TreeSize total = new TreeSize(0, 0);
            for (Map.Entry<Path, List<Volume>> each : byDirectory.entrySet()) {
                mirrors.add(open.register(
                        new TreeMirror(VolumePasses.roots(each.getValue()), each.getKey(), InstantSource.system())));
                TreeSize size = mirrors.getLast().begin();
                total = new TreeSize(total.bytes() + size.bytes(), total.files() + size.files());
            }
            passes.run(total, (last, progress) -> pass(mirrors, last, progress));
            passes.requireNoWriters(true);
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
                for (Path directory : byDirectory.keySet()) {
                    AtomicFiles.deleteTree(directory);
                }
            }
            throw e;
        }
    }

    /** Gives each volume an empty directory on its own file system. A replica first grows to hold the copy. */
    private void stage(List<Volume> missing, Map<Path, List<Volume>> byDirectory) throws IOException {
        List<Volume> local =
                missing.stream().filter(volume -> !ReplicaData.includes(volume)).toList();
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
            }
        }
    }

    private static void pass(List<TreeMirror> mirrors, boolean last, Consumer<TreeSize> progress) throws IOException {
        AtomicReference<TreeSize> done = new AtomicReference<>(new TreeSize(0, 0));
        for (TreeMirror mirror : mirrors) {
            TreeSize before = Objects.requireNonNull(done.get());
            mirror.pass(last, size -> {
                TreeSize sum = new TreeSize(before.bytes() + size.bytes(), before.files() + size.files());
                done.set(sum);
                progress.accept(sum);
            });
        }
    }
}
