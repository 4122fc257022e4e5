package io.skep.task.data.backup;

import io.skep.agent.exec.TaskFailure;
import io.skep.backup.content.BackupJudge;
import io.skep.backup.content.ContentCounter;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.copy.ObservedTree;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.copy.TreeCapture;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.storage.DataStorage;
import io.skep.task.data.worker.DataWriters;
import io.skep.wire.BackupGroup;
import io.skep.wire.BackupVerdict;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeJobOrder;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Backs up a volume or a bind source that has a record in the cluster. A first pass uploads the data while its writers
 * run. A {@link Moment} captures what has changed since, and the second pass makes the snapshot from that.
 */
final class VolumeSaver implements VolumeJobWorker.Job {
    private static final String SERVICE_LABEL = "com.docker.swarm.service.id";
    private static final Duration STALL_LIMIT = Duration.ofSeconds(40);
    /** With fewer files, a second pass is as quick as tagging the first, which locks the repository. */
    private static final int MANY_FILES = 10_000;

    private final DataWriters writers;
    private final Supplier<DataStorage> storage;
    private final Moments moments;
    private @Nullable BackupVerdict verdict;

    VolumeSaver(Supplier<Containers> containers, Supplier<DataStorage> storage, Moments moments) {
        this.writers = new DataWriters(containers);
        this.storage = storage;
        this.moments = moments;
    }

    @Override
    public String run(VolumeOperation operation, Restic restic, VolumeJobWorker.TaskStopper tasks)
            throws IOException, TaskFailure, InterruptedException {
        VolumeJobOrder order = operation.getJob();
        VolumeClaim claim = operation.getVolumes(0);
        try (Moments.Member member = moments.join(order.getJob().getGroup())) {
            Path data = storage.get().tree().toRealPath();
            List<DumpCommand.Done> dumps = dump(order.getJob(), claim, member);
            DumpCommand.requireContent(dumps, data);
            // The disk may have gone during the dump.
            HostPathCheck.require(claim);
            List<ResticSnapshot> existing = restic.snapshots();
            String tag = ResticSnapshot.volumeTag(claim.getName());
            String generation = ResticSnapshot.generationTag(
                    claim.getUid(), order.getDataGeneration() > 0 ? order.getDataGeneration() : claim.getGeneration());
            BackupJudge judge = new BackupJudge(
                    restic,
                    new SnapshotSeries(
                            SnapshotSeries.select(existing, order.getClusterId(), tag),
                            claim.getUid(),
                            order.getJob().getReview()),
                    order.getJob().getOrigin(),
                    DumpCommand.together(dumps),
                    dumps.size() < order.getJob().getDumpsCount());
            Upload upload = new Upload(
                    order,
                    PartialTree.of(data, claim.getHostPath().isEmpty() ? List.of() : OwnDirectories.below(data))
                            .without(order.getJob().getHolesList()),
                    restic,
                    judge,
                    Restic.asLatest(tag + "," + generation, existing),
                    Restic.asLatest(ResticSnapshot.PARTIAL + "," + generation, existing));
            Judged saved = order.getJob().getMode() == VolumeJob.Mode.LIVE
                    ? upload.live(member)
                    : upload.ofOneMoment(member, tasks);
            verdict = judge.verdict(saved.facts()).toBuilder()
                    .setMoment(saved.moment())
                    .build();
            return saved.snapshot();
        }
    }

    /** Returns the dump commands that have run; the others had no container. */
    private List<DumpCommand.Done> dump(VolumeJob job, VolumeClaim claim, Moments.Member member)
            throws IOException, InterruptedException {
        List<DumpCommand.Done> done = new ArrayList<>();
        for (VolumeJob.Dump dump : job.getDumpsList()) {
            for (Container container : writers.running(claim)) {
                if (dump.getServiceId().equals(container.record().getConfig().getLabelsOrDefault(SERVICE_LABEL, ""))) {
                    done.add(member.dump(container, dump.getCommand()));
                    break;
                }
            }
        }
        return done;
    }

    @Override
    public @Nullable BackupVerdict verdict() {
        return verdict;
    }

    private record Judged(String snapshot, SnapshotFacts facts, String moment) {}

