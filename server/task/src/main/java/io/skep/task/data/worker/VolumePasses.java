package io.skep.task.data.worker;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.HostPath;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathCheck;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Reads the volumes and host paths of a move, a checkpoint or a conversion: repeatedly while their tasks run, and once
 * more after they have stopped.
 */
public final class VolumePasses {
    /** Passes are repeated until one is this short or hardly shorter than the one before. */
    private static final Duration PASS_SHORT = Duration.ofMillis(500);

    private static final int LIVE_PASSES_MAX = 5;

    /** Each report is a Raft entry. */
    private static final Duration PROGRESS_PERIOD = Duration.ofSeconds(2);

    private final VolumeOperation operation;
    private final VolumeOperator.Context context;
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final TaskVolumes claims;
    private final ClaimedPaths paths;
    private final CountDownLatch tasksStopped = new CountDownLatch(1);
    private final VolumeProgress.Builder progress = VolumeProgress.newBuilder();
    private long reportedNanos;

    /** Copies what has changed since the pass before. */
    public interface Copier {
        void pass(boolean last, Consumer<TreeSize> progress) throws IOException;
    }

    public VolumePasses(
            VolumeOperation operation,
            VolumeOperator.Context context,
            Supplier<Volumes> volumes,
            Supplier<VolumeUsers> users,
            TaskVolumes claims,
            ClaimedPaths paths) {
        this.paths = paths;
        this.operation = operation;
        this.context = context;
        this.volumes = volumes;
        this.users = users;
        this.claims = claims;
        update(operation);
    }

    /** See {@link VolumeWorker#update}. */
    public void update(VolumeOperation next) {
        if (next.getSend().getLast()
                || next.getCheckpoint().getLast()
                || next.getReplica().getPair().getLast()) {
            tasksStopped.countDown();
        }
    }

    /** Returns the volumes, after checking that they can be copied. */
    public List<Volume> requireVolumes() throws TaskFailure, IOException {
        List<Volume> found = new ArrayList<>();
        for (VolumeClaim claim : ClaimedPaths.volumes(operation)) {
            found.add(require(claim));
        }
        requireNoWriters(false);
        return found;
    }

    /** Returns the outermost host paths, after checking that they can be copied. */
    public Map<VolumeClaim, BoundPath> requirePaths() throws IOException, InterruptedException {
        return requirePaths(operation);
    }

    /** Returns one host path, after the same checks. */
    public BoundPath requirePath(VolumeClaim claim) throws IOException, InterruptedException {
        return Objects.requireNonNull(
                requirePaths(VolumeOperation.newBuilder().addVolumes(claim).build())
                        .get(claim));
    }

    private Map<VolumeClaim, BoundPath> requirePaths(VolumeOperation part) throws IOException, InterruptedException {
        for (VolumeClaim claim : ClaimedPaths.all(part)) {
            HostPathCheck.require(claim);
            if (!HostPath.of(claim.getHostPath()).exists()) {
                throw new IOException(claim.getHostPath() + " does not exist; check that its disk is mounted");
            }
        }
        return paths.resolve(part);
    }

    /** Returns a copier that runs several in turn, and adds up their progress. */
    public static Copier inTurn(List<Copier> copiers) {
        return (last, progress) -> {
            AtomicReference<TreeSize> done = new AtomicReference<>(new TreeSize(0, 0));
            for (Copier copier : copiers) {
                TreeSize before = Objects.requireNonNull(done.get());
                copier.pass(last, size -> {
                    TreeSize sum = before.plus(size);
                    done.set(sum);
                    progress.accept(sum);
                });
            }
        };
    }

    public static SortedMap<String, Path> roots(List<Volume> volumes) {
        SortedMap<String, Path> roots = new TreeMap<>();
        volumes.forEach(volume -> roots.put(volume.getName(), Path.of(volume.getMountpoint())));
        return roots;
    }

    /** Runs all passes. Reports READY before the last one, and waits for the tasks to stop. */
    public void run(TreeSize size, Copier copier) throws IOException, InterruptedException {
        progress.setTotalBytes(size.bytes()).setTotalFiles(size.files());
        catchUp(copier);
        report(VolumeReport.State.READY);
        tasksStopped.await();
        requireNoWriters(true);
        // A disk may have been unmounted since the first pass.
        var _ = requirePaths();
        pass(copier, true);
    }

    /** Returns the volume, after the checks that a task would make. One that no task has created yet is empty. */
    public Volume require(VolumeClaim claim) throws TaskFailure, IOException {
        claims.mark(claim);
        Volume volume = volumes.get()
                .create(CreateVolume.newBuilder()
                        .setName(claim.getName())
                        .setDriver(Volumes.LOCAL)
                        .build());
        if (!VolumeGeneration.appliesTo(volume)) {
            throw new IOException(
                    "volume " + volume.getName() + " has a driver or a device, so its data is not on this node");
        }
        // Again, in case it has just been created.
        claims.mark(claim);
        return volume;
    }

    /** The hold stops only tasks, and only those that the managers know to be running. */
    public void requireNoWriters(boolean includingTasks) throws IOException {
        if (operation.getCheckpoint().getLive()) {
            // Its writers are paused instead.
            return;
        }
        for (VolumeClaim claim : operation.getVolumesList()) {
            boolean isVolume = claim.getHostPath().isEmpty();
            for (ContainerRecord container : isVolume
                    ? users.get().running(claim.getName(), MountPoint::getWritable)
                    : paths.users(claim, MountPoint::getWritable)) {
                if (includingTasks || !VolumeUsers.isTask(container)) {
                    throw new IOException("container " + VolumeUsers.name(container) + " writes to "
                            + ClaimedPaths.title(claim)
                            + "; stop it, and start the "
                            + (operation.hasSend() || operation.hasPeriodic()
                                    ? "move"
                                    : operation.hasReplica() ? "conversion" : "update")
                            + " again");
                }
            }
        }
    }

    private void catchUp(Copier copier) throws IOException {
        long previousNanos = Long.MAX_VALUE;
        while (tasksStopped.getCount() > 0 && progress.getPass() < LIVE_PASSES_MAX) {
            long start = System.nanoTime();
            pass(copier, false);
            long nanos = System.nanoTime() - start;
            if (nanos < PASS_SHORT.toNanos() || nanos > previousNanos / 4 * 3) {
                return;
            }
            previousNanos = nanos;
        }
    }

    private void pass(Copier copier, boolean last) throws IOException {
        progress.setPass(progress.getPass() + 1).clearBytes().clearFiles();
        report(VolumeReport.State.RUNNING);
        copier.pass(last, done -> {
            progress.setBytes(done.bytes()).setFiles(done.files());
            if (System.nanoTime() - reportedNanos > PROGRESS_PERIOD.toNanos()) {
                report(VolumeReport.State.RUNNING);
            }
        });
        progress.setTotalBytes(progress.getBytes()).setTotalFiles(progress.getFiles());
    }

    private void report(VolumeReport.State state) {
        reportedNanos = System.nanoTime();
        var _ = context.report(
                VolumeReport.newBuilder().setState(state).setProgress(progress).build());
    }
}
