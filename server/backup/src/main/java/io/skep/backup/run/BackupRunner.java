package io.skep.backup.run;

import io.skep.backup.app.AppSaver;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.file.StateBackup;
import io.skep.backup.restic.OwnerEncryption;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.NodeCondition;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.DumpFailure;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.StackFileTree;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Node;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs single backup steps and restores on a manager. This manager reads and writes the cluster registry, the shipped
 * files and the state; a volume's data goes directly between its node and the repository.
 */
public final class BackupRunner {
    /** The file in a state snapshot. */
    public static final String STATE_FILE = "cluster.age";

    static final int STATE_FILE_BYTES_MAX = StateBackup.BYTES_MAX + (1 << 20);

    private static final Logger LOG = LoggerFactory.getLogger(BackupRunner.class);
    private static final Pattern NO_SPACE = Pattern.compile("(?i)no space left|quota|storage.*full|SSH_FX_FAILURE");
    private static final Duration READ_PERIOD = Duration.ofSeconds(10);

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

    /** Returns why this manager may not write to the repository. */
    Optional<String> findSuccessor() throws InterruptedException {
        try {
            return TakeoverFence.check(cluster.localState(), directories)
                    .map(found -> NodeCondition.text(found.text(), found.fix()));
        } catch (IOException _) {
            // Each step of the run reports that, and is retried.
            return Optional.empty();
        }
    }

