package io.skep.task.observer;

import io.skep.network.kernel.ServerConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Judges one TCP port by how its connections change between samples. The protocol is unknown, so silence alone means
 * nothing: a client must be waiting, and the application must have served nobody else meanwhile.
 *
 * <p>Times are durations since the task's start. Not thread-safe.
 */
final class PortQueue {
    private static final Duration STALL = Duration.ofSeconds(50);

    /** From here on, the next regular sample would come after the decision is due. */
    private static final Duration SUSPECT = Duration.ofSeconds(35);

    /** So much unread data is an upload that the application holds back, and no request. */
    private static final int BACK_PRESSURE_BYTES = 16 * 1024;

    private static final int ABANDONED_MIN = 3;

    enum Symptom {
        NOT_ACCEPTED,
        NOT_READ,
        NOT_ANSWERED
    }

    /** @param dead false if a busy server, or one that never has to answer, would look the same */
    record Stall(Symptom symptom, boolean dead) {}

    private Map<Long, ServerConnection> connections = Map.of();

    /** The connections that have arrived since the last progress. Older ones may just have been leaked. */
    private final Set<Long> unserved = new HashSet<>();

    private int queued;
    private boolean full;
    private Duration acceptedAt;
    private Duration progressAt;

    PortQueue(Duration now) {
        acceptedAt = now;
        progressAt = now;
    }

    boolean knows(ServerConnection connection) {
        return connections.containsKey(connection.id());
    }

    /**
     * Adds a sample.
     *
     * @param nowQueued the length of the listeners' queues, which includes connections that were reset
     * @param unseenClients whether connections may have begun and ended since the last sample
     */
    void add(List<ServerConnection> sample, int nowQueued, boolean nowFull, boolean unseenClients, Duration now) {
        Map<Long, ServerConnection> next = new HashMap<>();
        sample.forEach(each -> next.put(each.id(), each));
        if (queued == 0 || hasAccepted(next, nowQueued)) {
            acceptedAt = now;
        }
        boolean progress = hasProgress(next);
        if (progress) {
            progressAt = now;
        }
        if (progress || unseenClients) {
            unserved.clear();
        } else {
            unserved.retainAll(next.keySet());
            sample.stream().filter(each -> !knows(each)).forEach(each -> unserved.add(each.id()));
        }
        connections = next;
        queued = nowQueued;
        full = nowFull;
    }

    private boolean hasAccepted(Map<Long, ServerConnection> next, int nowQueued) {
        int arrived = 0;
        for (ServerConnection each : next.values()) {
            ServerConnection before = connections.get(each.id());
            if (each.accepted() && (before == null || !before.accepted())) {
                return true;
            }
            arrived += before == null ? 1 : 0;
        }
        boolean left = connections.values().stream().anyMatch(each -> !each.accepted() && !next.containsKey(each.id()));
        // A connection that is reset leaves the list, but not the queue.
        return nowQueued < queued || (left && nowQueued < queued + arrived);
    }

    /** Progress is sending, reading from a known connection, or finishing one whose client or data was waiting. */
    private boolean hasProgress(Map<Long, ServerConnection> next) {
        for (ServerConnection each : next.values()) {
            ServerConnection before = connections.get(each.id());
            if (each.sentSegments() != (before == null ? 0 : before.sentSegments())
                    || (before != null && each.readBytes() > before.readBytes())) {
                return true;
            }
        }
        return connections.values().stream()
                .anyMatch(each -> each.accepted()
                        && (!each.abandoned() || each.unreadBytes() > 0)
                        && !next.containsKey(each.id()));
    }

    /** Returns whether the verdict can change without a new connection. */
    boolean hasWaitingClients() {
        return queued > 0 || !unserved.isEmpty() || arePilingUp(Duration.ZERO);
    }

    boolean isUndecided(Duration now) {
        return stall(now) == null && stall(now, SUSPECT) != null;
    }

    @Nullable
    Stall stall(Duration now) {
        return stall(now, STALL);
    }

    private @Nullable Stall stall(Duration now, Duration minimum) {
        if (queued > 0 && now.minus(acceptedAt).compareTo(minimum) >= 0) {
            return acceptStall(now.minus(progressAt).compareTo(minimum) < 0);
        }
        List<ServerConnection> waiting = connections.values().stream()
                .filter(each -> unserved.contains(each.id()) && each.accepted() && !isHeldBack(each))
                .toList();
        List<ServerConnection> unread =
                waiting.stream().filter(PortQueue::isUnread).toList();
        if (hasWaited(unread, minimum)) {
            return new Stall(Symptom.NOT_READ, abandoned(unread).size() >= ABANDONED_MIN && !hasSession());
        }
        if (now.minus(progressAt).compareTo(minimum) >= 0 && arePilingUp(minimum)) {
            // The unseen clients may be those of another port, such as a health check.
            return new Stall(Symptom.NOT_READ, false);
        }
        List<ServerConnection> abandoned = abandoned(waiting);
        return abandoned.size() >= ABANDONED_MIN && hasWaited(abandoned, minimum)
                ? new Stall(Symptom.NOT_ANSWERED, false)
                : null;
    }

    private @Nullable Stall acceptStall(boolean progress) {
        long patient = connections.values().stream()
                .filter(each -> !each.accepted() && !each.abandoned())
                .count();
        long lost = queued - patient;
        if (progress || connections.values().stream().anyMatch(each -> each.accepted() && isHeldBack(each))) {
            // It may be at its limit of connections, which is a problem only if clients give up.
            return lost >= ABANDONED_MIN || (full && patient == 0) ? new Stall(Symptom.NOT_ACCEPTED, false) : null;
        }
        return new Stall(Symptom.NOT_ACCEPTED, (full || lost > 0) && !hasSession());
    }

    /** A server that takes one client at a time may be waiting for that client, or working for it. */
    private boolean hasSession() {
        return connections.values().stream()
                .anyMatch(each -> each.accepted()
                        && !each.abandoned()
                        && (each.unreadBytes() == 0 || isHeldBack(each))
                        && (queued > 0 || each.readBytes() > 0 || each.sentSegments() != 0));
    }

    /** Returns whether abandoned requests have been unread for some time, and more still arrive. */
    private boolean arePilingUp(Duration minimum) {
        List<ServerConnection> unread = connections.values().stream()
                .filter(each -> each.accepted() && each.abandoned() && isUnread(each))
                .toList();
        return unread.size() >= ABANDONED_MIN
                && hasWaited(unread, minimum)
                && unread.stream().anyMatch(each -> each.silence().compareTo(STALL) < 0);
    }

    private static boolean isUnread(ServerConnection connection) {
        return connection.readBytes() == 0 && connection.unreadBytes() > 0 && connection.sentSegments() == 0;
    }

    private static boolean isHeldBack(ServerConnection connection) {
        return !connection.abandoned() && connection.unreadBytes() >= BACK_PRESSURE_BYTES;
    }

    private static List<ServerConnection> abandoned(List<ServerConnection> connections) {
        return connections.stream().filter(ServerConnection::abandoned).toList();
    }

    private static boolean hasWaited(List<ServerConnection> connections, Duration minimum) {
        return connections.stream().anyMatch(each -> each.silence().compareTo(minimum) >= 0);
    }
}
