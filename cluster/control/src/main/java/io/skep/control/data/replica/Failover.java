package io.skep.control.data.replica;

import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.ReplicationDetails.ObstacleCode;
import io.skep.common.image.UpdatedImages;
import io.skep.control.data.ledger.DataRecorder;
import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.move.VolumeGroups;
import io.skep.control.data.replica.FailoverRules.Obstacle;
import io.skep.control.data.volume.MovedCheckpoints;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.deployment.update.UpdateFailover;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.Shutdowns;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CompleteCopy;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.PeriodicTakeover.Phase;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes the standby of a group of volumes their owner, when that is lost.
 *
 * <p>The standby first cuts the primary off, which then cannot complete a write without the leader's permission. The
 * leader gives none while the volume is PROMOTING, so an attempt can be given up at any time. Periodic copies are
 * installed after that; see {@link Takeovers}. The roles of all volumes change in one transaction.
 */
public final class Failover {
    /** The time in which the leader finds a node down, with an election. */
    public static final Duration DETECTION = Duration.ofSeconds(30);

    /**
     * What the loss of its node would mean for a volume.
     *
     * @param obstacle why it could not fail over, or empty
     * @param asOf the time since which writes to its group would be lost; null without a periodic copy
     * @param whyManual why it would wait for a command, or empty
     */
    public record Outlook(
            String obstacle, boolean unattended, @Nullable Instant asOf, String whyManual) {}

    private Failover() {}

    /** Reads all services. */
    public static Outlook outlook(ClusterState state, VolumeRecord volume, Instant now, MoveTargetCheck check) {
        return outlook(state, group(state, volume), now, check);
    }

    private static Outlook outlook(ClusterState state, VolumeGroup group, Instant now, MoveTargetCheck check) {
        Obstacle obstacle = FailoverRules.obstacle(state, group, check);
        String text = obstacle == null ? "" : obstacle.text();
        PeriodicSet set = PeriodicSet.of(group);
        CompleteCopy copy = set == null ? null : set.copy();
        if (set == null || copy == null) {
            return new Outlook(text, text.isEmpty(), null, "");
        }
        String standbyId = copy.getLocation().getNodeId();
        if (text.isEmpty()
                && !set.shared().hasLostAt()
                && set.shared().getRejectedIdsList().contains(standbyId)) {
            // A failover would be tried, but nothing shows that the copy is still there.
            text = "standby " + Nodes.name(state, standbyId) + " has failed to refresh its copy";
        }
        // The copy is oldest just before the next pass completes.
        Instant lostAt = set.shared().hasLostAt()
                ? ProtoTimes.instant(set.shared().getLostAt())
                : Collections.max(List.of(
                                now, ProtoTimes.instant(copy.getCompletedAt()).plus(set.interval())))
                        .plus(DETECTION);
        String manual = Objects.requireNonNullElse(FailoverRules.whyManual(state, group, set, lostAt), "");
        return new Outlook(text, text.isEmpty() && manual.isEmpty(), ProtoTimes.instant(copy.getAsOf()), manual);
    }

    static VolumeGroup group(ClusterState state, VolumeRecord volume) {
        return new VolumeGroups(state).forFailover(volume);
    }

    /**
     * Fails over all that can leave a node, unattended or by a command, in a transaction that is never committed.
     *
     * @return the outlook of each volume of that node that uses a standby, by name
     */
    public static Map<String, Outlook> trial(Transaction trial, Instant now, String lostNodeId, MoveTargetCheck check) {
        ClusterState state = trial.state();
        Map<String, Outlook> outlooks = new TreeMap<>();
        List<VolumeRecord> volumes = state.volumes().values().stream()
                .filter(volume -> volume.getNodeId().equals(lostNodeId) && PeriodicCopies.usesStandby(volume))
                .toList();
        if (volumes.isEmpty()) {
            return outlooks;
        }
        int observed = trial.events().size();
        VolumeGroups groups = new VolumeGroups(state);
        for (VolumeRecord volume : volumes) {
            if (!outlooks.containsKey(volume.getName())) {
                VolumeGroup group = groups.forFailover(volume);
                Outlook outlook = outlook(state, group, now, check);
                group.volumes().stream()
                        .filter(PeriodicCopies::usesStandby)
                        .forEach(member -> outlooks.put(member.getName(), outlook));
                if (outlook.obstacle().isEmpty()) {
                    changeOwner(trial, now, group.volumes());
                }
            }
        }
        DataRecorder data = new DataRecorder(state);
        trial.events().stream().skip(observed).forEach(event -> data.observe(event, trial.state()));
        data.act(trial, now);
        return outlooks;
    }

