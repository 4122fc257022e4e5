package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskPorts;
import io.skep.control.model.TaskSockets;
import io.skep.control.model.TaskSockets.Binding;
import io.skep.control.model.TaskStates;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.network.proxy.ProxyRules;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Doubt;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.BrokenStep;
import io.skep.wire.ClosedPort;
import io.skep.wire.ListeningSocket;
import io.skep.wire.ProxyRule;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Judges the step from the HTTPS proxy, or from a port that is declared to be HTTP, to the tasks of one service: by a
 * task's sockets where they explain a failure, and otherwise by the nodes' probes. These do not know which task a
 * request went to, so their verdict applies to all.
 */
final class ProxyFaults {
    static final String STEP = "proxy";

    /** For a task that shows no sign of having started, which may be migrating its data. */
    static final Duration SLOW_START = Duration.ofMinutes(5);

    /** Probes notice the end of a pause within this time. */
    private static final Duration AFTER_PAUSE = Duration.ofSeconds(15);

    /** A stopped database also has to start again. */
    private static final Duration AFTER_STOP = Duration.ofSeconds(45);

    /** A fault, and the age until which a task may have it because it is starting. */
    record Symptom(Finding fault, Duration grace, boolean partial) {
        Symptom(Finding fault, Duration grace) {
            this(fault, grace, false);
        }
    }

    private final boolean routed;
    private final List<ProxyRule> rules;
    private final @Nullable ProbeVerdict verdict;
    private final Instant now;

    ProxyFaults(ClusterState state, Service service, Instant now) {
        this.now = now;
        this.routed = service.getSpec().hasProxy()
                && RouteTable.settings(state).getEnabled()
                && !RouteProbes.isSuspended(state, service);
        this.rules = ProxyRules.of(service.getSpec());
        ProbeVerdict probed = routed || ProbeLabel.isOn(service) ? ProbeVerdict.of(state, service) : null;
        this.verdict =
                probed == null || probed.harmless() || isInterrupted(state, service, hasAnswered(probed.failure()), now)
                        ? null
                        : probed;
    }

    /** Returns whether a backup, a restore or a move has stopped or paused the service, or its stack's database. */
    static boolean isInterrupted(ClusterState state, Service service, Instant now) {
        return isInterrupted(state, service, false, now);
    }

    /** @param answered whether its tasks have responded, which their own pause cannot explain */
    private static boolean isInterrupted(ClusterState state, Service service, boolean answered, Instant now) {
        String stack = StackUpdates.stackOf(service);
        return (stack.isEmpty() ? List.of(service) : StackUpdates.services(state, stack))
                .stream()
                        .anyMatch(each -> NamedMount.ofAllSlots(state, each).stream()
                                .flatMap(mount ->
                                        Stream.ofNullable(state.volumes().get(mount.name())))
                                .anyMatch(volume -> volume.hasHold()
                                        || (volume.hasJob()
                                                && interrupts(
                                                        state,
                                                        volume.getJob(),
                                                        each,
                                                        answered && each.getId().equals(service.getId()),
                                                        now))));
    }

    private static boolean hasAnswered(BackendFailure failure) {
        return switch (failure.getKind()) {
            case ERROR_STATUS, TLS, REFUSED, REDIRECT_LOOP, TRUNCATED -> true;
            // A TLS handshake that times out is an invalid response.
            case NO_TASK, NO_CONNECTION, NO_RESPONSE, INVALID_RESPONSE, UNKNOWN, UNRECOGNIZED -> false;
        };
    }

    /** A pause that is too short for the task's node to report is also too short for a probe to. */
    private static boolean interrupts(ClusterState state, VolumeJob job, Service user, boolean answered, Instant now) {
        boolean stops = job.getRestore() || job.getMode() == VolumeJob.Mode.STOP;
        if (!stops && (answered || job.getMode() != VolumeJob.Mode.PAUSE)) {
            return false;
        }
        return switch (job.getPhase()) {
            case STOPPING, FINISHING -> true;
            case SUCCEEDED, FAILED ->
                now.isBefore(ProtoTimes.instant(job.getSince()).plus(stops ? AFTER_STOP : AFTER_PAUSE));
            case RUNNING, UNRECOGNIZED ->
                !stops
                        && state.tasksOfService(user.getId()).stream()
                                .filter(TaskStates::isServing)
                                .flatMap(task ->
                                        task.getStatus().getContainer().getReachability().getBrokenList().stream())
                                .anyMatch(step -> step.getStep() == BrokenStep.Step.PROCESS);
        };
    }

    /** Returns whether clients may still be served, despite a task's symptom. */
    boolean isPartial(Task task) {
        Symptom symptom = symptom(task);
        return symptom != null && symptom.partial();
    }

