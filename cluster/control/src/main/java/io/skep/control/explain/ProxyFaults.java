package io.skep.control.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.ShellWords;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskPorts;
import io.skep.control.model.TaskSockets;
import io.skep.control.model.TaskSockets.Binding;
import io.skep.control.model.TaskStates;
import io.skep.control.proxy.ProxyRules;
import io.skep.control.proxy.RouteTable;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.ClosedPort;
import io.skep.wire.ListeningSocket;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProxyRule;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Judges the step from the HTTPS proxy to the tasks of one service: by a task's sockets where they explain a failure,
 * and otherwise by what the nodes' proxies report. These do not know which task a request went to, so a report means
 * that all have failed.
 */
final class ProxyFaults {
    static final String STEP = "proxy";

    /** For a task that shows no sign of having started, which may be migrating its data. */
    private static final Duration SLOW_START = Duration.ofMinutes(5);

    /** A proxy forgets failed requests within this time. */
    private static final Duration AFTERMATH = Duration.ofMinutes(1);

    /** A fault, and the age until which a task may have it because it is starting. */
    record Symptom(Finding fault, Duration grace) {}

    private final boolean routed;
    private final List<Integer> tlsPorts;
    private final @Nullable BackendFailure failure;
    private final Instant now;

    ProxyFaults(ClusterState state, Service service, Instant now) {
        this.now = now;
        this.routed = service.getSpec().hasProxy()
                && RouteTable.settings(state).getEnabled()
                && StackUpdates.activeSafe(state, service) == null;
        this.tlsPorts = ProxyRules.of(service.getSpec()).stream()
                .filter(rule -> rule.getOptions().hasTls())
                .map(ProxyRule::getPort)
                .toList();
        this.failure = routed ? reported(state, service, now) : null;
    }

    private static @Nullable BackendFailure reported(ClusterState state, Service service, Instant now) {
        return state.nodes().values().stream()
                .filter(node -> node.getStatus().getState() == NodeStatus.State.READY)
                .flatMap(node -> node.getDescription().getBackendFailuresList().stream())
                .filter(each -> each.getServiceId().equals(service.getId()))
                .min(Comparator.comparing(BackendFailure::getMaybeStarting)
                        .thenComparingInt(BackendFailure::getKindValue))
                .filter(each -> each.getKind() == Kind.TLS || !isInterruptedByBackup(state, service, now))
                .orElse(null);
    }

    /** An application also fails while its stack's database is paused. */
    private static boolean isInterruptedByBackup(ClusterState state, Service service, Instant now) {
        String stack = StackUpdates.stackOf(service);
        return (stack.isEmpty() ? List.of(service) : StackUpdates.services(state, stack))
                .stream()
                        .flatMap(each -> VolumeRecords.mounts(state, each).stream())
                        .flatMap(mount -> Stream.ofNullable(state.volumes().get(mount.name())))
                        .filter(volume -> volume.hasJob() && volume.getJob().getMode() != VolumeJob.Mode.LIVE)
                        .anyMatch(volume -> isRecent(volume.getJob(), now));
    }

    private static boolean isRecent(VolumeJob job, Instant now) {
        return (job.getPhase() != VolumeJob.Phase.SUCCEEDED && job.getPhase() != VolumeJob.Phase.FAILED)
                || now.isBefore(ProtoTimes.instant(job.getSince()).plus(AFTERMATH));
    }

    /** Returns the fault of a running task that has had time to start, or null. */
    @Nullable
    Finding of(Task task) {
        Symptom symptom = symptom(task);
        return symptom == null || now.isBefore(TaskStates.statusTime(task).plus(symptom.grace()))
                ? null
                : symptom.fault();
    }

    /** Returns what keeps the proxy's requests from a running task, or null. */
    @Nullable
    Symptom symptom(Task task) {
        return symptom(task, failingPort(task));
    }

    /** Returns the first proxied port with a symptom, or else the main one. */
    int failingPort(Task task) {
        return TaskPorts.proxied(task.getSpec()).stream()
                .filter(port -> symptom(task, port) != null)
                .findFirst()
                .orElse(task.getSpec().getProxyPort());
    }

