package io.skep.control.service.rotation;

import io.skep.common.text.HumanDuration;
import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Rotation;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Completes a rotation when all its services are updated, and rolls all of them back when one fails.
 *
 * <p>A service has failed if its update is paused or rolled back, by its own policy or by a user, or if a new task has
 * not started within the rotation's timeout. The previous version then becomes the current one again.
 */
public final class RotationSupervisor implements Loop {
    private static final int ERROR_LENGTH_MAX = 500;

    /** A rotation in progress. */
    private static final class Watch {
        final DataKind kind;
        final Set<String> serviceIds = new HashSet<>();
        boolean changed = true;
        /** No task times out before this, so the tasks need not be read until then. */
        Instant timeoutCheck = Instant.MIN;

        Watch(DataVersion version) {
            kind = version.kind();
            version.info().getRotation().getServicesList().forEach(each -> serviceIds.add(each.getServiceId()));
        }
    }

    private record Failure(Service service, String error) {}

    /** By the ID of the version that is rolled out. */
    private final Map<String, Watch> watches = new LinkedHashMap<>();

    public RotationSupervisor(ClusterState state) {
        for (DataKind kind : DataKind.values()) {
            kind.all(state)
                    .filter(DataVersion::isRolling)
                    .forEach(version -> watches.put(version.id(), new Watch(version)));
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.SECRET || event.kind() == Kind.CONFIG) {
            DataVersion version = DataVersion.ofObject(event.after());
            if (version != null && version.isRolling()) {
                watches.put(version.id(), new Watch(version));
            } else {
                watches.remove(event.id());
            }
        } else if (!watches.isEmpty()) {
            String serviceId = event.object() instanceof Task task ? task.getServiceId() : event.id();
            watches.values()
                    .forEach(watch ->
                            watch.changed |= event.kind() == Kind.NODE || watch.serviceIds.contains(serviceId));
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (watches.isEmpty()) {
            return;
        }
        watches.forEach((id, watch) -> {
            DataVersion version = watch.kind.get(transaction.state(), id);
            if (version != null && (watch.changed || !watch.timeoutCheck.isAfter(now))) {
                watch.changed = false;
                check(transaction, now, version, watch);
            }
        });
    }

    private static void check(Transaction transaction, Instant now, DataVersion version, Watch watch) {
        ClusterState state = transaction.state();
        Rotation rotation = version.info().getRotation();
        List<Service> unfinished = new ArrayList<>();
        for (Rotation.RotatedService rotated : rotation.getServicesList()) {
            Service service = state.services().get(rotated.getServiceId());
            if (service == null) {
                continue;
            }
            switch (RotationProgress.of(state, service, version)) {
                case FAILED -> {
                    rollBack(transaction, now, version, watch, failure(state, service, version));
                    return;
                }
                case UPDATING -> unfinished.add(service);
                case UPDATED -> {}
            }
        }
        if (unfinished.isEmpty()) {
            version.supersede(
                    transaction,
                    version,
                    rotation.toBuilder().setState(Rotation.State.COMPLETED).build());
        } else if (!watch.timeoutCheck.isAfter(now)) {
            Failure late = lateTask(state, now, version, watch, unfinished);
            if (late != null) {
                rollBack(transaction, now, version, watch, late);
            }
        }
    }

    /** Returns the failure of a task that has not started in time, or else sets the time of the next check. */
    private static @Nullable Failure lateTask(
            ClusterState state, Instant now, DataVersion version, Watch watch, List<Service> services) {
        Duration timeout = ProtoTimes.duration(version.info().getRotation().getTimeout());
        watch.timeoutCheck = now.plus(timeout);
        for (Service service : services) {
            for (Task task : state.tasksOfService(service.getId())) {
                if (!TaskStates.isDesired(task)
                        || task.getStatus().getStateValue() >= TaskState.RUNNING_VALUE
                        || !version.isUsedBy(task.getSpec())) {
                    continue;
                }
                Instant deadline = TaskStates.createdAt(task).plus(timeout);
                if (!deadline.isAfter(now)) {
                    return new Failure(
                            service,
                            "did not start task " + DisplayFormat.name(task) + " within "
                                    + HumanDuration.format(timeout) + cause(task));
                }
                watch.timeoutCheck = deadline.isBefore(watch.timeoutCheck) ? deadline : watch.timeoutCheck;
            }
        }
        return null;
    }

    private static Failure failure(ClusterState state, Service service, DataVersion version) {
        String error = state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.terminatedOnItsOwn(task) && version.isUsedBy(task.getSpec()))
                .max(Comparator.comparing(TaskStates::statusTime).thenComparing(Task::getId))
                .map(task -> "failed in task " + DisplayFormat.name(task) + cause(task))
                .orElse(version.isUsedBy(service.getSpec().getTask()) ? "failed to update" : "was rolled back");
        return new Failure(service, error);
    }

    private static String cause(Task task) {
        String error = task.getStatus().getErr();
        return error.isEmpty() ? "" : ": " + error.substring(0, Math.min(error.length(), ERROR_LENGTH_MAX));
    }

    private static void rollBack(
            Transaction transaction, Instant now, DataVersion failed, Watch watch, Failure failure) {
        ClusterState state = transaction.state();
        Rotation rotation = failed.info().getRotation();
        Map<String, String> previousIds = new HashMap<>();
        rotation.getServicesList().forEach(each -> previousIds.put(each.getServiceId(), each.getPreviousId()));
        List<Service> services = failed.services(state);
        if (!services.stream().allMatch(service -> ServiceRotation.hasFreeVersion(transaction, service))) {
            watch.changed = true;
            watch.timeoutCheck = now;
            return;
        }
        for (Service service : services) {
            // A service that was created meanwhile follows the current version.
            DataVersion previous =
                    failed.kind().get(state, previousIds.getOrDefault(service.getId(), rotation.getPreviousId()));
            if (previous != null
                    && !previous.id().equals(failed.id())
                    && failed.isUsedBy(service.getSpec().getTask())) {
                ServiceRotation.rollBack(transaction, now, service, previous);
            }
        }
        Objects.requireNonNull(failed.kind().get(state, rotation.getPreviousId()))
                .supersede(
                        transaction,
                        failed,
                        rotation.toBuilder()
                                .setState(Rotation.State.ROLLED_BACK)
                                .setFailedServiceId(failure.service().getId())
                                .setError(failure.error())
                                .build());
    }

    @Override
    public @Nullable Instant nextWake() {
        return watches.isEmpty()
                ? null
                : watches.values().stream()
                        .map(watch -> watch.timeoutCheck)
                        .min(Comparator.naturalOrder())
                        .orElseThrow();
    }
}
