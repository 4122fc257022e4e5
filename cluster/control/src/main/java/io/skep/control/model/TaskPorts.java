package io.skep.control.model;

import io.skep.wire.PortConfig;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The ports inside a task that its service sends clients to, and how long the task may take to open them. */
public final class TaskPorts {
    /** From here on, Linux picks the ports of sockets that ask for none. */
    public static final int EPHEMERAL_MIN = 32768;

    /** A socket that appears later than this was not opened by the task's start. */
    public static final Duration STARTUP_MAX = Duration.ofMinutes(10);

    /** Leaves time to stop the previous task, and still reports an outage within a minute. */
    private static final Duration GRACE_MIN = Duration.ofSeconds(40);

    private static final Duration GRACE_MARGIN = Duration.ofSeconds(15);

    private TaskPorts() {}

    /** Returns the targets of the published ports: ingress, host mode and bound to an address. */
    public static SortedSet<Integer> published(Task task, PortConfig.Protocol protocol) {
        SortedSet<Integer> ports = new TreeSet<>();
        Stream.concat(
                        task.getEndpoint().getPortsList().stream(),
                        BoundPorts.of(task.getSpec()).stream().map(BoundPorts::portConfig))
                .filter(port -> port.getProtocol() == protocol)
                .forEach(port -> ports.add(port.getTargetPort()));
        return ports;
    }

    /** Returns the published TCP ports, and those of the HTTPS proxy. */
    public static SortedSet<Integer> served(Task task) {
        SortedSet<Integer> ports = published(task, PortConfig.Protocol.TCP);
        ports.addAll(proxied(task.getSpec()));
        return ports;
    }

    /** Returns the ports that the HTTPS proxy reaches through the routing mesh, the main one first. */
    public static List<Integer> proxied(TaskSpec spec) {
        return spec.getProxyPort() == 0
                ? List.of()
                : Stream.concat(Stream.of(spec.getProxyPort()), spec.getProxyExtraPortsList().stream())
                        .toList();
    }

    /** Returns how long a start may take, if the last one took this long. */
    public static Duration startGrace(int startupSeconds) {
        Duration last = Duration.ofSeconds(Math.clamp(startupSeconds, 0, STARTUP_MAX.toSeconds()));
        Duration grace = last.plus(last.dividedBy(2)).plus(GRACE_MARGIN);
        return grace.compareTo(GRACE_MIN) > 0 ? grace : GRACE_MIN;
    }
}
