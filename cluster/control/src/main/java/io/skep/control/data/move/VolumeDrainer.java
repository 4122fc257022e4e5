package io.skep.control.data.move;

import io.skep.apitypes.finding.Finding.Subject;
import io.skep.common.text.ShellWords;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeMove.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Starts moves for the pinned volumes on drained nodes that a service mounts, whether or not it runs.
 *
 * <p>Its turn comes before the orchestrators', which leave a task on a drained node if its volume has such a move. If
 * no node can take a volume, no move starts and the drain stops the task. After a failed move the task keeps running,
 * and the other nodes are tried in turn. A cancelled move is not repeated.
 */
public final class VolumeDrainer implements Loop {
    /** The pause after the moves to all possible targets have failed. */
    static final Duration RETRY_DELAY = Duration.ofMinutes(5);

    /** Planning reads all services and nodes, so changes other than a drain are collected for this long. */
    private static final Duration REPLAN_DELAY = Duration.ofSeconds(1);

    private final IdSource ids;
    private final MoveTargetCheck check;
    private final Set<String> drained = new HashSet<>();
    private boolean urgent = true;
    private boolean stale;
    private @Nullable Instant wake;

    public VolumeDrainer(ClusterState state, IdSource ids, MoveTargetCheck check) {
        this.ids = ids;
        this.check = check;
        state.nodes().values().stream().filter(Nodes::isDrained).forEach(node -> drained.add(node.getId()));
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Node> node = event.as(Kind.NODE);
        if (node != null) {
            urgent |= Nodes.isDrained(node.after()) ? drained.add(node.id()) : drained.remove(node.id());
        }
        // A drain's move may end after the drain, for example when its node is removed.
        stale |= event.after() instanceof VolumeRecord volume && hasOutlivedItsDrain(volume);
        if (!drained.isEmpty() && state.volumes().size() > 0) {
            stale |= switch (event.object()) {
                case Node _ -> node != null && Nodes.affectsPlacement(node);
                case VolumeRecord volume -> !VolumeRecords.isMoving(volume);
                // A task that ends frees resources, and a new one may need a volume on a drained node.
                case Task task -> event.before() == null || TaskStates.isTerminal(task);
                default -> event.kind() == Kind.SERVICE || event.kind() == Kind.DATA || Activities.mayChange(event);
            };
        }
    }

    private boolean hasOutlivedItsDrain(VolumeRecord volume) {
        VolumeMove move = volume.getMove();
        return move.getDraining() && !VolumeRecords.isMoving(volume) && !drained.contains(move.getSourceId());
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (urgent || (wake != null && !wake.isAfter(now))) {
            urgent = false;
            wake = null;
            plan(transaction, now);
        } else if (stale) {
            wakeAt(now.plus(REPLAN_DELAY));
        }
        stale = false;
    }

    /** Ignores the transaction's budget, because the orchestrators would stop the tasks that it has not reached. */
    private void plan(Transaction transaction, Instant now) {
        ClusterState state = transaction.state();
        Set<String> stranded = new TreeSet<>();
        Map<String, Integer> incoming = new HashMap<>();
        for (VolumeRecord volume : state.volumes().values()) {
            VolumeMove move = volume.getMove();
            if (VolumeRecords.isMoving(volume)) {
                incoming.merge(move.getTargetId(), 1, Integer::sum);
            } else if (hasOutlivedItsDrain(volume)) {
                VolumeRecord.Builder next = volume.toBuilder();
                next.getMoveBuilder().clearDraining().clearTasksStay().clearFailedTargetIds();
                transaction.put(Kind.VOLUME, next.build());
            } else if (volume.getKind() == VolumeRecord.Kind.PINNED && drained.contains(volume.getNodeId())) {
                stranded.add(volume.getName());
            }
        }
        if (stranded.isEmpty()) {
            return;
        }
        state = transaction.state();
        VolumeGroups groups = new VolumeGroups(state);
        Activities activities = new Activities(state);
        Set<String> done = new HashSet<>();
        for (String name : stranded) {
            VolumeRecord volume = state.volumes().get(name);
            if (volume != null && !done.contains(name)) {
                // An earlier move of this plan may have taken some of the volumes.
                VolumeGroup group = groups.forMove(volume).in(transaction.state());
                MoveTargets targets = new MoveTargets(transaction.state(), group, groups, check);
                if (targets.hasUsers() && obstacle(transaction.state(), activities, group) == null) {
                    group.volumes().forEach(member -> done.add(member.getName()));
                    start(transaction, now, group, targets, incoming);
                }
            }
        }
    }

