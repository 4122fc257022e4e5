package io.skep.control.data.move;

import io.skep.control.data.volume.CpuShortfall;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.DatabaseServices;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Judges nodes as the next owner or the standby of a group of volumes. */
public final class MoveTargets {
    private final ClusterState state;
    private final VolumeGroup group;
    private final List<Task> idle;
    private final MoveTargetCheck check;
    private final Map<String, List<String>> drawbacks = new HashMap<>();

    public MoveTargets(ClusterState state, VolumeGroup group, VolumeGroups groups, MoveTargetCheck check) {
        this.state = state;
        this.group = group;
        this.idle = groups.idleTasks(group);
        this.check = check;
    }

    /** Returns the risks of a move; once it has completed, only that of its architecture. Reads all services. */
    public static List<String> warnings(ClusterState state, VolumeMove move, MoveTargetCheck check) {
        if (move.getPhase() == VolumeMove.Phase.FAILED || move.getPhase() == VolumeMove.Phase.CANCELLED) {
            return List.of();
        }
        Node target = state.nodes().get(move.getTargetId());
        List<VolumeRecord> volumes = Move.records(state, move);
        List<String> warnings = new ArrayList<>();
        Stream.ofNullable(DataArchitecture.warning(state, move.getSourceId(), move.getTargetId()))
                .forEach(warnings::add);
        if (target != null && volumes.stream().anyMatch(VolumeRecords::isMoving)) {
            Stream.ofNullable(CpuShortfall.of(state, move.getSourceId(), target.getId()))
                    .forEach(warnings::add);
            VolumeGroups groups = new VolumeGroups(state);
            warnings.addAll(new MoveTargets(state, groups.smallest(volumes), groups, check).drawbacks(target));
        }
        return warnings;
    }

    /** Returns whether a service that is not global mounts one of the volumes. */
    boolean hasUsers() {
        return !group.tasks().isEmpty() || !idle.isEmpty();
    }

    /** Returns why a drain must not choose a node, or null. An idle service never holds back a running one. */
    @Nullable
    String rejection(Node node) {
        if (DataArchitecture.differs(state, group.sourceId(), node.getId()) && hasDatabase()) {
            return "it has another CPU architecture, on which a database can give wrong results; to accept that, use \"skep volume move\"";
        }
        String rejection = group.rejection(state, node, check);
        return rejection == null && group.tasks().isEmpty() ? idleRejection(node) : rejection;
    }

    private boolean hasDatabase() {
        return Stream.concat(group.tasks().stream(), idle.stream())
                .flatMap(task -> Stream.ofNullable(state.services().get(task.getServiceId())))
                .anyMatch(service -> DatabaseServices.isDatabase(state, service));
    }

    /** Each is checked alone, because they need not ever run at the same time. */
    private @Nullable String idleRejection(Node node) {
        return idle.stream()
                .flatMap(task -> Stream.ofNullable(check.rejection(state, List.of(task), node)))
                .findFirst()
                .orElse(null);
    }

    /** Orders the nodes with the architecture of the data first. */
    public Comparator<Node> byArchitecture() {
        return Comparator.comparing(node -> DataArchitecture.differs(state, group.sourceId(), node.getId()));
    }

    /** Orders the nodes first that the placement rules prefer. */
    public Comparator<Node> byDrawbacks() {
        return Comparator.comparingInt(node -> drawbacks(node).size());
    }

    private List<String> drawbacks(Node node) {
        return drawbacks.computeIfAbsent(
                node.getId(),
                _ -> Stream.concat(
                                Stream.ofNullable(idleRejection(node))
                                        .map(why -> "a service that is not running would not start on node "
                                                + DisplayFormat.name(node) + ": " + why),
                                check
                                        .drawbacks(
                                                state,
                                                Stream.concat(group.tasks().stream(), idle.stream())
                                                        .toList(),
                                                node)
                                        .stream())
                        .toList());
    }
}
