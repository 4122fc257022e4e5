package io.skep.backup.run;

import io.skep.apitypes.ErrorCode;
import io.skep.backup.app.AppVolumes;
import io.skep.backup.app.NodeApp;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupRunner.Result;
import io.skep.common.Times;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.Rehearsal;
import io.skep.store.ClusterState;
import io.skep.wire.BackupReview;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One run of backup steps on a manager: the volumes and the nodes' data, one app at a time, then the registry, the
 * shipped files and the state, then retention and the check. A failed step does not stop later steps. A volume with a
 * dump command, which may hang, delays only retention and the check. So does a busy volume in the owner's run; an
 * automatic run marks it as due instead.
 */
public final class BackupRun {
    private static final Duration DUMP_PATIENCE = Duration.ofSeconds(30);
    /** An app's backup may be in a dump command or in a long upload. */
    private static final int PROJECT_PATIENCE_FACTOR = 60;

    private static final Duration READ_PERIOD = Duration.ofSeconds(10);
    private static final Duration YIELD_LIMIT = Duration.ofHours(1);
    private static final Set<String> LAST = Set.of(BackupStatus.RETENTION, BackupStatus.CHECK);

    /** The runs for several repositories take turns to start jobs, so that no two split the volumes of one moment. */
    private static final ReentrantLock STARTING = new ReentrantLock();

    private final BackupCluster cluster;
    private final BackupRunner runner;
    private final AppUploads uploads;
    private final Duration dumpPatience;
    private final int cancellations;
    private @Nullable InstantSource automatic;
    private final List<Result> results = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();
    private final List<String> waiting = new ArrayList<>();

    /** The IDs of the unfinished jobs, by volume name. */
    private final Map<String, String> started = new LinkedHashMap<>();

    private List<NodeApp> apps = List.of();

    public BackupRun(BackupCluster cluster, ResticDirectories directories) {
        this(cluster, directories, DUMP_PATIENCE);
    }

    BackupRun(BackupCluster cluster, ResticDirectories directories, Duration dumpPatience) {
        this.cluster = cluster;
        this.runner = new BackupRunner(cluster, directories);
        this.uploads = new AppUploads(cluster, directories, results, warnings);
        this.dumpPatience = dumpPatience;
        this.cancellations = cancellations(cluster.read());
    }

    /** Makes this run give way to the owner's work. */
    BackupRun asAutomatic(InstantSource clock) {
        automatic = clock;
        return this;
    }

    /** Adds the data of apps on their nodes, which follows the volumes. */
    public BackupRun withApps(List<NodeApp> selected) {
        apps = selected;
        return this;
    }

    private static int cancellations(ClusterState state) {
        return Lookups.requireCluster(state).getBackups().getCancellations();
    }

    private boolean isCancelled(ClusterState state) {
        return cancellations(state) != cancellations;
    }

    /** Whether volumes are still waiting or running and the run was not cancelled, as after reaching the time limit. */
    boolean isUnfinished() {
        return !(waiting.isEmpty() && started.isEmpty()) && !isCancelled(cluster.localState());
    }

    /** Returns the warnings about the content of the backups that have succeeded. */
    public List<String> warnings() {
        return List.copyOf(warnings);
    }

    /** Runs the steps until all have finished, or until "skep backup cancel". */
    public List<Result> run(List<String> volumes, List<String> kinds) throws InterruptedException {
        return run(volumes, kinds, Duration.ofNanos(Long.MAX_VALUE));
    }

    /** Runs the steps, but stops waiting for slow volumes after a time limit. Their backups continue on their nodes. */
    List<Result> run(List<String> volumes, List<String> kinds, Duration limit) throws InterruptedException {
        Rehearsal.refuse(cluster.localState(), "write to or lock the backup repository");
        CompletableFuture<Boolean> interrupted = new CompletableFuture<>();
        Thread worker = Thread.currentThread();
        Thread watcher = Thread.ofVirtual().name("backup-cancel").start(() -> watch(worker, interrupted));
        try {
            if (isWithinReach(volumes, kinds)) {
                waiting.addAll(volumes);
                runSteps(kinds, limit);
            }
        } catch (InterruptedException | RuntimeException e) {
            if (!isCancelled(cluster.localState())) {
                throw e;
            }
            results.add(new Result("run", "", "it was cancelled"));
        } finally {
            watcher.interrupt();
            if (interrupted.join()) {
                var _ = Thread.interrupted();
            }
            uploads.cancel();
        }
        return List.copyOf(results);
    }