    private @Nullable Symptom symptom(Task task, int port) {
        if (!routed || port == 0) {
            return null;
        }
        List<ClosedPort> closed =
                task.getStatus().getContainer().getReachability().getClosedList();
        TaskSockets sockets = TaskSockets.of(task);
        Duration grace = TaskPorts.startGrace(
                closed.stream().mapToInt(ClosedPort::getStartupSeconds).max().orElse(0));
        if (sockets != null && sockets.binding(port) == Binding.LOOPBACK) {
            return new Symptom(
                    fault(
                            FindingCode.TASK_PORT_LOOPBACK,
                            "refuses the HTTPS proxy, because port " + port + "/tcp is open only on loopback",
                            bind(port)),
                    grace);
        }
        if (sockets != null && sockets.binding(port) == Binding.NONE) {
            return new Symptom(
                    fault(
                            FindingCode.TASK_PORT_CLOSED,
                            "refuses the HTTPS proxy, because nothing listens on port " + port + "/tcp",
                            sockets.reachable().isEmpty() ? logs(task) : label(task, port, sockets)),
                    sockets.sockets().stream().allMatch(ListeningSocket::getUdp) && closed.isEmpty()
                            ? SLOW_START
                            : grace);
        }
        Finding fault =
                (failure == null || failure.getPort() != (port == task.getSpec().getProxyPort() ? 0 : port))
                        ? null
                        : describe(failure, task, port, sockets);
        return failure == null || fault == null
                ? null
                : new Symptom(fault, failure.getMaybeStarting() ? SLOW_START : grace);
    }

    /** Returns null for a kind that only a later release knows. */
    private @Nullable Finding describe(BackendFailure failure, Task task, int number, @Nullable TaskSockets sockets) {
        String port = "port " + number + "/tcp";
        if (tlsPorts.contains(number)
                && (failure.getKind() == Kind.NO_RESPONSE || failure.getKind() == Kind.INVALID_RESPONSE)) {
            return fault(
                    FindingCode.PROXY_BACKEND_HANDSHAKE_FAILED,
                    "fails the HTTPS proxy's TLS handshake on " + port + ", or does not respond",
                    new Hint(
                            "check that the port speaks HTTPS, and that its certificate is valid and matches the label "
                                    + SkepLabel.PROXY_TLS.key(),
                            ""),
                    logs(task));
        }
        Hint network = new Hint("on the task's node and the proxy's, check the network", "skep doctor");
        return switch (failure.getKind()) {
            case NO_TASK ->
                fault(
                        FindingCode.PROXY_BACKEND_UNKNOWN,
                        "is unknown to the routing mesh, so the HTTPS proxy responds with 503",
                        network);
            case REFUSED ->
                fault(
                        FindingCode.PROXY_BACKEND_REFUSED,
                        "refuses the HTTPS proxy's connections to " + port,
                        bind(number),
                        label(task, number, sockets));
            case NO_CONNECTION ->
                fault(
                        FindingCode.PROXY_BACKEND_TIMEOUT,
                        "lets the HTTPS proxy's connections to " + port + " time out",
                        network,
                        logs(task));
            case NO_RESPONSE ->
                fault(
                        FindingCode.PROXY_BACKEND_NO_RESPONSE,
                        "does not respond to the HTTPS proxy on " + port + " before its clients give up",
                        logs(task));
            case INVALID_RESPONSE ->
                fault(
                        FindingCode.PROXY_BACKEND_INVALID_RESPONSE,
                        "sends the HTTPS proxy no HTTP response on " + port + ", which may speak TLS",
                        label(task, number, sockets),
                        logs(task));
            case TLS ->
                fault(
                        FindingCode.PROXY_BACKEND_EXPECTS_TLS,
                        "expects TLS on " + port + ", where the HTTPS proxy sends plain HTTP",
                        label(task, number, sockets),
                        new Hint("or let the proxy use HTTPS, with the label " + SkepLabel.PROXY_TLS.key(), ""));
            case ERROR_STATUS ->
                fault(
                        FindingCode.PROXY_BACKEND_ERROR_STATUS,
                        "responds to all of the HTTPS proxy's requests on " + port + " with " + failure.getStatus(),
                        logs(task));
            case UNKNOWN, UNRECOGNIZED -> null;
        };
    }

    private static Finding fault(FindingCode code, String message, Hint... hints) {
        return Finding.of(code, message, hints).withKey(STEP);
    }

    private static Hint bind(int port) {
        return new Hint("configure the application to listen on 0.0.0.0:" + port, "");
    }

    private static Hint logs(Task task) {
        return new Hint("check its logs", "skep logs " + ShellWords.quote(task.getId()));
    }

    private static Hint label(Task task, int failing, @Nullable TaskSockets sockets) {
        if (failing != task.getSpec().getProxyPort()) {
            return new Hint("correct the label io.skep.proxy.NAME.port that has the value " + failing, "");
        }
        List<Integer> others = Stream.ofNullable(sockets)
                .flatMap(known -> known.reachable().stream())
                .map(ListeningSocket::getPort)
                .filter(port -> port != task.getSpec().getProxyPort())
                .distinct()
                .toList();
        String key = SkepLabel.PROXY_PORT.key();
        return new Hint(
                "set the label " + key + " to the port on which the application serves plain HTTP",
                others.size() != 1
                        ? ""
                        : "skep service update --label-add " + key + "=" + others.getFirst() + " "
                                + ShellWords.quote(task.getServiceAnnotations().getName()));
    }
}
