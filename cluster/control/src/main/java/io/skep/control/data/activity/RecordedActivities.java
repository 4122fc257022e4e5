package io.skep.control.data.activity;

import io.skep.control.model.LiveCopies;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.ActivityLease;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaRepair;
import io.skep.wire.RetiredReplica;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import io.skep.wire.VolumeReplication;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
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

    /** A repair is an activity from when it stops the tasks. Its comparison is in nobody's way. */
    public static boolean hasRepair(VolumeRecord volume) {
        ReplicaRepair.Phase phase =
                volume.getReplication().getPair().getRepair().getPhase();
        return phase == ReplicaRepair.Phase.STOPPING || phase == ReplicaRepair.Phase.CHECKING;
    }

    /** Returns whether an unfinished operation relies on a record, so that no cleanup may remove it or its owner. */
    public static boolean relyOn(VolumeRecord volume) {
        return volume.hasHold()
                || hasMove(volume)
                || hasJob(volume)
                || !volume.getUpdatingStack().isEmpty();
    }

    /** Returns the activities of a state, sorted by ID. */
    static List<Activity> all(ClusterState state) {
        Map<String, Activity> found = new TreeMap<>();
        // A move or rename is in the records of all its volumes.
        Consumer<Activity> add = activity -> found.putIfAbsent(activity.id(), activity);
        state.volumes().values().forEach(volume -> addAll(state, volume, add));
        state.activityLeases().values().forEach(lease -> add.accept(lease(lease)));
        for (StackUpdate update : state.stackUpdates().values()) {
            if (!update.hasFinishedAt()) {
                add.accept(deployment(state, update));
            }
            if (LiveCopies.isInProgress(update)) {
                // Like a backup, it reads the data and pauses its writers.
                add.accept(Activity.ofStack(ActivityKind.BACKUP, update.getStack(), update.getVolumesList())
                        .withId(update.getId() + "/copy"));
            }
        }
        for (Task task : state.oneOffTasks()) {
            if (TaskStates.isDesired(task) && !TaskStates.isTerminal(task)) {
                // A new task counts as running until the scheduler finds no node, so that nothing slips in before it.
                boolean isNew = task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE
                        && task.getStatus().getErr().isEmpty();
                add.accept(run(task).asWaiting(!isNew && TaskStates.isStopped(state, task)));
            }
        }
        return List.copyOf(found.values());
    }

    private static void addAll(ClusterState state, VolumeRecord volume, Consumer<Activity> add) {
        if (hasMove(volume)) {
            add.accept(move(volume));
        }
        if (hasJob(volume)) {
            add.accept(job(volume, volume.getJob()));
        }
        if (hasRepair(volume)) {
            add.accept(repair(volume));
        }
        if (hasRename(volume)) {
            add.accept(rename(volume.getStack(), volume.getRename()));
        }
        VolumeReplication replication = volume.getReplication();
        boolean wanted = replication.getWanted() != replication.hasPair()
                && replication.getError().isEmpty();
        if (isInstalling(state, volume)) {
            add.accept(conversion(volume).asWaiting(false));
        } else if ((wanted || hasConversion(volume)) && !volume.getNodeId().isEmpty()) {
            add.accept(conversion(volume));
        }
    }

    /** A conversion to a pinned volume ends when its node has put the new directory in place. */
    static boolean isInstalling(ClusterState state, VolumeRecord volume) {
        return volume.getReplication().getRetiredList().stream()
                .anyMatch(replica -> replica.getAction() == RetiredReplica.Action.INSTALL
                        && ActivitySupervisor.loss(state, List.of(replica.getNodeId())) == null);
    }

    public static Activity move(VolumeRecord volume) {
        VolumeMove move = volume.getMove();
        List<String> names =
                move.getVolumesList().stream().map(VolumeMove.Volume::getName).toList();
        return Activity.ofStack(ActivityKind.MOVE, volume.getStack(), names)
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

    /** Like a restore, it stops the tasks and changes their data. */
    public static Activity repair(VolumeRecord volume) {
        return Activity.ofStack(ActivityKind.RESTORE, volume.getStack(), List.of(volume.getName()))
                .withId(Activity.REPAIR_PREFIX + volume.getName());
    }

    public static Activity conversion(VolumeRecord volume) {
        return Activity.ofStack(ActivityKind.CONVERSION, volume.getStack(), List.of(volume.getName()))
                .withId("conversion/" + volume.getName())
                .asWaiting(!hasConversion(volume));
    }

    private static Activity deployment(ClusterState state, StackUpdate update) {
        ActivityKind kind = update.getRequest().getPlain() ? ActivityKind.DEPLOYMENT : ActivityKind.SAFE_UPDATE;
        List<String> data = kind == ActivityKind.DEPLOYMENT ? List.of() : update.getVolumesList();
        if (kind == ActivityKind.SAFE_UPDATE && update.getPhase() == StackUpdate.Phase.WAITING && data.isEmpty()) {
            // It records its volumes only when it begins.
            data = state.volumes().values().stream()
                    .filter(volume -> volume.getStack().equals(update.getStack()))
                    .map(VolumeRecord::getName)
                    .sorted()
                    .toList();
        }
        return Activity.ofStack(kind, update.getStack(), data)
                .withId(update.getId())
                .asAutomatic(update.getRequest().getAutomatic())
                .asWaiting(update.getPhase() == StackUpdate.Phase.WAITING);
    }

    public static Activity run(Task task) {
        Set<String> data = new TreeSet<>(task.getOneOff().getDataList());
        task.getVolumeClaimsList().forEach(claim -> data.add(claim.getName()));
        return Activity.ofStack(ActivityKind.RUN, StackUpdates.stackOf(task.getServiceAnnotations()), List.copyOf(data))
                .withId(task.getId());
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