    /**
     * Begins, completes or gives up the failover of a group, and records what stands in its way.
     *
     * @param set the group's periodically copied volumes
     */
    static void advance(
            Transaction transaction, Instant now, VolumeGroup group, @Nullable PeriodicSet set, MoveTargetCheck check) {
        ClusterState state = transaction.state();
        if (set == null) {
            Obstacle obstacle = FailoverRules.obstacle(state, group, check);
            String cause = obstacle != null || Shutdowns.awaits(state, group.sourceId()) ? null : cause(state, group);
            if (cause != null && isFenced(group)) {
                complete(transaction, now, group, cause);
            } else {
                promote(transaction, now, group, obstacle, cause != null);
            }
        } else if (set.shared().hasTakeover()) {
            if (set.shared().getTakeover().getMoveId().isEmpty()) {
                takeOver(transaction, now, group, set, check);
            }
        } else if (set.shared().hasLostAt() || group.volumes().stream().anyMatch(Replicas::isReplicated)) {
            beginUnattended(transaction, now, group, set, check);
        }
    }

    private static void beginUnattended(
            Transaction transaction, Instant now, VolumeGroup group, PeriodicSet set, MoveTargetCheck check) {
        ClusterState state = transaction.state();
        Obstacle obstacle = FailoverRules.obstacle(state, group, check);
        String manual = FailoverRules.whyManual(
                state, group, set, ProtoTimes.instant(set.shared().getLostAt()));
        if (obstacle == null
                && manual == null
                && Nodes.isLost(state, group.sourceId())
                && !Shutdowns.awaits(state, group.sourceId())) {
            Takeovers.begin(transaction, now, set, PeriodicTakeover.newBuilder());
            return;
        } else if (obstacle == null && FailoverRules.leavesUnusableReplica(state, group, set, now)) {
            Takeovers.begin(transaction, now, set, PeriodicTakeover.newBuilder().setSourceUp(true));
            return;
        } else if (obstacle == null && manual != null) {
            obstacle = new Obstacle(
                    ObstacleCode.NEEDS_COMMAND,
                    "its tasks also mount data with a periodic copy, and " + manual + "; it fails over with \""
                            + PeriodicCopies.failoverCommand(state, set.first()) + "\"");
        }
        promote(transaction, now, group, obstacle, false);
    }

    private static void takeOver(
            Transaction transaction, Instant now, VolumeGroup group, PeriodicSet set, MoveTargetCheck check) {
        ClusterState state = transaction.state();
        PeriodicTakeover takeover = set.shared().getTakeover();
        String standbyId = PeriodicCopies.standbyId(set.first());
        if (!Nodes.isReady(state, standbyId) && !Nodes.isLost(state, standbyId)) {
            // It has yet to reach a new leader.
            return;
        }
        boolean installing = PeriodicCopies.isInstalling(set.first());
        Obstacle obstacle = installing
                ? FailoverRules.lagging(state, group, standbyId)
                : FailoverRules.obstacle(state, group, check);
        if (obstacle != null && (!installing || Takeovers.hasSourceReturned(state, set))) {
            Takeovers.giveUp(transaction, now, set, obstacle.text());
        } else if (obstacle != null || !isFenced(group)) {
            promote(transaction, now, group, obstacle, obstacle == null);
        } else if (takeover.getPhase() == Phase.FENCED) {
            Takeovers.enter(transaction, set, Phase.INSTALLING);
        } else if (takeover.getPhase() == Phase.INSTALLED) {
            List<VolumeRecord> volumes = Stream.concat(
                            set.volumes().stream(), group.volumes().stream().filter(Replicas::isReplicated))
                    .toList();
            complete(
                    transaction,
                    now,
                    new VolumeGroup(group.sourceId(), volumes, group.tasks()),
                    takeover.getSourceUp() ? "cannot read its data" : "is down");
        }
    }

    private static void promote(
            Transaction transaction, Instant now, VolumeGroup group, @Nullable Obstacle obstacle, boolean promoting) {
        String text = obstacle == null ? "" : obstacle.text();
        String code = obstacle == null ? "" : JsonEnums.name(obstacle.code());
        for (VolumeRecord volume : group.volumes()) {
            ReplicaPair pair = Replicas.pair(volume);
            if (pair.getStandbyId().isEmpty()) {
                continue;
            }
            VolumeRecord next = Replicas.with(
                    volume, each -> each.setObstacle(text).setObstacleCode(code).setObstacleHash(text.hashCode()));
            if (promoting != (pair.getState() == State.PROMOTING)) {
                next = Replicas.enter(next, promoting ? State.PROMOTING : State.IN_SYNC, now);
            }
            if (!next.equals(volume)) {
                transaction.put(Kind.VOLUME, next);
            }
        }
    }