    /** A node that waits for a lost repository would hold its data against the backups to the others. */
    private boolean isWithinReach(List<String> volumes, List<String> kinds) throws InterruptedException {
        Optional<String> failure =
                BackupRepositories.areSeveral(cluster.localState()) ? runner.tryOpen() : Optional.empty();
        if (failure.isEmpty()) {
            failure = runner.findSuccessor();
        }
        failure.ifPresent(error -> {
            String step = kinds.equals(List.of(BackupStatus.CHECK)) ? BackupStatus.CHECK : ResticSnapshot.STATE;
            var _ = cluster.execute(UpdateBackups.newBuilder()
                    .setStepResult(
                            UpdateBackups.StepResult.newBuilder().setStep(step).setError(error)));
            results.add(BackupRunner.logged(new Result(step, "", error)));
            if (automatic != null) {
                volumes.forEach(name -> {
                    var _ = cluster.execute(UpdateBackups.newBuilder().setDefer(name));
                });
            }
        });
        return failure.isEmpty();
    }

    /** Interrupts the worker thread when the run is cancelled, which stops restic. */
    private void watch(Thread worker, CompletableFuture<Boolean> interrupted) {
        try {
            while (!isCancelled(cluster.awaitLocalState(this::isCancelled, READ_PERIOD))) {
                requireNotInterrupted();
            }
            worker.interrupt();
            interrupted.complete(true);
        } catch (InterruptedException | CommandException _) {
            // The run has finished, or will stop because this manager is stopping.
        } finally {
            interrupted.complete(false);
        }
    }

    private static void requireNotInterrupted() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    private void runSteps(List<String> kinds, Duration limit) throws InterruptedException {
        long start = System.nanoTime();
        uploads.add(apps);
        startVolumes();
        uploads.saveSmall(dumpPatience.multipliedBy(PROJECT_PATIENCE_FACTOR));
        // These steps share one cluster state, so the saved state matches the saved images and files.
        runHere(kinds.stream().filter(kind -> !LAST.contains(kind)).toList());
        int beforeLateVolumes = results.size();
        while (isUnfinished() && System.nanoTime() - start < limit.toNanos()) {
            if (automatic == null
                    && started.isEmpty()
                    && waiting.size() == 1
                    && !sharesDump(cluster.localState(), waiting.getFirst())
                    && !awaitsOtherRepository(cluster.localState(), waiting.getFirst())) {
                // Queuing blocks this thread, so only the last volume does it.
                List<String> last = List.of(waiting.removeFirst());
                start(last, true);
                awaitGroup(last);
                continue;
            }
            Map<String, String> jobs = Map.copyOf(started);
            List<String> deferred = List.copyOf(waiting);
            await(
                    state -> jobs.entrySet().stream()
                                    .anyMatch(job -> BackupRunner.hasEnded(state, job.getKey(), job.getValue()))
                            || deferred.stream().anyMatch(name -> !mustWait(state, name)),
                    limit.minusNanos(System.nanoTime() - start));
            startVolumes();
        }
        boolean hasLateVolumes = results.stream()
                .skip(beforeLateVolumes)
                .anyMatch(result -> result.error().isEmpty());
        if (uploads.saveRest() || hasLateVolumes) {
            // A recovery finds the apps through the state, and a restore takes the volumes from before it.
            runHere(kinds.stream().filter(ResticSnapshot.STATE::equals).toList());
        }
        runHere(kinds.stream().filter(LAST::contains).toList());
    }

    private void runHere(List<String> kinds) throws InterruptedException {
        requireNotCancelled();
        ClusterState state = cluster.read();
        for (String kind : kinds) {
            requireNotCancelled();
            results.add(runner.runHere(kind, state));
        }
    }

    private void requireNotCancelled() throws InterruptedException {
        if (isCancelled(cluster.localState())) {
            throw new InterruptedException();
        }
    }

    private void startVolumes() throws InterruptedException {
        for (String name : List.copyOf(waiting)) {
            requireNotCancelled();
            if (!waiting.contains(name)) {
                continue;
            }
            if (automatic != null && isBusy(cluster.localState(), name, automatic)) {
                waiting.remove(name);
                var _ = cluster.execute(UpdateBackups.newBuilder().setDefer(name));
            } else {
                List<String> group = startWithCompanions(name);
                if (!group.isEmpty()) {
                    awaitGroup(group);
                }
            }
        }
    }

    /** Returns the volumes whose backups it has started, which are none if they have to wait. */
    private List<String> startWithCompanions(String name) throws InterruptedException {
        STARTING.lockInterruptibly();
        try {
            ClusterState state = cluster.localState();
            if (mustWait(state, name)) {
                return List.of();
            }
            List<String> group = new ArrayList<>(List.of(name));
            new AppVolumes(state)
                    .companions(name).stream()
                            .filter(other -> waiting.contains(other) && !isBusy(state, other, automatic))
                            .forEach(group::add);
            waiting.removeAll(group);
            start(group, false);
            return group;
        } finally {
            STARTING.unlock();
        }
    }

    private static boolean awaitsOtherRepository(ClusterState state, String name) {
        return BackupRepositories.areSeveral(state)
                && Stream.concat(Stream.of(name), new AppVolumes(state).companions(name).stream())
                        .anyMatch(each -> BackupRecords.isBusyElsewhere(
                                state, state.volumes().get(each)));
    }

