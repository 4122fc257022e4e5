package io.skep.control.deployment.update;

import io.skep.control.access.CallerPermissions;
import io.skep.control.access.StackUpdatePolicy;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Decides what a deployment returns to if it fails, and how much of it. */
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
        if (services(update.getServicesList()).noneMatch(this::works)) {
            update.getRequestBuilder().setKeepFailed(true);
        }
        // The specs beside a copy have to be able to read its data.
        boolean needsSameData = !update.getRequest().getKeepFailed()
                || DeploymentPolicies.of(update).getCopiesIfCheap();
        Map<String, Service> previous = UpdateRecords.byName(update.getPreviousList());
        for (StackUpdate earlier :
                StackUpdates.history(state, update.getStack()).reversed()) {
            if (StackUpdates.isEdit(earlier) || !earlier.hasFinishedAt()) {
                continue;
            }
            if (update.getFirst()
                    || !isUnproven(earlier, now)
                    || !mayUndo(earlier)
                    || (needsSameData && new DataExposure(state, earlier).isPossible())) {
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
                        || services(earlier.getAppliedList()).anyMatch(service -> isBad(earlier, service, now)));
    }

    /** A version that was replaced while it ran well, but had no verdict yet, is one to return to. */
    private boolean isBad(StackUpdate earlier, Service service, Instant now) {
        return earlier.getPhase() == Phase.FAILED
                ? !health.isHealthy(service)
                : !health.isUp(service) || BrokenVersions.isFailing(state, now, service);
    }

    private boolean works(Service service) {
        return TaskStates.isJob(service)
                ? health.isUp(service)
                : state.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isServing);
    }

    /** Records what stays after a failure, and returns whether anything is rolled back. */
    boolean limit() {
        List<String> exposed = update.getAppliedCount() == 0 ? List.of() : exposedServices();
        if (update.getRequest().getKeepFailed()) {
            // The owner has to know this before a rollback.
            update.setKeptReason(exposed.isEmpty() ? "" : upgradeReason(exposed));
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
        } else if (!exposed.isEmpty() && !canStayAlone(exposed)) {
            update.setKeptReason(upgradeReason(exposed));
        }
        if (!update.getKeptReason().isEmpty()) {
            return false;
        }
        update.addAllKeptServices(exposed);
        return true;
    }

    /** Returns whether a rollback may go on. A new image may have started since {@link #limit}. */
    boolean confirm() {
        List<String> exposed = update.getCancelled() ? List.of() : exposedServices();
        if (update.getKeptServicesList().containsAll(exposed)) {
            return true;
        }
        update.clearKeptServices().setKeptReason(upgradeReason(exposed));
        return false;
    }

    /** Returns the services that a partial rollback must not remove, because the kept images may need them. */
    Set<String> neededServices() {
        Set<String> needed = new UpdateOrder(state, update.build(), health).dependencies(update.getKeptServicesList());
        services(update.getKeptServicesCount() == 0 ? List.of() : update.getAppliedList())
                .filter(service -> !TaskStates.isJob(service) && health.isUp(service))
                .map(DisplayFormat::serviceName)
                .filter(name -> !name.equals(update.getFailedService()))
                .forEach(needed::add);
        return needed;
    }

    private List<String> exposedServices() {
        // The owner has chosen an update that returns to the previous images without a copy of the data.
        return rollsByLabel() && !update.getRequest().getKeepFailed()
                ? List.of()
                : new DataExposure(state, update.build()).exposedServices();
    }

    private boolean rollsByLabel() {
        Stream<ServiceSpec> unchanged = StackUpdates.services(state, update.getStack()).stream()
                .filter(service -> !update.getServicesList().contains(DisplayFormat.serviceName(service)))
                .map(Service::getSpec);
        return !update.getRequest().getPlain()
                && Stream.concat(update.getRequest().getServicesList().stream(), unchanged)
                        .anyMatch(UpdateMode::isRolling);
    }

    /** Undoing the rest helps only if these services work. Otherwise it could take the database from a migration. */
    private boolean canStayAlone(List<String> exposed) {
        return !update.getProtectsData()
                && !Set.copyOf(exposed).containsAll(update.getAppliedList())
                && services(exposed).filter(health::isHealthy).count() == exposed.size();
    }

    private String upgradeReason(List<String> exposed) {
        return "a new image may have changed data" + (update.getProtectsData() ? " in another stack" : "")
                + ", which the previous image of " + RestoreScope.list(exposed) + " may be unable to read";
    }

    /** Returns the name of a changed job that a rollback would interrupt without restoring its data, or null. */
    @Nullable
    String runningJob() {
        return services(update.getAppliedList())
                .filter(service -> !update.getProtectsData()
                        && TaskStates.isJob(service)
                        && !service.hasSchedule()
                        && hasStartedNewTask(service))
                .map(DisplayFormat::serviceName)
                .findFirst()
                .orElse(null);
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

    private boolean hasStartedNewTask(Service service) {
        return state.tasksOfService(service.getId()).stream()
                .anyMatch(task -> TaskStates.isDesired(task)
                        && (task.getStatus().getState() == TaskState.STARTING
                                || task.getStatus().getState() == TaskState.RUNNING)
                        && !TaskFreshness.isDirty(state, service, task));
    }

    private Stream<Service> services(List<String> names) {
        return names.stream().map(state.services()::byName).filter(Objects::nonNull);
    }
}
