package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.TaskEndReason;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.status.AppState;
import io.skep.control.model.Nodes;
import io.skep.control.model.Shutdowns;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskPorts;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.orchestrator.SlotKey;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Says why a service does not run as it should: by plan, or by which fault. */
final class ServiceFaults {
    private final ClusterState state;
    private final Instant now;

    ServiceFaults(ClusterState state, Instant now) {
        this.state = state;
        this.now = now;
    }

    /** Returns what affects all services of an app alike, or null. */
    @Nullable
    AppSignal ofAll(List<Service> services) {
        if (Shutdowns.current(state) != null) {
            return AppSignal.shutDown();
        }
        String stack = StackUpdates.stackOf(services.getFirst());
        StackUpdate update = StackUpdates.active(state, stack);
        if (update != null && StackUpdates.isolates(state, stack)) {
            Finding progress = StackUpdateFindings.of(state, update, now);
            return progress != null && progress.severity() == Finding.Severity.CRITICAL
                    ? AppSignal.failing(progress)
                    : deployment();
        }
        return null;
    }

    AppSignal fault(Service service, ServiceHealth health) {
        return failing(service, cause(service, health, previous(service, health)));
    }

    private static AppSignal failing(Service service, Finding cause) {
        return AppSignal.of(AppState.FAILING, cause.code(), DisplayFormat.serviceName(service) + " " + cause.message());
    }

    /** Returns the task before the example in its slot. */
    private @Nullable Task previous(Service service, ServiceHealth health) {
        Task task = health.example();
        return task == null
                ? null
                : state.tasksOfService(service.getId()).stream()
                        .filter(other -> !other.getId().equals(task.getId())
                                && SlotKey.of(service, other).equals(SlotKey.of(service, task)))
                        .max(Comparator.comparing(TaskStates::createdAt))
                        .orElse(null);
    }

    /** A web app whose pages fail is down for its users, even if another port, such as that for ssh, is open. */
    boolean failsAllRoutes(Service service, ServiceHealth health) {
        ProxyFaults proxy = new ProxyFaults(state, service, now);
        return service.getSpec().hasProxy()
                && health.running()
                        == health.outages().stream()
                                .map(TaskOutage::task)
                                .filter(task -> proxy.of(task) != null
                                        && !proxy.isPartial(task)
                                        && proxy.failingPorts(task).containsAll(TaskPorts.proxied(task.getSpec())))
                                .count();
    }

    /** A global service wants no task on a node that is down, even if that was its only one. */
    AppSignal withoutTasks(Service service) {
        if (service.getStopped() || !TaskStates.isGlobal(service)) {
            return AppSignal.stopped();
        }
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task))
                .flatMap(task -> Stream.ofNullable(nodeLoss(task)))
                .findFirst()
                .map(loss -> failing(service, loss))
                .orElseGet(AppSignal::stopped);
    }

    /** Returns null unless its tasks are missing on purpose. */
    @Nullable
    AppSignal plannedStop(Service service, ServiceHealth health) {
        String name = DisplayFormat.serviceName(service);
        Task task = health.example();
        if (health.plannedStop() != null) {
            return AppSignal.of(AppState.STOPPED, FindingCode.SERVICE_INTERRUPTED, name + ": " + health.plannedStop());
        } else if (StackUpdates.holdsTasks(state, service)) {
            return deployment();
        }
        boolean reboots = task != null
                && health.outages().isEmpty()
                && Shutdowns.isRebooting(
                        state,
                        Objects.requireNonNullElse(previous(service, health), task)
                                .getNodeId());
        return reboots
                ? AppSignal.of(AppState.STOPPED, FindingCode.REBOOT_IN_PROGRESS, name + ": its host is being rebooted")
                : null;
    }

    /** Returns a finding whose message follows the service's name. */
    private Finding cause(Service service, ServiceHealth health, @Nullable Task previous) {
        if (!health.outages().isEmpty()) {
            return health.outages().getFirst().faults().getFirst();
        }
        Task task = health.example();
        for (Task each : Stream.concat(Stream.ofNullable(task), Stream.ofNullable(previous))
                .toList()) {
            Finding loss = nodeLoss(each);
            if (loss != null) {
                return loss;
            } else if (TaskExplainer.failed(each)) {
                return Finding.of(
                        FindingCode.TASK_FAILED, "failed: " + each.getStatus().getErr());
            } else if (each.getStatus().getState() == TaskState.COMPLETE) {
                return Finding.of(FindingCode.TASK_STOPPED, "exited with 0");
            }
        }
        TaskWait wait = task == null ? TaskWait.NONE : TaskWaits.of(task.getStatus());
        return wait.isEmpty()
                ? Finding.of(
                        ClusterStatus.code(service, health),
                        "has " + health.running() + "/" + health.desired() + " tasks running")
                : Finding.of(FindingCode.TASK_WAITING, "cannot start: " + wait.text());
    }

    private @Nullable Finding nodeLoss(Task task) {
        Node node = state.nodes().get(task.getNodeId());
        boolean lost = node != null
                && (Nodes.isDown(node)
                        || node.getDescription().getUnconfirmedTasksList().contains(task.getId())
                        || TaskWaits.end(task.getStatus()).reason() == TaskEndReason.HOST_SHUTDOWN);
        return node != null && lost
                ? Finding.of(FindingCode.NODE_UNAVAILABLE, "went down with node " + DisplayFormat.name(node))
                : null;
    }

    private static AppSignal deployment() {
        return AppSignal.of(AppState.STOPPED, FindingCode.DEPLOYMENT_IN_PROGRESS, "it is stopped for a deployment");
    }
}
