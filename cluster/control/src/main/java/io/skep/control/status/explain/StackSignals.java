package io.skep.control.status.explain;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.status.AppState;
import io.skep.common.container.StableRun;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Derives the signals of services from their {@link ServiceHealth}, which also decides their findings. */
final class StackSignals {
    private final ClusterState state;
    private final ProbeEvidence probes;
    private final ServiceFaults faults;
    private final Instant now;

    StackSignals(ClusterState state, ProbeEvidence probes, Instant now) {
        this.state = state;
        this.probes = probes;
        this.faults = new ServiceFaults(state, now);
        this.now = now;
    }

    List<ObservedApp.Part> of(List<Service> services) {
        AppSignal common = faults.ofAll(services);
        return services.stream().map(service -> part(service, common)).toList();
    }

    private ObservedApp.Part part(Service service, @Nullable AppSignal common) {
        boolean passed = probes.hasPassed(RouteProbes.oldestTask(state, service.getId()));
        return new ObservedApp.Part(
                DisplayFormat.serviceName(service),
                FindingSubjects.of(service),
                common == null ? signal(service, passed) : common,
                service.getSpec().hasProxy() || service.getSpec().getEndpoint().getPortsCount() > 0,
                passed,
                service.getSpec().getAnnotations().getLabelsOrDefault(SkepLabel.PROBE.key(), ""),
                ProbeLabel.nameablePorts(service.getSpec()));
    }

    private AppSignal signal(Service service, boolean passed) {
        ServiceHealth health = ServiceHealth.of(state, service, now);
        if (health.state() == ServiceHealth.State.HEALTHY) {
            return health.running() > 0 ? running(service, health, null, passed) : faults.withoutTasks(service);
        }
        AppSignal stop = faults.plannedStop(service, health);
        if (health.state() != ServiceHealth.State.DOWN && !faults.failsAllRoutes(service, health)) {
            return running(
                    service, health, stop != null || health.starting() ? null : faults.fault(service, health), passed);
        } else if (stop != null && health.plannedStop() != null) {
            return isHeld(service) ? stop : AppSignal.starting(stop.cause());
        } else if (health.starting()) {
            Task missing = health.example();
            TaskWait wait = missing == null ? TaskWait.NONE : TaskWaits.of(missing.getStatus());
            return AppSignal.starting(
                    DisplayFormat.serviceName(service) + (wait.isEmpty() ? " is starting" : ": " + wait.text()));
        }
        return stop != null ? stop : faults.fault(service, health).withSince(probes.failingSince(service.getId()));
    }

    private boolean isHeld(Service service) {
        return NamedMount.ofAllSlots(state, service).stream()
                .flatMap(mount -> Stream.ofNullable(state.volumes().get(mount.name())))
                .anyMatch(VolumeRecord::hasHold);
    }

    private AppSignal running(Service service, ServiceHealth health, @Nullable AppSignal remark, boolean passed) {
        List<Task> tasks = state.tasksOfService(service.getId()).stream()
                .filter(TaskStates::isServing)
                .toList();
        Instant started = tasks.stream()
                .map(TaskStates::statusTime)
                .min(Comparator.naturalOrder())
                .orElse(now);
        boolean loops = health.state() == ServiceHealth.State.DEGRADED
                && ClusterStatus.code(service, health) == FindingCode.SERVICE_CRASH_LOOP;
        if (loops && health.desired() == 1 && now.isBefore(started.plus(stableRun(service)))) {
            return AppSignal.of(
                    AppState.FAILING,
                    FindingCode.SERVICE_CRASH_LOOP,
                    faults.fault(service, health).cause());
        }
        boolean probed = !RouteProbes.of(state, service).isEmpty()
                || !probes.ring().ports(state, service).isEmpty();
        return probes.running(
                DisplayFormat.serviceName(service),
                service.getId(),
                remark,
                probed ? passed : tasks.stream().anyMatch(StackSignals::hasHealthCheck),
                probed,
                started);
    }

    private Duration stableRun(Service service) {
        return StableRun.after(state.tasksOfService(service.getId()).stream()
                .filter(task ->
                        TaskExplainer.failed(task) && task.getSpecVersion().equals(service.getSpecVersion()))
                .sorted(Comparator.comparing(TaskStates::statusTime).reversed())
                // The run before the first crash may have lasted for months.
                .limit(2)
                .map(task -> Duration.between(TaskStates.createdAt(task), TaskStates.statusTime(task)))
                .toList());
    }

    /** A task runs only once its health check has passed, and ends when that fails. */
    private static boolean hasHealthCheck(Task task) {
        List<String> test = task.getSpec().getContainer().getHealthcheck().getTestList();
        return task.getStatus().getContainer().getReachability().getHealthChecked()
                || (!test.isEmpty() && !test.getFirst().equals("NONE"));
    }
}
