package io.skep.control.data.activity;

import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.activity.ConflictTable.Decision;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.model.CommandException;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The operations on data in one state, and whether another may begin.
 *
 * <p>An operation gets all its data at once, and has none while it waits, so no two can wait for each other. Creating
 * this reads all volume records and deployments; a loop does that only for an operation that is about to take a step.
 */
public final class Activities {
    private final ClusterState state;
    private final List<Activity> all;

    public Activities(ClusterState state) {
        this.state = state;
        this.all = RecordedActivities.all(state);
    }

    /** Returns whether an event may begin or end an activity. */
    public static boolean mayChange(Event<?> event) {
        if (event.before() instanceof Node before) {
            return !(event.after() instanceof Node after)
                    || before.getStatus().getState() != after.getStatus().getState();
        }
        return event.object() instanceof Task task
                ? task.hasOneOff()
                : event.kind() == Kind.VOLUME
                        || event.kind() == Kind.ACTIVITY_LEASE
                        || event.kind() == Kind.STACK_UPDATE;
    }

    /**
     * Returns whether a volume has a record that must stay until an operation has ended, or for its periodic copies.
     */
    public static boolean needRecord(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        return volume != null
                && (RecordedActivities.relyOn(volume) || volume.hasPeriodic() || new Activities(state).isBusy(name));
    }

    /** Returns the running and the waiting activities. */
    public List<Activity> all() {
        return all;
    }

    public List<Activity> on(String volumeOrPath) {
        return all.stream().filter(activity -> covers(activity, volumeOrPath)).toList();
    }

    /** Returns whether an operation is at work on this data. A one-off task only uses it, like any other task. */
    public boolean isBusy(String volumeOrPath) {
        return on(volumeOrPath).stream()
                .anyMatch(activity -> !activity.waiting() && activity.kind() != ActivityKind.RUN);
    }

    /** Returns whether a waiting operation, or a backup that has been put off, waits for this activity. */
    public boolean isAwaited(String id) {
        Stream<Activity> dueBackups = state.volumes().values().stream()
                .filter(volume -> volume.getBackupReview().hasDueSince())
                .map(volume ->
                        Activity.of(ActivityKind.BACKUP, volume.getName()).asAutomatic(true));
        return Stream.concat(all.stream().filter(Activity::waiting), dueBackups)
                .map(this::conflict)
                .anyMatch(
                        conflict -> conflict != null && conflict.blocker().id().equals(id));
    }

    /** Returns what keeps an operation from beginning, or null. A refusal takes precedence. */
    public @Nullable ActivityConflict conflict(Activity newcomer) {
        return conflict(newcomer, Set.of());
    }

    /** Like {@link #conflict(Activity)}, as if no operation of the ignored kinds were running. */
    public @Nullable ActivityConflict conflict(Activity newcomer, Set<ActivityKind> ignored) {
        return all.stream()
                .filter(other -> !other.id().equals(newcomer.id()) && !ignored.contains(other.kind()))
                .map(other -> new ActivityConflict(decide(newcomer, other), other))
                .filter(conflict -> conflict.decision() != Decision.PROCEEDS)
                .max(Comparator.comparing(ActivityConflict::decision)
                        .thenComparing(conflict -> !conflict.blocker().waiting()))
                .orElse(null);
    }

    /**
     * Checks that an operation can begin now.
     *
     * @throws CommandException with the error code BUSY if it has to wait, or CONFLICT if it is refused
     */
    public void require(Activity newcomer) {
        requireSupported(newcomer);
        requireTurn(newcomer);
    }

    /** Like {@link #require}, for an operation that can also stop a project. */
    public void requireTurn(Activity newcomer) {
        ActivityConflict conflict = conflict(newcomer);
        if (conflict != null) {
            throw conflict.toException();
        }
    }

    /** Checks that an operation may begin or wait. */
    public void requireNotRefused(Activity newcomer) {
        requireSupported(newcomer);
        ActivityConflict conflict = conflict(newcomer);
        if (conflict != null && conflict.isRefusal()) {
            throw conflict.toException();
        }
    }

