package io.skep.network;

import io.skep.network.kernel.NamespaceProbe.BoundSocket;
import io.skep.network.kernel.ServerConnection;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The state of a running container's network namespace, after what could be repaired was.
 *
 * @param sockets without those of the embedded DNS server; null if they are unknown, as on the host's network
 * @param problems the differences that remain, such as "interface eth0 is down"
 * @param publishedAddress the IPv4 address that its published ports lead to, or empty
 * @param forwardedPorts the TCP ports that lead on from there to the address of their listener
 */
public record SandboxObservation(
        @Nullable List<BoundSocket> sockets,
        List<String> problems,
        String publishedAddress,
        Set<Integer> forwardedPorts,
        Connections connections) {
    public static final SandboxObservation UNKNOWN =
            new SandboxObservation(null, List.of(), "", Set.of(), (_, _) -> List.of());

    /** Lists the current connections to some ports on demand, because that costs more than all the rest. */
    public interface Connections {
        List<ServerConnection> to(Set<Integer> ports, int limit) throws IOException;
    }
}
