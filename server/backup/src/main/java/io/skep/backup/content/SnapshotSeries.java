package io.skep.backup.content;

import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.Times;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.wire.BackupReview;
import io.skep.wire.RejectedData;
import io.skep.wire.VolumeRecord;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The snapshots that one cluster has of one volume, with what its owner has accepted or rolled back.
 *
 * @param snapshots oldest first
 * @param uid that of the volume's record; empty if it has none
 */
public record SnapshotSeries(List<ResticSnapshot> snapshots, String uid, BackupReview review) {

    /** Returns the series of one snapshot among others. */
    public static SnapshotSeries of(ClusterState state, List<ResticSnapshot> all, ResticSnapshot member) {
        String prefix = ResticSnapshot.volumeTag("");
        VolumeRecord volume = member.tag().startsWith(prefix)
                ? state.volumes().get(member.tag().substring(prefix.length()))
                : null;
        BackupReview ofProject = ProjectBackups.all(state).stream()
                .flatMap(ProjectBackups::data)
                .filter(data -> member.tag().equals(ResticSnapshot.volumeTag(data.series())))
                .map(data -> data.saved().getReview())
                .findFirst()
                .orElse(BackupReview.getDefaultInstance());
        return new SnapshotSeries(
                select(all, member.clusterId(), member.tag()),
                volume == null ? "" : volume.getUid(),
                volume == null ? ofProject : volume.getBackupReview());
    }

    public static List<ResticSnapshot> select(List<ResticSnapshot> all, String clusterId, String tag) {
        return all.stream()
                .filter(each -> each.clusterId().equals(clusterId) && each.tag().equals(tag))
                .toList();
    }

    public boolean isSuspect(ResticSnapshot snapshot) {
        return snapshot.facts().isSuspect() && !snapshot.hasId(review.getAcceptedSnapshot());
    }

    /** Whether a snapshot is neither suspect nor rejected. */
    public boolean isSound(ResticSnapshot snapshot) {
        return !isSuspect(snapshot) && rejection(snapshot).isEmpty();
    }

    /** Says why the newest snapshot is not the one to restore, if it is unsound. */
    public Optional<String> passedOver(ResticSnapshot chosen) {
        return snapshots.reversed().stream()
                .limit(1)
                .filter(newest -> !newest.equals(chosen) && !isSound(newest))
                .findFirst()
                .map(newest -> passedOver(
                        newest, isSuspect(newest) ? newest.facts().suspicion() : "has data that was rolled back"));
    }

    /** Returns the warning about a newer backup, with a reason that completes "which". */
    public static String passedOver(ResticSnapshot newer, String reason) {
        return "this is not the newest backup: it passes over that of "
                + newer.time().truncatedTo(ChronoUnit.SECONDS) + ", which " + reason;
    }

    /** Returns the rollback that has replaced the data of a snapshot. */
    Optional<RejectedData> rejection(ResticSnapshot snapshot) {
        if (review.getRejectedCount() == 0 || !snapshot.generation().matches(Pattern.quote(uid) + "/[0-9]{1,18}")) {
            return Optional.empty();
        }
        long generation = Long.parseLong(snapshot.generation().substring(uid.length() + 1));
        long deployment = snapshot.facts().origin().getDeployment();
        return review.getRejectedList().stream()
                .filter(rejected -> generation < rejected.getNextGeneration()
                        && (deployment == 0 || deployment >= rejected.getDeployment())
                        // The numbers may have restarted with a removal of the stack.
                        && snapshot.time().isAfter(Times.of(rejected.getFrom())))
                .findFirst();
    }

    /** A snapshot from before Skep 0.5 was not judged, so it ends no suspicion. */
    private Optional<ResticSnapshot> lastJudged() {
        return snapshots.reversed().stream()
                .filter(each -> each.facts().size() != null)
                .findFirst();
    }

    public boolean endsSuspect() {
        return lastJudged().filter(this::isSuspect).isPresent();
    }

    /** Returns the short IDs of the last sound snapshots before losses that the owner has not accepted. */
    public List<String> kept() {
        return lastJudged()
                .filter(last -> !last.hasId(review.getAcceptedSnapshot()))
                .map(last -> last.facts().kept())
                .orElse(List.of());
    }

    /** Returns what a listing says about a snapshot. */
    public List<String> notes(ResticSnapshot snapshot) {
        List<String> notes = new ArrayList<>();
        if (isSuspect(snapshot)) {
            notes.add("suspect: it " + snapshot.facts().suspicion());
        } else if (snapshot.facts().hasNoFiles()) {
            notes.add("no files");
        }
        rejection(snapshot)
                .ifPresent(
                        rejected -> notes.add("rejected: deployment " + rejected.getDeployment() + " was rolled back"));
        if (snapshot.facts().oldDump()) {
            notes.add("older dump");
        }
        if (kept().contains(snapshot.shortId())) {
            notes.add("kept: the last sound one before a loss");
        }
        return notes;
    }

    public boolean isRejected(ResticSnapshot snapshot) {
        return rejection(snapshot).isPresent();
    }
}
