package io.skep.backup.run;

import com.google.protobuf.Timestamp;
import io.skep.backup.app.AppCoverage;
import io.skep.backup.app.NodeApp;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.NodeCondition;
import io.skep.common.Times;
import io.skep.common.text.ShellWords;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.model.DumpFailure;
import io.skep.store.ClusterState;
import io.skep.store.view.StackFileTree;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import io.skep.wire.ProjectBackup;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What a cluster backs up to its repository, when, and with which results. A pure function of the state and time. */
public final class BackupStatus {
    public static final String CHECK = "check";

    static final String VOLUME = "volume";
    static final String PROJECT = "project";
    static final String RETENTION = "retention";

    private static final int HOUR_SECONDS = 3600;
    private static final Duration OVERDUE_MARGIN_MIN = Duration.ofMinutes(10);
    private static final int DRILL_INTERVAL_SECONDS_DEFAULT = 30 * 86_400;
    private static final int CHECK_INTERVAL_SECONDS_DEFAULT = 7 * 86_400;

    private final ClusterState state;
    private final ClusterBackups backups;
    private final Instant now;

    /**
     * One step of a run.
     *
     * @param kind "volume", "project", "registry", "files", "state", "retention" or "check"
     * @param volume the volume's name; empty for the other kinds
     * @param app null for the other kinds
     * @param error why the last attempt failed; empty if it did not
     */
    public record Step(
            String kind,
            String volume,
            @Nullable NodeApp app,
            @Nullable Instant lastSuccess,
            String error,
            boolean overdue,
            boolean running) {
        public String name() {
            return app == null ? (kind + " " + volume).strip() : app.title();
        }

        public boolean failed() {
            return !error.isEmpty();
        }

        public Step withError(String other) {
            return new Step(kind, volume, app, lastSuccess, other, overdue, running);
        }
    }

    public BackupStatus(ClusterState state, Instant now) {
        Cluster cluster = state.cluster();
        this.state = state;
        this.backups = cluster == null ? ClusterBackups.getDefaultInstance() : cluster.getBackups();
        this.now = now;
    }

    /** Returns when the next scheduled run is due, which may have passed; null without a schedule. */
    public @Nullable Instant nextRun() {
        BackupSettings settings = backups.getSettings();
        long interval = settings.getIntervalSeconds();
        if (interval == 0) {
            return null;
        }
        long since = pastSeconds(backups.getSince());
        ZonedDateTime last = Instant.ofEpochSecond(Math.max(since, pastSeconds(backups.getLastRun())))
                .atZone(zone(settings));
        // A shorter interval keeps its length when the clocks change, and a longer one its time of day.
        ZoneId zone = interval > HOUR_SECONDS ? last.getZone() : last.getOffset();
        long after = last.toLocalDateTime().toEpochSecond(ZoneOffset.UTC) - settings.getOffsetSeconds();
        return LongStream.iterate(Math.floorDiv(after, interval) + 1, slot -> slot + 1)
                .mapToObj(slot -> LocalDateTime.ofEpochSecond(
                                slot * interval + settings.getOffsetSeconds(), 0, ZoneOffset.UTC)
                        .atZone(zone)
                        .toInstant())
                .filter(last.toInstant()::isBefore)
                .findFirst()
                .orElseThrow();
    }

    public static ZoneId zone(BackupSettings settings) {
        return ZoneId.of(settings.getTimeZone().isEmpty() ? "UTC" : settings.getTimeZone());
    }

    /** Returns whether each repository has a backup, and none has failed or is overdue since. */
    public static boolean areCurrent(ClusterState state, Instant now) {
        List<String> names = BackupRepositories.names(state);
        return !names.isEmpty()
                && names.stream()
                        .flatMap(name -> new BackupStatus(BackupRepositories.view(state, name), now).steps().stream())
                        .noneMatch(step -> step.failed()
                                || step.overdue()
                                || (step.kind().equals(ResticSnapshot.STATE) && step.lastSuccess() == null))
                && AppCoverage.unsaved(state).isEmpty();
    }

    /** A time from a clock that was far ahead must neither postpone backups nor hide that they are overdue. */
    private long pastSeconds(Timestamp time) {
        return Times.of(time).isAfter(now.plus(margin())) ? 0 : time.getSeconds();
    }

    private Duration margin() {
        Duration half = Duration.ofSeconds(backups.getSettings().getIntervalSeconds() / 2);
        return half.compareTo(OVERDUE_MARGIN_MIN) > 0 ? half : OVERDUE_MARGIN_MIN;
    }

    /** Returns the steps of a complete run, in order; none without a repository. Reads all services. */
    public List<Step> steps() {
        if (!backups.hasSettings()) {
            return List.of();
        }
        List<Step> steps = new ArrayList<>();
        state.volumes().values().stream()
                .filter(new BackupLabels(state)::isScheduled)
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .forEach(volume -> steps.add(step(volume)));
        NodeApp.known(state).stream().filter(app -> app.isCovered(state)).forEach(app -> steps.add(step(app)));
        if (state.registryImages().size() > 0) {
            steps.add(step(ResticSnapshot.REGISTRY));
        }
        if (!StackFileTree.ofSpecs(state).isEmpty()) {
            steps.add(step(ResticSnapshot.FILES));
        }
        steps.add(step(ResticSnapshot.STATE));
        steps.add(step(RETENTION));
        if (checkIntervalSeconds(backups.getSettings()) > 0 || backups.containsSteps(CHECK)) {
            steps.add(step(CHECK));
        }
        return steps;
    }

    /** Returns the names of the volumes among some steps. */
    public static List<String> volumes(List<Step> steps) {
        return steps.stream().map(Step::volume).filter(name -> !name.isEmpty()).toList();
    }

