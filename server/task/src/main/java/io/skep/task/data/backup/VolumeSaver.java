package io.skep.task.data.backup;

import io.skep.agent.exec.TaskFailure;
import io.skep.backup.content.BackupJudge;
import io.skep.backup.content.ContentCounter;
import io.skep.backup.content.DumpRun;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.control.model.DumpFailure;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.Execs;
import io.skep.engine.copy.IdleTree;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.volume.Volumes;
import io.skep.linux.DiskSync;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.worker.BackupPauses;
import io.skep.task.data.worker.DataWriters;
import io.skep.wire.BackupVerdict;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeJobOrder;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up a volume or a bind source of this node. A first pass uploads the data while its writers run, so that the
 * final pass, for which they are paused or stopped, reads only the files that have changed since. That pass still
 * visits every file, so it is omitted if there are many and none has changed.
 *
 * <p>The backups of a group all pause their writers before any makes its final pass, so their snapshots are of one
 * moment.
 */
final class VolumeSaver implements VolumeJobWorker.Job {
    private static final String SERVICE_LABEL = "com.docker.swarm.service.id";
    private static final Duration TIMESTAMP_MARGIN = Duration.ofSeconds(2);
    private static final Duration STALL_LIMIT = Duration.ofSeconds(40);
    private static final int FINAL_PASSES_MAX = 3;
    private static final Logger LOG = LoggerFactory.getLogger(VolumeSaver.class);

    /** With fewer files, the final pass is as quick as tagging the first, which locks the repository. */
    private static final int MANY_FILES = 10_000;

    /** A volume with more files would prolong its group's pause by more than about six seconds. */
    private static final int GROUP_FILES_MAX = 100_000;

    /** How long paused containers wait for the final passes of other volumes. */
    private static final Duration GROUP_WAIT_MAX = Duration.ofSeconds(30);

    private final DataWriters writers;
    private final Supplier<Volumes> volumes;
    private final Supplier<Execs> execs;
    private final Source source;
    private final String series;
    private final BackupPauses pauses;
    private final BackupTurns turns;
    private @Nullable BackupVerdict verdict;
    private String moment = "";

    /** Finds the directory or file to back up. */
    interface Source {
        Path tree() throws IOException, TaskFailure, InterruptedException;
    }

    /** @param series the name of the data in the repository */
    VolumeSaver(
            Supplier<Containers> containers,
            Supplier<Volumes> volumes,
            Supplier<Execs> execs,
            Source source,
            String series,
            BackupPauses pauses,
            BackupTurns turns) {
        this.turns = turns;
        this.source = source;
        this.series = series;
        this.writers = new DataWriters(containers);
        this.volumes = volumes;
        this.execs = execs;
        this.pauses = pauses;
    }

    @Override
    public String run(VolumeOperation operation, Restic restic, VolumeJobWorker.TaskStopper tasks)
            throws IOException, TaskFailure, InterruptedException {
        VolumeClaim claim = operation.getVolumes(0);
        // Before a dump, which may take long.
        var _ = source.tree();
        List<DumpCommand.Done> done = new ArrayList<>();
        for (VolumeJob.Dump dump : operation.getJob().getJob().getDumpsList()) {
            for (Container container : writers.running(claim)) {
                if (dump.getServiceId().equals(container.record().getConfig().getLabelsOrDefault(SERVICE_LABEL, ""))) {
                    done.add(DumpCommand.run(execs.get(), container, dump.getCommand()));
                    break;
                }
            }
        }
        return save(operation, restic, done, tasks::stop);
    }

    /** @param done those of the job's dump commands that have run; the others had no container */
    String save(VolumeOperation operation, Restic restic, List<DumpCommand.Done> done, EngineVolumeJobs.WriterStop stop)
            throws IOException, TaskFailure, InterruptedException {
        VolumeJobOrder order = operation.getJob();
        VolumeClaim claim = operation.getVolumes(0);
        Path data = source.tree();
        for (DumpCommand.Done dump : done) {
            // A script hides the exit codes of its own pipelines.
            if (!dump.errors().isEmpty() && ContentCounter.wroteEmptyDump(data, dump.run())) {
                throw new IOException(
                        "the dump is empty, although " + DumpFailure.exited(dump.container(), 0, dump.errors()));
            }
        }
        DumpRun dumps = done.isEmpty()
                ? null
                : new DumpRun(
                        done.stream().map(dump -> dump.run().commands()).collect(Collectors.joining("\n")),
                        done.getFirst().run().start(),
                        done.getLast().run().end());

        // One turn for all passes, so that paused or stopped tasks never wait for one.
        try (BackupTurns.Turn turn = turns.take(order.getJob().getGroup())) {
            // The disk may have gone during the dump or the wait.
            HostPathCheck.require(claim);
            List<ResticSnapshot> existing = restic.snapshots();
            String tag = ResticSnapshot.volumeTag(series);
            long generation = order.getDataGeneration() > 0 ? order.getDataGeneration() : claim.getGeneration();
            String tags =
                    Restic.asLatest(tag + "," + ResticSnapshot.generationTag(claim.getUid(), generation), existing);
            SnapshotSeries earlier = new SnapshotSeries(
                    SnapshotSeries.select(existing, order.getClusterId(), tag),
                    claim.getUid(),
                    order.getJob().getReview());
            BackupJudge judge = new BackupJudge(
                    restic,
                    earlier,
                    order.getJob().getOrigin(),
                    dumps,
                    done.size() < order.getJob().getDumpsCount());
            Judged saved = upload(order, claim, data, restic, stop, turn, judge, tags);
            // Stopped tasks change nothing, and must not wait for another count.
            if (order.getJob().getMode() != VolumeJob.Mode.STOP) {
                saved = confirm(saved, data, restic, judge, tags);
            }
            verdict = judge.verdict(saved.facts()).toBuilder().setMoment(moment).build();
            return saved.snapshot();
        }
    }

