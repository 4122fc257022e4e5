package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.ShellWords;
import io.skep.control.model.TaskPorts;
import io.skep.control.model.TaskSockets;
import io.skep.control.model.TaskSockets.Binding;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.BrokenStep;
import io.skep.wire.ClosedPort;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.Task;
import io.skep.wire.UnannouncedTasks;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Why clients cannot reach a running task, judged from the reports of its node and of the proxies. A port on which no
 * task of the slot has ever listened is no outage, because many services publish ports that they do not use.
 *
 * @param faults the first broken step comes first. Each message is a clause without a subject, and each key is the
 *     step's name in metrics
 * @param partial whether some of its ports may still serve clients
 */
public record TaskOutage(Task task, List<Finding> faults, boolean partial) {
    private static final int DESCRIBED_MAX = 3;
    private static final String LISTEN = "listen";

    /**
     * Returns null if nothing is known to be broken.
     *
     * @param proxy of the task's service
     */
    static @Nullable TaskOutage of(ClusterState state, Task task, ProxyFaults proxy, Instant now) {
        List<Finding> faults = new ArrayList<>();
        List<BrokenStep> broken =
                task.getStatus().getContainer().getReachability().getBrokenList();
        broken.forEach(step -> faults.add(fault(step)));
        addUnannounced(state, task, faults);
        boolean cutOff = faults.stream().anyMatch(fault -> fault.code() != FindingCode.TASK_PORT_STALLED);
        TaskSockets sockets = TaskSockets.of(task);
        if (sockets != null) {
            addPorts(task, sockets, Duration.between(TaskStates.statusTime(task), now), faults);
        }
        // The proxy sees the effects of the other faults too.
        String proxyPort = "port " + proxy.failingPort(task) + "/tcp";
        Finding atProxy = cutOff
                        || faults.stream()
                                .anyMatch(fault -> fault.code() != FindingCode.TASK_PORT_STALLED
                                        && fault.message().contains(proxyPort))
                ? null
                : proxy.of(task);
        if (atProxy != null) {
            faults.add(atProxy);
        }
        if (faults.isEmpty()) {
            return null;
        }
        Set<Integer> served = TaskPorts.served(task);
        if (served.isEmpty() && sockets != null && atProxy == null) {
            // Its clients are other tasks, which may use any port.
            sockets.reachable().forEach(socket -> served.add(socket.getPort()));
        }
        broken.forEach(step -> served.removeAll(step.getDeadPortsList()));
        if (atProxy != null) {
            proxy.failingPorts(task).forEach(served::remove);
        }
        boolean partial = !cutOff
                && sockets != null
                && served.stream().anyMatch(port -> sockets.binding(port) == Binding.REACHABLE);
        boolean doubtful = atProxy != null && faults.size() == 1 && proxy.isPartial(task);
        return new TaskOutage(task, List.copyOf(faults), partial || doubtful);
    }

    /** The leader checks the announcements of nodes that send no reports. */
    private static void addUnannounced(ClusterState state, Task task, List<Finding> faults) {
        Node node = state.nodes().get(task.getNodeId());
        if (node == null) {
            return;
        }
        for (UnannouncedTasks.Entry entry : node.getStatus().getUnannounced().getEntriesList()) {
            Network network =
                    entry.getTaskId().equals(task.getId()) ? state.networks().get(entry.getNetworkId()) : null;
            if (network != null) {
                faults.add(fault(
                        FindingCode.TASK_NAME_UNRESOLVED,
                        "name",
                        "is not announced on network "
                                + network.getSpec().getAnnotations().getName() + ", so "
                                + (network.getSpec().getIngress()
                                        ? "neither published ports nor the HTTPS proxy lead to it"
                                        : "its names and virtual IP do not lead to it"),
                        List.of()));
            }
        }
    }

    private static Finding fault(FindingCode code, String step, String message, List<Hint> hints) {
        return Finding.of(code, message, hints).withKey(step);
    }