    private static boolean isFenced(VolumeGroup group) {
        return group.volumes().stream()
                .filter(Replicas::isReplicated)
                .map(Replicas::pair)
                .allMatch(pair -> pair.getState() == State.PROMOTING && pair.getReleased());
    }

    /** Returns what has happened to the primary, completing its name, or null if it works. */
    private static @Nullable String cause(ClusterState state, VolumeGroup group) {
        for (VolumeRecord volume : group.volumes()) {
            ReplicaPair pair = Replicas.pair(volume);
            String cause = switch (Replicas.primary(pair)) {
                case WORKING -> null;
                case OUTDATED -> "has a disk that fails";
                case UNAVAILABLE ->
                    pair.getPrimaryError().isEmpty()
                            ? "has shut down"
                            : "cannot use its replica: " + pair.getPrimaryError();
            };
            if (cause != null) {
                return cause;
            }
        }
        return Nodes.isLost(state, group.sourceId()) ? "is down" : null;
    }

    private static boolean undoesMove(VolumeRecord volume) {
        PeriodicTakeover takeover = PeriodicCopies.set(volume).getTakeover();
        return takeover.getSourceUp()
                && !takeover.getRequested()
                && PeriodicCopies.copy(volume).getLocation().getHome();
    }

    private static void changeOwner(Transaction transaction, Instant now, List<VolumeRecord> volumes) {
        ClusterState state = transaction.state();
        // Replicas that share tasks with a set go home with it.
        boolean withSet = !volumes.stream().allMatch(Replicas::isReplicated);
        boolean returning = volumes.stream().anyMatch(SwitchReturn::hasFailed);
        for (VolumeRecord volume : volumes) {
            if (Replicas.isReplicated(volume)) {
                VolumeRecord leaving = withSet || returning ? volume : PeriodicCopies.leavingHome(volume);
                MovedCheckpoints.putMoved(transaction, volume, Replicas.swapped(state, leaving, State.ALONE, now));
            } else {
                PeriodicCopies.put(
                        transaction,
                        PeriodicCopies.with(
                                PeriodicCopies.takenOver(state, volume, !undoesMove(volume), now),
                                next -> next.addKeptBuilder()
                                        .setNodeId(volume.getNodeId())
                                        .setSupersededBy(PeriodicCopies.copy(volume))));
            }
        }
    }

    /** The group's periodic volumes come first. */
    private static void complete(Transaction transaction, Instant now, VolumeGroup group, String cause) {
        ClusterState state = transaction.state();
        changeOwner(transaction, now, group.volumes());
        List<String> details = new ArrayList<>(returnToImages(transaction, state, group));
        SwitchReturn.record(transaction, now, group);
        group.volumes().forEach(volume -> UpdateFailover.failedOver(transaction, now, volume));
        VolumeRecord first = group.volumes().getFirst();
        String names = group.volumes().stream().map(VolumeRecord::getName).collect(Collectors.joining(", "));
        String primary = VolumeRecords.ownerName(state, first);
        String loss = Replicas.isReplicated(first)
                ? "no acknowledged write is lost"
                : "the periodic copy lacks the writes since " + PeriodicCopies.time(PeriodicCopies.copy(first)) + "; "
                        + primary + " keeps its newer files";
        details.addAll(0, List.of("node " + primary + " " + cause, loss));
        String changes = PeriodicCopies.set(first).getTakeover().getCopyChanges();
        if (!changes.isEmpty()) {
            details.add(changes);
        }
        NotificationOutbox.announce(
                transaction,
                now,
                new Subject("volume", first.getName(), first.getName()),
                (group.volumes().size() == 1 ? "volume " : "volumes ") + names + ": failed over from " + primary
                        + " to " + Nodes.name(state, PeriodicCopies.standbyId(first)),
                details,
                "there is one current copy until " + primary
                        + " returns or is replaced as the standby\nskep volume ls");
    }

    /** Orders the return to the images of the copy, and returns a line for each. */
    private static List<String> returnToImages(Transaction transaction, ClusterState before, VolumeGroup group) {
        List<String> lines = new ArrayList<>();
        Set<String> stacks = new HashSet<>();
        for (VolumeRecord volume : group.volumes()) {
            Map<String, String> due = !Replicas.isReplicated(volume) && stacks.add(volume.getStack())
                    ? CopyImages.due(before, group.volumes(), volume)
                    : Map.of();
            if (!due.isEmpty()) {
                PeriodicCopies.put(
                        transaction,
                        PeriodicCopies.with(
                                Objects.requireNonNull(
                                        transaction.state().volumes().get(volume.getName())),
                                next -> next.putAllDueImages(due)));
                due.forEach((service, image) -> lines.add("service " + service + " returns to "
                        + UpdatedImages.shortName(image) + ", because the copy is older than its update"));
            }
        }
        return lines;
    }
}