    private void start(
            Transaction transaction,
            Instant now,
            VolumeGroup group,
            MoveTargets targets,
            Map<String, Integer> incoming) {
        VolumeMove last = group.volumes().stream()
                .map(VolumeRecord::getMove)
                .filter(move -> move.getDraining() && move.getSourceId().equals(group.sourceId()))
                .findFirst()
                .orElse(VolumeMove.getDefaultInstance());
        if (last.getPhase() == Phase.CANCELLED) {
            return;
        }
        Instant nextRound = ProtoTimes.instant(last.getSince()).plus(RETRY_DELAY);
        List<String> failed = last.getFailedTargetIdsList();
        Node target = bestTarget(transaction.state(), group, targets, failed, incoming);
        if (target == null && !failed.isEmpty()) {
            if (nextRound.isAfter(now)) {
                wakeAt(nextRound);
                return;
            }
            failed = List.of();
            target = bestTarget(transaction.state(), group, targets, failed, incoming);
        }
        if (target != null) {
            incoming.merge(target.getId(), group.volumes().size(), Integer::sum);
            group.start(
                    transaction,
                    now,
                    VolumeMove.newBuilder()
                            .setId(ids.nextId())
                            .setTargetId(target.getId())
                            .addAllFailedTargetIds(failed));
            if (!last.getTargetId().equals(target.getId())) {
                warnOfArchitecture(transaction, now, group, target);
            }
        }
    }

    /** The docker CLI drains a node without a preview. */
    private static void warnOfArchitecture(Transaction transaction, Instant now, VolumeGroup group, Node target) {
        String warning = DataArchitecture.warning(transaction.state(), group.sourceId(), target.getId());
        String name = group.volumes().getFirst().getName();
        if (warning != null) {
            NotificationOutbox.announce(
                    transaction,
                    now,
                    new Subject("volume", name, name),
                    "volume " + name + ": a drain moves it to another architecture",
                    List.of(warning),
                    "move it back when its node is active again\nskep volume move " + name + " --to "
                            + ShellWords.quote(Nodes.name(transaction.state(), group.sourceId())));
        }
    }

    /**
     * Returns a node that can take a group, or null. Among those that suit its data and tasks best, that is its
     * standby, or the one with the fewest tasks and incoming volumes.
     */
    private static @Nullable Node bestTarget(
            ClusterState state,
            VolumeGroup group,
            MoveTargets targets,
            List<String> excluded,
            Map<String, Integer> incoming) {
        String standbyId = PeriodicCopies.standbyId(group.volumes().getFirst());
        return state.nodes().values().stream()
                .filter(node -> !excluded.contains(node.getId()) && targets.rejection(node) == null)
                .min(targets.byArchitecture()
                        .thenComparing(targets.byDrawbacks())
                        .thenComparing(node -> !node.getId().equals(standbyId))
                        .thenComparingLong(node -> incoming.getOrDefault(node.getId(), 0)
                                + state.tasksOfNode(node.getId()).stream()
                                        .filter(TaskStates::isDesired)
                                        .count())
                        .thenComparing(Node::getId))
                .orElse(null);
    }

    /** Returns why a drain of its owner does not move a pinned volume. Reads all services. */
    public static String obstacle(ClusterState state, VolumeRecord volume, MoveTargetCheck check) {
        VolumeGroups groups = new VolumeGroups(state);
        VolumeGroup group = groups.forMove(volume);
        MoveTargets targets = new MoveTargets(state, group, groups, check);
        String obstacle = obstacle(state, new Activities(state), group);
        if (obstacle != null) {
            return obstacle;
        } else if (!targets.hasUsers()) {
            return "only a global service uses it";
        } else if (volume.getMove().getDraining() && volume.getMove().getPhase() != Phase.COMPLETED) {
            return "its last move did not finish; see \"skep volume inspect " + volume.getName() + "\"";
        }
        return state.nodes().values().stream()
                .filter(Nodes::isAvailable)
                .sorted(Comparator.comparing(DisplayFormat::name))
                .flatMap(node -> Stream.ofNullable(targets.rejection(node))
                        .map(why -> "no node can take it (" + DisplayFormat.name(node) + ": " + why + ")"))
                .findFirst()
                .orElse("no other node is available");
    }

    /** A move that only has to wait starts anyway, and waits in its record, so that its tasks keep running. */
    private static @Nullable String obstacle(ClusterState state, Activities activities, VolumeGroup group) {
        String obstacle = group.drainObstacle(state);
        return obstacle != null
                ? obstacle
                : group.volumes().stream()
                        .flatMap(volume -> Stream.ofNullable(
                                activities.conflict(Activity.of(ActivityKind.MOVE, volume.getName()))))
                        .filter(ActivityConflict::isRefusal)
                        .map(conflict -> "it moves after " + conflict.blocker().title())
                        .findFirst()
                        .orElse(null);
    }

    private void wakeAt(Instant time) {
        if (wake == null || time.isBefore(wake)) {
            wake = time;
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return wake;
    }
}
