package io.skep.backup.run;

import io.skep.backup.age.AgeFile;
import io.skep.backup.age.AgePassphrase;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupStatus.Step;
import io.skep.certs.PrivateFiles;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.volume.VolumeJobs;
import io.skep.linux.AtomicFiles;
import io.skep.store.ClusterState;
import io.skep.wire.BackupSettings;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs backups on a manager, one step at a time. Each volume's node writes that volume to the repository; this manager
 * writes the cluster registry and the state. A step that fails does not stop the later ones.
 */
public final class BackupRunner {
    /** The file in a state snapshot. */
    public static final String STATE_FILE = "cluster.age";

    private static final Logger LOG = LoggerFactory.getLogger(BackupRunner.class);
    private static final Duration READ_PERIOD = Duration.ofSeconds(10);

    /** One per process, as the staging directory is. */
    private static final ReentrantLock STAGING = new ReentrantLock();

    private final BackupCluster cluster;
    private final ResticDirectories directories;

    /**
     * The outcome of a step.
     *
     * @param error empty for success
     */
    public record Result(String step, String snapshot, String error) {}

    public BackupRunner(BackupCluster cluster, ResticDirectories directories) {
        this.cluster = cluster;
        this.directories = directories;
    }

    /**
     * Returns the settings of a cluster.
     *
     * @throws CommandException if it has no repository
     */
    public static BackupSettings settings(ClusterState state) {
        if (!Lookups.requireCluster(state).getBackups().hasSettings()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "no backup repository is configured; see \"skep backup configure\"");
        }
        return Lookups.requireCluster(state).getBackups().getSettings();
    }

    /** Runs the given steps. The state is always the one whose registry images were saved just before. */
    public List<Result> run(List<Step> steps) throws InterruptedException {
        List<Result> results = new ArrayList<>();
        for (Step step : steps) {
            if (step.kind().equals(BackupStatus.VOLUME)) {
                results.add(backUpVolume(step.volume()));
            }
        }
        ClusterState state = cluster.read();
        for (Step step : steps) {
            if (!step.kind().equals(BackupStatus.VOLUME)) {
                results.add(runHere(step.kind(), state));
            }
        }
        return results;
    }

    public Result backUpVolume(String name) throws InterruptedException {
        String step = BackupStatus.VOLUME + " " + name;
        try {
            VolumeJob job =
                    await(name, cluster.execute(UpdateBackups.newBuilder().setBackUpVolume(name)));
            return logged(new Result(step, job.getSnapshot(), job.getError()));
        } catch (CommandException e) {
            if (e.code() == Code.UNAVAILABLE) {
                throw e;
            }
            return logged(new Result(step, "", e.text()));
        }
    }

    /** Restores a volume on a node, and returns the ended job. */
    public VolumeJob restoreVolume(String name, String nodeId, ResticSnapshot snapshot) throws InterruptedException {
        UpdateBackups.Builder command = UpdateBackups.newBuilder();
        command.getRestoreVolumeBuilder().setVolume(name).setNodeId(nodeId).setSnapshot(snapshot.id());
        return await(name, cluster.execute(command));
    }

    /** The leader ends every job in time. The occasional read fails if this manager has stopped or is cut off. */
    private VolumeJob await(String name, String jobId) throws InterruptedException {
        Predicate<ClusterState> ended = state -> {
            VolumeRecord volume = state.volumes().get(name);
            return volume == null || !volume.getJob().getId().equals(jobId) || !VolumeJobs.isActive(volume);
        };
        ClusterState state = cluster.awaitLocalState(ended, READ_PERIOD);
        while (!ended.test(state)) {
            var _ = cluster.read();
            state = cluster.awaitLocalState(ended, READ_PERIOD);
        }
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null || !volume.getJob().getId().equals(jobId)) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "volume " + name + " was removed, or another backup or restore of it has started");
        }
        return volume.getJob();
    }

    private Result runHere(String kind, ClusterState state) throws InterruptedException {
        BackupSettings settings = settings(state);
        String clusterId = Lookups.requireCluster(state).getId();
        Result result;
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            String snapshot = switch (kind) {
                case ResticSnapshot.REGISTRY -> backUpRegistry(restic, state, clusterId);
                case ResticSnapshot.STATE ->
                    restic.backUp(STATE_FILE, encrypt(state, settings), clusterId, ResticSnapshot.STATE)
                            .snapshot();
                default -> {
                    removeOld(restic, clusterId, settings);
                    yield "";
                }
            };
            result = new Result(kind, snapshot, "");
        } catch (IOException e) {
            result = new Result(kind, "", String.valueOf(e.getMessage()));
        }
        UpdateBackups.Builder record = UpdateBackups.newBuilder();
        record.getStepResultBuilder().setStep(kind).setError(result.error());
        var _ = cluster.execute(record);
        return logged(result);
    }

    /** The work factor is that of restic's own key file, 32 MiB, unless the daemon has the smallest heap. */
    private byte[] encrypt(ClusterState state, BackupSettings settings) throws IOException {
        int workFactor = Runtime.getRuntime().maxMemory() > 100 << 20 ? 15 : 14;
        return AgeFile.encrypt(
                cluster.backUp(state).encode(), List.of(new AgePassphrase(settings.getPassword(), workFactor)));
    }

    private String backUpRegistry(Restic restic, ClusterState state, String clusterId)
            throws IOException, InterruptedException {
        return withStaging(staging -> {
            Path layout = staging.resolve(ResticSnapshot.REGISTRY);
            cluster.exportRegistry(state, layout);
            // The blobs are new hard links each time, which changes their ctime.
            return restic.backUp(layout, clusterId, ResticSnapshot.REGISTRY, Restic.TRANSFER_TIMEOUT, "--ignore-inode")
                    .snapshot();
        });
    }

    private void removeOld(Restic restic, String clusterId, BackupSettings settings)
            throws IOException, InterruptedException {
        List<ResticSnapshot> snapshots = restic.snapshots();
        // A running backup needs its first pass.
        if (cluster.localState().volumes().values().stream().noneMatch(VolumeJobs::isActive)) {
            restic.forget(snapshots.stream()
                    .filter(each ->
                            each.clusterId().equals(clusterId) && each.tag().equals(ResticSnapshot.PARTIAL))
                    .map(ResticSnapshot::id)
                    .toList());
        }
        restic.applyRetention(clusterId, settings);
    }

    /** Lists this cluster's snapshots that can be restored, oldest first. */
    public List<ResticSnapshot> snapshots() throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        String clusterId = Lookups.requireCluster(state).getId();
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            return restic.snapshots().stream()
                    .filter(each ->
                            each.clusterId().equals(clusterId) && !each.tag().equals(ResticSnapshot.PARTIAL))
                    .toList();
        }
    }

    /**
     * Finds the latest snapshot with a tag.
     *
     * @throws CommandException if there is none, or none that is old enough
     */
    public ResticSnapshot find(String tag, @Nullable Instant notAfter) throws IOException, InterruptedException {
        List<ResticSnapshot> all =
                snapshots().stream().filter(each -> each.tag().equals(tag)).toList();
        String what = tag.equals(ResticSnapshot.REGISTRY) ? "the registry" : tag.replaceFirst("=", " ");
        return ResticSnapshot.latest(all, notAfter)
                .orElseThrow(() -> new CommandException(
                        Code.NOT_FOUND,
                        "the repository has no backup of " + what
                                + (all.isEmpty() ? "" : " from " + notAfter + " or earlier")
                                + "; see \"skep backup ls\""));
    }

    /** Loads the registry's images on this manager, and returns the names of those that the snapshot lacks. */
    public List<String> restoreRegistry(ResticSnapshot snapshot) throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            return withStaging(staging -> cluster.importRegistry(state, restic.restore(snapshot.id(), staging)));
        }
    }

    private interface StagingUser<T> {
        T use(Path directory) throws IOException, InterruptedException;
    }

    private <T> T withStaging(StagingUser<T> user) throws IOException, InterruptedException {
        STAGING.lockInterruptibly();
        try {
            AtomicFiles.deleteTree(directories.staging());
            PrivateFiles.createDirectory(directories.staging());
            try {
                return user.use(directories.staging());
            } finally {
                AtomicFiles.deleteTree(directories.staging());
            }
        } finally {
            STAGING.unlock();
        }
    }

    private static Result logged(Result result) {
        if (result.error().isEmpty()) {
            LOG.info("backup: {}: done {}", result.step(), result.snapshot());
        } else {
            LOG.warn("backup: {}: failed: {}", result.step(), result.error());
        }
        return result;
    }
}
