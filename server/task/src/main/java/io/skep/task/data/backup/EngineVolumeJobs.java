package io.skep.task.data.backup;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.engine.container.Containers;
import io.skep.engine.container.Execs;
import io.skep.engine.volume.Volumes;
import io.skep.engine.volume.WriterFreezer;
import io.skep.task.data.storage.DataStorage;
import io.skep.task.data.storage.DataStorages;
import io.skep.task.data.worker.BackupPauses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.BackupVerdict;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the workers that back up and restore this node's volumes. */
public final class EngineVolumeJobs {
    private static final Logger LOG = LoggerFactory.getLogger(EngineVolumeJobs.class);

    private final Supplier<Containers> containers;
    private final Supplier<Volumes> volumes;
    private final Supplier<Execs> execs;
    private final ResticDirectories directories;
    private final BackupPauses pauses;

    private final BackupTurns turns = new BackupTurns(Duration.ofSeconds(30));

    /** Also unpauses the containers that a killed daemon left paused, without waiting for a manager. */
    public EngineVolumeJobs(
            Supplier<Containers> containers,
            Supplier<Volumes> volumes,
            Supplier<Execs> execs,
            Path dataRoot,
            Path execRoot) {
        this.containers = containers;
        this.volumes = volumes;
        this.execs = execs;
        this.directories = ResticDirectories.of(dataRoot, execRoot);
        this.pauses = new BackupPauses(
                containers, execRoot.resolve("paused-for-backup"), id -> WriterFreezer.hasExpired(execRoot, id));
        Thread.ofVirtual().name("backup-recovery").start(this::recover);
    }

    private void recover() {
        try {
            pauses.recover();
        } catch (IOException e) {
            LOG.error("backup: failed to find the containers that were paused for a backup: {}", e.getMessage());
        }
    }

    public BackupPauses pauses() {
        return pauses;
    }

    public VolumeWorker worker(VolumeOperation operation, VolumeOperator.Context context, DataStorages storages) {
        return new VolumeJobWorker(operation, context, directories, job(operation, storages));
    }

    /** Stops the writers for a final pass in the mode {@code stop}. The caller starts them again. */
    public interface WriterStop {
        void run() throws IOException, InterruptedException;
    }

    /**
     * Backs up data that has no record in the cluster, like a volume.
     *
     * @param series its name in the repository
     */
    public BackupVerdict save(
            Path tree, String series, VolumeOperation operation, List<DumpCommand.Done> dumps, WriterStop stop)
            throws IOException, InterruptedException {
        VolumeSaver saver = new VolumeSaver(containers, volumes, execs, () -> tree, series, pauses, turns);
        try (Restic restic = new Restic(operation.getJob().getRepository(), directories)) {
            String snapshot = saver.save(operation, restic, dumps, stop);
            return Objects.requireNonNull(saver.verdict()).toBuilder()
                    .setSnapshot(snapshot)
                    .build();
        } catch (TaskFailure e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private VolumeJobWorker.Job job(VolumeOperation operation, DataStorages storages) {
        // On the worker's thread, because it waits for the engine.
        Supplier<DataStorage> storage =
                () -> storages.of(operation.getVolumes(0), operation.getJob().getLabelsMap());
        return operation.getJob().getJob().getRestore()
                ? new SnapshotRestorer(storage)
                : new VolumeSaver(
                        containers,
                        volumes,
                        execs,
                        () -> storage.get().tree(),
                        operation.getVolumes(0).getName(),
                        pauses,
                        turns);
    }
}
