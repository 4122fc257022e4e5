package io.skep.task.observer;

import io.skep.control.model.TaskPorts;
import io.skep.control.model.TaskSockets;
import io.skep.wire.BrokenStep;
import io.skep.wire.BrokenStep.Step;
import io.skep.wire.ListeningSocket;
import io.skep.wire.Reachability;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Turns the observations of one task into a report that changes only for what lasts, because each change is a Raft
 * write and may be an alarm. Times are durations since the task's start. Not thread-safe.
 */
final class ReachabilityFilter {
    /** Longer than the repair of the host's network, and than the pause of {@code docker commit} usually is. */
    private static final Duration BROKEN_MIN = Duration.ofSeconds(8);

    /** Longer than a server's reload, or its restart by a supervisor in the container. */
    private static final Duration CLOSED_MIN = Duration.ofSeconds(15);

    private static final Duration OPEN_MIN = Duration.ofSeconds(8);
    private static final Duration EPHEMERAL_OPEN_MIN = Duration.ofMinutes(2);
    private static final int DOUBLINGS_MAX = 9;
    private static final int SOCKETS_MAX = 32;

    private static final Comparator<ListeningSocket> ORDER = Comparator.comparing(ListeningSocket::getUdp)
            .thenComparingInt(ListeningSocket::getPort)
            .thenComparing(ListeningSocket::getAddress);

    /** Whether clients are sent to a socket's port. */
    private final Predicate<ListeningSocket> served;

    // The keys have no startup time.
    private final Map<ListeningSocket, ListeningSocket> listening = new TreeMap<>(ORDER);
    private final Map<ListeningSocket, Duration> openSince = new HashMap<>();
    private final Map<ListeningSocket, Duration> closedSince = new HashMap<>();
    /** The sockets that were reported earlier. They keep their startup time when they return. */
    private final Map<ListeningSocket, ListeningSocket> former = new HashMap<>();

    private final Map<Step, BrokenStep> broken = new EnumMap<>(Step.class);
    private final Map<Step, Duration> brokenSince = new EnumMap<>(Step.class);
    private boolean socketsKnown;
    private int doublings;
    /** When the task was first seen to accept clients. */
    private @Nullable Duration servingSince;
    /** Whether a socket that accepted clients has been missing, however briefly. */
    private boolean hasLostSocket;

    private Duration restartEnd = Duration.ZERO;

    /** @param reported the report of an earlier daemon, or null */
    ReachabilityFilter(@Nullable Reachability reported, Predicate<ListeningSocket> served) {
        this.served = served;
        if (reported != null) {
            socketsKnown = !reported.getSocketsUnknown();
            reported.getListeningList()
                    .forEach(socket -> listening.put(
                            socket.toBuilder()
                                    .clearStartupSeconds()
                                    .clearOnDemand()
                                    .build(),
                            socket));
            servingSince = listening.keySet().stream().anyMatch(this::acceptsClients) ? Duration.ZERO : null;
            reported.getBrokenList().forEach(step -> broken.put(step.getStep(), step));
        }
    }

    /** Gives a restarted container as much time as a new task has. Further restarts do not extend it. */
    void restarted(Duration now) {
        if (restartEnd.isZero()) {
            restartEnd = now.plus(TaskPorts.startGrace(listening.values().stream()
                    .mapToInt(ListeningSocket::getStartupSeconds)
                    .max()
                    .orElse(0)));
        }
    }

    /**
     * Adds an observation, and returns the report.
     *
     * @param sockets null if they could not be read
     */
    Reachability add(@Nullable Set<ListeningSocket> sockets, List<BrokenStep> steps, Duration now) {
        if (sockets != null) {
            socketsKnown = true;
            removeClosed(sockets, now);
            addOpened(sockets, now);
        }
        updateBroken(steps, now);
        if (closedSince.isEmpty() && brokenSince.isEmpty()) {
            restartEnd = Duration.ZERO;
        }
        return Reachability.newBuilder()
                .setSocketsUnknown(!socketsKnown)
                .addAllListening(listening.values())
                .addAllBroken(broken.values())
                .build();
    }

    /** Returns whether a loss has been seen, but has not lasted long enough yet. */
    boolean isUndecided() {
        return !closedSince.isEmpty() || !brokenSince.isEmpty();
    }

    /** Returns whether the task has been seen to accept clients. */
    boolean hasServed() {
        return servingSince != null;
    }

    private boolean acceptsClients(ListeningSocket socket) {
        return !TaskSockets.isLoopback(socket) && (served.test(socket) || socket.getPort() < TaskPorts.EPHEMERAL_MIN);
    }

