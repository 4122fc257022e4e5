package io.skep.control.update;

import io.skep.control.access.CallerPermissions;
import io.skep.control.access.StackUpdatePolicy;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.orchestrator.TaskFreshness;
import io.skep.control.volume.MountData;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a plain deployment returns to if it fails, and how much of it. It has no copy of the data to rely on.
 */
final class RollbackScope {
    /** A service that is down later than this is no longer blamed on the deployment. */
    private static final Duration UNPROVEN_MAX = Duration.ofDays(1);

    private final ClusterState state;
    private final StackUpdate.Builder update;
    private final StackHealth health;

    RollbackScope(ClusterState state, StackUpdate.Builder update, StackHealth health) {
        this.state = state;
        this.update = update;
        this.health = health;
    }

    /** Skips the preceding deployments that never came up, and rules out a rollback to a version that does not work. */
    void chooseTarget(Instant now) {
        Map<String, Service> previous = UpdateRecords.byName(update.getPreviousList());
        for (StackUpdate earlier :
                StackUpdates.history(state, update.getStack()).reversed()) {
            if (StackUpdates.isEdit(earlier)) {
                continue;
            }
            if (update.getFirst() || !isUnproven(earlier, now) || !mayUndo(earlier)) {
                break;
            }
            update.setReplaces(earlier.getReplaces());
            Map<String, Service> before = UpdateRecords.byName(earlier.getPreviousList());
            earlier.getAppliedList().forEach(name -> previous.compute(name, (_, _) -> before.get(name)));
            if (earlier.getRequest().getObjects().getCreatedIdsCount() > 0) {
                update.getRequestBuilder()
                        .getObjectsBuilder()
                        .addAllCreatedIds(earlier.getRequest().getObjects().getCreatedIdsList());
            }
        }
        update.clearPrevious().addAllPrevious(previous.values());
        if (services(update.getServicesList()).noneMatch(this::works)) {
            update.getRequestBuilder().setKeepFailed(true);
        }
    }

    private boolean mayUndo(StackUpdate earlier) {
        return !update.hasCaller()
                || StackUpdatePolicy.operates(
                        state, CallerPermissions.of(CallerPermissions.access(state), update.getCaller()), earlier);
    }

    private boolean isUnproven(StackUpdate earlier, Instant now) {
        return (earlier.getPhase() == Phase.FAILED || earlier.getPhase() == Phase.SUPERSEDED)
                && earlier.getPreviousCount() > 0
                && !StackHistory.isRollback(earlier)
                && ProtoTimes.instant(earlier.getFinishedAt())
                        .plus(UNPROVEN_MAX)
                        .isAfter(now)
                && (earlier.getAppliedCount() < earlier.getServicesCount()
                        || services(earlier.getAppliedList()).anyMatch(service -> !health.isHealthy(service)));
    }

    private boolean works(Service service) {
        return TaskStates.isJob(service)
                ? health.isUp(service)
                : state.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isServing);
    }

    /** Records what stays after a failure, and returns whether anything is rolled back. */
    boolean limit() {
        if (update.getRequest().getKeepFailed()) {
            return false;
        }
        String failed = update.getFailedService();
        Service service = state.services().byName(failed);
        String job = runningJob();
        if (job != null) {
            update.setKeptReason("job " + job + " is still running");
        } else if (update.getRequest().getDetached()
                && services(update.getAppliedList()).anyMatch(this::awaitsData)) {
            // Changing a constraint and then moving the volume is how a service goes to another node.
            update.setKeptReason("its tasks wait for a node with their data");
        } else if (service != null
                && update.getRequest().getKeepFailedServicesList().contains(failed)) {
            boolean continues = service.getSpec().getUpdate().getFailureAction() == UpdateConfig.FailureAction.CONTINUE;
            update.setKeptReason("service " + failed + " has the failure_action " + (continues ? "continue" : "pause"));
        }
        if (!update.getKeptReason().isEmpty()) {
            return false;
        }
        update.getPreviousList().stream()
                .filter(this::mayHaveUpgradedData)
                .map(DisplayFormat::serviceName)
                .toList()
                .forEach(update::addKeptServices);
        return true;
    }

    /** Returns the name of a changed job that a rollback would interrupt, or null. */
    @Nullable
    String runningJob() {
        return services(update.getAppliedList())
                .filter(service -> TaskStates.isJob(service)
                        && !service.hasSchedule()
                        && hasNewTask(service, task -> task == TaskState.RUNNING))
                .map(DisplayFormat::serviceName)
                .findFirst()
                .orElse(null);
    }

    /** The old image may be unable to read what a new one has written, even while that is still starting. */
    private boolean mayHaveUpgradedData(Service previous) {
        String name = DisplayFormat.serviceName(previous);
        Service service = state.services().byName(name);
        if (service == null || TaskStates.isJob(service) || name.equals(update.getFailedService())) {
            return false;
        }
        ContainerSpec container = service.getSpec().getTask().getContainer();
        return !container
                        .getImage()
                        .equals(previous.getSpec().getTask().getContainer().getImage())
                && writesData(service)
                && hasNewTask(service, task -> task == TaskState.STARTING || task == TaskState.RUNNING);
    }

    private boolean awaitsData(Service service) {
        return writesData(service)
                && state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> TaskStates.isDesired(task)
                                && !task.getHeld()
                                && task.getStatus().getState() == TaskState.PENDING);
    }

    private boolean writesData(Service service) {
        return MountData.of(state, service).stream()
                .anyMatch(data -> data.outlivesTask(service.getSpec()) && !data.isEphemeral());
    }

    private boolean hasNewTask(Service service, Predicate<TaskState> matches) {
        return state.tasksOfService(service.getId()).stream()
                .anyMatch(task -> TaskStates.isDesired(task)
                        && matches.test(task.getStatus().getState())
                        && !TaskFreshness.isDirty(state, service, task));
    }

    private Stream<Service> services(List<String> names) {
        return names.stream().map(state.services()::byName).filter(Objects::nonNull);
    }
}
