package io.skep.control.activity;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.ActivityLease;
import io.skep.wire.ReplicaPair;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import io.skep.wire.VolumeReplication;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Reads the activities out of the objects that register them. */
public final class RecordedActivities {
    private RecordedActivities() {}

    public static boolean hasMove(VolumeRecord volume) {
        return volume.hasMove() && volume.getMove().getPhaseValue() < VolumeMove.Phase.COMPLETED_VALUE;
    }

    public static boolean hasJob(VolumeRecord volume) {
        return volume.hasJob() && volume.getJob().getPhaseValue() < VolumeJob.Phase.SUCCEEDED_VALUE;
    }

    public static boolean hasRename(VolumeRecord volume) {
        return volume.hasRename() && volume.getRename().getPhaseValue() < VolumeRename.Phase.COMPLETED_VALUE;
    }

    public static boolean hasConversion(VolumeRecord volume) {
        ReplicaPair.State state = volume.getReplication().getPair().getState();
        return volume.getReplication().hasPair()
                && (state == ReplicaPair.State.CONVERTING || state == ReplicaPair.State.REVERTING);
    }

    /** Returns the activities of a state, sorted by ID. */
    static List<Activity> all(ClusterState state) {
        Map<String, Activity> found = new TreeMap<>();
        // A move or rename is in the records of all its volumes.
        Consumer<Activity> add = activity -> found.putIfAbsent(activity.id(), activity);
        state.volumes().values().forEach(volume -> addAll(volume, add));
        state.activityLeases().values().forEach(lease -> add.accept(lease(lease)));
        for (StackUpdate update : state.stackUpdates().values()) {
            if (!update.hasFinishedAt()) {
                add.accept(deployment(update));
            }
        }
        for (Task task : state.oneOffTasks()) {
            if (TaskStates.isDesired(task) && !TaskStates.isTerminal(task)) {
                add.accept(Activity.ofRun(task).asWaiting(TaskStates.isStopped(state, task)));
            }
        }
        return List.copyOf(found.values());
    }

    private static void addAll(VolumeRecord volume, Consumer<Activity> add) {
        if (hasMove(volume)) {
            add.accept(move(volume.getStack(), volume.getMove()));
        }
        if (hasJob(volume)) {
            add.accept(job(volume, volume.getJob()));
        }
        if (hasRename(volume)) {
            add.accept(rename(volume.getStack(), volume.getRename()));
        }
        VolumeReplication replication = volume.getReplication();
        boolean wanted = replication.getWanted() != replication.hasPair()
                && replication.getError().isEmpty();
        // Without an owner, there is no data to convert.
        if ((wanted || hasConversion(volume)) && !volume.getNodeId().isEmpty()) {
            add.accept(conversion(volume));
        }
    }

    public static Activity move(String stack, VolumeMove move) {
        List<String> names =
                move.getVolumesList().stream().map(VolumeMove.Volume::getName).toList();
        return Activity.ofStack(ActivityKind.MOVE, stack, names)
                .withId(move.getId())
                .asWaiting(move.getPhase() == VolumeMove.Phase.WAITING);
    }

    public static Activity job(VolumeRecord volume, VolumeJob job) {
        ActivityKind kind = job.getRestore() ? ActivityKind.RESTORE : ActivityKind.BACKUP;
        return Activity.ofStack(kind, volume.getStack(), List.of(volume.getName()))
                .withId(job.getId())
                .stoppingTasks(job.getRestore() || job.getMode() == VolumeJob.Mode.STOP);
    }

    public static Activity rename(String stack, VolumeRename rename) {
        return Activity.ofStack(ActivityKind.RENAME, stack, List.of(rename.getFrom(), rename.getTo()))
                .withId(rename.getId());
    }

    public static Activity conversion(VolumeRecord volume) {
        return Activity.ofStack(ActivityKind.CONVERSION, volume.getStack(), List.of(volume.getName()))
                .withId("conversion/" + volume.getName())
                .asWaiting(!hasConversion(volume));
    }

    private static Activity deployment(StackUpdate update) {
        ActivityKind kind = update.getRequest().getPlain() ? ActivityKind.DEPLOYMENT : ActivityKind.SAFE_UPDATE;
        return Activity.ofStack(kind, update.getStack(), update.getVolumesList())
                .withId(update.getId())
                .asAutomatic(update.getRequest().getAutomatic())
                .asWaiting(update.getPhase() == StackUpdate.Phase.WAITING);
    }

    static Activity lease(ActivityLease lease) {
        return new Activity(
                ActivityKind.valueOf(lease.getKind()),
                lease.getId(),
                lease.getDataList(),
                lease.getStack(),
                lease.getAutomatic(),
                lease.getPhase() == ActivityLease.Phase.WAITING,
                lease.getStopsTasks());
    }
}