    private boolean isOnDemand(Duration openedAt) {
        return openedAt.compareTo(TaskPorts.STARTUP_MAX) >= 0
                && servingSince != null
                && openedAt.compareTo(servingSince) > 0;
    }

    private static boolean hasLasted(Duration since, Duration minimum, Duration now) {
        return since.plus(minimum).compareTo(now) <= 0;
    }

    private void removeClosed(Set<ListeningSocket> sockets, Duration now) {
        closedSince.keySet().removeAll(sockets);
        for (ListeningSocket socket : List.copyOf(listening.keySet())) {
            hasLostSocket |= !sockets.contains(socket) && acceptsClients(socket);
            if (!sockets.contains(socket)
                    && hasLasted(closedSince.computeIfAbsent(socket, _ -> now), CLOSED_MIN, now)
                    && now.compareTo(restartEnd) >= 0) {
                closedSince.remove(socket);
                ListeningSocket removed = listening.remove(socket);
                if (former.size() < SOCKETS_MAX) {
                    former.put(socket, removed);
                }
                if (!served.test(socket)) {
                    doublings = Math.min(doublings + 1, DOUBLINGS_MAX);
                }
            }
        }
    }

    private void addOpened(Set<ListeningSocket> sockets, Duration now) {
        openSince.keySet().retainAll(sockets);
        if (servingSince == null && sockets.stream().anyMatch(this::acceptsClients)) {
            servingSince = now;
        }
        List<ListeningSocket> unreported = sockets.stream()
                .filter(socket -> !listening.containsKey(socket))
                .sorted(Comparator.comparing((ListeningSocket socket) -> !served.test(socket))
                        .thenComparing(ORDER))
                .limit(SOCKETS_MAX)
                .toList();
        for (ListeningSocket socket : unreported) {
            Duration since = openSince.computeIfAbsent(socket, _ -> now);
            if (hasLasted(since, openMinimum(socket, now), now) && makeRoom(socket)) {
                openSince.remove(socket);
                int startup = since.compareTo(TaskPorts.STARTUP_MAX) < 0 ? (int) since.toSeconds() : 0;
                listening.put(
                        socket,
                        former.getOrDefault(
                                socket,
                                socket.toBuilder()
                                        .setStartupSeconds(startup)
                                        .setOnDemand(isOnDemand(since))
                                        .build()));
            }
        }
    }

    /**
     * Whatever completes a start or ends an outage counts at once, because a deployment or an alarm waits for it. Other
     * sockets must last longer, the more of them have gone.
     */
    private Duration openMinimum(ListeningSocket socket, Duration now) {
        if (acceptsClients(socket) && !hasLostSocket && !isOnDemand(now)) {
            return Duration.ZERO;
        }
        boolean returns = former.containsKey(socket);
        if (served.test(socket)) {
            // A port that opens later may be one of FTP's data ports.
            return returns || now.compareTo(TaskPorts.STARTUP_MAX) < 0 ? Duration.ZERO : OPEN_MIN;
        }
        if (socket.getPort() >= TaskPorts.EPHEMERAL_MIN) {
            return EPHEMERAL_OPEN_MIN.multipliedBy(1L << doublings);
        }
        return returns
                        && new TaskSockets(List.copyOf(listening.values()))
                                .reachable()
                                .isEmpty()
                ? Duration.ZERO
                : OPEN_MIN.multipliedBy(1L << doublings);
    }

    private boolean makeRoom(ListeningSocket socket) {
        if (listening.size() >= SOCKETS_MAX && served.test(socket)) {
            listening.keySet().stream().filter(served.negate()).max(ORDER).ifPresent(other -> {
                listening.remove(other);
                closedSince.remove(other);
            });
        }
        return listening.size() < SOCKETS_MAX;
    }

    private void updateBroken(List<BrokenStep> steps, Duration now) {
        Map<Step, BrokenStep> current = new EnumMap<>(Step.class);
        steps.forEach(step -> current.putIfAbsent(step.getStep(), step));
        broken.keySet().retainAll(current.keySet());
        brokenSince.keySet().retainAll(current.keySet());
        current.forEach((step, fault) -> {
            if (fault.equals(broken.get(step))) {
                brokenSince.remove(step);
            } else if (hasLasted(brokenSince.computeIfAbsent(step, _ -> now), BROKEN_MIN, now)
                    && (step != Step.NAME || now.compareTo(restartEnd) >= 0)) {
                brokenSince.remove(step);
                broken.put(step, fault);
            }
        });
    }
}
