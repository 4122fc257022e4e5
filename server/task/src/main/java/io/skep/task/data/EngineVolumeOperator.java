package io.skep.task.data;

import io.grpc.Context;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.common.EngineException;
import io.skep.common.volume.SpaceShortageException;
import io.skep.control.model.DumpFailure;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.engine.volume.Volumes;
import io.skep.linux.DiskSync;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.backup.EngineVolumeJobs;
import io.skep.task.data.checkpoint.CheckpointRestorer;
import io.skep.task.data.checkpoint.CheckpointTaker;
import io.skep.task.data.checkpoint.CopyBudget;
import io.skep.task.data.lease.LeaseGuard;
import io.skep.task.data.lease.SourceLeases;
import io.skep.task.data.move.MoveSource;
import io.skep.task.data.move.MoveTarget;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.periodic.PeriodicWorkers;
import io.skep.task.data.periodic.ProjectCopies;
import io.skep.task.data.periodic.StoredCopyCheck;
import io.skep.task.data.replica.EngineReplicas;
import io.skep.task.data.replica.ReplicaConverter;
import io.skep.task.data.storage.DataStorages;
import io.skep.task.data.worker.DataWriters;
import io.skep.task.data.worker.PausedPass;
import io.skep.task.data.worker.RelayConnection;
import io.skep.task.data.worker.VolumePasses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.task.image.ImagePrefetch;
import io.skep.task.image.TaskImages;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs volume operations on the engine, each as a {@link VolumeWorker}. They get platform threads, because their long
 * system calls would block the carriers of virtual threads.
 */
public final class EngineVolumeOperator implements VolumeOperator {
    private static final Logger LOG = LoggerFactory.getLogger(EngineVolumeOperator.class);
    private static final Executor CLEANUP = Thread.ofPlatform().daemon().name("volume-cleanup")::start;

    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final TaskVolumes claims;
    private final DataStorages storages;
    private final ClaimedPaths paths;
    private final EngineVolumeJobs jobs;
    private final TaskImages images;
    private final Path volumesDirectory;
    private final Path execRoot;
    private final EngineReplicas replicas;
    private final PausedPass pausedPass;
    private final PeriodicWorkers periodic;

    /** Completes when the cancelled operations have ended and their staging directories are out of the way. */
    private CompletableFuture<?> settled = CompletableFuture.completedFuture(null);

    public EngineVolumeOperator(
            Supplier<Containers> containers,
            Supplier<Volumes> volumes,
            TaskVolumes claims,
            EngineVolumeJobs jobs,
            TaskImages images,
            Path volumesDirectory,
            Path execRoot,
            EngineReplicas replicas,
            SourceLeases leases,
            LeaseGuard guard) {
        this.replicas = replicas;
        this.volumesDirectory = volumesDirectory;
        this.execRoot = execRoot;
        this.jobs = jobs;
        this.pausedPass = new PausedPass(new DataWriters(containers), jobs.pauses());
        this.images = images;
        this.claims = claims;
        this.paths = new ClaimedPaths(
                Objects.requireNonNull(volumesDirectory.getParent()),
                () -> containers.get().all().stream()
                        .map(Container::record)
                        .filter(VolumeUsers::isRunning)
                        .toList());
        paths.swaps().finishInterrupted();
        this.volumes = volumes;
        this.users = () -> new VolumeUsers(containers.get(), volumes.get());
        this.storages = new DataStorages(volumes, users, claims, paths);
        this.periodic = new PeriodicWorkers(volumes, users, volumesDirectory, paths, pausedPass, leases, guard);
    }

    private VolumeWorker worker(VolumeOperation operation, Context context) {
        return switch (operation.getKindCase()) {
            case SEND -> new MoveSource(operation, context, volumes, passes(operation, context), execRoot);
            case RECEIVE ->
                operation.getReceive().getRelayId().isEmpty()
                        ? () -> {}
                        : new MoveTarget(operation, context, volumes, users, paths, storages);
            case DELETE_COPY -> () -> deleteCopy(operation.getVolumes(0));
            case JOB -> jobs.worker(operation, context, storages);
            case PULL -> () -> ImagePrefetch.run(images, operation.getPull(), context);
            case CHECKPOINT -> new CheckpointTaker(operation, volumes, passes(operation, context), paths, pausedPass);
            case RESTORE_CHECKPOINT -> new CheckpointRestorer(operation, volumes, users, paths);
            case DISCARD_CHECKPOINT -> () -> discardCheckpoint(operation);
            case RENAME -> new VolumeRenamer(operation, volumes, users);
            case REPLICA -> new ReplicaConverter(operation, replicas, passes(operation, context));
            case PERIODIC -> periodic.worker(operation, context, passes(operation, context));
            case KIND_NOT_SET -> VolumeWorker.UNSUPPORTED;
        };
    }

    public void setProjects(ProjectCopies copies) {
        periodic.setProjects(copies);
    }

    public StoredCopyCheck copyCheck() {
        return periodic.copyCheck();
    }

    private VolumePasses passes(VolumeOperation operation, Context context) {
        return new VolumePasses(operation, context, volumes, users, claims, paths);
    }

