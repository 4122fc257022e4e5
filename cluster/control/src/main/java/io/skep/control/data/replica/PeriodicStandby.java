package io.skep.control.data.replica;

import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.model.IdSource;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CompleteCopy;
import io.skep.wire.CopyLocation;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Chooses where a set is copied to. The previous copy counts until the first pass to another place has completed. */
record PeriodicStandby(ClusterState state, VolumeGroup group, PeriodicSet set, MoveTargetCheck check) {

    /** @param isDue says whether a time has come, and otherwise wakes the loop then */
    Standbys.Choice choose(Predicate<Instant> isDue) {
        Node source = state.nodes().get(set.sourceId());
        if (source != null && Replicas.unsupported(source) != null) {
            return new Standbys.Choice(
                    null, "its node " + DisplayFormat.name(source) + " " + Replicas.unsupported(source));
        }
        VolumeMove move = set.switchover();
        Node required = other(move == null ? wishedId() : move.getTargetId());
        if (required != null && Replicas.unsupported(required) != null) {
            return new Standbys.Choice(null, DisplayFormat.name(required) + ": " + unfit(required));
        }
        Node node = required == null ? best(isDue) : required;
        return new Standbys.Choice(
                node,
                node == null
                        ? Standbys.shortage(state, set.sourceId(), this::unfit)
                        : Objects.requireNonNullElse(unfit(node), ""));
    }

    private String wishedId() {
        return set.firstValue(volume -> volume.getPeriodicWish().getStandbyId());
    }

    private @Nullable Node other(String id) {
        return id.equals(set.sourceId()) ? null : state.nodes().get(id);
    }

    private String holderId() {
        return set.firstValue(
                volume -> PeriodicCopies.copy(volume).getLocation().getNodeId());
    }

    private @Nullable Node best(Predicate<Instant> isDue) {
        Node holder = other(holderId());
        Node present = other(set.shared().getTarget().getNodeId());
        if (holder != null && unfit(holder) == null) {
            return holder;
        } else if (present != null && (unfit(present) == null || isAwaited(present, isDue))) {
            return present;
        }
        List<Node> capable = state.nodes().values().stream()
                .filter(node -> other(node.getId()) != null
                        && Replicas.unsupported(node) == null
                        && Nodes.isReady(state, node.getId()))
                .toList();
        List<Node> fit = capable.stream().filter(node -> unfit(node) == null).toList();
        if (fit.isEmpty() && present != null) {
            return holder != null && capable.contains(holder) ? holder : present;
        }
        // A copy on a node that cannot run the tasks yet is better than none. A drained one may be a witness.
        return (fit.isEmpty() ? capable.stream().filter(Nodes::isAvailable) : fit.stream())
                .min(Comparator.comparing((Node node) -> !node.getId().equals(set.homeId()))
                        .thenComparing(Standbys.ranking(state, group, check)))
                .orElse(null);
    }

    /** A node that has much of the data is given time to return. */
    private boolean isAwaited(Node node, Predicate<Instant> isDue) {
        PeriodicSetState shared = set.shared();
        boolean hasData = node.getId().equals(holderId())
                || (!shared.getRejectedIdsList().contains(node.getId())
                        && (shared.getPasses() > 0 || VolumeCopies.hasStaleCopy(set.first(), node.getId())));
        return hasData
                && !(shared.hasUnfitSince()
                        && isDue.test(ProtoTimes.instant(shared.getUnfitSince()).plus(StandbyChoice.ABSENCE_MAX)));
    }

    private @Nullable String unfit(Node node) {
        if (Replicas.unsupported(node) != null) {
            return "it " + Replicas.unsupported(node);
        } else if (set.shared().getRejectedIdsList().contains(node.getId())) {
            return "it failed to store the copy";
        }
        for (VolumeRecord volume : group.volumes()) {
            ReplicaPair pair = Replicas.pair(volume);
            if (volume.getReplication().getWanted() && !pair.getStandbyId().equals(node.getId())) {
                String problem = pair.getRejectedIdsList().contains(node.getId())
                        ? "it failed to set up a replica"
                        : SyncSupport.problem(node);
                if (problem != null) {
                    return problem;
                }
            }
        }
        return StandbyChoice.unfit(state, group, node, check);
    }

