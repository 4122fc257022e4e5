package io.skep.control.data.replica;

import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.HomeMachine;
import io.skep.wire.Node;
import io.skep.wire.PeriodicState;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Follows the home of a volume to the node that its machine has become. A machine gets another ID when it joins again,
 * as after a forced new cluster or a reinstallation, and is recognized by its name.
 */
final class HomeSuccession {
    private HomeSuccession() {}

    static VolumeRecord follow(ClusterState state, VolumeRecord volume) {
        PeriodicState periodic = volume.getPeriodic();
        Node home = state.nodes().get(periodic.getHomeId());
        if (home != null
                && (Nodes.isReady(home) || !periodic.getHome().getName().equals(DisplayFormat.name(home)))) {
            return PeriodicCopies.with(volume, next -> next.setHome(describe(state, home)));
        } else if (!periodic.hasHome() || !Nodes.isLost(home)) {
            return volume;
        } else if (home == null && !PeriodicCopies.usesStandby(volume)) {
            return PeriodicCopies.with(volume, PeriodicState.Builder::clearHome);
        }
        Instant distinctUntil = ProtoTimes.instant(periodic.getHome().getDistinctUntil());
        List<Node> successors = named(state, periodic.getHome().getName())
                .filter(node -> Nodes.isReady(node) && joinedAt(node).isAfter(distinctUntil))
                .toList();
        return successors.size() == 1 ? succeed(state, volume, successors.getFirst()) : volume;
    }

    private static HomeMachine describe(ClusterState state, Node home) {
        String name = DisplayFormat.name(home);
        return HomeMachine.newBuilder()
                .setName(name)
                .setDistinctUntil(ProtoTimes.timestamp(named(state, name)
                        .map(HomeSuccession::joinedAt)
                        .max(Comparator.naturalOrder())
                        .orElseThrow()))
                .build();
    }

    private static Stream<Node> named(ClusterState state, String name) {
        return state.nodes().values().stream()
                .filter(node -> DisplayFormat.name(node).equals(name));
    }

    private static Instant joinedAt(Node node) {
        return ProtoTimes.instant(node.getMeta().getCreatedAt());
    }

    /** The old data is on the same disk, so the new node has to report on it, and must not start a task on it. */
    private static VolumeRecord succeed(ClusterState state, VolumeRecord volume, Node successor) {
        if (successor.getId().equals(volume.getNodeId())) {
            return PeriodicCopies.with(volume, next -> next.clearHomeId().clearHome());
        }
        String formerId = volume.getPeriodic().getHomeId();
        VolumeRecord.Builder record = volume.toBuilder();
        if (!VolumeCopies.hasStaleCopy(volume, successor.getId())) {
            record.getStaleCopiesBuilderList().stream()
                    .filter(copy -> copy.getNodeId().equals(formerId))
                    .forEach(copy -> copy.setNodeId(successor.getId()));
        }
        return PeriodicCopies.with(
                record.build(),
                next ->
                        next
                                .setHomeId(successor.getId())
                                .setHome(describe(state, successor))
                                .getKeptBuilderList()
                                .stream()
                                .filter(kept -> kept.getNodeId().equals(formerId) && !kept.hasEmptiedAt())
                                .forEach(kept -> kept.setNodeId(successor.getId())));
    }
}
