package io.skep.backup.content;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticException;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.backup.restic.SnapshotFacts.Size;
import io.skep.common.Times;
import io.skep.common.text.ByteSizes;
import io.skep.wire.BackupOrigin;
import io.skep.wire.BackupVerdict;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Compares the data of one backup with the last sound snapshot of its volume. */
public final class BackupJudge {
    private static final Logger LOG = LoggerFactory.getLogger(BackupJudge.class);
    private static final int UNMEASURED_MAX = 10;
    private static final int KEPT_MAX = 3;
    private static final int DUMPS_MAX = 8;
    private static final int LOST_FILES_MIN = 10;

    private final SnapshotSeries series;
    private final BackupOrigin origin;
    private final @Nullable DumpRun dump;
    private final boolean oldDump;
    private final @Nullable Baseline baseline;

    private record Baseline(ResticSnapshot snapshot, Size size) {}

    /**
     * Finds the last sound snapshot.
     *
     * @param dump null if no dump command ran
     * @param oldDump whether one was skipped
     */
    public BackupJudge(
            Restic restic, SnapshotSeries series, BackupOrigin origin, @Nullable DumpRun dump, boolean oldDump)
            throws IOException, InterruptedException {
        this.series = series;
        this.origin = origin;
        this.dump = dump;
        this.oldDump = oldDump;
        this.baseline = baseline(restic, series, dump);
    }

    private static @Nullable Baseline baseline(Restic restic, SnapshotSeries series, @Nullable DumpRun dump)
            throws IOException, InterruptedException {
        // The return to an earlier and smaller backup is no loss.
        List<ResticSnapshot> candidates = series.snapshots().reversed().stream()
                .filter(series::isSound)
                .sorted(Comparator.comparing(each -> !each.hasId(series.review().getRestoredSnapshot())))
                .limit(UNMEASURED_MAX)
                .toList();
        for (ResticSnapshot candidate : candidates) {
            Size tagged = candidate.facts().size();
            if (tagged != null) {
                return new Baseline(candidate, tagged);
            }
            // Nobody has judged this one, and the time of its dump is unknown.
            ContentCounter counter = new ContentCounter(
                    dump == null ? null : new DumpRun(dump.commands(), Instant.EPOCH, dump.end()), Set.of());
            try {
                restic.listFiles(candidate.id(), counter);
                if ((counter.size().files() > 0 && !ContentCounter.hasEmptyDump(counter.size()))
                        || candidate.hasId(series.review().getAcceptedSnapshot())) {
                    return new Baseline(candidate, counter.size());
                }
            } catch (ResticException e) {
                // A damaged snapshot must not prevent new ones.
                LOG.warn("backup: failed to measure snapshot {}: {}", candidate.shortId(), e.getMessage());
            }
        }
        return null;
    }

    /** Judges the files that are about to be saved. */
    public SnapshotFacts judge(Path data) throws IOException, InterruptedException {
        return facts(counter().walk(data));
    }

    /** Judges a snapshot itself, which takes longer. */
    public SnapshotFacts judge(Restic restic, String snapshot) throws IOException, InterruptedException {
        ContentCounter counter = counter();
        restic.listFiles(snapshot, counter);
        return facts(counter.size());
    }

    private Size before() {
        return baseline == null ? new Size(0, 0, Map.of()) : baseline.size();
    }

    public ContentCounter counter() {
        return new ContentCounter(dump, before().dumps().keySet());
    }

    /** Judges what a node has counted. */
    public SnapshotFacts facts(Size size) {
        String suspicion = suspicion(before(), size);
        // A volume that grows again may not have its data back, so only the owner releases these.
        List<String> kept = new ArrayList<>(series.kept());
        if (!suspicion.isEmpty()
                && baseline != null
                && !kept.contains(baseline.snapshot().shortId())) {
            kept.add(baseline.snapshot().shortId());
        }
        if (kept.size() > KEPT_MAX) {
            kept.remove(1);
        }
        Map<String, Long> dumps = new TreeMap<>();
        (size.dumps().isEmpty() ? before() : size)
                .dumps().entrySet().stream()
                        .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
                        .limit(DUMPS_MAX)
                        .forEach(each -> dumps.put(each.getKey(), each.getValue()));
        return new SnapshotFacts(new Size(size.files(), size.bytes(), dumps), suspicion, kept, oldDump, origin);
    }

    /** The text names no file, because viewers may read it. */
    private static String suspicion(Size before, Size now) {
        if (now.files() == 0 && before.files() > 0) {
            return "is empty";
        }
        if (ContentCounter.hasEmptyDump(now) && !ContentCounter.hasEmptyDump(before)) {
            return "has an empty dump";
        }
        for (Map.Entry<String, Long> each : now.dumps().entrySet()) {
            long earlier = before.dumps().getOrDefault(each.getKey(), 0L);
            if (hasShrunk(earlier, each.getValue())) {
                return "has a dump that " + shrinkage(earlier, each.getValue());
            }
        }
        if (hasShrunk(before.bytes(), now.bytes())) {
            return shrinkage(before.bytes(), now.bytes());
        }
        // Fewer files of the same size are a compaction.
        return now.files() < before.files() / 2
                        && before.files() - now.files() >= LOST_FILES_MIN
                        && now.bytes() < before.bytes() / 2
                ? "has shrunk from " + before.files() + " files to " + now.files()
                : "";
    }

    /** Small amounts of data vary more. */
    private static boolean hasShrunk(long before, long now) {
        return (now < before / 2 && before - now >= 1 << 20)
                || (now < before / 5 && before - now >= 1 << 10)
                || (now == 0 && before > 0);
    }

    private static String shrinkage(long before, long now) {
        return "has shrunk from " + ByteSizes.format(before) + " to " + ByteSizes.format(now);
    }

    /** Returns the report for the leader. */
    public BackupVerdict verdict(SnapshotFacts facts) {
        BackupVerdict.Builder verdict = BackupVerdict.newBuilder()
                .setSuspicion(facts.suspicion())
                .setNoFiles(facts.hasNoFiles())
                .setOldDump(oldDump);
        if (facts.isSuspect() && baseline != null) {
            verdict.setSoundSnapshot(baseline.snapshot().shortId())
                    .setSoundAt(Times.of(baseline.snapshot().time()));
        }
        return verdict.build();
    }
}
