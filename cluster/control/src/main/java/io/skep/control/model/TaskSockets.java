package io.skep.control.model;

import io.skep.wire.ListeningSocket;
import io.skep.wire.Reachability;
import io.skep.wire.Task;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The sockets that a task listens on, as its node last reported them. */
public record TaskSockets(List<ListeningSocket> sockets) {
    private static final int DESCRIBED_MAX = 8;

    /** How a task listens on one TCP port. */
    public enum Binding {
        NONE,
        /** Only on a loopback address, which no client reaches. */
        LOOPBACK,
        REACHABLE
    }

    /** Returns null if the sockets are unknown: the task has just started, or runs on Docker Engine. */
    public static @Nullable TaskSockets of(Task task) {
        Reachability report = task.getStatus().getContainer().getReachability();
        return task.getStatus().getContainer().hasReachability() && !report.getSocketsUnknown()
                ? new TaskSockets(report.getListeningList())
                : null;
    }

    public Binding binding(int tcpPort) {
        List<ListeningSocket> bound = sockets.stream()
                .filter(socket -> !socket.getUdp() && socket.getPort() == tcpPort)
                .toList();
        if (bound.isEmpty()) {
            return Binding.NONE;
        }
        return bound.stream().allMatch(TaskSockets::isLoopback) ? Binding.LOOPBACK : Binding.REACHABLE;
    }

    /** Returns the TCP sockets that accept clients. */
    public List<ListeningSocket> reachable() {
        return sockets.stream()
                .filter(socket -> !socket.getUdp() && !isLoopback(socket))
                .toList();
    }

    /** Returns a clause such as "listens on 80/tcp, 127.0.0.1:9000/tcp" or "listens on no port". */
    public String describe() {
        if (sockets.isEmpty()) {
            return "listens on no port";
        }
        int more = sockets.size() - DESCRIBED_MAX;
        return sockets.stream()
                .limit(DESCRIBED_MAX)
                .map(TaskSockets::name)
                .collect(Collectors.joining(", ", "listens on ", more > 0 ? " and " + more + " more" : ""));
    }

    public static String name(ListeningSocket socket) {
        String address = socket.getAddress();
        String host = address.isEmpty() ? "" : address.contains(":") ? "[" + address + "]:" : address + ":";
        return host + socket.getPort() + (socket.getUdp() ? "/udp" : "/tcp");
    }

    public static boolean isLoopback(ListeningSocket socket) {
        return socket.getAddress().startsWith("127.") || socket.getAddress().equals("::1");
    }
}