    public static List<NodeApp> apps(List<Step> steps) {
        return steps.stream().flatMap(step -> Stream.ofNullable(step.app())).toList();
    }

    /** Returns the kinds of the steps that a manager runs itself. */
    public static List<String> kinds(List<Step> steps) {
        return steps.stream()
                .map(Step::kind)
                .filter(kind -> !kind.equals(VOLUME) && !kind.equals(PROJECT))
                .toList();
    }

    public static int drillIntervalSeconds(BackupSettings settings) {
        return settings.hasDrillIntervalSeconds() ? settings.getDrillIntervalSeconds() : DRILL_INTERVAL_SECONDS_DEFAULT;
    }

    public static int checkIntervalSeconds(BackupSettings settings) {
        return settings.hasCheckIntervalSeconds() ? settings.getCheckIntervalSeconds() : CHECK_INTERVAL_SECONDS_DEFAULT;
    }

    /**
     * Returns the steps of a scheduled run or, between runs, the failed steps to retry. A failed repository check waits
     * for the next scheduled run, because it reads too much data.
     */
    List<Step> dueSteps(boolean complete) {
        return steps().stream()
                .filter(step -> step.kind().equals(CHECK) ? complete && isDue(step) : complete || step.failed())
                .toList();
    }

    private boolean isDue(Step check) {
        long interval = checkIntervalSeconds(backups.getSettings());
        Instant success = check.lastSuccess();
        // Round to the nearest run, because a check's success is recorded some time after its run started.
        long slack = backups.getSettings().getIntervalSeconds() / 2;
        return interval > 0
                && (check.failed()
                        || success == null
                        || pastSeconds(Times.of(success)) + interval - slack <= now.getEpochSecond());
    }

    private Step step(VolumeRecord volume) {
        Instant success =
                volume.hasLastBackup() ? Times.of(volume.getLastBackup().getAt()) : null;
        return new Step(
                VOLUME,
                volume.getName(),
                null,
                success,
                volume.getBackupError(),
                isOverdue(success != null ? success : Times.of(volume.getMeta().getCreatedAt()), 0),
                VolumeJobs.isActive(volume) && !BackupRecords.isBusyElsewhere(state, volume));
    }

    private Step step(NodeApp app) {
        ProjectBackup record = app.record(state).orElse(ProjectBackup.getDefaultInstance());
        BackupOutcome outcome = record.getOutcome();
        Instant success = outcome.hasSucceededAt() ? Times.of(outcome.getSucceededAt()) : null;
        // One that is new has missed nothing.
        Instant last = record.hasStartedAt() || !outcome.getError().isEmpty()
                ? Times.of(outcome.getSucceededAt())
                : Times.of(backups.getLastRun());
        return new Step(
                PROJECT,
                "",
                app,
                success,
                outcome.getError(),
                isOverdue(last, 0) && (success == null || isOverdue(success, 0)),
                record.hasStartedAt());
    }

    private Step step(String kind) {
        BackupOutcome outcome = backups.getStepsOrDefault(kind, BackupOutcome.getDefaultInstance());
        Instant success = outcome.hasSucceededAt() ? Times.of(outcome.getSucceededAt()) : null;
        // A step that is new, because of the first image or file tree or an upgrade that added checks, is not overdue.
        Instant last = success != null
                ? success
                : kind.equals(ResticSnapshot.STATE) ? Instant.EPOCH : Times.of(backups.getLastRun());
        long checkInterval = checkIntervalSeconds(backups.getSettings());
        boolean overdue = switch (kind) {
            case RETENTION -> false;
            case CHECK -> checkInterval > 0 && isOverdue(last, checkInterval);
            default -> isOverdue(last, 0);
        };
        return new Step(kind, "", null, success, outcome.getError(), overdue, false);
    }

    private boolean isOverdue(Instant last, long extraSeconds) {
        long interval = backups.getSettings().getIntervalSeconds();
        long start = Math.max(pastSeconds(Times.of(last)), pastSeconds(backups.getSince()));
        return interval > 0
                && now.isAfter(
                        Instant.ofEpochSecond(start + interval + extraSeconds).plus(margin()));
    }

    /**
     * Returns a condition for each failed or overdue step. Dump output is omitted, because every user who can see the
     * volume can read the condition.
     */
    public List<NodeCondition> conditions() {
        return steps().stream()
                .filter(step -> step.failed() || step.overdue())
                .map(step -> condition(step.withError(DumpFailure.withoutOutput(step.error()))))
                .toList();
    }

    /** Describes a step that failed or is overdue. */
    public NodeCondition condition(Step step) {
        String option = BackupRepositories.areSeveral(state) ? " --name " + BackupRepositories.first(state) : "";
        String what = switch (step.kind()) {
            case VOLUME, PROJECT -> "the backup of " + step.name();
            case CHECK -> "the check of the backup repository";
            case RETENTION -> "the removal of old backups";
            case ResticSnapshot.FILES -> "the backup of the stacks' shipped files";
            default -> "the backup of the cluster " + step.kind();
        };
        Instant success = step.lastSuccess();
        return new NodeCondition(
                NodeCondition.Type.BACKUP,
                RepositoryView.about(state, step.name()),
                RepositoryView.about(state, what)
                        + (step.failed() ? " failed: " + step.error() : " is overdue")
                        + (success == null
                                ? "; it has never succeeded"
                                : "; it last succeeded at " + Instant.ofEpochSecond(success.getEpochSecond())),
                "remove the cause, and run it again\n"
                        + (step.volume().isEmpty()
                                ? "skep backup " + (step.kind().equals(CHECK) ? CHECK : "run")
                                : "skep backup run " + ShellWords.quote(step.volume()))
                        + option);
    }
}