    private final class Upload {
        private final VolumeJobOrder order;
        private final PartialTree tree;
        private final Path base;
        private final Restic restic;
        private final BackupJudge judge;
        private final String tags;
        private final String firstTags;

        Upload(
                VolumeJobOrder order,
                PartialTree tree,
                Restic restic,
                BackupJudge judge,
                String tags,
                String firstTags) {
            this.order = order;
            this.tree = tree;
            this.base = Objects.requireNonNull(tree.root().getParent());
            this.restic = restic;
            this.judge = judge;
            this.tags = tags;
            this.firstTags = firstTags;
        }

        private String read(Moments.Member member, String allTags) throws IOException, InterruptedException {
            return restic.whole(
                            member.upload(() -> restic.backUp(
                                    base, List.of(tree), order.getClusterId(), allTags, Restic.TRANSFER_TIMEOUT)),
                            order.getClusterId())
                    .snapshot();
        }

        /** Corrects the tags, which restic needs in advance, if data has vanished or returned during the upload. */
        Judged live(Moments.Member member) throws IOException, InterruptedException {
            SnapshotFacts before = judge.judge(tree.root());
            String snapshot = read(member, tags + "," + before.tags());
            SnapshotFacts after =
                    judge.judge(tree.root()).isSuspect() == before.isSuspect() ? before : judge.judge(restic, snapshot);
            if (after.isSuspect() == before.isSuspect()) {
                return new Judged(snapshot, before, "");
            }
            Optional<String> tagged = restic.retag(snapshot, tags + "," + after.tags());
            if (tagged.isEmpty()) {
                restic.discard(snapshot, order.getClusterId());
                throw new IOException("most of the data changed during the backup, and the repository was locked");
            }
            return new Judged(tagged.get(), after, "");
        }

        Judged ofOneMoment(Moments.Member member, VolumeJobWorker.TaskStopper tasks)
                throws IOException, InterruptedException {
            ContentCounter counter = judge.counter();
            List<TreeCapture.Source> sources = new ArrayList<>();
            for (PartialTree part : tree.splitAtMounts()) {
                sources.add(new TreeCapture.Source(new ObservedTree(part, (_, _) -> false, counter::visit), true));
            }
            String first = read(member, firstTags);
            CapturedData data = member.prepare(sources, Map.of());
            if (sources.size() > 1 || sources.getFirst().observed().size().files() < MANY_FILES) {
                data.addAll();
            }
            Duration limit = Duration.ofSeconds(order.getDowntimeLimitSeconds());
            String moment =
                    member.capture(order.getJob().getMode() == VolumeJob.Mode.STOP ? tasks::stop : () -> {}, limit);
            Optional<CapturedData.Copy> copy = data.finish();
            if (copy.isPresent()) {
                return secondPass(copy.get(), first, moment);
            }
            SnapshotFacts facts = judge.facts(counter.size());
            Optional<String> tagged = restic.retag(first, tags + "," + facts.tags());
            if (tagged.isPresent()) {
                return new Judged(tagged.get(), facts, moment);
            }
            try (Moments.Member alone = moments.join(BackupGroup.getDefaultInstance())) {
                CapturedData again = alone.prepare(sources, Map.of());
                again.addAll();
                var _ = alone.capture(() -> {}, limit);
                return secondPass(
                        again.finish().orElseThrow(),
                        first,
                        sources.getFirst().observed().isUnchanged() ? moment : "");
            }
        }

        private Judged secondPass(CapturedData.Copy copy, String first, String moment)
                throws IOException, InterruptedException {
            boolean stopped = order.getJob().getMode() == VolumeJob.Mode.STOP;
            restic.setStallLimit(stopped ? STALL_LIMIT : null);
            SnapshotFacts facts = judge.judge(copy.capture().copyOf(tree.root()));
            String snapshot = copy.upload(
                    restic,
                    base,
                    List.of(tree.root()),
                    new CapturedData.SecondPass(
                            first,
                            order.getClusterId(),
                            tags + "," + facts.tags(),
                            stopped ? Duration.ofSeconds(order.getDowntimeLimitSeconds()) : Restic.TRANSFER_TIMEOUT));
            return new Judged(snapshot, facts, moment);
        }
    }
}