    @Override
    public @Nullable BackupVerdict verdict() {
        return verdict;
    }

    private record Judged(String snapshot, SnapshotFacts facts) {}

    /** Corrects the tags, which restic needs in advance, if data has vanished or returned during the upload. */
    private static Judged confirm(Judged saved, Path data, Restic restic, BackupJudge judge, String tags)
            throws IOException, InterruptedException {
        restic.setStallLimit(null);
        if (judge.judge(data).isSuspect() == saved.facts().isSuspect()) {
            return saved;
        }
        SnapshotFacts facts = judge.judge(restic, saved.snapshot());
        if (facts.isSuspect() == saved.facts().isSuspect()) {
            return saved;
        }
        Optional<String> tagged = restic.retag(saved.snapshot(), tags + "," + facts.tags());
        if (tagged.isEmpty()) {
            restic.forget(List.of(saved.snapshot()));
            throw new IOException("most of the data changed during the backup, and the repository was locked");
        }
        return new Judged(tagged.get(), facts);
    }

    private Judged upload(
            VolumeJobOrder order,
            VolumeClaim claim,
            Path data,
            Restic restic,
            EngineVolumeJobs.WriterStop stop,
            BackupTurns.Turn turn,
            BackupJudge judge,
            String identity)
            throws IOException, InterruptedException {
        VolumeJob.Mode mode = order.getJob().getMode();
        List<Path> omitted = claim.getHostPath().isEmpty() ? List.of() : OwnDirectories.below(data);
        if (mode == VolumeJob.Mode.LIVE) {
            SnapshotFacts facts = judge.judge(data);
            return new Judged(
                    restic.backUp(
                                    data,
                                    order.getClusterId(),
                                    identity + "," + facts.tags(),
                                    Restic.TRANSFER_TIMEOUT,
                                    Restic.excluding(omitted))
                            .snapshot(),
                    facts);
        }
        Instant start = Instant.now();
        sync(data);
        try (IdleTree idle = observe(data, start)) {
            Restic.Saved first = restic.backUp(
                    data,
                    order.getClusterId(),
                    ResticSnapshot.PARTIAL,
                    Restic.TRANSFER_TIMEOUT,
                    Restic.excluding(omitted));
            SnapshotFacts facts = judge.judge(data);
            String tags = identity + "," + facts.tags();
            restic.setStallLimit(STALL_LIMIT);
            if (!turn.moment().isEmpty()) {
                turn.meet(BackupTurns.Stage.UPLOADED, false);
            }
            if (mode == VolumeJob.Mode.STOP) {
                stop.run();
            }
            Pass pass = left -> {
                markChangedFiles(data, start.minus(TIMESTAMP_MARGIN));
                return restic.backUp(
                        data,
                        order.getClusterId(),
                        tags,
                        left.get(),
                        Restic.excluding(omitted, "--parent", first.snapshot()));
            };
            if (!turn.moment().isEmpty()) {
                Optional<String> together = finishWithGroup(order, claim, restic, turn, facts, pass);
                if (together.isPresent()) {
                    moment = turn.moment();
                    return new Judged(together.get(), facts);
                }
            }
            if (first.complete() && idle != null && idle.files() >= MANY_FILES && idle.isUnchanged()) {
                Optional<String> tagged = restic.retag(first.snapshot(), tags);
                if (tagged.isPresent()) {
                    // It has not changed since before its group's pause.
                    moment = turn.moment();
                    return new Judged(tagged.get(), facts);
                }
            }
            return new Judged(finish(order, claim, restic, pass), facts);
        }
    }

