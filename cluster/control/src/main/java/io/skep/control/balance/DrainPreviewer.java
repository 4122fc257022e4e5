package io.skep.control.balance;

import io.skep.common.HumanDuration;
import io.skep.control.balance.DrainPreview.Action;
import io.skep.control.balance.DrainPreview.DataOutcome;
import io.skep.control.balance.DrainPreview.TaskOutcome;
import io.skep.control.model.IdSource;
import io.skep.control.model.NetworkGroups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.TaskStates;
import io.skep.control.orchestrator.MoveLabels;
import io.skep.control.orchestrator.StartFirstDrainer;
import io.skep.control.scheduler.NodeFit;
import io.skep.control.scheduler.PlacementModel;
import io.skep.control.scheduler.Scheduler;
import io.skep.control.volume.MountData;
import io.skep.control.volume.MountData.Location;
import io.skep.control.volume.MountData.Storage;
import io.skep.control.volume.VolumeDrainer;
import io.skep.control.volume.VolumePlacement;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Computes a {@link DrainPreview} by draining the node in a transaction that is never committed. */
public final class DrainPreviewer {
    private final ClusterState state;
    private final String nodeId;
    private final PlacementModel model;
    private final NetworkGroups groups;
    private final Map<String, TaskOutcome> outcomeByTask = new HashMap<>();
    private final Map<String, PlacementModel.Spread> spreads = new HashMap<>();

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

    private DrainPreviewer(ClusterState state, String nodeId) {
        this.state = state;
        this.nodeId = nodeId;
        this.model = new PlacementModel(state);
        this.groups = new NetworkGroups(state);
    }

    public static DrainPreview preview(ClusterState state, Node node, Instant now) {
        Transaction trial = new Transaction(state, now);
        trial.put(
                Kind.NODE,
                node.toBuilder()
                        .setSpec(node.getSpec().toBuilder().setAvailability(NodeSpec.Availability.DRAIN))
                        .build());
        new VolumeDrainer(trial.state(), new TrialIds(), NodeFit::rejection).act(trial, now);
        return new DrainPreviewer(trial.state(), node.getId()).preview();
    }

    private DrainPreview preview() {
        List<TaskOutcome> outcomes = new ArrayList<>();
        Map<Storage, Set<String>> users =
                new TreeMap<>(Comparator.comparing(Storage::kind).thenComparing(Storage::name));
        VolumeRecords.pinnedTo(state, nodeId)
                .forEach(name -> users.put(new Storage(name, Location.PINNED), new TreeSet<>()));
        List<Task> tasks = state.tasksOfNode(nodeId).stream()
                .filter(task -> TaskStates.isDesired(task) && Scheduler.usesNodeResources(task))
                .sorted(Comparator.comparing(
                                (Task task) -> task.getServiceAnnotations().getName())
                        .thenComparingLong(Task::getSlot)
                        .thenComparing(Task::getId))
                .toList();
        for (Task task : tasks) {
            Service service = state.services().get(task.getServiceId());
            if (service == null) {
                continue;
            }
            outcomes.add(cachedOutcome(service, task));
            for (MountData mount : MountData.of(task)) {
                Storage data = mount.storage(state, task);
                if (data != null && data.kind() != Location.REMOTE) {
                    users.computeIfAbsent(data, _ -> new TreeSet<>()).add(DisplayFormat.serviceName(service));
                }
            }
        }
        return new DrainPreview(
                outcomes,
                users.entrySet().stream()
                        .map(each -> outcome(each.getKey(), each.getValue()))
                        .toList());
    }

    /** A provider's outcome is needed for its companions too, and must move it in the model only once. */
    private TaskOutcome cachedOutcome(Service service, Task task) {
        TaskOutcome known = outcomeByTask.get(task.getId());
        if (known == null) {
            known = outcome(service, task);
            outcomeByTask.put(task.getId(), known);
        }
        return known;
    }

