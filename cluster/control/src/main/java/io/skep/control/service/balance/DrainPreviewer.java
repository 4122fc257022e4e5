package io.skep.control.service.balance;

import io.skep.common.label.SkepLabel;
import io.skep.common.text.HumanDuration;
import io.skep.control.data.DataRecords;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.move.MoveTargets;
import io.skep.control.data.move.VolumeDrainer;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.MountStorage;
import io.skep.control.data.volume.MountStorage.Location;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.IdSource;
import io.skep.control.model.NetworkGroups;
import io.skep.control.model.Nodes;
import io.skep.control.service.balance.DrainPreview.Action;
import io.skep.control.service.balance.DrainPreview.DataOutcome;
import io.skep.control.service.balance.DrainPreview.TaskOutcome;
import io.skep.control.service.orchestrator.MoveLabels;
import io.skep.control.service.orchestrator.StartFirstDrainer;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.control.service.scheduler.TrialPlacement;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Computes a {@link DrainPreview} by draining the node in a transaction that is never committed. */
public final class DrainPreviewer {
    private final ClusterState state;
    private final String nodeId;
    private final TrialPlacement placement;
    private final NetworkGroups groups;

    /** The IDs of the trial transaction are never stored, and planning volume moves draws no random numbers. */
    private static final class TrialIds implements IdSource {
        private int count;

        @Override
        public String nextId() {
            return "trial" + count++;
        }

        @Override
        public byte[] randomBytes(int length) {
            throw new UnsupportedOperationException("a drain preview has no random source");
        }

        @Override
        public int nextInt(int bound) {
            throw new UnsupportedOperationException("a drain preview has no random source");
        }
    }

    private DrainPreviewer(Transaction trial, String nodeId, Instant now) {
        this.state = trial.state();
        this.nodeId = nodeId;
        this.placement = new TrialPlacement(trial, now);
        this.groups = new NetworkGroups(state);
    }

    public static DrainPreview preview(ClusterState state, Node node, Instant now) {
        Transaction trial = new Transaction(state, now);
        trial.put(
                Kind.NODE,
                node.toBuilder()
                        .setSpec(node.getSpec().toBuilder().setAvailability(NodeSpec.Availability.DRAIN))
                        .build());
        new VolumeDrainer(trial.state(), new TrialIds(), NodeFit.RULES).act(trial, now);
        return new DrainPreviewer(trial, node.getId(), now).preview();
    }

    private DrainPreview preview() {
        List<Task> tasks = TrialPlacement.tasksOn(state, nodeId);
        List<VolumeRecord> moving = VolumeRecords.pinnedTo(state, nodeId).stream()
                .flatMap(name -> Stream.ofNullable(state.volumes().get(name)))
                .filter(VolumeRecords::isMoving)
                .toList();
        // The other tasks leave while the volumes are being copied.
        placement.replace(tasks.stream().filter(task -> !movesWithVolumes(task)).toList());
        moving.forEach(volume -> placement.handOver(volume, targetId(volume)));
        placement.replace(tasks.stream().filter(this::movesWithVolumes).toList());
        List<TaskOutcome> outcomes = tasks.stream().map(this::outcome).toList();
        return new DrainPreview(
                outcomes,
                users(tasks).entrySet().stream()
                        .map(each -> outcome(each.getKey(), each.getValue()))
                        .toList(),
                Stream.concat(
                                moving.stream()
                                        .map(VolumeRecord::getMove)
                                        .distinct()
                                        .flatMap(this::warnings),
                                outcomes.stream().flatMap(this::warnings))
                        .distinct()
                        .toList());
    }

    /** A provider without a volume is replaced at once if its companion's volume cannot move. */
    private boolean movesWithVolumes(Task task) {
        return Stream.concat(Stream.of(task), groups.members(task).stream())
                .flatMap(member -> VolumePlacement.of(state, member).volumes().stream())
                .anyMatch(VolumeRecords::isMoving);
    }

    /** Returns the node's data with the names of its services, also of those that have no task there. */
    private Map<MountStorage, Set<String>> users(List<Task> tasks) {
        Map<MountStorage, Set<String>> users =
                new TreeMap<>(Comparator.comparing(MountStorage::kind).thenComparing(MountStorage::name));
        Map<String, Set<String>> mounting = DataUsers.serviceNames(state);
        VolumeRecords.pinnedTo(state, nodeId)
                .forEach(name -> users.put(
                        new MountStorage(name, Location.PINNED), new TreeSet<>(mounting.getOrDefault(name, Set.of()))));
        for (Task task : Stream.concat(tasks.stream(), DataUsers.idleTasks(state).stream())
                .toList()) {
            for (MountData mount : MountData.of(task)) {
                MountStorage data = MountStorage.of(state, task, mount);
                if (data != null
                        && data.kind() != Location.REMOTE
                        && (task.getNodeId().equals(nodeId) || isOnNode(data))) {
                    users.computeIfAbsent(data, _ -> new TreeSet<>())
                            .add(task.getServiceAnnotations().getName());
                }
            }
        }
        return users;
    }

