package io.skep.api.project;

import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.network.kernel.NamespaceProbe;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.task.container.ContainerStates;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Judges whether a container answers, by its process, its health check and its listening ports. */
final class Readiness {
    /** A higher port that the container does not expose was probably chosen at random. */
    private static final int FIXED_PORT_MAX = 32767;

    private static final int PORTS_MAX = 32;

    private Readiness() {}

    /** Returns the TCP ports that a container has to open again after a restore. */
    static List<Integer> servicePorts(ContainerRecord record) {
        Set<Integer> exposed = record.getConfig().getExposedPortsList().stream()
                .filter(port -> port.matches("[0-9]{1,5}(/tcp)?"))
                .map(port -> Integer.valueOf(port.replace("/tcp", "")))
                .collect(Collectors.toSet());
        // The host's own ports are not the app's. Nor are those of a container whose namespace it joins.
        boolean shares = record.getHostConfig().getNetworkMode().matches("host|container:.*");
        return listening(record).stream()
                .filter(port -> exposed.contains(port) || (!shares && port <= FIXED_PORT_MAX))
                .sorted()
                .limit(PORTS_MAX)
                .toList();
    }

    private static Set<Integer> listening(ContainerRecord record) {
        try (NamespaceProbe probe = NamespaceProbe.open(
                NetworkNamespace.at(Path.of("/proc/" + record.getState().getPid() + "/ns/net")))) {
            return probe.sockets(false).stream()
                    .filter(socket ->
                            socket.address() == null || !socket.address().isLoopbackAddress())
                    .map(NamespaceProbe.BoundSocket::port)
                    .collect(Collectors.toSet());
        } catch (IOException _) {
            // Its process has just ended.
            return Set.of();
        }
    }

    /** Returns why a container does not answer, or an empty string. */
    static String problem(ContainerRecord record, List<Integer> ports) {
        ContainerState state = record.getState();
        if (state.getPid() == 0) {
            return state.getError().isEmpty()
                    ? "has exited with " + state.getExitCode()
                    : "does not start: " + state.getError();
        } else if (ContainerStates.isStarting(state) || ContainerStates.isUnhealthy(state)) {
            return "does not pass its health check";
        }
        Set<Integer> open = ports.isEmpty() ? Set.of() : listening(record);
        return ports.stream()
                .filter(port -> !open.contains(port))
                .findFirst()
                .map(port -> "does not listen on port " + port)
                .orElse("");
    }
}
