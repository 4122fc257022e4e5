package io.skep.control.data.ledger;

import io.skep.control.data.DataRecords;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.FormerImages;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.model.Loop;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.DataRecord;
import io.skep.wire.HostPathState;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSurvey;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Records which volume or host path each mount of a stack uses, and on which node, in the transaction in which a task
 * is reported as started. It reads only services and tasks, so it makes no difference which client has deployed them.
 *
 * <p>State from before these records existed gets them in the first turn, which precedes
 * {@link io.skep.control.cluster.FeatureLevelMigration}.
 *
 * <p>It ignores the transaction's budget, because the scheduler must not get ahead of it.
 */
public final class DataRecorder implements Loop {
    private final DataIndex index;
    private boolean learned;
    private Turn turn = new Turn();

    /** The work of one turn. */
    private static final class Turn {
        final Map<String, Task> tasks = new LinkedHashMap<>();
        final Set<String> serviceIds = new LinkedHashSet<>();
        final Map<String, Service> removedServices = new TreeMap<>();
        final List<VolumeRecord> renamedVolumes = new ArrayList<>();
        final List<VolumeRecord> removedVolumes = new ArrayList<>();
        final Set<String> removedNodeIds = new LinkedHashSet<>();
        final List<VolumeSurvey.Path> answers = new ArrayList<>();
        final List<VolumeSurvey.Path> contents = new ArrayList<>();
        final Map<String, Task> pathReports = new LinkedHashMap<>();
        final List<Consumer<Transaction>> pathChanges = new ArrayList<>();
    }

    public DataRecorder(ClusterState state) {
        index = new DataIndex(state);
        learned = RecordedMounts.areStored(state);
        // Stored data may have reports that no leader has read.
        state.services().values().forEach(service -> rereadPaths(state, service, turn));
    }

    private static void rereadPaths(ClusterState state, Service service, Turn work) {
        if (!HostPathMount.of(service.getSpec(), service.getSpec().getTask()).isEmpty()) {
            state.tasksOfService(service.getId()).stream()
                    .filter(task -> TaskStates.isServing(task) && !paths(task).isEmpty())
                    .forEach(task -> work.pathReports.put(task.getId(), task));
        }
    }

    private static List<HostPathState> paths(@Nullable Task task) {
        return task == null
                ? List.of()
                : task.getStatus().getContainer().getStorage().getPathsList();
    }

