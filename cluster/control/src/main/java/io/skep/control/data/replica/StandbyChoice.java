package io.skep.control.data.replica;

import io.skep.control.data.backup.RestoreTarget;
import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.data.move.ProjectFit;
import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.volume.HostPathMoves;
import io.skep.control.data.volume.ReplicaObstacles;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.RetiredReplica.Action;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Gives the replicated volumes of a group one standby that can run their tasks, and replaces one that stays away. */
final class StandbyChoice {
    /**
     * Covers a reboot or maintenance, after which only the differences are copied. It applies to a drain too: a drained
     * standby still gets every write, whereas its replacement would be useless until it has copied everything.
     */
    static final Duration ABSENCE_MAX = Duration.ofMinutes(30);

    private final ClusterState state;
    private final VolumeGroup group;
    private final MoveTargetCheck check;
    private final Instant now;
    private final Predicate<Instant> isDue;

    /** @param isDue says whether a time has come, and otherwise wakes the loop then */
    StandbyChoice(ClusterState state, VolumeGroup group, MoveTargetCheck check, Instant now, Predicate<Instant> isDue) {
        this.state = state;
        this.group = group;
        this.check = check;
        this.now = now;
        this.isDue = isDue;
    }

    /** Returns whether a volume's standby may be replaced. It may be the last good copy while the primary is unwell. */
    static boolean applies(ClusterState state, VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        return EnumSet.of(State.ALONE, State.SYNCING, State.IN_SYNC).contains(pair.getState())
                && Nodes.isReady(state, volume.getNodeId())
                && !pair.getPrimaryOutdated()
                && !pair.getPrimaryUnavailable();
    }

    /** Returns the volumes, which {@link #applies} to, with their standby and its addresses. */
    List<VolumeRecord> apply(List<VolumeRecord> volumes) {
        List<VolumeRecord> observed = volumes.stream().map(this::observe).toList();
        Node standby = choose(observed, Standbys.preferredId(state, group));
        return observed.stream().map(volume -> assign(volume, standby)).toList();
    }

    /** Returns the standby that a volume would get once it is replicated. */
    Standbys.Choice preview(VolumeRecord volume, String preferredId) {
        Node node = choose(List.of(volume), preferredId);
        return new Standbys.Choice(
                node,
                node == null ? shortage(volume) : Objects.requireNonNullElse(rejection(List.of(volume), node), ""));
    }

    private VolumeRecord observe(VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        Node standby = state.nodes().get(pair.getStandbyId());
        if (pair.getStandbyId().isEmpty()) {
            boolean retry = pair.getRejectedIdsCount() > 0
                    && isDue.test(ProtoTimes.instant(pair.getRejectedAt()).plus(ReplicaConversion.RETRY_DELAY));
            // A standby that was replaced in vain may be the only node that is left.
            VolumeRecord freed = pair.getPrimaryError().isEmpty() ? Replicas.replaced(volume, Action.DELETE) : volume;
            return retry ? Replicas.with(freed, ReplicaPair.Builder::clearRejectedIds) : freed;
        } else if (standby == null) {
            return Replicas.withoutStandby(volume, Action.DELETE, now);
        } else if (!pair.getStandbyError().isEmpty() && !hasCopy(volume)) {
            return Replicas.with(
                    Replicas.withoutStandby(volume, Action.DELETE, now),
                    next -> next.addRejectedIds(standby.getId())
                            .setRejectedAt(ProtoTimes.timestamp(now))
                            .setObstacle(DisplayFormat.name(standby) + ": " + pair.getStandbyError()));
        }
        boolean fit = pair.getStandbyError().isEmpty() && unfit(state, group, standby, check) == null;
        if (!fit && !hasCopy(volume) && hasPredecessorReturned(volume)) {
            // That node can become the standby again only while there is none.
            return Replicas.withoutStandby(volume, Action.DELETE, now);
        }
        return fit != pair.hasStandbyUnfitSince()
                ? volume
                : Replicas.with(volume, next -> {
                    if (fit) {
                        next.clearStandbyUnfitSince();
                    } else {
                        next.setStandbyUnfitSince(ProtoTimes.timestamp(now));
                    }
                });
    }

    private boolean hasPredecessorReturned(VolumeRecord volume) {
        return volume.getReplication().getRetiredList().stream()
                .filter(replica -> replica.getAction() == Action.REPLACED)
                .flatMap(replica -> Stream.ofNullable(state.nodes().get(replica.getNodeId())))
                .anyMatch(node -> unfit(state, group, node, check) == null);
    }

    private static boolean hasCopy(VolumeRecord volume) {
        return Replicas.pair(volume).getState() != State.ALONE
                || Replicas.pair(volume).getStandbyEstablished();
    }

