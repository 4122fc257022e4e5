package io.skep.network;

import io.skep.common.network.Subnet;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.linux.LinuxSockets;
import io.skep.network.kernel.NamespaceProbe.BoundSocket;
import io.skep.network.kernel.Nftables;
import io.skep.network.kernel.NftablesCounts;
import java.io.IOException;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Forwards a task's published ports to a server that listens only on the task's address in an overlay network. With
 * Docker Compose they lead there anyway, but a task gets them on its interface in the gateway bridge.
 *
 * <p>A rule stays when its listener closes, so that one which opens again is reached at once. Not thread-safe.
 */
final class ListenerForwarding {
    private static final String TABLE = "skep_listeners";

    private record Port(boolean udp, int number) {}

    private final NetworkStore store;
    private final LiveSandbox live;
    private Map<Port, String> forwarded = Map.of();

    ListenerForwarding(NetworkStore store, LiveSandbox live) {
        this.store = store;
        this.live = live;
    }

    /** @param rulesChanged whether the rules may have been deleted */
    void reconcile(Set<Integer> published, List<BoundSocket> sockets, boolean rulesChanged) throws IOException {
        Map<Port, String> wanted = new HashMap<>(forwarded);
        for (BoundSocket socket : sockets) {
            InetAddress address = socket.address();
            if (address != null && published.contains(socket.port()) && isOnOverlay(Subnet.text(address))) {
                wanted.putIfAbsent(new Port(socket.udp(), socket.port()), Subnet.text(address));
            }
        }
        String link = live.gatewayBridgeEndpoint().map(SandboxEndpoint::getLink).orElse("");
        if (wanted.isEmpty() || link.isEmpty()) {
            return;
        }
        if (!wanted.equals(forwarded)
                || (rulesChanged
                        && NftablesCounts.rules(live.requireNamespace(), LinuxSockets.AF_INET, TABLE)
                                < wanted.size())) {
            Nftables.run(live.requireNamespace(), table(link, wanted));
            forwarded = wanted;
        }
    }

    private boolean isOnOverlay(String address) {
        return live.endpoints().stream()
                .anyMatch(endpoint -> endpoint.getSettings().getIpAddress().equals(address)
                        && store.isOverlay(endpoint.getNetworkId())
                        && !store.isIngress(endpoint.getNetworkId()));
    }

    private static String table(String link, Map<Port, String> targets) {
        StringBuilder rules = new StringBuilder();
        targets.forEach((port, address) -> rules.append("  iifname \"%s\" %s dport %s dnat to %s\n"
                .formatted(link, port.udp() ? "udp" : "tcp", port.number(), address)));
        return Nftables.deletion("ip " + TABLE) + """
                table ip %s {
                 chain prerouting {
                  type nat hook prerouting priority -100; policy accept;
                %s }
                }
                """.formatted(TABLE, rules);
    }

    Set<Integer> tcpPorts() {
        return forwarded.keySet().stream()
                .filter(port -> !port.udp())
                .map(Port::number)
                .collect(Collectors.toSet());
    }
}