    /** Returns the ports that serve no client, if the task has a symptom. */
    List<Integer> failingPorts(Task task) {
        return Stream.concat(
                        Stream.of(failingPort(task)),
                        verdict == null || verdict.isPartial()
                                ? Stream.empty()
                                : rules.stream().map(ProxyRule::getPort))
                .toList();
    }

    private int port(BackendFailure failure) {
        return failure.getPort() != 0 || rules.isEmpty()
                ? failure.getPort()
                : rules.getFirst().getPort();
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

    /** Returns the first proxied port with a symptom, or else the one whose probe fails. */
    int failingPort(Task task) {
        return TaskPorts.proxied(task.getSpec()).stream()
                .filter(port -> symptom(task, port) != null)
                .findFirst()
                .orElse(verdict == null ? 0 : port(verdict.failure()));
    }

    private @Nullable Symptom symptom(Task task, int port) {
        if (port == 0 || (!routed && verdict == null)) {
            return null;
        }
        boolean proxied = routed && TaskPorts.proxied(task.getSpec()).contains(port);
        List<ClosedPort> closed =
                task.getStatus().getContainer().getReachability().getClosedList();
        TaskSockets sockets = TaskSockets.of(task);
        Duration grace = TaskPorts.startGrace(
                closed.stream().mapToInt(ClosedPort::getStartupSeconds).max().orElse(0));
        if (proxied && sockets != null && sockets.binding(port) == Binding.LOOPBACK) {
            return new Symptom(
                    fault(
                            FindingCode.TASK_PORT_LOOPBACK,
                            "refuses the HTTPS proxy, because port " + port + "/tcp is open only on loopback",
                            bind(port)),
                    grace);
        }
        if (proxied && sockets != null && sockets.binding(port) == Binding.NONE) {
            return new Symptom(
                    fault(
                            FindingCode.TASK_PORT_CLOSED,
                            "refuses the HTTPS proxy, because nothing listens on port " + port + "/tcp",
                            sockets.reachable().isEmpty() ? logs(task) : label(task, port, sockets)),
                    sockets.sockets().stream().allMatch(ListeningSocket::getUdp) && closed.isEmpty()
                            ? SLOW_START
                            : grace);
        }
        if (verdict == null || port(verdict.failure()) != port) {
            return null;
        }
        BackendFailure failure = verdict.failure();
        Finding fault = describe(failure, task, port, sockets);
        if (fault == null) {
            return null;
        }
        List<Hint> hints = new ArrayList<>(fault.hints());
        if (failure.getStatus() == 403 || failure.getStatus() == 429) {
            hints.add(new Hint(
                    "it used to respond otherwise, so it may have locked clients out after failed logins", ""));
        }
        if (failure.getDoubt() == Doubt.NEVER_PASSED
                || failure.getDoubt() == Doubt.CLIENTS_SERVED
                || failure.getKind() == Kind.ERROR_STATUS) {
            hints.add(ProbeFindings.CHOOSE_PATH);
        }
        return new Symptom(
                Finding.of(fault.code(), verdict.qualify(fault.message()), hints)
                        .withKey(fault.key()),
                failure.getMaybeStarting() ? SLOW_START : grace,
                verdict.isPartial());
    }

    /** Returns null for a kind that only a later release knows. */
    private @Nullable Finding describe(BackendFailure failure, Task task, int number, @Nullable TaskSockets sockets) {
        String port = "port " + number + "/tcp";
        if (failure.getSource() == Source.PORT) {
            return Finding.of(
                            FindingCode.PROBE_FAILED,
                            ProbeVerdict.describe(failure) + " on its published " + port,
                            logs(task))
                    .withKey("port");
        }
        if (rules.stream()
                        .anyMatch(rule ->
                                rule.getPort() == number && rule.getOptions().hasTls())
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
                        "does not respond to the HTTPS proxy on " + port,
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
                        "responds to the HTTPS proxy's requests on " + port + " with " + failure.getStatus(),
                        logs(task));
            case REDIRECT_LOOP ->
                fault(
                        FindingCode.PROXY_BACKEND_REDIRECT_LOOP,
                        ProbeVerdict.describe(failure) + " on " + port + ", so browsers report too many redirects",
                        new Hint(
                                "if the application insists on HTTPS, let it trust the proxy's header X-Forwarded-Proto",
                                "skep proxy status"),
                        logs(task));
            case TRUNCATED ->
                fault(FindingCode.PROXY_BACKEND_TRUNCATED, ProbeVerdict.describe(failure) + " on " + port, logs(task));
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

    private Hint label(Task task, int failing, @Nullable TaskSockets sockets) {
        if (failing != rules.getFirst().getPort()) {
            return new Hint("correct the label io.skep.proxy.NAME.port that has the value " + failing, "");
        }
        List<Integer> others = Stream.ofNullable(sockets)
                .flatMap(known -> known.reachable().stream())
                .map(ListeningSocket::getPort)
                .filter(port -> port != failing)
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
