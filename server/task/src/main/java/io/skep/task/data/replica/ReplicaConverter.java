package io.skep.task.data.replica;

import io.skep.agent.exec.TaskFailure;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.replica.DrbdResource;
import io.skep.engine.replica.DrbdSeed;
import io.skep.engine.volume.ReplicaData;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.data.worker.VolumePasses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;

/**
 * Copies a volume's directory into a new replica, or a replica into a directory. The whole directory is copied, with
 * the checkpoints and the state of shipped files. The source stays the volume until the leader has committed the
 * result.
 */
public final class ReplicaConverter implements VolumeWorker {
    private static final Duration MOUNT_POLL = Duration.ofMillis(500);

    /** The name of a lock, which is no replica's ID. */
    private static final String CREATION = "/creation";

    private final VolumeOperation operation;
    private final EngineReplicas replicas;
    private final VolumePasses passes;

    public ReplicaConverter(VolumeOperation operation, EngineReplicas replicas, VolumePasses passes) {
        this.operation = operation;
        this.replicas = replicas;
        this.passes = passes;
    }

    /** Returns the complete copy that the conversion of an epoch has made of a replica. */
    static Path exported(DrbdResource resource, ReplicaPair pair) {
        return resource.directory().resolve("export-" + pair.getEpoch());
    }

    @Override
    public void update(VolumeOperation next) {
        passes.update(next);
    }

    @Override
    public void run() throws IOException, TaskFailure, InterruptedException {
        ReplicaOrder order = operation.getReplica();
        EngineReplica replica = replicas.open(operation);
        if (order.getRole() == ReplicaOrder.Role.REVERT) {
            export(replica.resource(), order.getPair());
            return;
        }
        Lock lock = replicas.lock(order.getPair().getId());
        try {
            fill(replica, order.getPair());
        } finally {
            lock.unlock();
        }
    }

    /** A daemon that restarts repeats the operation, while its first result may still be committed. */
    private void fill(EngineReplica replica, ReplicaPair pair) throws IOException, TaskFailure, InterruptedException {
        DrbdResource resource = replica.resource();
        Path done = resource.directory().resolve("filled");
        if (Files.exists(done)) {
            return;
        }
        Path home = Objects.requireNonNull(
                Path.of(passes.requireVolumes().getFirst().getMountpoint()).getParent());
        replica.down();
        AtomicFiles.deleteTree(resource.directory());
        long sizeBytes = EngineReplica.sizeFor(ReplicaData.footprintBytes(home), pair.getSparse());
        create(resource, Math.max(pair.getSizeBytes(), sizeBytes), pair.getSparse());
        Path staging = Files.createDirectory(resource.mountPoint().resolve(".conversion"));
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(copy(home, staging, limiter(resource)))) {
            for (Path entry : entries) {
                Files.move(entry, resource.mountPoint().resolve(entry.getFileName()), StandardCopyOption.ATOMIC_MOVE);
            }
        }
        AtomicFiles.deleteTree(staging);
        DiskSync.fileSystem(resource.mountPoint());
        AtomicFiles.write(done, new byte[0]);
    }

    /** The conversions of a stack's volumes run together, and must not each count on all the host's free space. */
    private static Runnable limiter(DrbdResource resource) {
        AtomicLong dueNanos = new AtomicLong(System.nanoTime());
        return () -> {
            if (System.nanoTime() - dueNanos.get() > 0) {
                dueNanos.set(System.nanoTime() + MOUNT_POLL.toNanos());
                try {
                    resource.space().limit();
                } catch (IOException _) {
                    // The file system is gone, which fails the copy.
                }
            }
        };
    }

    /** One at a time, because a stack's worth of them would make a small node miss its heartbeats. */
    private void create(DrbdResource resource, long sizeBytes, boolean sparse)
            throws IOException, InterruptedException {
        Lock lock = replicas.lock(CREATION);
        try {
            if (sparse) {
                resource.createSparse(DrbdSeed.empty(sizeBytes));
            }
            resource.attach(sizeBytes, true);
            // The replica is blank, and has no peer yet.
            resource.promote(true);
            resource.fileSystem().format(operation.getVolumes(0).getName());
            while (!resource.fileSystem().mount()) {
                Thread.sleep(MOUNT_POLL);
            }
            resource.space().tend();
        } finally {
            lock.unlock();
        }
    }

    private void export(DrbdResource resource, ReplicaPair pair) throws IOException, TaskFailure, InterruptedException {
        if (Files.exists(exported(resource, pair))) {
            return;
        }
        awaitMount();
        Path staging = resource.directory().resolve("export");
        AtomicFiles.deleteTree(staging);
        try {
            // With the dot, the source may be a mount point.
            Path copy = copy(resource.mountPoint().resolve("."), Files.createDirectory(staging), () -> {});
            Files.move(copy, exported(resource, pair), StandardCopyOption.ATOMIC_MOVE);
            DiskSync.directory(resource.directory());
        } finally {
            AtomicFiles.deleteTree(staging);
        }
    }

    /** After a boot, the replica's other operation has yet to mount it. */
    private void awaitMount() throws IOException, TaskFailure, InterruptedException {
        while (true) {
            try {
                var _ = passes.requireVolumes();
                return;
            } catch (TaskFailure e) {
                if (!e.isWaiting()) {
                    throw e;
                }
            }
            Thread.sleep(MOUNT_POLL);
        }
    }

    private Path copy(Path source, Path directory, Runnable meanwhile) throws IOException, InterruptedException {
        try (TreeMirror mirror =
                new TreeMirror(new TreeMap<>(Map.of("volume", source)), directory, InstantSource.system())) {
            passes.run(
                    mirror.begin(),
                    (last, progress) -> mirror.pass(last, copied -> {
                        meanwhile.run();
                        progress.accept(copied);
                    }));
        }
        passes.requireNoWriters(true);
        return directory.resolve("volume");
    }
}
