package io.skep.control.data.volume;

import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.DataUse;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Creates the record of a volume that nodes may have already.
 *
 * <p>If one node has the volume, it becomes the owner. If several do, the record lists them as ambiguous. Its tasks
 * then stay on the node where they run now or a stack has last used it; if there is no single such node, new tasks wait
 * for an administrator. For a node that could not be asked, the task history and the {@link DataRecords} stand in.
 */
public final class VolumeAdoption {
    /** Volumes record their creation time in whole seconds, by their node's clock. */
    private static final Duration CLOCK_MARGIN = Duration.ofSeconds(2);

    private final String name;
    private final List<Task> tasks;

    /**
     * Prepares the adoption of a volume.
     *
     * @param tasks the assigned tasks that mount it, including terminated ones
     */
    public VolumeAdoption(String name, List<Task> tasks) {
        this.name = name;
        this.tasks = tasks;
    }

    /**
     * Writes the record, and gives the tasks that have not terminated a claim on it.
     *
     * @param surveyed the nodes whose volumes are known
     * @param copies the volumes of this name on those nodes
     */
    public void adopt(
            Transaction transaction,
            Instant now,
            VolumeRecord.Builder volume,
            Set<String> surveyed,
            List<VolumeSurvey.Copy> copies) {
        ClusterState state = transaction.state();
        Set<String> inUse = nodes(task -> isWriter(task) && !TaskStates.isTerminal(task) && TaskStates.isDesired(task));
        if (inUse.isEmpty()) {
            // An update or a restart has just told the writer to stop.
            inUse = nodes(task ->
                    isWriter(task) && !TaskStates.isTerminal(task) && task.getDesiredState() == TaskState.SHUTDOWN);
        }
        Set<String> existing =
                nodes(task -> isWriter(task) && hadContainer(task) && !surveyed.contains(task.getNodeId()));
        copies.stream().filter(copy -> !isCreatedByReader(copy)).forEach(copy -> existing.add(copy.getNodeId()));
        Map<String, String> remembered = new TreeMap<>();
        for (DataUse use : DataRecords.latestCopies(state, name)) {
            if (!surveyed.contains(use.getNodeId()) || existing.contains(use.getNodeId())) {
                remembered.put(use.getNodeId(), DataRecords.nodeName(state, use));
            }
        }
        existing.addAll(remembered.keySet());
        Set<String> holders = new TreeSet<>(existing);
        holders.addAll(nodes(task -> isWriter(task) && !TaskStates.isTerminal(task)));
        holders.removeIf(nodeId -> state.nodes().get(nodeId) == null);
        if (holders.isEmpty() && nodes(task -> !TaskStates.isTerminal(task)).size() == 1) {
            holders = nodes(task -> !TaskStates.isTerminal(task));
        }
        Set<String> candidates = inUse.isEmpty() ? holders : inUse;
        if (inUse.isEmpty()
                && remembered.size() == 1
                && (holders.containsAll(remembered.keySet()) || !mayHaveRejoined(state, holders))) {
            candidates = remembered.keySet();
        }
        String owner = candidates.size() == 1 ? candidates.iterator().next() : "";
        if (!owner.isEmpty()) {
            volume.setNodeId(owner)
                    .setNodeName(remembered.getOrDefault(owner, Nodes.name(state, owner)))
                    .setData(existing.contains(owner) ? VolumeRecord.Data.ESTABLISHED : VolumeRecord.Data.NEW);
        }
        for (String nodeId : holders) {
            if (!nodeId.equals(owner)) {
                volume.setAmbiguous(true)
                        .addStaleCopies(StaleCopy.newBuilder().setNodeId(nodeId).setSince(ProtoTimes.timestamp(now)));
            }
        }
        claim(transaction, transaction.put(Kind.VOLUME, volume.build()), tasks, _ -> true);
    }

