package io.skep.task.observer;

import io.skep.network.SandboxObservation;
import io.skep.network.kernel.NamespaceProbe.BoundSocket;
import io.skep.network.kernel.ServerConnection;
import io.skep.wire.BrokenStep;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Samples the queues of a task's TCP ports, and reports those that do not advance. Listing connections is costly, so
 * that is done only while a listener's queue is not empty, or a published port may have new or waiting clients.
 *
 * <p>Not thread-safe.
 */
public final class QueueWatch {
    /** A task with more connections is not judged. A full queue of the default size has 4,097. */
    private static final int CONNECTIONS_MAX = 10_000;

    private static final int PORTS_REPORTED_MAX = 32;

    private final Set<Integer> published;
    private final Map<Integer, PortQueue> queues = new TreeMap<>();

    /** The namespace's count of inbound connections before and after the last sample. */
    private long countBefore;

    private long countAfter;

    public QueueWatch(Set<Integer> published) {
        this.published = published;
    }

    /** Starts again, because the task was not running for a known reason. */
    void reset() {
        queues.clear();
    }

    /**
     * @param listeners the TCP sockets that clients can reach
     * @param count returns the number of inbound connections so far
     */
    void sample(List<BoundSocket> listeners, SandboxObservation.Connections source, LongSupplier count, Duration now)
            throws IOException {
        Map<Integer, List<BoundSocket>> ports = listeners.stream().collect(Collectors.groupingBy(BoundSocket::port));
        Set<Integer> watched = listeners.stream()
                .filter(each -> each.waiting() > 0 || published.contains(each.port()))
                .map(BoundSocket::port)
                .collect(Collectors.toSet());
        queues.keySet().retainAll(watched);
        if (watched.isEmpty()) {
            return;
        }
        long before = count.getAsLong();
        if (before == countBefore
                && listeners.stream().allMatch(each -> each.waiting() == 0)
                && queues.values().stream().noneMatch(PortQueue::hasWaitingClients)) {
            return;
        }
        List<ServerConnection> all = source.to(watched, CONNECTIONS_MAX);
        if (all.size() >= CONNECTIONS_MAX) {
            reset();
            return;
        }
        long arrived = all.stream()
                .filter(each -> !queue(each.port(), now).knows(each))
                .count();
        boolean unseenClients = before - countAfter > arrived;
        countBefore = before;
        countAfter = count.getAsLong();
        Map<Integer, List<ServerConnection>> byPort =
                all.stream().collect(Collectors.groupingBy(ServerConnection::port));
        for (int port : watched) {
            List<BoundSocket> sockets = ports.getOrDefault(port, List.of());
            queue(port, now)
                    .add(
                            byPort.getOrDefault(port, List.of()),
                            sockets.stream().mapToInt(BoundSocket::waiting).sum(),
                            sockets.stream().anyMatch(each -> each.waiting() > each.backlog()),
                            unseenClients,
                            now);
        }
    }

    private PortQueue queue(int port, Duration now) {
        return queues.computeIfAbsent(port, _ -> new PortQueue(now));
    }

    /** Returns whether a port will soon count as stalled. */
    boolean isUndecided(Duration now) {
        return queues.values().stream().anyMatch(queue -> queue.isUndecided(now));
    }

    /** Returns a step that describes one stalled port, preferably a dead one, and lists all dead ones. */
    Optional<BrokenStep> stalled(String taskId, Duration now) {
        BrokenStep.Builder step = BrokenStep.newBuilder();
        queues.forEach((port, queue) -> {
            PortQueue.Stall stall = queue.stall(now);
            if (stall == null) {
                return;
            }
            if (step.getMessage().isEmpty() || (stall.dead() && step.getDeadPortsCount() == 0)) {
                step.setMessage(message(stall.symptom(), "port " + port + "/tcp"));
            }
            if (stall.dead() && step.getDeadPortsCount() < PORTS_REPORTED_MAX) {
                step.addDeadPorts(port);
            }
        });
        return step.getMessage().isEmpty()
                ? Optional.empty()
                : Optional.of(step.setStep(BrokenStep.Step.QUEUE)
                        .setFix("the application hangs or is overloaded; check its logs\nskep logs " + taskId)
                        .build());
    }

    private static String message(PortQueue.Symptom symptom, String port) {
        return switch (symptom) {
            case NOT_ACCEPTED -> "does not accept the clients of " + port + ", whose queue does not advance";
            case NOT_READ -> "accepts the clients of " + port + " and does not read their requests";
            case NOT_ANSWERED -> "accepts the clients of " + port + " and has not answered them when they give up";
        };
    }
}
