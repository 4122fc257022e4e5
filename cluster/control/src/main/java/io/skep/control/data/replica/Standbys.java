package io.skep.control.data.replica;

import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.data.move.MoveTargets;
import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.move.VolumeGroups;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The rules for choosing a standby that both methods share, so that the data of a stack on one node has one. */
public final class Standbys {
    /**
     * The outcome of a choice.
     *
     * @param node null if no node can keep a copy
     * @param problem why there is no node, or why it could not run the tasks; or empty
     */
    public record Choice(@Nullable Node node, String problem) {}

    private Standbys() {}

    /** Returns the standby that a volume has, or will get for the method that it wants. Reads all services. */
    public static Choice preview(ClusterState state, VolumeRecord volume, MoveTargetCheck check) {
        VolumeGroup group = new VolumeGroups(state).forFailover(volume);
        PeriodicSet set = PeriodicSet.of(group);
        if (!volume.getReplication().getWanted() && !Replicas.isReplicated(volume)) {
            return new PeriodicStandby(state, group, set == null ? new PeriodicSet(List.of(volume)) : set, check)
                    .choose(_ -> false);
        }
        String preferredId = peers(state, group)
                .filter(peer ->
                        PeriodicCopies.isActive(peer) && !peer.getReplication().getWanted())
                .findFirst()
                .map(peer -> preview(state, peer, check).node())
                .map(Node::getId)
                .orElseGet(() -> preferredId(state, group));
        return new StandbyChoice(state, group, check, Instant.EPOCH, _ -> false).preview(volume, preferredId);
    }

    /** Returns a group's volumes, and then the others of their stacks on that node, by name. */
    static Stream<VolumeRecord> peers(ClusterState state, VolumeGroup group) {
        Set<String> stacks = group.volumes().stream()
                .map(VolumeRecord::getStack)
                .filter(stack -> !stack.isEmpty())
                .collect(Collectors.toSet());
        return Stream.concat(
                group.volumes().stream(),
                state.volumes().values().stream()
                        .filter(volume ->
                                volume.getNodeId().equals(group.sourceId()) && stacks.contains(volume.getStack()))
                        .sorted(Comparator.comparing(VolumeRecord::getName)));
    }

    /** Returns the node that replicas follow if they can: that of the periodic copies, or the owner's choice. */
    static String preferredId(ClusterState state, VolumeGroup group) {
        return Stream.concat(
                        peers(state, group)
                                .map(volume ->
                                        PeriodicCopies.set(volume).getTarget().getNodeId()),
                        group.volumes().stream()
                                .map(volume -> volume.getProtection().getStandbyId()))
                .filter(id -> !id.isEmpty() && !id.equals(group.sourceId()))
                .findFirst()
                .orElse("");
    }

    /** Orders the candidates for a new standby, the best first. */
    static Comparator<Node> ranking(ClusterState state, VolumeGroup group, MoveTargetCheck check) {
        MoveTargets targets = new MoveTargets(state, group, new VolumeGroups(state), check);
        List<VolumeRecord> peers = peers(state, group).toList();
        boolean synchronous =
                peers.stream().anyMatch(volume -> volume.getReplication().getWanted());
        // Volumes that are replicated one by one are spread instead.
        boolean together = peers.stream()
                .anyMatch(volume -> volume.hasPeriodicWish()
                        || !volume.getProtection().getStack().isEmpty());
        Set<String> used = peers.stream().map(PeriodicCopies::standbyId).collect(Collectors.toSet());
        return Comparator.comparing((Node node) -> synchronous && SyncSupport.problem(node) != null)
                .thenComparing(node -> together && !used.contains(node.getId()))
                .thenComparing(targets.byArchitecture())
                .thenComparing(node -> !Nodes.isAvailable(node) || StandbyChoice.isNeededForQuorum(state, node))
                .thenComparing(targets.byDrawbacks())
                // Data that the stack gets later may want a synchronous copy.
                .thenComparing(node -> SyncSupport.problem(node) != null)
                .thenComparing(node -> SyncSupport.drawback(node) != null)
                .thenComparingLong(node -> state.volumes().values().stream()
                        .filter(volume -> PeriodicCopies.standbyId(volume).equals(node.getId()))
                        .count())
                .thenComparing(Node::getId);
    }

    /** Returns why no node can be the standby. */
    static String shortage(ClusterState state, String sourceId, Function<Node, @Nullable String> rejection) {
        return state.nodes().values().stream()
                .filter(node -> !node.getId().equals(sourceId))
                .sorted(Comparator.comparing((Node node) -> !Nodes.isAvailable(node))
                        .thenComparing(DisplayFormat::name))
                .flatMap(node ->
                        Stream.ofNullable(rejection.apply(node)).map(why -> DisplayFormat.name(node) + ": " + why))
                .findFirst()
                .orElse("the cluster has no other node that can take all volumes of its tasks");
    }
}
