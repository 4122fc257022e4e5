package io.skep.simulation.invariants;

import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.wire.ActivityLease;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Checks that operations on the same data take turns, and that none ends another. It does not read their table. */
public final class ActivityRules {
    public static final String TURNS = "one operation at a time";
    public static final String ABORTS = "no aborted operation";
    public static final String ENDS = "operations end";

    private final ViolationRecorder verdict;

    /** The IDs of the operations that the owner has cancelled, or that are meant to fail. */
    private final Set<String> excused = new HashSet<>();

    private List<Activity> running = List.of();
    private boolean calm;

    public ActivityRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    /** Says whether there has been no fault since the cluster was last idle. */
    public void setCalm(boolean next) {
        calm = next;
    }

    public void excuse(String id) {
        excused.add(id);
    }

    public List<Activity> running() {
        return running;
    }

    public void committed(Commit commit) {
        for (Activity activity : running) {
            String failure = failure(commit.after(), activity);
            if (failure != null) {
                onAbort(activity, failure);
            }
        }
        List<String> earlier = running.stream().map(Activity::id).toList();
        running = new Activities(commit.after())
                .all().stream().filter(activity -> !activity.waiting()).toList();
        running.stream()
                .filter(activity -> !earlier.contains(activity.id()))
                .forEach(begun -> excuseRefusals(commit, begun));
        if (running.stream().anyMatch(activity -> activity.kind() == ActivityKind.RENAME)) {
            // A deployment that begins later still has the old name.
            commit.after().stackUpdates().values().stream()
                    .filter(update -> update.getPhase() == StackUpdate.Phase.WAITING
                            || commit.before().stackUpdates().get(update.getId()) == null)
                    .forEach(update -> excuse(update.getId()));
        }
        for (int i = 0; i < running.size(); i++) {
            Activity one = running.get(i);
            for (Activity other : running.subList(0, i)) {
                if (!mayAccompany(one.kind(), other.kind())
                        && !mayAccompany(other.kind(), one.kind())
                        && shareData(commit.after(), one, other)) {
                    throw verdict.violation(TURNS, one.title() + " runs during " + other.title());
                }
            }
        }
    }

    /** A request that has only waited may be refused at the moment when another operation gets its data. */
    private void excuseRefusals(Commit commit, Activity begun) {
        // It may have been queued in this very commit.
        for (Event<?> event : commit.events()) {
            if (event.before() instanceof ActivityLease queued
                    && event.after() == null
                    && queued.getPhase() == ActivityLease.Phase.WAITING
                    && contradicts(commit.after(), begun, queued)) {
                excuse(queued.getId());
            }
        }
    }

    private static boolean contradicts(ClusterState state, Activity begun, ActivityLease queued) {
        Activity request =
                Activity.ofStack(ActivityKind.valueOf(queued.getKind()), queued.getStack(), queued.getDataList());
        // A safe update also has the names of the volumes that it does not copy.
        return shareData(state, begun, request)
                || (request.kind() == ActivityKind.RENAME && begun.kind() == ActivityKind.SAFE_UPDATE);
    }

    public static boolean shareData(ClusterState state, Activity one, Activity other) {
        return !Collections.disjoint(sources(state, one), sources(state, other));
    }

    private static List<String> sources(ClusterState state, Activity activity) {
        return activity.data().stream()
                .map(name -> Optional.ofNullable(state.volumes().get(name))
                        .map(AcknowledgedWrites::source)
                        .orElse(name))
                .toList();
    }

    private static boolean mayAccompany(ActivityKind one, ActivityKind other) {
        return switch (one) {
            case DEPLOYMENT -> true;
            case RUN -> other == ActivityKind.RUN || other == ActivityKind.BACKUP || other == ActivityKind.FILE_RESTORE;
            case EXPORT -> other == ActivityKind.EXPORT || other == ActivityKind.BACKUP;
            case CONVERSION -> other == ActivityKind.CONVERSION;
            case MOVE, RENAME, BACKUP, RESTORE, FILE_RESTORE, IMPORT, SAFE_UPDATE, REMOVAL -> false;
        };
    }

    /** Returns why an operation that was running has failed, or null. */
    private static @Nullable String failure(ClusterState state, Activity activity) {
        String id = activity.id();
        StackUpdate update = state.stackUpdates().get(id);
        Task task = state.tasks().get(id);
        VolumeRecord volume = activity.data().stream()
                .map(state.volumes()::get)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(VolumeRecord.getDefaultInstance());
        return switch (activity.kind()) {
            case MOVE ->
                volume.getMove().getId().equals(id)
                                && !volume.getMove().getError().isEmpty()
                        ? volume.getMove().getError()
                        : null;
            case RENAME ->
                volume.getRename().getId().equals(id) && volume.getRename().getPhase() == VolumeRename.Phase.FAILED
                        ? volume.getRename().getError()
                        : null;
            case BACKUP, RESTORE ->
                volume.getJob().getId().equals(id) && volume.getJob().getPhase() == VolumeJob.Phase.FAILED
                        ? volume.getJob().getError()
                        : null;
            case CONVERSION ->
                volume.getReplication().hasFailedAt() ? volume.getReplication().getError() : null;
            case SAFE_UPDATE, DEPLOYMENT ->
                update != null
                                && update.getPhase() != StackUpdate.Phase.SUPERSEDED
                                && !update.getError().isEmpty()
                        ? update.getError()
                        : null;
            case RUN -> task != null && !TaskPredicates.isLive(task) ? "its task was stopped" : null;
            // Only their clients know.
            case FILE_RESTORE, IMPORT, EXPORT, REMOVAL -> null;
        };
    }

    public void onAbort(Activity activity, String reason) {
        if (calm && !excused.contains(activity.id())) {
            throw verdict.violation(ABORTS, activity.title() + " failed without a fault: " + reason);
        }
    }
}