    private void discardCheckpoint(VolumeOperation operation) throws IOException {
        for (VolumeClaim claim : ClaimedPaths.volumes(operation)) {
            Volume volume = volumes.get().find(claim.getName());
            if (volume != null) {
                volumes.get().checkpoints().discard(volume, operation.getDiscardCheckpoint()::equals);
            }
            if (!operation.getDiscardKeptSuffix().isEmpty()) {
                volumes.get().checkpoints().discardReplaced(claim.getName(), operation.getDiscardKeptSuffix());
            }
        }
        for (VolumeClaim claim : ClaimedPaths.all(operation)) {
            paths.checkpoints().discard(claim, operation.getDiscardCheckpoint());
        }
        // Btrfs frees the space only with its next commit, and a copy may be waiting for it.
        DiskSync.fileSystem(volumesDirectory);
    }

    /** Leaves a volume of the same name alone unless it is marked as a copy of this one. */
    private void deleteCopy(VolumeClaim copy) throws IOException, InterruptedException {
        for (Volume volume : volumes.get().all()) {
            VolumeGeneration mark = volume.getName().equals(copy.getName()) ? VolumeGeneration.of(volume) : null;
            if (mark != null && mark.uid().equals(copy.getUid())) {
                users.get().remove(volume.getName());
                LOG.info("volume: deleted an expired copy: volume.name={}", volume.getName());
            }
        }
    }

    @Override
    public Execution start(VolumeOperation operation, Context context) {
        if (operation.hasReplica() && !EngineReplicas.isConversion(operation)) {
            return replicas.start(operation, context);
        }
        Execution lease = periodic.startLease(operation, context);
        if (lease != null) {
            return lease;
        }
        VolumeWorker worker = worker(operation, context);
        CompletableFuture<?> before = settled;
        CompletableFuture<Void> ended = new CompletableFuture<>();
        Thread thread = Thread.ofPlatform().daemon().name("volume-operation").start(() -> {
            try (worker) {
                before.get();
                periodic.before(operation);
                context.report(run(operation, worker)).get();
            } catch (InterruptedException | ExecutionException e) {
                LOG.debug("volume: operation cancelled: operation.id={}", operation.getId());
            } finally {
                ended.complete(null);
            }
        });
        return new Execution() {
            @Override
            public void cancel() {
                thread.interrupt();
                settled = CompletableFuture.allOf(settled, ended);
            }

            @Override
            public void update(VolumeOperation next) {
                worker.update(next);
            }
        };
    }

    private static VolumeReport run(VolumeOperation operation, VolumeWorker worker) throws InterruptedException {
        try {
            worker.run();
            return worker.result()
                    .setState(VolumeReport.State.SUCCEEDED)
                    .addAllSetAside(worker.setAside())
                    .addAllUnrestoredVolumes(worker.unrestoredVolumes())
                    .build();
        } catch (CopyBudget.UncopiedException e) {
            return VolumeReport.newBuilder()
                    .setState(VolumeReport.State.FAILED)
                    .putAllUncopied(e.reasons())
                    .build();
        } catch (IOException | TaskFailure | RuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            boolean expected = !(e instanceof RuntimeException) || e instanceof EngineException;
            LOG.warn(
                    "volume: operation failed: operation.id={} volume.name={}: {}",
                    operation.getId(),
                    operation.getVolumesCount() == 0
                            ? ""
                            : operation.getVolumes(0).getName(),
                    DumpFailure.withoutOutput(String.valueOf(e.getMessage())),
                    expected ? null : e);
            return worker.failure()
                    .setState(VolumeReport.State.FAILED)
                    .setError(expected ? String.valueOf(e.getMessage()) : "internal error: " + e)
                    .setMissingBytes(SpaceShortageException.missingBytes(e))
                    .setRetryable(e instanceof RelayConnection.LostException
                            || e instanceof ProjectCopies.UnapprovedException
                            || (operation.hasPeriodic() && e instanceof PausedPass.DisturbedException))
                    .build();
        }
    }

    @Override
    public List<VolumeMark> marks() {
        try {
            return VolumeGeneration.all(volumesDirectory).entrySet().stream()
                    .map(mark -> VolumeMark.newBuilder()
                            .setName(mark.getKey())
                            .setUid(mark.getValue().uid())
                            .setGeneration(mark.getValue().number())
                            .build())
                    .toList();
        } catch (IOException e) {
            LOG.warn("volume: failed to list the copies of pinned volumes: {}", e.getMessage());
            return List.of();
        }
    }

    @Override
    public void retain(List<VolumeOperation> operations) {
        Set<String> staged = operations.stream()
                .flatMap(operation -> switch (operation.getKindCase()) {
                    case RECEIVE -> Stream.of(operation.getReceive().getMoveId());
                    case JOB, PERIODIC -> Stream.of(operation.getId());
                    case CHECKPOINT -> Stream.of(CheckpointTaker.stagingId(operation));
                    default -> Stream.<String>empty();
                })
                .collect(Collectors.toSet());
        settled = settled.thenRunAsync(
                () -> clean(staging -> {
                    if (staging.retain(staged)) {
                        CLEANUP.execute(() -> clean(VolumeStaging::emptyTrash));
                    }
                    List<Path> ended = paths.staging().endedApartFrom(staged);
                    if (!ended.isEmpty()) {
                        CLEANUP.execute(() -> clean(_ -> paths.staging().delete(ended)));
                    }
                }),
                CLEANUP);
    }

    private interface Cleanup {
        void run(VolumeStaging staging) throws IOException;
    }

    private void clean(Cleanup cleanup) {
        try {
            cleanup.run(volumes.get().staging());
        } catch (IOException | RuntimeException e) {
            LOG.warn("volume: failed to delete the data of an ended operation: {}", e.getMessage());
        }
    }
}