    /** Returns nothing if the volume has to finish alone, which it then may. */
    private Optional<String> finishWithGroup(
            VolumeJobOrder order,
            VolumeClaim claim,
            Restic restic,
            BackupTurns.Turn turn,
            SnapshotFacts facts,
            Pass pass)
            throws IOException, InterruptedException {
        SnapshotFacts.Size size = facts.size();
        if (size != null && size.files() > GROUP_FILES_MAX) {
            turn.meet(BackupTurns.Stage.PAUSED, false);
            turn.resume();
            return Optional.empty();
        }
        Duration limit = Duration.ofSeconds(order.getDowntimeLimitSeconds());
        Duration patience = Collections.min(List.of(GROUP_WAIT_MAX, limit.dividedBy(4)));
        Restic.Saved saved = finalPass(claim, limit, left -> {
            turn.meet(BackupTurns.Stage.PAUSED, true);
            return turn.resumeWithin(patience) ? pass.run(left) : new Restic.Saved("", false);
        });
        // Whatever is left to do comes after the passes for which containers are paused.
        turn.meet(BackupTurns.Stage.PAUSED, false);
        turn.resume();
        if (!saved.complete() && !saved.snapshot().isEmpty()) {
            restic.forget(List.of(saved.snapshot()));
        }
        return saved.complete() ? Optional.of(saved.snapshot()) : Optional.empty();
    }

    private @Nullable IdleTree observe(Path data, Instant synced) {
        try {
            return IdleTree.observe(data, volumes.get().staging().scratch(), synced);
        } catch (IOException e) {
            // A full disk, a mount point or a long path is no obstacle to restic.
            LOG.info("backup: cannot tell whether {} is idle: {}", data, e.getMessage());
            return null;
        }
    }

    private String finish(VolumeJobOrder order, VolumeClaim claim, Restic restic, Pass pass)
            throws IOException, InterruptedException {
        Duration limit = Duration.ofSeconds(order.getDowntimeLimitSeconds());
        // A task that is about to start, as after a restore or an update, cannot be paused yet.
        for (int attempt = 0; attempt < FINAL_PASSES_MAX; attempt++) {
            Restic.Saved saved = finalPass(claim, limit, pass);
            if (saved.complete()) {
                return saved.snapshot();
            }
            restic.forget(List.of(saved.snapshot()));
        }
        throw new IOException("the volume was in use during the final pass, because a container was started or"
                + " unpaused in each of " + FINAL_PASSES_MAX + " attempts; see \"skep why\" for a task that keeps"
                + " restarting");
    }

    /** The source of a bind may be a file. */
    private static void sync(Path data) throws IOException {
        DiskSync.fileSystem(Files.isDirectory(data) ? data : Objects.requireNonNull(data.getParent()));
    }

    private interface Pass {
        Restic.Saved run(Supplier<Duration> timeLeft) throws IOException, InterruptedException;
    }

    /** Runs a pass while the writers are paused. The result is complete only if nothing wrote to the volume. */
    private Restic.Saved finalPass(VolumeClaim claim, Duration limit, Pass pass)
            throws IOException, InterruptedException {
        // In both modes, this includes standalone containers.
        try (var _ = pauses.pause(writers.running(claim))) {
            long paused = System.nanoTime();
            Supplier<Duration> left = () -> limit.minusNanos(System.nanoTime() - paused);
            Map<String, Object> before = writers.states(claim);
            try {
                Restic.Saved saved = pass.run(left);
                return new Restic.Saved(saved.snapshot(), saved.complete() && before.equals(writers.states(claim)));
            } catch (IOException e) {
                if (left.get().isPositive()) {
                    throw e;
                }
                throw new IOException(
                        "the final pass exceeded the downtime limit of " + limit.toSeconds()
                                + " s; raise it with \"skep backup configure --max-downtime\", or use a dump command",
                        e);
            }
        }
    }

    /**
     * Updates the ctime of files written since the first pass started, so that restic reads them again. A write through
     * a memory mapping updates the timestamps only if its page was clean; syncing ensures that the next such write
     * does.
     */
    private static void markChangedFiles(Path data, Instant since) throws IOException {
        sync(data);
        Files.walkFileTree(data, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                if (Thread.currentThread().isInterrupted()) {
                    return FileVisitResult.TERMINATE;
                }
                if (attributes.isRegularFile()
                        && attributes.lastModifiedTime().toInstant().isAfter(since)) {
                    try {
                        Files.getFileAttributeView(file, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                                .setTimes(attributes.lastModifiedTime(), null, null);
                    } catch (IOException e) {
                        return visitFileFailed(file, e);
                    }
                }
                return FileVisitResult.CONTINUE;
            }

            // A container that has just started may delete files. The pass is then repeated anyway.
            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
                if (e instanceof NoSuchFileException) {
                    return FileVisitResult.CONTINUE;
                }
                throw e;
            }
        });
    }
}