    @Override
    public void surveyed(VolumeSurvey survey) {
        turn.answers.addAll(survey.getRememberedList());
        turn.contents.addAll(survey.getContentsList());
        survey.getUnusedList()
                .forEach(answer -> turn.pathChanges.add(transaction -> DeletedHostPaths.apply(transaction, answer)));
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof Task task) {
            if (DataMount.mayHaveAny(task) && !task.hasOneOff()) {
                observeTask((Task) event.before(), task);
            }
        } else if (event.kind() == Kind.SERVICE) {
            observeService(state, event.id(), (Service) event.before(), (Service) event.after());
        } else if (event.kind() == Kind.DATA) {
            index.refresh(state, event.id());
        } else if (event.after() == null && event.before() instanceof VolumeRecord volume) {
            turn.removedVolumes.add(volume);
        } else if (event.before() instanceof VolumeRecord before && event.after() instanceof VolumeRecord after) {
            if (before.getRenamedTo().isEmpty() && !after.getRenamedTo().isEmpty()) {
                turn.renamedVolumes.add(after);
            } else if (!after.getHostPath().isEmpty()
                    && (before.getGeneration() != after.getGeneration()
                            || !before.getNodeId().equals(after.getNodeId()))) {
                turn.pathChanges.add(transaction -> HostPathCopies.follow(transaction, before, after));
            } else if (!before.getReplication().getRemoving()
                    && after.getReplication().getRemoving()) {
                // The record stays until the last node has deleted its replica.
                turn.removedVolumes.add(before);
            }
        } else if (event.after() == null && event.kind() == Kind.NODE) {
            turn.removedNodeIds.add(event.id());
        } else if (event.before() instanceof StackUpdate before && event.after() instanceof StackUpdate after) {
            restoredWork(after)
                    .filter(work -> restoredWork(before)
                            .noneMatch(known -> known.getNodeId().equals(work.getNodeId())))
                    .forEach(this::observeRestore);
        }
    }

    private static Stream<StackUpdate.NodeWork> restoredWork(StackUpdate update) {
        return update.getNodesList().stream().filter(work -> work.getCopy() == StackUpdate.NodeWork.Copy.RESTORED);
    }

    private void observeRestore(StackUpdate.NodeWork work) {
        work.getVolumesList().stream()
                .map(VolumeClaim::getHostPath)
                .filter(path -> !path.isEmpty())
                .forEach(path -> turn.pathChanges.add(
                        transaction -> HostPathCopies.restored(transaction, path, work.getNodeId())));
    }

    private void observeTask(@Nullable Task before, Task task) {
        if (before != null
                && task.getDesiredState() == TaskState.REMOVE
                && before.getDesiredState() != TaskState.REMOVE) {
            turn.serviceIds.add(task.getServiceId());
        }
        if (!paths(task).equals(paths(before))) {
            turn.pathReports.put(task.getId(), task);
        }
        boolean starts = DataRecords.hasStarted(task) && (before == null || !DataRecords.hasStarted(before));
        boolean isPinnedNow = before != null
                && TaskStates.isServing(task)
                && task.getVolumeClaimsCount() > before.getVolumeClaimsCount();
        boolean isRejected = before != null
                && !TaskStates.isTerminal(before)
                && BindSources.reportedMissing(task.getStatus()) != null;
        if (starts || isPinnedNow || isRejected) {
            turn.tasks.put(task.getId(), task);
        }
    }

    private void observeService(ClusterState state, String id, @Nullable Service before, @Nullable Service after) {
        if (before != null && after != null && before.getSpec().equals(after.getSpec())) {
            return;
        }
        if (after != null) {
            // Its number of replicas decides whether it is tied to a copy.
            rereadPaths(state, after, turn);
        }
        if (hasData(before) || hasData(after)) {
            turn.serviceIds.add(id);
        }
        if (before != null && after == null) {
            turn.removedServices.put(id, before);
        }
    }

    private static boolean hasData(@Nullable Service service) {
        return service != null
                && (!DataMount.of(service, 1).isEmpty()
                        || !HostPathMount.of(
                                        service.getSpec(), service.getSpec().getTask())
                                .isEmpty());
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        Turn work = turn;
        turn = new Turn();
        DataLedger ledger = new DataLedger(transaction, now, index);
        if (!learned) {
            learned = true;
            learn(transaction.state(), ledger, work);
        }
        work.renamedVolumes.forEach(ledger::renamed);
        work.removedVolumes.forEach(volume -> forget(transaction, volume));
        work.tasks.values().forEach(task -> check(transaction.state(), ledger, task, work));
        work.pathReports.values().forEach(ledger::reported);
        work.pathChanges.forEach(change -> change.accept(transaction));
        work.contents.forEach(answer -> HostPathSurvey.apply(transaction, now, answer));
        work.serviceIds.forEach(ledger::reconcile);
        work.removedServices.values().forEach(service -> FormerImages.record(transaction, service));
        DataChecks.changes(transaction.state(), work.answers).forEach(ledger::put);
        if (!work.removedNodeIds.isEmpty()) {
            forgetNodes(transaction, work.removedNodeIds);
        }
    }

    /** Records the data of all services, including those that this step has removed. */
    private static void learn(ClusterState state, DataLedger ledger, Turn work) {
        Map<String, Service> services = new TreeMap<>(work.removedServices);
        state.services().values().forEach(service -> services.put(service.getId(), service));
        services.forEach((id, service) -> {
            for (Task task : RecordedMounts.latestTasks(state, id)) {
                DataMount.of(task, service.getSpec()).forEach(mount -> ledger.started(task, mount));
                ledger.reported(task);
                work.serviceIds.add(id);
            }
        });
    }

    private void check(ClusterState state, DataLedger ledger, Task task, Turn work) {
        String missing = BindSources.reportedMissing(task.getStatus());
        if (missing != null) {
            ledger.missing(missing, task.getNodeId());
            return;
        }
        for (DataMount mount : DataMount.of(state, task)) {
            // The late report of a replaced task must not undo what its successor has recorded.
            if (TaskStates.isDesired(task) || index.currentOf(mount.key()).isEmpty()) {
                ledger.started(task, mount);
            }
        }
        // The service may have changed since the task was created.
        Service service = state.services().get(task.getServiceId());
        if (service == null
                || !TaskStates.isDesired(task)
                || !service.getSpec().getTask().equals(task.getSpec())) {
            work.serviceIds.add(task.getServiceId());
        }
    }

    /** The volume was deleted or declared ephemeral. A copy that its record did not know is still there. */
    private static void forget(Transaction transaction, VolumeRecord volume) {
        VolumeRecord left = transaction.state().volumes().get(volume.getName());
        if (volume.getHostPath().isEmpty()
                && (left == null || left.getReplication().getRemoving())) {
            DataRecords.forget(
                    transaction,
                    volume.getName(),
                    use -> use.getPinned()
                            || use.getNodeId().equals(volume.getNodeId())
                            || VolumeCopies.hasStaleCopy(volume, use.getNodeId()));
        }
    }

    /** Keeps only the data that a task would otherwise silently start without. Reads all records. */
    private static void forgetNodes(Transaction transaction, Set<String> nodeIds) {
        for (DataRecord data : transaction.state().dataRecords().values()) {
            DataRecords.forget(
                    transaction,
                    data.getSource(),
                    use -> nodeIds.contains(use.getNodeId()) && (use.getPerNode() || !DataRecords.isLatestCopy(use)));
            HostPathCopies.forget(
                    transaction,
                    data.getSource(),
                    copy -> nodeIds.contains(copy.getNodeId()) && copy.getServicesCount() == 0);
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