    private static Finding fault(BrokenStep step) {
        FindingCode code = switch (step.getStep()) {
            case PROCESS -> FindingCode.TASK_FROZEN;
            case INTERFACE -> FindingCode.TASK_INTERFACE_MISSING;
            case NAME -> FindingCode.TASK_NAME_UNRESOLVED;
            case PORT -> FindingCode.TASK_PORT_UNROUTED;
            case QUEUE -> FindingCode.TASK_PORT_STALLED;
            case UNKNOWN, UNRECOGNIZED -> FindingCode.TASK_UNREACHABLE;
        };
        return fault(
                code, step.getStep().name().toLowerCase(Locale.ROOT), step.getMessage(), Hint.ofFix(step.getFix()));
    }

    private static void addPorts(Task task, TaskSockets sockets, Duration age, List<Finding> faults) {
        List<ClosedPort> closed =
                task.getStatus().getContainer().getReachability().getClosedList();
        int lastStartup =
                closed.stream().mapToInt(ClosedPort::getStartupSeconds).max().orElse(0);
        // Databases listen on loopback while they initialize.
        boolean started = age.compareTo(TaskPorts.startGrace(lastStartup)) >= 0;
        Set<Integer> loopback = TaskPorts.published(task, PortConfig.Protocol.TCP);
        loopback.removeIf(port -> !started || sockets.binding(port) != Binding.LOOPBACK);
        for (int port : loopback) {
            faults.add(fault(
                    FindingCode.TASK_PORT_LOOPBACK,
                    LISTEN,
                    "has its published port " + port + "/tcp open only on loopback",
                    List.of(new Hint("configure the application to listen on 0.0.0.0:" + port, ""))));
        }
        Set<Integer> served = closed.isEmpty() ? Set.of() : TaskPorts.served(task);
        for (ClosedPort port : closed) {
            if (served.contains(port.getPort())
                    && (started || !port.getInherited())
                    && !loopback.contains(port.getPort())) {
                faults.add(fault(
                        FindingCode.TASK_PORT_CLOSED,
                        LISTEN,
                        port.getInherited()
                                ? "has not opened port " + port.getPort() + "/tcp, on which an earlier task listened"
                                : "has closed port " + port.getPort() + "/tcp",
                        List.of(new Hint("check its logs", "skep logs " + ShellWords.quote(task.getId())))));
            }
        }
    }

    /** @param node the name of the task's node, as the caller may know it */
    Finding diagnosis(String node) {
        TaskSockets sockets = TaskSockets.of(task);
        int more = faults.size() - DESCRIBED_MAX;
        String text = faults.stream()
                .limit(DESCRIBED_MAX)
                .map(Finding::message)
                .collect(Collectors.joining(
                        ", and ", "runs on " + node + ", but ", more > 0 ? " (" + more + " more)" : ""));
        List<Hint> hints = new ArrayList<>();
        faults.stream()
                .limit(DESCRIBED_MAX)
                .flatMap(fault -> fault.hints().stream())
                .distinct()
                .forEach(hints::add);
        hints.add(new Hint(
                "replace the service's tasks",
                "skep restart " + ShellWords.quote(task.getServiceAnnotations().getName())));
        return Finding.of(
                faults.getFirst().code(), sockets == null ? text : text + "; it " + sockets.describe(), hints);
    }

    /** Returns a remark for {@code skep why} if a task has closed its last port, or listens on no published one. */
    static Optional<Finding> unusedPorts(Task task) {
        TaskSockets sockets = TaskSockets.of(task);
        if (sockets != null
                && sockets.reachable().isEmpty()
                && TaskPorts.served(task).isEmpty()) {
            return task.getStatus().getContainer().getReachability().getClosedList().stream()
                    .filter(port -> !port.getInherited() && port.getPort() < TaskPorts.EPHEMERAL_MIN)
                    .findFirst()
                    .map(port -> Finding.of(
                            FindingCode.TASK_PORTS_UNPUBLISHED,
                            "has closed its unpublished port " + port.getPort() + "/tcp, and " + sockets.describe()));
        }
        Set<Integer> published = TaskPorts.published(task, PortConfig.Protocol.TCP);
        if (sockets == null
                || sockets.reachable().isEmpty()
                || published.isEmpty()
                || published.stream().anyMatch(port -> sockets.binding(port) == Binding.REACHABLE)) {
            return Optional.empty();
        }
        return Optional.of(Finding.of(
                FindingCode.TASK_PORTS_UNPUBLISHED, sockets.describe() + ", but no published port leads there"));
    }
}
