package io.skep.task.data.backup;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticException;
import io.skep.backup.restic.ResticLocation;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.BackupVerdict;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** Runs the backup or restore of a volume: opens the repository, and has the leader stop the tasks when asked to. */
final class VolumeJobWorker implements VolumeWorker {
    private final VolumeOperation operation;
    private final VolumeOperator.Context context;
    private final ResticDirectories directories;
    private final Job job;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private String snapshot = "";

    /** A backup or a restore. */
    interface Job {
        /** Returns the ID of the snapshot that it created or restored. */
        String run(VolumeOperation operation, Restic restic, TaskStopper tasks)
                throws IOException, TaskFailure, InterruptedException;

        /** Returns the verdict on the snapshot that it created. */
        default @Nullable BackupVerdict verdict() {
            return null;
        }
    }

    /** Stops the volume's tasks on all nodes, until the job has ended. */
    interface TaskStopper {
        void stop() throws InterruptedException;

        /** Confirms with the leader that the job is still active, and so that the tasks are still stopped. */
        void requireStopped() throws IOException, InterruptedException;
    }

    VolumeJobWorker(VolumeOperation operation, VolumeOperator.Context context, ResticDirectories directories, Job job) {
        this.operation = operation;
        this.context = context;
        this.directories = directories;
        this.job = job;
        update(operation);
    }

    @Override
    public void run() throws IOException, TaskFailure, InterruptedException {
        String location = operation.getJob().getRepository().getLocation();
        try (Restic restic = new Restic(operation.getJob().getRepository(), directories)) {
            snapshot = job.run(operation, restic, new Stopper());
        } catch (ResticException e) {
            if (e.isRepositoryMissing() && ResticLocation.isDirectory(location)) {
                throw new IOException(
                        "there is no restic repository in " + location
                                + "; mount that directory on every node, or use SFTP or S3",
                        e);
            }
            throw e;
        }
    }

    private final class Stopper implements TaskStopper {
        private static final VolumeReport READY =
                VolumeReport.newBuilder().setState(VolumeReport.State.READY).build();

        @Override
        public void stop() throws InterruptedException {
            var _ = context.report(READY);
            stopped.await();
        }

        @Override
        public void requireStopped() throws IOException, InterruptedException {
            try {
                if (!context.report(READY).get()) {
                    throw new IOException("the managers have given up on it");
                }
            } catch (ExecutionException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    @Override
    public void update(VolumeOperation next) {
        if (next.getJob().getJob().getPhase() == VolumeJob.Phase.FINISHING) {
            stopped.countDown();
        }
    }

    @Override
    public VolumeReport.Builder result() {
        VolumeReport.Builder result = VolumeReport.newBuilder().setSnapshot(snapshot);
        BackupVerdict verdict = job.verdict();
        return verdict == null ? result : result.setBackupVerdict(verdict);
    }
}