    private TaskOutcome outcome(Service service, Task task) {
        if (TaskStates.isGlobal(service)) {
            return new TaskOutcome(task, Action.STOP, "", "a global service has no replacement on another node");
        }
        Task next = task.toBuilder().setSpec(service.getSpec().getTask()).build();
        PlacementModel.Spread spread = spreads.computeIfAbsent(service.getId(), _ -> model.new Spread(next));
        List<VolumeRecord> volumes =
                new ArrayList<>(VolumePlacement.of(state, task).volumes());
        // A provider without a volume is replaced at once if its companion's volume cannot move.
        groups.members(task).stream()
                .flatMap(member -> VolumePlacement.of(state, member).volumes().stream())
                .filter(VolumeRecords::isMoving)
                .forEach(volumes::add);
        for (VolumeRecord volume : volumes) {
            if (volume.getKind() == VolumeRecord.Kind.PINNED) {
                String targetId = targetId(volume);
                if (targetId.isEmpty()) {
                    return new TaskOutcome(
                            task,
                            Action.PENDING,
                            "",
                            "its volume " + volume.getName() + " cannot move: " + obstacle(volume));
                }
                move(spread, task, targetId);
                return new TaskOutcome(task, Action.WITH_VOLUMES, targetId, "");
            }
        }
        Task root = groups.root(task);
        Service provider = state.services().get(root.getServiceId());
        if (provider != null
                && !root.getId().equals(task.getId())
                && root.getNodeId().equals(nodeId)
                && groups.provider(root) == null) {
            String targetId = cachedOutcome(provider, root).targetId();
            if (targetId.isEmpty()) {
                return new TaskOutcome(
                        task,
                        Action.PENDING,
                        "",
                        "it waits for service " + DisplayFormat.serviceName(provider)
                                + ", whose network namespace it joins");
            }
            move(spread, task, targetId);
            return new TaskOutcome(task, Action.STOP_FIRST, targetId, "");
        }
        if (!TaskStates.isReplacedWhenEvicted(task) && !NetworkModes.isCompanion(task.getSpec())) {
            return new TaskOutcome(task, Action.STOP, "", "its restart condition is none");
        }
        boolean startsFirst = isUp() && StartFirstDrainer.applies(state, service, task);
        if (spread.targets().isEmpty()) {
            String stop = startsFirst
                    ? "; it is stopped after " + HumanDuration.format(MoveLabels.drainTimeout(service.getSpec()))
                    : "";
            return new TaskOutcome(task, Action.PENDING, "", "no suitable node (" + spread.rejections() + ")" + stop);
        }
        List<Task> group = NetworkModes.sharesNamespace(state, task) ? groups.members(task) : List.of();
        String targetId = group.isEmpty() ? spread.targets().getFirst() : spread.bestTargetFor(group);
        move(spread, task, targetId);
        return new TaskOutcome(task, startsFirst ? Action.START_FIRST : Action.STOP_FIRST, targetId, "");
    }

    private static void move(PlacementModel.Spread spread, Task task, String targetId) {
        spread.remove(task);
        var _ = spread.add(task, targetId);
    }

    private boolean isUp() {
        Node node = state.nodes().get(nodeId);
        return node != null && node.getStatus().getState() != NodeStatus.State.DOWN;
    }

    private DataOutcome outcome(Storage data, Set<String> services) {
        VolumeRecord volume = state.volumes().get(data.name());
        if (data.kind() == Location.PINNED && volume != null) {
            String targetId = targetId(volume);
            String reason = !targetId.isEmpty() ? "" : services.isEmpty() ? "no task uses it" : obstacle(volume);
            return new DataOutcome(data, !targetId.isEmpty(), targetId, reason, services);
        }
        String reason = switch (data.kind()) {
            case HOST -> "it is a path on the host";
            case LOCAL -> "it is not pinned, so a replacement finds another volume or an empty one";
            case PINNED, SHARED, REMOTE -> "it is on the cluster file system";
        };
        return new DataOutcome(data, !data.staysOnNode(), "", reason, services);
    }

    private static String targetId(VolumeRecord volume) {
        return VolumeRecords.isMoving(volume) ? volume.getMove().getTargetId() : "";
    }

    private String obstacle(VolumeRecord volume) {
        return VolumeDrainer.obstacle(state, volume, NodeFit::rejection);
    }
}