    /** Returns why the repository does not open. */
    Optional<String> tryOpen() throws InterruptedException {
        try (Restic restic = new Restic(settings(cluster.localState()).getRepository(), directories)) {
            restic.open();
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    /** A finished restore, with the state in which it began. */
    public record Restored(ClusterState before, VolumeJob job) {}

    /**
     * Restores a volume when the other operations on it have ended.
     *
     * @param nodeId chooses the node after that wait, during which the volume may move
     */
    public Restored restoreVolume(String name, Function<ClusterState, String> nodeId, ResticSnapshot snapshot)
            throws InterruptedException {
        AtomicReference<ClusterState> read = new AtomicReference<>();
        String id = cluster.executeInTurn(Activity.of(ActivityKind.RESTORE, name), () -> {
            ClusterState state = cluster.read();
            read.set(state);
            UpdateBackups.Builder command = UpdateBackups.newBuilder();
            command.getRestoreVolumeBuilder()
                    .setVolume(name)
                    .setNodeId(nodeId.apply(state))
                    .setSnapshot(snapshot.id());
            return command;
        });
        ClusterState before = Objects.requireNonNull(read.get());
        VolumeRecord volume = before.volumes().get(name);
        return new Restored(before, awaitRestore(name, id, volume == null ? 0 : volume.getGeneration(), snapshot));
    }

    private VolumeJob awaitRestore(String name, String id, long generation, ResticSnapshot snapshot)
            throws InterruptedException {
        ClusterState state = await(each -> hasEnded(each, name, id), Duration.ofNanos(Long.MAX_VALUE));
        VolumeRecord volume = state.volumes().get(name);
        // A backup that was waiting may have replaced the job already.
        if (volume != null
                && !volume.getJob().getRestore()
                && volume.getGeneration() > generation
                && snapshot.hasId(volume.getBackupReview().getRestoredSnapshot())) {
            return VolumeJob.newBuilder().setPhase(VolumeJob.Phase.SUCCEEDED).build();
        }
        return job(state, name, id);
    }

    /**
     * Waits for a condition or the time limit. The leader times out every job, and the periodic read throws if this
     * manager has stopped or is partitioned, so a wait for a job cannot hang.
     */
    ClusterState await(Predicate<ClusterState> condition, Duration limit) throws InterruptedException {
        long start = System.nanoTime();
        while (true) {
            Duration left = limit.minusNanos(System.nanoTime() - start);
            boolean last = left.compareTo(READ_PERIOD) <= 0;
            ClusterState state = cluster.awaitLocalState(condition, last ? left : READ_PERIOD);
            if (last || condition.test(state)) {
                return state;
            }
            var _ = cluster.read();
        }
    }

    static boolean hasEnded(ClusterState state, String name, String jobId) {
        VolumeRecord volume = state.volumes().get(name);
        return volume == null || !volume.getJob().getId().equals(jobId) || !VolumeJobs.isActive(volume);
    }

    static VolumeJob job(ClusterState state, String name, String jobId) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null || !volume.getJob().getId().equals(jobId)) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "volume " + name + " was removed, or another backup or restore of it has started");
        }
        return volume.getJob();
    }

    /** Runs a step other than a volume backup on this manager, and records its result. */
    Result runHere(String kind, ClusterState state) throws InterruptedException {
        BackupSettings settings = settings(state);
        String clusterId = Lookups.requireCluster(state).getId();
        UpdateBackups.StepResult.Builder step =
                UpdateBackups.StepResult.newBuilder().setStep(kind);
        Result result;
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            String snapshot = switch (kind) {
                case ResticSnapshot.REGISTRY -> backUpRegistry(restic, state, clusterId);
                case ResticSnapshot.FILES -> backUpFiles(restic, state, clusterId);
                case ResticSnapshot.STATE -> backUpState(restic, state, step);
                case BackupStatus.CHECK -> RepositoryCheck.run(restic, state);
                default -> {
                    removeOld(restic, clusterId, settings);
                    yield "";
                }
            };
            result = new Result(kind, snapshot, "");
        } catch (IOException e) {
            result = new Result(kind, "", String.valueOf(e.getMessage()));
        }
        var _ = cluster.execute(UpdateBackups.newBuilder().setStepResult(step.setError(result.error())));
        return logged(result);
    }

    /** First saves the images and files that the state's apps need, and adds their records to the step's result. */
    private String backUpState(Restic restic, ClusterState state, UpdateBackups.StepResult.Builder step)
            throws IOException, InterruptedException {
        List<ResticSnapshot> existing = restic.snapshots();
        List<AppBackup> apps = directories.withStaging(
                staging -> new AppSaver(state, cluster.nodes(), restic, existing, staging).run());
        step.addAllApps(apps);
        return restic.backUp(
                        STATE_FILE,
                        OwnerEncryption.encrypt(
                                withOutcomes(cluster.backUp(state), apps).encode(), settings(state)),
                        Lookups.requireCluster(state).getId(),
                        Restic.asLatest(ResticSnapshot.STATE, existing) + AppSnapshots.keepTags(apps))
                .snapshot();
    }

    /**
     * Adds the results of this run so far, and the success of the backup itself, which holds if it is ever restored.
     * The state was read before these steps.
     */
    private StateBackup withOutcomes(StateBackup backup, List<AppBackup> apps) {
        ClusterBackups latest = Lookups.requireCluster(cluster.localState()).getBackups();
        Cluster.Builder saved = backup.cluster().toBuilder();
        saved.getBackupsBuilder()
                .clearApps()
                .addAllApps(apps)
                .putAllSteps(latest.getStepsMap())
                .putSteps(
                        ResticSnapshot.STATE,
                        latest.getStepsOrDefault(ResticSnapshot.STATE, BackupOutcome.getDefaultInstance()).toBuilder()
                                .clearError()
                                .setSucceededAt(backup.header().getCreatedAt())
                                .build());
        Transaction transaction = new Transaction(backup.state(), backup.createdAt());
        transaction.put(Kind.CLUSTER, saved.build());
        return new StateBackup(backup.header(), transaction.commit());
    }

    private String backUpRegistry(Restic restic, ClusterState state, String clusterId)
            throws IOException, InterruptedException {
        return directories.withStaging(staging -> {
            Path layout = staging.resolve(ResticSnapshot.REGISTRY);
            cluster.exportRegistry(state, layout);
            // The blobs are new hard links each time, which changes their ctime.
            return restic.backUp(
                            layout,
                            clusterId,
                            restic.asLatest(ResticSnapshot.REGISTRY),
                            Restic.TRANSFER_TIMEOUT,
                            "--ignore-inode")
                    .snapshot();
        });
    }

    /**
     * Backs up the file trees. A missing tree is an error only if it is still required: a deploy cannot upload an
     * earlier version again, so its loss would fail every backup.
     */
    private String backUpFiles(Restic restic, ClusterState state, String clusterId)
            throws IOException, InterruptedException {
        return directories.withStaging(staging -> {
            Path trees = staging.resolve(ResticSnapshot.FILES);
            List<StackFileTree> lost = cluster.exportFileTrees(state, trees).stream()
                    .filter(StackFileTree.required(state)::contains)
                    .toList();
            String snapshot = restic.backUp(
                            trees,
                            clusterId,
                            restic.asLatest(ResticSnapshot.FILES),
                            Restic.TRANSFER_TIMEOUT,
                            "--ignore-inode")
                    .snapshot();
            if (!lost.isEmpty()) {
                throw new IOException("no manager has the shipped files of " + StackFileTree.stacks(lost)
                        + "; run \"skep stack deploy\" again to upload them");
            }
            return snapshot;
        });
    }

    private void removeOld(Restic restic, String clusterId, BackupSettings settings)
            throws IOException, InterruptedException {
        if (settings.getRepository().getAppendOnly()) {
            return;
        }
        Retention.Removal removal = Retention.removal(restic.snapshots(), clusterId, settings, cluster.localState());
        restic.forget(removal.ids());
        if (new BackupStatus(cluster.localState(), Instant.EPOCH)
                .steps().stream()
                        .anyMatch(step -> NO_SPACE.matcher(step.error()).find())) {
            // No snapshot names what the failed upload has left.
            restic.pruneWithoutWriting();
        }
        if (removal.freesSpace()) {
            restic.prune();
        }
    }

    /** Returns the IDs of the snapshots that retention would remove now. */
    public List<String> expired() throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            return Retention.removal(
                            restic.snapshots(), Lookups.requireCluster(state).getId(), settings(state), state)
                    .ids();
        }
    }

    /** Reads the cluster state in a snapshot. */
    public ClusterState readState(ResticSnapshot snapshot) throws IOException, InterruptedException {
        BackupSettings settings = settings(cluster.localState());
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            return open(restic, snapshot, settings);
        }
    }

    static ClusterState open(Restic restic, ResticSnapshot snapshot, BackupSettings settings)
            throws IOException, InterruptedException {
        try {
            byte[] content =
                    OwnerEncryption.decrypt(restic.dump(snapshot.id(), STATE_FILE, STATE_FILE_BYTES_MAX), settings);
            if (content == null) {
                throw new IOException("it has an earlier password; run \"skep backup run\"");
            }
            return StateBackup.decode(new ByteArrayInputStream(content)).state();
        } catch (IOException e) {
            throw new IOException(
                    "the cluster state in snapshot " + snapshot.shortId() + " does not open: " + e.getMessage(), e);
        }
    }

    /** Lists this cluster's snapshots that can be restored on their own, oldest first. */
    public List<ResticSnapshot> snapshots() throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        String clusterId = Lookups.requireCluster(state).getId();
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            List<ResticSnapshot> all = restic.snapshots();
            RecipeSnapshots.Index index = new RecipeSnapshots.Index(all);
            return all.stream()
                    .filter(each -> each.clusterId().equals(clusterId)
                            && !RecipeSnapshots.isData(each)
                            && (!RecipeSnapshots.includes(each) || index.isWhole(each))
                            && !List.of(ResticSnapshot.PARTIAL, ResticSnapshot.TAKEOVER, ResticSnapshot.PROBE)
                                    .contains(each.tag())
                            && !AppSnapshots.includes(each))
                    .toList();
        }
    }

    /**
     * Like {@link #find}, but without a time it passes over the suspect and rejected snapshots, unless there is no
     * other.
     */
    public ResticSnapshot findSound(String tag, String clusterId, @Nullable Instant notAfter)
            throws IOException, InterruptedException {
        ResticSnapshot latest = find(tag, clusterId, notAfter);
        ClusterState state = cluster.localState();
        if (notAfter != null
                || SnapshotSeries.of(state, List.of(latest), latest).isSound(latest)) {
            return latest;
        }
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            SnapshotSeries series = SnapshotSeries.of(state, restic.snapshots(), latest);
            return series.snapshots().reversed().stream()
                    .filter(series::isSound)
                    .findFirst()
                    .orElse(latest);
        }
    }

    /**
     * Finds the latest snapshot with a tag.
     *
     * @param clusterId the cluster that made it; empty for this one
     * @throws CommandException if there is none, or none that is old enough
     */
    public ResticSnapshot find(String tag, String clusterId, @Nullable Instant notAfter)
            throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        String wanted = clusterId.isEmpty() ? Lookups.requireCluster(state).getId() : clusterId;
        Map<String, List<ResticSnapshot>> byCluster;
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            byCluster = restic.snapshots().stream()
                    .filter(each -> each.tag().equals(tag))
                    .collect(Collectors.groupingBy(ResticSnapshot::clusterId, TreeMap::new, Collectors.toList()));
        }
        List<ResticSnapshot> all = byCluster.getOrDefault(wanted, List.of());
        String what = switch (tag) {
            case ResticSnapshot.REGISTRY -> "the registry";
            case ResticSnapshot.FILES -> "the shipped files";
            case ResticSnapshot.STATE -> "the cluster state";
            default -> tag.replaceFirst("=", " ");
        };
        if (all.isEmpty() && !byCluster.isEmpty() && tag.startsWith(ResticSnapshot.volumeTag(""))) {
            throw new CommandException(
                    Code.NOT_FOUND,
                    (clusterId.isEmpty() ? "this cluster" : "cluster " + clusterId) + " has no backup of " + what
                            + ", but others do; choose one with "
                            + byCluster.values().stream()
                                    .map(BackupRunner::clusterOption)
                                    .collect(Collectors.joining(" or ")));
        }
        return ResticSnapshot.latest(all, notAfter)
                .orElseThrow(() -> new CommandException(
                        Code.NOT_FOUND,
                        "the repository has no backup of " + what
                                + (all.isEmpty() ? "" : " from " + notAfter + " or earlier")
                                + "; see \"skep backup ls\""));
    }

    /** Returns what the owner should know when a volume's snapshot, or a file of it, is restored on a node. */
    public List<String> restoreWarnings(ClusterState state, String name, ResticSnapshot snapshot, Node node)
            throws InterruptedException {
        SnapshotSeries series = SnapshotSeries.of(state, List.of(snapshot), snapshot);
        List<String> warnings = new ArrayList<>();
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            List<ResticSnapshot> all = restic.snapshots();
            restic.listingWarning().ifPresent(warnings::add);
            series = SnapshotSeries.of(state, all, snapshot);
            series.passedOver(snapshot).ifPresent(warnings::add);
        } catch (IOException e) {
            LOG.warn("backup: failed to list the other snapshots of volume {}: {}", name, e.getMessage());
        }
        warnings.addAll(BackupWarnings.ofRestore(
                series,
                snapshot,
                BackupRecords.origin(
                        state, VolumeRecord.newBuilder().setName(name).build(), node.getId())));
        return warnings;
    }

    /** Formats the {@code --cluster} option that selects these snapshots, which are of one cluster and oldest first. */
    static String clusterOption(List<ResticSnapshot> snapshots) {
        return "--cluster " + snapshots.getLast().clusterId() + " (latest "
                + snapshots.getLast().time().truncatedTo(ChronoUnit.SECONDS) + ", oldest "
                + snapshots.getFirst().time().truncatedTo(ChronoUnit.SECONDS) + ")";
    }

    /** Loads the registry's images on this manager, and returns the names of those that the snapshot lacks. */
    public List<String> restoreRegistry(ResticSnapshot snapshot) throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        try (Restic restic = new Restic(settings(state).getRepository(), directories)) {
            return directories.withStaging(
                    staging -> cluster.importRegistry(state, restic.restore(snapshot.id(), staging)));
        }
    }

    /** Loads the file trees of a state on this manager, and returns those that the snapshot lacks. */
    public List<StackFileTree> restoreFiles(ResticSnapshot snapshot, ClusterState state)
            throws IOException, InterruptedException {
        try (Restic restic = new Restic(settings(cluster.localState()).getRepository(), directories)) {
            return directories.withStaging(
                    staging -> cluster.importFileTrees(state, restic.restore(snapshot.id(), staging)));
        }
    }

    static Result logged(Result result) {
        if (result.error().isEmpty()) {
            LOG.info("backup: {}: done {}", result.step(), result.snapshot());
        } else {
            LOG.warn("backup: {}: failed: {}", result.step(), DumpFailure.withoutOutput(result.error()));
        }
        return result;
    }
}