    private @Nullable Node choose(List<VolumeRecord> volumes, String preferredId) {
        for (VolumeRecord volume : volumes) {
            Node target = VolumeRecords.isMoving(volume)
                    ? state.nodes().get(volume.getMove().getTargetId())
                    : null;
            if (target != null && !target.getId().equals(group.sourceId()) && rejection(volumes, target) == null) {
                return target;
            }
        }
        Node preferred = state.nodes().get(preferredId);
        if (preferred != null && rejection(volumes, preferred) == null) {
            return preferred;
        }
        VolumeRecord best = volumes.stream()
                .filter(volume -> !Replicas.pair(volume).getStandbyId().isEmpty())
                .min(Comparator.comparing((VolumeRecord volume) -> !Replicas.isInSync(volume))
                        .thenComparingLong(volume -> -Replicas.pair(volume).getSizeBytes()))
                .orElse(null);
        Node present =
                best == null ? null : state.nodes().get(Replicas.pair(best).getStandbyId());
        if (best != null && present != null && !isOverdue(best) && hasRoomFor(volumes, present)) {
            return present;
        }
        List<Node> candidates = state.nodes().values().stream()
                .filter(node -> !node.getId().equals(group.sourceId()) && rejection(volumes, node) == null)
                .toList();
        if (candidates.isEmpty()) {
            return present;
        }
        return Collections.min(candidates, Standbys.ranking(state, group, check));
    }

    private boolean isOverdue(VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        return pair.hasStandbyUnfitSince()
                && (!hasCopy(volume)
                        || isDue.test(
                                ProtoTimes.instant(pair.getStandbyUnfitSince()).plus(ABSENCE_MAX)));
    }

    private static boolean hasRoomFor(List<VolumeRecord> volumes, Node node) {
        return volumes.stream()
                .noneMatch(volume -> Replicas.pair(volume).getRejectedIdsList().contains(node.getId()));
    }

    private @Nullable String rejection(List<VolumeRecord> volumes, Node node) {
        for (VolumeRecord volume : volumes) {
            String occupied = ReplicaObstacles.occupied(volume, node);
            if (occupied != null) {
                return occupied;
            } else if (Replicas.pair(volume).getStandbyId().equals(node.getId())
                    && !Replicas.pair(volume).getStandbyError().isEmpty()) {
                return Replicas.pair(volume).getStandbyError();
            } else if (!Replicas.pair(volume).getStandbyId().equals(node.getId())
                    && SyncSupport.problem(node) != null) {
                return SyncSupport.problem(node);
            }
        }
        return hasRoomFor(volumes, node) ? unfit(state, group, node, check) : "it failed to set up a replica";
    }

    /** Returns why a node could not take over the tasks of a group now, or null. */
    static @Nullable String unfit(ClusterState state, VolumeGroup group, Node node, MoveTargetCheck check) {
        String unsupported = Replicas.unsupported(node);
        if (unsupported != null) {
            return "it " + unsupported;
        } else if (!Nodes.isReady(node)) {
            return "it is down";
        } else if (node.getSpec().getAvailability() != NodeSpec.Availability.ACTIVE) {
            return Nodes.isDrained(node) ? "it is drained" : "it is paused";
        }
        for (VolumeRecord volume : group.volumes()) {
            String occupied = volume.getHostPath().isEmpty() ? null : HostPathMoves.occupied(state, volume, node);
            if (occupied != null) {
                return occupied;
            }
        }
        String clash = ProjectFit.rejection(state, group, node);
        if (clash != null) {
            return clash;
        }
        if (group.tasks().isEmpty()) {
            // A service that is global, or scaled to 0, still has its constraints.
            return RestoreTarget.exclusion(state, group.volumes().getFirst().getName(), node);
        }
        return check.rejection(state, group.tasks(), node);
    }

    static boolean isNeededForQuorum(ClusterState state, Node node) {
        return node.getRole() == NodeRole.MANAGER
                && state.nodes().values().stream()
                                .filter(each -> each.getRole() == NodeRole.MANAGER)
                                .count()
                        <= 2;
    }

    private VolumeRecord assign(VolumeRecord volume, @Nullable Node standby) {
        if (standby == null
                || ReplicaObstacles.occupied(volume, standby) != null
                || !hasRoomFor(List.of(volume), standby)) {
            return Replicas.pair(volume).getRejectedIdsCount() > 0
                            || !Replicas.pair(volume).getStandbyId().isEmpty()
                    ? volume
                    : Replicas.with(volume, pair -> pair.setObstacle(shortage(volume)));
        }
        VolumeRecord next = volume;
        boolean manual = isNeededForQuorum(state, standby);
        if (!Replicas.pair(volume).getStandbyId().equals(standby.getId())) {
            next = Replicas.withoutStandby(volume, hasCopy(volume) ? Action.REPLACED : Action.DELETE, now);
        } else if (Replicas.pair(volume).getManual() != manual) {
            // The primary has to give up its standing permission, or get one, before the record can be trusted again.
            next = Replicas.enter(volume, State.ALONE, now);
        }
        Node owner = Objects.requireNonNull(state.nodes().get(group.sourceId()));
        return Replicas.with(
                next,
                pair -> pair.setStandbyId(standby.getId())
                        .setManual(manual)
                        .setEncrypted(owner.getDescription().getEncryptsReplicas()
                                && standby.getDescription().getEncryptsReplicas())
                        .setPrimaryAddress(owner.getStatus().getAddr())
                        .setStandbyAddress(standby.getStatus().getAddr()));
    }

    private String shortage(VolumeRecord volume) {
        return Standbys.shortage(state, group.sourceId(), node -> rejection(List.of(volume), node));
    }
}