    /** Records the target, and the node that guards the source's lease. */
    void apply(Transaction transaction, Instant now, IdSource ids, Predicate<Instant> isDue) {
        Standbys.Choice choice = choose(isDue);
        Node node = choice.node();
        PeriodicSetState.Builder next = set.shared().toBuilder();
        if (node == null) {
            next.clearTarget().setError(choice.problem());
        } else {
            CopyLocation target = locate(node.getId(), ids);
            if (!target.equals(next.getTarget())) {
                next.setTarget(target)
                        .setDue(true)
                        .clearError()
                        .clearFailures()
                        .clearFailedAt()
                        .clearUnfitSince();
            }
        }
        if (choice.problem().isEmpty()) {
            next.clearUnfitSince();
        } else if (!next.hasUnfitSince()) {
            next.setUnfitSince(ProtoTimes.timestamp(now));
        }
        if (!guardId().equals(next.getGuardId())) {
            next.setGuardId(guardId()).clearLeased().setEpoch(next.getEpoch() + 1);
        }
        boolean retargeted = !next.getTarget().equals(set.shared().getTarget());
        set.edit(transaction, (_, periodic) -> (retargeted ? periodic.clearPass() : periodic).setSet(next));
    }

    /** If the loss of one node also lost the quorum, a lease would stop the app, or could never lead to a failover. */
    private String guardId() {
        return set.volumes().stream().anyMatch(PeriodicCopies::mayPause)
                        && Stream.of(set.sourceId(), holderId())
                                .map(state.nodes()::get)
                                .allMatch(node ->
                                        node != null && !Nodes.isLost(state, node.getId()) && !wouldEndQuorum(node))
                ? holderId()
                : "";
    }

    private boolean wouldEndQuorum(Node lost) {
        List<Node> managers = state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER)
                .toList();
        long up = managers.stream()
                .filter(node -> !Nodes.isLost(state, node.getId()))
                .count();
        return lost.getRole() == NodeRole.MANAGER && up - 1 <= managers.size() / 2;
    }

    private CopyLocation locate(String nodeId, IdSource ids) {
        boolean home = nodeId.equals(set.homeId());
        String directory = home || !List.of("", nodeId).contains(wishedId())
                ? ""
                : set.firstValue(volume -> volume.getPeriodicWish().getDirectory());
        return Stream.concat(
                        set.volumes().stream()
                                .map(PeriodicCopies::copy)
                                .sorted(Comparator.comparingLong(CompleteCopy::getSizeBytes)
                                        .reversed())
                                .map(CompleteCopy::getLocation),
                        Stream.of(set.shared().getTarget()))
                .filter(location -> location.getNodeId().equals(nodeId)
                        && (location.getDirectory().equals(directory)
                                || (location.getHome() && !nodeId.equals(wishedId())))
                        && !hasOtherData(location))
                .findFirst()
                .orElseGet(() -> CopyLocation.newBuilder()
                        .setId(ids.nextId())
                        .setNodeId(nodeId)
                        .setDirectory(directory)
                        .setHome(home)
                        .build());
    }

    /** A pass would drop or overwrite that data. */
    private boolean hasOtherData(CopyLocation location) {
        List<String> names = set.names();
        return state.volumes().values().stream()
                .filter(VolumeRecord::hasPeriodic)
                .flatMap(volume -> names.contains(volume.getName())
                        ? volume.getPeriodic().getAbandonedList().stream().map(CompleteCopy::getLocation)
                        : PeriodicCopies.locations(volume))
                .map(CopyLocation::getId)
                .anyMatch(location.getId()::equals);
    }
}
