package io.skep.control.data.protect;

import io.skep.common.label.StackLabels;
import io.skep.control.data.move.VolumeGroups;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the data of a stack that a failover or a failback moves. The volumes of one set change their node together.
 */
public final class TakeoverSets {
    private final ClusterState state;
    private final List<VolumeRecord> volumes;
    private final List<VolumeRecord> lost;
    private final boolean project;

    public TakeoverSets(ClusterState state, String stack) {
        var _ = ProtectionCommands.require(state, stack);
        this.state = state;
        this.project = StackLabels.isProject(stack);
        this.volumes = ProtectionScope.of(state, stack).volumesWithUnused(state);
        this.lost = volumes.stream()
                .filter(volume -> !volume.getNodeId().isEmpty() && !Nodes.isReady(state, volume.getNodeId()))
                .toList();
    }

    /** Returns the sets whose node is lost, or else those whose disk may be. There is none after a failover. */
    public List<List<VolumeRecord>> failing() {
        return lost.isEmpty()
                ? sets(
                        volumes,
                        volume -> PeriodicCopies.hasCopy(volume)
                                && (PeriodicCopies.set(volume).getFailures() > 0
                                        || PeriodicCopies.set(volume).hasTakeover()))
                : sets(lost, volume -> volume.getPeriodic().hasSet());
    }

    /** Returns the sets that have failed over, and are not home yet. */
    public List<List<VolumeRecord>> away() {
        VolumeGroups groups = new VolumeGroups(state);
        List<List<VolumeRecord>> away = new ArrayList<>();
        Set<VolumeRecord> moved = new HashSet<>();
        for (List<VolumeRecord> set : sets(
                volumes,
                volume -> PeriodicCopies.isAway(volume) && !volume.getNodeId().isEmpty())) {
            // One move takes all replicas that share a task.
            if (!moved.containsAll(set)) {
                away.add(set);
                moved.addAll(groups.forMove(set.getFirst()).volumes());
            }
        }
        return away;
    }

    /** Returns why nothing can fail over, or null if something can or already has. */
    public @Nullable String failoverObstacle() {
        if (!failing().isEmpty()) {
            return null;
        } else if (volumes.isEmpty() && project) {
            return "it is not protected; if it has a backup, use \"skep app restore\" with --to";
        } else if (lost.isEmpty()) {
            return volumes.stream().anyMatch(volume -> PeriodicCopies.isAway(volume) && !Replicas.isReplicated(volume))
                    ? null
                    : "no node with its data is down. If one has just failed, try again in a few seconds; to change the node without a loss, use \"skep "
                            + (project ? "app" : "volume") + " move\"";
        }
        String node = VolumeRecords.ownerName(state, lost.getFirst());
        return lost.stream().anyMatch(Replicas::isReplicated)
                ? "its volumes on node " + node
                        + " are synchronous, and fail over by themselves where that is safe; \"skep status\" names the choices"
                : "its data on node " + node + " has no second copy; \"skep status\" names the choices";
    }

    private static List<List<VolumeRecord>> sets(List<VolumeRecord> volumes, Predicate<VolumeRecord> wanted) {
        return List.copyOf(volumes.stream()
                .filter(wanted)
                .collect(Collectors.groupingBy(
                        volume -> volume.getPeriodic().hasSet()
                                ? PeriodicCopies.set(volume).getId()
                                : volume.getName(),
                        LinkedHashMap::new,
                        Collectors.toList()))
                .values());
    }
}