    /**
     * Returns whether one of these nodes may be the removed node that last had the data, under a new ID. A node that
     * was a member at that time has an older copy.
     */
    private boolean mayHaveRejoined(ClusterState state, Set<String> nodeIds) {
        Instant used = ProtoTimes.instant(
                DataRecords.latestCopies(state, name).getLast().getSince());
        return state.nodes().values().stream()
                .anyMatch(node -> nodeIds.contains(node.getId())
                        && ProtoTimes.instant(node.getMeta().getCreatedAt()).isAfter(used));
    }

    /**
     * Gives the tasks that mount a volume, and have not terminated, a claim on its new record.
     *
     * @param usesOwnersCopy matches the tasks on the owner that use the adopted data
     */
    public static void claim(
            Transaction transaction, VolumeRecord volume, List<Task> tasks, Predicate<Task> usesOwnersCopy) {
        for (Task known : tasks) {
            Task task = transaction.state().tasks().get(known.getId());
            if (task == null || TaskStates.isTerminal(task)) {
                continue;
            }
            VolumeClaim.Builder claim = VolumeRecords.newClaim(volume, NamedMount.of(task)).toBuilder();
            if (!task.getNodeId().equals(volume.getNodeId()) || !usesOwnersCopy.test(task)) {
                claim.clearGeneration();
            }
            List<VolumeClaim> others = task.getVolumeClaimsList().stream()
                    .filter(other -> !other.getName().equals(volume.getName()))
                    .toList();
            transaction.put(
                    Kind.TASK,
                    task.toBuilder()
                            .clearVolumeClaims()
                            .addAllVolumeClaims(others)
                            .addVolumeClaims(claim)
                            .build());
        }
    }

    /** Writes a record whose owner an administrator chose. Reads all tasks. */
    public static void adoptChosen(Transaction transaction, Instant now, VolumeRecord.Builder volume) {
        List<Task> tasks = users(transaction.state(), volume.getName());
        for (String nodeId : new VolumeAdoption(volume.getName(), tasks).nodes(VolumeAdoption::hadContainer)) {
            if (!nodeId.equals(volume.getNodeId())
                    && transaction.state().nodes().get(nodeId) != null) {
                volume.addStaleCopies(StaleCopy.newBuilder().setNodeId(nodeId).setSince(ProtoTimes.timestamp(now)));
            }
        }
        claim(transaction, transaction.put(Kind.VOLUME, volume.build()), tasks, _ -> true);
    }

    /** Returns the assigned tasks that mount a volume, including terminated ones. Reads all tasks. */
    public static List<Task> users(ClusterState state, String name) {
        return state.tasks().values().stream()
                .filter(task -> isAssigned(task)
                        && NamedMount.of(task).stream()
                                .anyMatch(mount -> mount.name().equals(name)))
                .toList();
    }

    public static boolean isAssigned(Task task) {
        return !task.getNodeId().isEmpty() && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE;
    }

    private static boolean hadContainer(Task task) {
        return TaskStates.hasRun(task)
                || !task.getStatus().getContainer().getContainerId().isEmpty();
    }

    /** Such a copy has no data. A stack's readers create them when they are deployed before the writer. */
    private boolean isCreatedByReader(VolumeSurvey.Copy copy) {
        Instant created = ProtoTimes.instant(copy.getCreatedAt()).plus(CLOCK_MARGIN);
        List<Task> local = tasks.stream()
                .filter(task -> task.getNodeId().equals(copy.getNodeId()))
                .toList();
        return local.stream().noneMatch(this::isWriter)
                && local.stream().anyMatch(task -> TaskStates.createdAt(task).isBefore(created));
    }

    private boolean isWriter(Task task) {
        return NamedMount.of(task).stream().anyMatch(mount -> mount.name().equals(name) && mount.isWriter());
    }

    private Set<String> nodes(Predicate<Task> wanted) {
        Set<String> nodes = new TreeSet<>();
        tasks.stream().filter(wanted).forEach(task -> nodes.add(task.getNodeId()));
        return nodes;
    }
}
