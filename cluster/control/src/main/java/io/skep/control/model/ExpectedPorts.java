package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ContainerSpec;
import io.skep.wire.ListeningSocket;
import io.skep.wire.Node;
import io.skep.wire.PortConfig.Protocol;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Listener;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The ports on which a deployment expects the tasks of one service to listen: its proxied port, and those of the
 * previous version. The label {@link SkepLabel#LISTEN_PORTS} replaces both.
 *
 * <p>A port that is published or proxied is always needed. An owner may close or move another one on purpose. That
 * looks like a start that has not finished, so it is accepted only after the time that a start may take.
 */
public final class ExpectedPorts {
    private static final int LISTED_MAX = 16;

    /** A node sends the first report within two seconds, unless it cannot check the task. */
    private static final Duration REPORT_WAIT = Duration.ofSeconds(10);

    private record Port(int number, boolean udp) {
        static Port of(ListeningSocket socket) {
            return new Port(socket.getPort(), socket.getUdp());
        }

        boolean isServedBy(Task task) {
            return (udp ? TaskPorts.published(task, Protocol.UDP) : TaskPorts.served(task)).contains(number);
        }

        String text() {
            return number + (udp ? "/udp" : "/tcp");
        }
    }

    private final ClusterState state;
    private final StackUpdate update;
    private final Service service;
    private final Instant now;
    private final @Nullable Listener previous;
    private final @Nullable Set<Port> listed;
    private final Set<Port> expected = new LinkedHashSet<>();

    public ExpectedPorts(ClusterState state, StackUpdate update, Service service, Instant now) {
        this.state = state;
        this.update = update;
        this.service = service;
        this.now = now;
        String name = DisplayFormat.serviceName(service);
        // A rollback returns to the version from before the update that it undoes.
        StackUpdate observed = update.getUndoes().isEmpty() || update.getAppliedCount() == 0
                ? update
                : state.stackUpdates().get(update.getUndoes());
        this.previous = Stream.ofNullable(observed)
                .flatMap(each -> each.getListenersList().stream())
                .filter(listener -> listener.getService().equals(name))
                .findFirst()
                .orElse(null);
        this.listed = listed(service.getSpec());
        if (TaskStates.isJob(service)) {
            return;
        } else if (listed != null) {
            expected.addAll(listed);
            return;
        } else if (StackUpdates.isOnTrial(update, service)) {
            TaskPorts.proxied(service.getSpec().getTask()).forEach(port -> expected.add(new Port(port, false)));
        }
        previousSockets().forEach(socket -> expected.add(Port.of(socket)));
    }

    /** Returns where the services of a stack listen before a deployment. */
    public static List<Listener> observe(ClusterState state, String stack) {
        Map<String, Listener> listeners = new TreeMap<>();
        for (Service service : StackUpdates.services(state, stack)) {
            List<Task> tasks = state.tasksOfService(service.getId()).stream()
                    .filter(task -> TaskStates.isServing(task) && TaskSockets.of(task) != null)
                    .sorted(Comparator.comparing(Task::getId))
                    .toList();
            if (!tasks.isEmpty() && !TaskStates.isJob(service)) {
                listeners.put(DisplayFormat.serviceName(service), listener(service, tasks));
            }
        }
        // A version that never came up sets no standard.
        StackUpdates.history(state, stack).reversed().stream()
                .filter(update -> update.hasFinishedAt() && !StackUpdates.isDirect(update))
                .findFirst()
                .filter(last -> last.getPhase() == Phase.FAILED || last.getPhase() == Phase.SUPERSEDED)
                .ifPresent(last -> last.getListenersList().stream()
                        .filter(earlier -> state.services().byName(earlier.getService()) != null)
                        .forEach(earlier -> listeners.merge(
                                earlier.getService(),
                                earlier,
                                (present, _) -> present.getSocketsCount() > 0 ? present : earlier)));
        return List.copyOf(listeners.values());
    }

    /** Of several replicas only an elected one may listen, so a port must be open in all. */
    private static Listener listener(Service service, List<Task> tasks) {
        Listener.Builder listener = Listener.newBuilder().setService(DisplayFormat.serviceName(service));
        Set<Port> common = open(tasks.getFirst());
        tasks.forEach(task -> common.retainAll(open(task)));
        for (ListeningSocket socket : accepting(tasks.getFirst()).toList()) {
            if (!socket.getOnDemand() && common.remove(Port.of(socket))) {
                listener.addSockets(socket.toBuilder().clearAddress());
            }
        }
        return listener.build();
    }

    /** Leaves out loopback, where databases listen while they initialize, and the ports that the kernel has chosen. */
    private static Stream<ListeningSocket> accepting(Task task) {
        return notOnLoopback(task)
                .filter(socket -> socket.getPort() < TaskPorts.EPHEMERAL_MIN
                        || Port.of(socket).isServedBy(task));
    }

    private static Stream<ListeningSocket> notOnLoopback(Task task) {
        return Stream.ofNullable(TaskSockets.of(task))
                .flatMap(known -> known.sockets().stream())
                .filter(socket -> !TaskSockets.isLoopback(socket));
    }

    private static Set<Port> open(Task task) {
        return accepting(task).map(Port::of).collect(Collectors.toCollection(LinkedHashSet::new));
    }

    /**
     * Checks the label of a spec.
     *
     * @throws CommandException if its value is invalid
     */
    public static void check(ServiceSpec spec) {
        String key = SkepLabel.LISTEN_PORTS.key();
        if (spec.getAnnotations().containsLabels(key) && listed(spec) == null) {
            throw InvalidLabel.of(
                    key,
                    spec.getAnnotations().getLabelsOrThrow(key),
                    "expected none, or up to " + LISTED_MAX + " TCP ports, separated by commas");
        }
    }

    /** Returns null without a valid label. */
    private static @Nullable Set<Port> listed(ServiceSpec spec) {
        String value = spec.getAnnotations()
                .getLabelsOrDefault(SkepLabel.LISTEN_PORTS.key(), "")
                .strip();
        if (value.equalsIgnoreCase("none")) {
            return Set.of();
        }
        Set<Port> ports = new LinkedHashSet<>();
        for (String entry : value.split(",", LISTED_MAX)) {
            int number = entry.strip().matches("[0-9]{1,5}") ? Integer.parseInt(entry.strip()) : 0;
            if (number < 1 || number > 65535) {
                return null;
            }
            ports.add(new Port(number, false));
        }
        return ports;
    }

    public boolean isEmpty() {
        return expected.isEmpty();
    }

    /** Returns whether an empty expectation means that the service opens no port, rather than that nothing is known. */
    public boolean isKnown() {
        return previous != null || listed != null;
    }

    /** Returns whether a running task is known to accept no clients, or its node is about to tell. */
    public boolean listensNowhere(Task task) {
        return TaskSockets.of(task) == null ? awaitsReport(task) : open(task).isEmpty();
    }

    private boolean awaitsReport(Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return !task.getStatus().getContainer().hasReachability()
                && node != null
                && NodeCapabilities.isSkep(node)
                && now.isBefore(TaskStates.statusTime(task).plus(REPORT_WAIT));
    }

    /** Returns whether a running task listens as expected. So does one whose node cannot tell. */
    public boolean areOpen(Task task) {
        return missing(task).isEmpty();
    }

    private List<Port> missing(Task task) {
        if (expected.isEmpty() || TaskSockets.of(task) == null) {
            return awaitsReport(task) ? List.copyOf(expected) : List.of();
        }
        List<Port> missing = new ArrayList<>(expected);
        notOnLoopback(task).forEach(socket -> missing.remove(Port.of(socket)));
        missing.removeIf(port -> listed == null && !port.isServedBy(task) && isGivenUp(port, task));
        return missing;
    }

    /** Returns whether a task does without a port of the previous version to which Skep sends no clients. */
    private boolean isGivenUp(Port port, Task task) {
        Set<Port> open = open(task);
        List<Port> before = previousSockets().stream().map(Port::of).toList();
        List<Port> added = open.stream().filter(each -> !before.contains(each)).toList();
        boolean withdrawn = wasServed(port);
        // Nodes report only the UDP ports that are published.
        if (port.udp() || (withdrawn && added.stream().anyMatch(each -> each.isServedBy(task)))) {
            return true;
        }
        // A safe update may run unattended, and the port that is left may serve only metrics.
        boolean keepsPort = open.stream()
                .filter(before::contains)
                .anyMatch(each -> update.getRequest().getPlain() || each.isServedBy(task));
        // Some programs choose a second port at random.
        boolean movedOneOfSeveral = open.size() >= before.size() && added.size() < open.size();
        boolean works = keepsPort
                || movedOneOfSeveral
                || (HealthChecks.isDeclared(task.getSpec()) && !isOnLoopback(port, task));
        if (isWithinStart(task)) {
            return works && isOutOfTime();
        }
        return withdrawn || works || (!open.isEmpty() && changesMoreThanImages());
    }

    /** A database can pass its health check there while it initializes. */
    private static boolean isOnLoopback(Port port, Task task) {
        TaskSockets sockets = TaskSockets.of(task);
        return sockets != null && sockets.binding(port.number()) == TaskSockets.Binding.LOOPBACK;
    }

    private boolean isOutOfTime() {
        return !now.isBefore(ProtoTimes.instant(update.getSince())
                .plus(ProtoTimes.duration(update.getRequest().getTimeout())));
    }

    private boolean wasServed(Port port) {
        ServiceSpec spec = previousSpec(DisplayFormat.serviceName(service));
        if (spec == null) {
            return false;
        }
        Task.Builder sample = Task.newBuilder().setSpec(spec.getTask());
        sample.getEndpointBuilder().addAllPorts(spec.getEndpoint().getPortsList());
        return port.isServedBy(sample.build());
    }

    private @Nullable ServiceSpec previousSpec(String name) {
        return update.getPreviousList().stream()
                .map(Service::getSpec)
                .filter(spec -> spec.getAnnotations().getName().equals(name))
                .findFirst()
                .orElse(null);
    }

    /** A new image alone, as in an automatic update, shows no intent to change a port. Its clients still use it. */
    private boolean changesMoreThanImages() {
        return update.getPhase() != Phase.STARTING
                || update.getAppliedList().stream().anyMatch(name -> {
                    ServiceSpec before = previousSpec(name);
                    Service after = state.services().byName(name);
                    return before == null || after == null || !settings(before).equals(settings(after.getSpec()));
                });
    }

    private static ContainerSpec settings(ServiceSpec spec) {
        return spec.getTask().getContainer().toBuilder()
                .clearImage()
                .clearPullOptions()
                .build();
    }

    private List<ListeningSocket> previousSockets() {
        return Objects.requireNonNullElse(previous, Listener.getDefaultInstance())
                .getSocketsList();
    }

    /** Returns whether a running task is younger than a start may take, going by the previous version's. */
    public boolean isWithinStart(Task task) {
        return now.isBefore(TaskStates.statusTime(task)
                .plus(TaskPorts.startGrace(startupSeconds(previousSockets())))
                .plus(
                        HealthChecks.isDeclared(task.getSpec())
                                ? Duration.ZERO
                                : HealthChecks.startPeriod(task.getSpec())));
    }

    private static int startupSeconds(Collection<ListeningSocket> sockets) {
        return sockets.stream()
                .mapToInt(ListeningSocket::getStartupSeconds)
                .max()
                .orElse(0);
    }

    /** Returns when a task was seen to open the last of its ports, or else when it reached its state. */
    public static Instant openedAt(Task task) {
        Instant running = TaskStates.statusTime(task);
        Instant opened = running.plusSeconds(startupSeconds(accepting(task).toList()));
        // The startup time includes the wait for a health check, which is over when the task counts as running.
        Instant reported = ProtoTimes.instant(task.getMeta().getUpdatedAt());
        return reported.isBefore(opened) && reported.isAfter(running) ? reported : opened;
    }

    /** Lists the expected TCP ports that a task does without, except those whose mapping was removed. */
    public String listClosed(Task task) {
        TaskSockets sockets = TaskSockets.of(task);
        return expected.stream()
                .filter(port -> sockets != null
                        && !port.udp()
                        && !wasServed(port)
                        && sockets.binding(port.number()) != TaskSockets.Binding.REACHABLE)
                .map(Port::text)
                .collect(Collectors.joining(", "));
    }

    public String listMissing(Task task) {
        return missing(task).stream().map(Port::text).collect(Collectors.joining(", "));
    }

    /** Returns a clause without a subject that names the ports that a running task lacks. */
    public String describe(Task task) {
        List<Port> missing = missing(task);
        TaskSockets sockets = TaskSockets.of(task);
        boolean proxied =
                TaskPorts.proxied(task.getSpec()).stream().anyMatch(port -> missing.contains(new Port(port, false)));
        return "does not listen on " + listMissing(task)
                + (listed != null
                        ? ", as the label " + SkepLabel.LISTEN_PORTS.key() + " requires"
                        : proxied ? ", where the HTTPS proxy connects" : ", as the previous version did")
                + (sockets == null ? "" : "; it " + sockets.describe());
    }
}