    private boolean isOnNode(MountStorage data) {
        VolumeRecord volume = state.volumes().get(data.name());
        return volume != null
                ? data.kind() == Location.PINNED && volume.getNodeId().equals(nodeId)
                : DataRecords.latestCopies(state, data.name()).stream()
                        .anyMatch(use -> use.getNodeId().equals(nodeId));
    }

    private Stream<String> warnings(VolumeMove move) {
        String names =
                move.getVolumesList().stream().map(VolumeMove.Volume::getName).collect(Collectors.joining(", "));
        return MoveTargets.warnings(state, move, NodeFit.RULES).stream()
                .map(warning -> (move.getVolumesCount() == 1 ? "volume " : "volumes ") + names + ": " + warning);
    }

    /** Data on shared storage changes its architecture without a move. */
    private Stream<String> warnings(TaskOutcome outcome) {
        Task task = outcome.task();
        return outcome.action() != Action.WITH_VOLUMES && MountStorage.takesDataAlong(state, task)
                ? Stream.ofNullable(DataArchitecture.warning(state, nodeId, outcome.targetId()))
                        .map(warning ->
                                "service " + task.getServiceAnnotations().getName() + ": " + warning)
                : Stream.empty();
    }

    private TaskOutcome outcome(Task task) {
        TrialPlacement.Result result = placement.result(task);
        if (!placement.isReplaced(task)) {
            return new TaskOutcome(task, Action.STOP, "", result.reason());
        }
        Service service = Objects.requireNonNull(state.services().get(task.getServiceId()));
        boolean startsFirst = isUp() && StartFirstDrainer.applies(state, service, task);
        if (!result.nodeId().isEmpty()) {
            Action alone = startsFirst ? Action.START_FIRST : Action.STOP_FIRST;
            return new TaskOutcome(task, movesWithVolumes(task) ? Action.WITH_VOLUMES : alone, result.nodeId(), "");
        }
        for (VolumeRecord volume : VolumePlacement.of(state, task).volumes()) {
            if (volume.getKind() == VolumeRecord.Kind.PINNED && !VolumeRecords.isMoving(volume)) {
                return new TaskOutcome(
                        task,
                        Action.PENDING,
                        "",
                        "its volume " + volume.getName() + " cannot move: " + obstacle(volume));
            }
        }
        String stop = startsFirst
                ? "; it is stopped after " + HumanDuration.format(MoveLabels.drainTimeout(service.getSpec()))
                : "";
        return new TaskOutcome(task, Action.PENDING, "", result.reason() + stop);
    }

    private boolean isUp() {
        return !Nodes.isLost(state, nodeId);
    }

    private DataOutcome outcome(MountStorage data, Set<String> services) {
        VolumeRecord volume = state.volumes().get(data.name());
        if (data.kind() == Location.PINNED && volume != null) {
            String targetId = targetId(volume);
            String idle = DataUsers.activeTasks(state, volume.getName()).isEmpty()
                    ? "no task runs; the next one starts there"
                    : "";
            String reason = !targetId.isEmpty() ? idle : services.isEmpty() ? "no service uses it" : obstacle(volume);
            return new DataOutcome(data, !targetId.isEmpty(), targetId, reason, services);
        }
        String reason = switch (data.kind()) {
            case HOST ->
                "it is a path on the host; to move it, list its mount in the label " + SkepLabel.DATA_MOUNTS.key();
            case LOCAL -> "it is not pinned, so a replacement finds another volume or an empty one";
            case PINNED, SHARED, REMOTE -> "it is on the cluster file system";
        };
        return new DataOutcome(data, !data.staysOnNode(), "", reason, services);
    }

    private static String targetId(VolumeRecord volume) {
        return VolumeRecords.isMoving(volume) ? volume.getMove().getTargetId() : "";
    }

    private String obstacle(VolumeRecord volume) {
        return VolumeDrainer.obstacle(state, volume, NodeFit.RULES);
    }
}