    private boolean mustWait(ClusterState state, String name) {
        return (automatic == null && isBusy(state, name, null))
                || sharesDump(state, name)
                || awaitsOtherRepository(state, name);
    }

    /** Whether an automatic backup could start now. */
    static boolean isFree(ClusterState state, String name, InstantSource clock) {
        return !isBusy(state, name, clock) && !sharesDump(state, name) && !awaitsOtherRepository(state, name);
    }

    /** After an hour, an automatic backup counts as the owner's, so that a forgotten "skep run" cannot prevent it. */
    private static boolean isBusy(ClusterState state, String name, @Nullable InstantSource automatic) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null || BackupRecords.isBackingUp(volume)) {
            return false;
        }
        BackupReview review = volume.getBackupReview();
        boolean yields = automatic != null
                && !(review.hasDueSince()
                        && Duration.between(Times.of(review.getDueSince()), automatic.instant())
                                        .abs()
                                        .compareTo(YIELD_LIMIT)
                                > 0);
        ActivityConflict conflict = new Activities(state)
                .conflict(VolumeJobs.backupRequest(state, name).asAutomatic(yields));
        return conflict != null && (automatic != null || !conflict.isRefusal());
    }

    /** A second dump would overwrite the files of one that is being written or saved. */
    private static boolean sharesDump(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        List<String> dumping = state.volumes().values().stream()
                .filter(other -> VolumeJobs.isActive(other) && !other.getName().equals(name))
                .flatMap(other -> other.getJob().getDumpsList().stream())
                .map(VolumeJob.Dump::getServiceId)
                .toList();
        return volume != null
                && !dumping.isEmpty()
                && new BackupLabels(state).dumpServices(volume).stream().anyMatch(dumping::contains);
    }

    /** Starts the backups of volumes that are paused together. */
    private void start(List<String> names, boolean queue) throws InterruptedException {
        UpdateBackups.Builder command = UpdateBackups.newBuilder();
        ClusterState before = cluster.localState();
        VolumeRecord first = before.volumes().get(names.getFirst());
        List<NodeApp> companions = first == null || queue
                ? List.of()
                : uploads.take(first.getNodeId(), new AppVolumes(before).sharingMoment(first));
        if (names.size() + companions.size() > 1) {
            command.getGroupBuilder().setId(UUID.randomUUID().toString()).setSize(names.size() + companions.size());
        }
        companions.forEach(app -> uploads.start(app, command.getGroup()));
        for (String name : names) {
            submit(command.clone().setBackUpVolume(name), queue);
        }
    }

    private void awaitGroup(List<String> names) throws InterruptedException {
        Map<String, String> jobs = new HashMap<>(started);
        jobs.keySet().retainAll(names);
        boolean dumps = names.stream()
                .map(cluster.localState().volumes()::get)
                .anyMatch(volume -> volume != null && volume.getJob().getDumpsCount() > 0);
        await(
                state -> jobs.entrySet().stream()
                        .allMatch(job -> BackupRunner.hasEnded(state, job.getKey(), job.getValue())),
                dumps ? dumpPatience : Duration.ofNanos(Long.MAX_VALUE));
    }

    private void submit(UpdateBackups.Builder command, boolean queue) throws InterruptedException {
        String name = command.getBackUpVolume();
        String id;
        try {
            id = queue
                    ? cluster.executeInTurn(VolumeJobs.backupRequest(cluster.localState(), name), () -> command)
                    : cluster.execute(command);
        } catch (CommandException e) {
            if (e.code() == Code.UNAVAILABLE) {
                throw e;
            }
            if (e.errorCode() != ErrorCode.BUSY) {
                addResult(name, "", e.text());
            } else if (automatic != null) {
                var _ = cluster.execute(UpdateBackups.newBuilder().setDefer(name));
            } else {
                // This manager had not seen the other operation yet.
                var _ = cluster.read();
                waiting.add(name);
            }
            return;
        }
        started.put(name, id);
    }

    /** Waits for a condition, and then collects the results of the jobs that have ended. */
    private void await(Predicate<ClusterState> condition, Duration limit) throws InterruptedException {
        ClusterState state = runner.await(condition, limit);
        new LinkedHashMap<>(started).forEach((name, id) -> {
            if (BackupRunner.hasEnded(state, name, id)) {
                // A restore that was waiting may have replaced the job already.
                VolumeRecord volume = state.volumes().get(name);
                String error = volume == null
                        ? "volume " + name + " was removed"
                        : volume.getJob().getId().equals(id) ? volume.getJob().getError() : volume.getBackupError();
                if (volume != null && error.isEmpty()) {
                    addResult(name, volume.getLastBackup().getSnapshot(), "");
                    warnings.addAll(BackupWarnings.ofLatest(volume));
                } else {
                    addResult(name, "", error);
                }
                started.remove(name);
            }
        });
    }

    private void addResult(String volume, String snapshot, String error) {
        results.add(BackupRunner.logged(new Result(BackupStatus.VOLUME + " " + volume, snapshot, error)));
    }
}