    /** The other operations would stop only tasks, or part a project from some of its data. */
    private void requireSupported(Activity newcomer) {
        if (!EnumSet.of(
                        ActivityKind.RENAME,
                        ActivityKind.BACKUP,
                        ActivityKind.RESTORE,
                        ActivityKind.IMPORT,
                        ActivityKind.CONVERSION,
                        ActivityKind.REMOVAL)
                .contains(newcomer.kind())) {
            return;
        }
        for (String name : newcomer.data()) {
            VolumeRecord volume = state.volumes().get(name);
            if (volume != null && ProtectedProjects.isOn(state, volume)) {
                throw new CommandException(
                        CommandException.Code.FAILED_PRECONDITION,
                        "volume " + name + " belongs to the protected " + StackLabels.title(volume.getStack())
                                + ", which allows no " + newcomer.kind().noun()
                                + " of it alone; use the commands of \"skep app\", or first run \""
                                + StackLabels.command("protect --off", volume.getStack()) + "\"");
            } else if (volume != null && volume.hasProject()) {
                // Another owner in this record would make the project's node remove its containers.
                throw new CommandException(
                        CommandException.Code.FAILED_PRECONDITION,
                        "volume " + name + " stands for the containers of " + StackLabels.title(volume.getStack())
                                + ", and goes away once all its nodes know that its protection has ended; bring them back, or remove a lost one with \"skep node rm\"");
            }
        }
    }

    private Decision decide(Activity newcomer, Activity other) {
        if (other.waiting() && !(newcomer.automatic() && isQueuedByOwner(other))) {
            return Decision.PROCEEDS;
        } else if (newcomer.automatic() && yields(newcomer, other)) {
            return Decision.WAITS;
        }
        Decision decision =
                meet(newcomer, other) ? ConflictTable.decide(newcomer.kind(), other.kind()) : Decision.PROCEEDS;
        return decision == Decision.PROCEEDS && (interrupts(newcomer, other) || interrupts(other, newcomer))
                ? Decision.WAITS
                : decision;
    }

    /** A lease waits for nothing but running activities, and automatic work must not take its turn when they end. */
    private boolean isQueuedByOwner(Activity activity) {
        return !activity.automatic() && state.activityLeases().get(activity.id()) != null;
    }

    private boolean yields(Activity automatic, Activity other) {
        boolean supersedes = automatic.kind().deploys() && other.kind() == ActivityKind.DEPLOYMENT && other.automatic();
        return !supersedes
                && (meet(automatic, other) || deploysStackOf(automatic, other) || deploysStackOf(other, automatic));
    }

    private boolean meet(Activity one, Activity other) {
        // A safe update needs the names of the volumes that it does not copy too.
        boolean byStack = other.kind() == ActivityKind.DEPLOYMENT || one.kind() == ActivityKind.RENAME;
        return one.data().stream().anyMatch(name -> covers(other, name))
                || (byStack && deploysStackOf(other, one))
                || (isOfServices(one) && isOfServices(other) && one.stack().equals(other.stack()));
    }

    private static boolean isOfServices(Activity activity) {
        return activity.kind().deploys() || activity.kind() == ActivityKind.RUN;
    }

    private boolean deploysStackOf(Activity deployment, Activity other) {
        String stack = deployment.stack();
        return deployment.kind().deploys()
                && (other.stack().equals(stack)
                        || other.data().stream()
                                .map(state.volumes()::get)
                                .anyMatch(volume ->
                                        volume != null && volume.getStack().equals(stack))
                        || writers(other)
                                .anyMatch(task -> StackUpdates.stackOf(task.getServiceAnnotations())
                                        .equals(stack)));
    }

    /** Returns whether one activity would stop a task that the other runs, pauses or takes a dump from. */
    private boolean interrupts(Activity one, Activity other) {
        return one.stopsTasks()
                && switch (other.kind()) {
                    case RUN -> meet(one, other);
                    case BACKUP ->
                        writers(other)
                                .flatMap(task -> task.getVolumeClaimsList().stream())
                                .anyMatch(claim -> covers(one, claim.getName()));
                    default -> false;
                };
    }

    /** Includes terminated tasks, because the replacement of one that a hold has stopped has no claims yet. */
    private Stream<Task> writers(Activity activity) {
        return activity.data().stream()
                .flatMap(name -> state.tasksOfVolume(name).stream()
                        .filter(task -> task.getVolumeClaimsList().stream()
                                .anyMatch(claim ->
                                        claim.getWriter() && claim.getName().equals(name))));
    }

    private boolean covers(Activity activity, String volumeOrPath) {
        String wanted = location(volumeOrPath);
        return activity.data().stream()
                .map(this::location)
                .anyMatch(each -> each.startsWith(wanted) || wanted.startsWith(each));
    }

    /** Returns the host path or else the name, with a final slash, so that a prefix means the same data. */
    private String location(String volumeOrPath) {
        VolumeRecord volume = state.volumes().get(volumeOrPath);
        String source = volume == null || volume.getHostPath().isEmpty() ? volumeOrPath : volume.getHostPath();
        return (Activity.isPath(source) ? MountLabels.normalized(source) : source) + "/";
    }
}
