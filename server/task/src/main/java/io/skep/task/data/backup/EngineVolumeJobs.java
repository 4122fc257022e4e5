package io.skep.task.data.backup;

import io.skep.agent.exec.VolumeOperator;
import io.skep.backup.restic.ResticDirectories;
import io.skep.engine.container.Containers;
import io.skep.engine.container.Execs;
import io.skep.engine.volume.WriterFreezer;
import io.skep.task.data.storage.DataStorage;
import io.skep.task.data.storage.DataStorages;
import io.skep.task.data.worker.BackupPauses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the workers that back up and restore this node's volumes. */
public final class EngineVolumeJobs {
    private static final Logger LOG = LoggerFactory.getLogger(EngineVolumeJobs.class);

    private final Supplier<Containers> containers;
    private final ResticDirectories directories;
    private final BackupPauses pauses;

    private final Moments moments;

    /** Also unpauses the containers that a killed daemon left paused, without waiting for a manager. */
    public EngineVolumeJobs(Supplier<Containers> containers, Supplier<Execs> execs, Path dataRoot, Path execRoot) {
        this.containers = containers;
        this.directories = ResticDirectories.of(dataRoot, execRoot);
        this.pauses = new BackupPauses(
                containers, execRoot.resolve("paused-for-backup"), id -> WriterFreezer.hasExpired(execRoot, id));
        this.moments = new Moments(containers, execs, pauses, directories.captures());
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

    public Moments moments() {
        return moments;
    }

    private VolumeJobWorker.Job job(VolumeOperation operation, DataStorages storages) {
        // On the worker's thread, because it waits for the engine.
        Supplier<DataStorage> storage =
                () -> storages.of(operation.getVolumes(0), operation.getJob().getLabelsMap());
        return operation.getJob().getJob().getRestore()
                ? new SnapshotRestorer(storage)
                : new VolumeSaver(containers, storage, moments);
    }
}
