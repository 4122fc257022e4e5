package io.skep.backup.content;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.common.text.ShellWords;
import io.skep.control.data.volume.BackupRecords;
import io.skep.wire.BackupOrigin;
import io.skep.wire.BackupVerdict;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** What the owner should know about a backup that has succeeded, or that is restored. */
public final class BackupWarnings {
    private static final String OLD_DUMP =
            " was made while its service was stopped, so the dump command did not run, and any dump in it is older than the other files; do not load that dump over them";

    private BackupWarnings() {}

    /** Returns the warnings about the latest backup of a volume. */
    public static List<String> ofLatest(VolumeRecord volume) {
        return ofLatest(volume.getName(), volume);
    }

    /** The same for data that its owner knows by another name: that of its volume, or its host path. */
    public static List<String> ofLatest(String source, VolumeRecord volume) {
        BackupVerdict verdict = BackupRecords.verdict(volume);
        String subject = "the backup of " + (source.startsWith("/") ? "" : "volume ") + source;
        List<String> warnings = new ArrayList<>();
        if (!verdict.getSuspicion().isEmpty()) {
            warnings.add(suspicion(subject, verdict) + "; if that is intended, run \"" + acceptCommand(volume) + "\"");
        } else if (verdict.getNoFiles()) {
            warnings.add(subject + " has no files");
        }
        if (verdict.getOldDump()) {
            warnings.add(subject + OLD_DUMP);
        }
        return warnings;
    }

    /** Returns the finding about the latest backup of a volume. Many apps have a volume that was always empty. */
    public static Optional<Finding> finding(VolumeRecord volume) {
        BackupVerdict verdict = BackupRecords.verdict(volume);
        String name = volume.getName();
        Subject subject = new Subject("volume", name, name);
        Hint accept = new Hint("if that is intended, accept it", acceptCommand(volume));
        if (!verdict.getSuspicion().isEmpty()) {
            List<Hint> hints = new ArrayList<>(
                    List.of(new Hint("check its files", "skep volume files " + ShellWords.quote(name))));
            if (verdict.hasSoundAt()) {
                hints.add(new Hint(
                        "if data is lost, restore the last sound backup",
                        "skep volume restore " + ShellWords.quote(name) + " --at "
                                + Instant.ofEpochSecond(verdict.getSoundAt().getSeconds())));
            }
            hints.add(new Hint("once the data is back, back it up again", "skep backup run " + ShellWords.quote(name)));
            hints.add(accept);
            return Optional.of(new Finding(
                            FindingCode.BACKUP_SUSPECT,
                            Severity.WARNING,
                            subject,
                            suspicion("the backup of volume " + name, verdict),
                            List.of(),
                            hints)
                    .withKey("content"));
        }
        return verdict.getNoFiles()
                        && volume.getBackupReview().getAcceptedSnapshot().isEmpty()
                ? Optional.of(new Finding(
                                FindingCode.BACKUP_EMPTY,
                                Severity.NOTICE,
                                subject,
                                "the backup of volume " + name + " has no files",
                                List.of(),
                                List.of(new Hint("check that it is mounted where the app writes its data", ""), accept))
                        .withKey("empty"))
                : Optional.empty();
    }

    private static String acceptCommand(VolumeRecord volume) {
        return "skep backup accept " + ShellWords.quote(volume.getName());
    }

    private static String suspicion(String subject, BackupVerdict verdict) {
        return subject + " " + verdict.getSuspicion()
                + (verdict.getSoundSnapshot().isEmpty()
                        ? ""
                        : "; the last sound one, snapshot " + verdict.getSoundSnapshot() + ", is kept");
    }

    /**
     * Returns the warnings about the restore of a snapshot.
     *
     * @param today what will use the data
     */
    public static List<String> ofRestore(SnapshotSeries series, ResticSnapshot snapshot, BackupOrigin today) {
        String subject = "snapshot " + snapshot.shortId();
        String advice = series.snapshots().reversed().stream()
                .filter(series::isSound)
                .min(Comparator.comparing(each -> !(series.endsSuspect()
                        && !series.kept().isEmpty()
                        && each.hasId(series.kept().getLast()))))
                .map(sound ->
                        "; for the last sound backup, use --at " + sound.time().truncatedTo(ChronoUnit.SECONDS))
                .orElse("");
        SnapshotFacts facts = snapshot.facts();
        List<String> warnings = new ArrayList<>();
        if (series.isSuspect(snapshot)) {
            warnings.add(subject + " is suspect: it " + facts.suspicion() + advice);
        } else if (facts.hasNoFiles()) {
            warnings.add(subject + " has no files");
        }
        series.rejection(snapshot)
                .ifPresent(rejected -> warnings.add(subject + " has data that was rejected when deployment "
                        + rejected.getDeployment() + " was rolled back" + advice));
        if (facts.oldDump()) {
            warnings.add(subject + OLD_DUMP);
        }
        BackupOrigin origin = facts.origin();
        if (origin.getImagesCount() > 0
                && today.getImagesCount() > 0
                && !(covers(origin, today) && covers(today, origin))) {
            warnings.add(subject + " was written by image " + String.join(", ", origin.getImagesList())
                    + ", but the volume is now used by " + String.join(", ", today.getImagesList())
                    + "; check that this version can read the data");
        }
        if (!origin.getArchitecture().isEmpty()
                && !today.getArchitecture().isEmpty()
                && !origin.getArchitecture().equals(today.getArchitecture())) {
            warnings.add(subject + " was written on " + origin.getArchitecture() + ", but the node is "
                    + today.getArchitecture() + "; a database may need its indexes rebuilt, or its dump loaded");
        }
        return warnings;
    }

    /** Returns the warnings about the restore of a project's data. */
    public static List<String> ofRestore(String source, BackupVerdict verdict) {
        List<String> warnings = new ArrayList<>();
        if (!verdict.getSuspicion().isEmpty()) {
            warnings.add("the backup of " + source + " is suspect: it " + verdict.getSuspicion()
                    + "; see \"skep backup ls\" for earlier ones");
        }
        if (verdict.getOldDump()) {
            warnings.add("the backup of " + source + OLD_DUMP);
        }
        return warnings;
    }

    private static boolean covers(BackupOrigin one, BackupOrigin other) {
        return other.getImagesList().stream()
                .allMatch(image -> one.getImagesList().stream().anyMatch(each -> isSameImage(each, image)));
    }

    /** Compares the digests if both references have one, and otherwise the names. */
    private static boolean isSameImage(String one, String other) {
        int part = one.contains("@") && other.contains("@") ? 1 : 0;
        return one.split("@", 2)[part].equals(other.split("@", 2)[part]);
    }
}
