package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.Nftables;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lets containers accept connections only from their own stack, with an nftables table in each one's namespace. All
 * traffic to a container passes that table, which outlives the daemon.
 *
 * <p>A container is isolated from its start or not at all, so every established connection has passed the table.
 * Packets are dropped, not rejected: a client's retransmission succeeds once it is allowed.
 *
 * <p>Thread-safe. Containers without isolation take no lock.
 */
public final class SandboxIsolation {
    private static final String DELETE = Nftables.deletion("inet skep_isolation");

    /** IPv6 needs ICMP to find its neighbours. */
    private static final String TABLE = """
            table inet skep_isolation {
              chain inbound {
                iifname "lo" accept
                ct state established,related accept
                meta l4proto { 1, 58 } accept
                RULES
              }
              chain input { type filter hook input priority filter; policy drop; jump inbound; }
              chain forward { type filter hook forward priority filter; policy drop; jump inbound; }
            }
            """;

    /**
     * The clients of an isolated container. On node-local networks, these are the stack's isolated containers here.
     *
     * @param overlayAddresses by network ID
     * @param proxyPorts the ports that the HTTPS proxy connects to
     */
    public record Peers(String stack, Map<String, List<InetAddress>> overlayAddresses, List<Integer> proxyPorts) {}

    /** @param rules the variable part of its table */
    private record Filtered(LiveSandbox live, String rules) {}

    private final NetworkStore store;

    // By container name.
    private final Map<String, Peers> wanted = new ConcurrentHashMap<>();
    private final Map<String, Filtered> filtered = new ConcurrentHashMap<>();

    SandboxIsolation(NetworkStore store) {
        this.store = store;
    }

    /** Isolates a container that has not started yet, or changes the peers of an isolated one. */
    public synchronized void isolate(String containerName, Peers peers) throws IOException {
        wanted.put(containerName, peers);
        refresh(containerName);
    }

    /** Ends a container's isolation, if it has any. */
    public void lift(String containerName) throws IOException {
        if (!wanted.containsKey(containerName) && !filtered.containsKey(containerName)) {
            return;
        }
        synchronized (this) {
            Filtered current = filtered.get(containerName);
            if (current != null) {
                run(current.live(), DELETE);
            }
            filtered.remove(containerName);
            wanted.remove(containerName);
        }
    }

    /** Fails for a container that must be isolated. */
    void checkHostNetwork(String containerName) {
        if (wanted.containsKey(containerName)) {
            throw EngineException.conflict("the task cannot use the host's network while its stack is isolated; "
                    + "wait until the stack's update has ended");
        }
    }

    /** Filters a new sandbox if it must be isolated. It has its endpoints, but no process yet. */
    void attach(LiveSandbox live) throws IOException {
        if (!wanted.containsKey(live.containerName())) {
            return;
        }
        synchronized (this) {
            Peers peers = wanted.get(live.containerName());
            if (peers != null) {
                live.update(live.sandbox().toBuilder()
                        .setIsolatedName(live.containerName())
                        .setIsolatedStack(peers.stack())
                        .build());
                restore(live);
                refreshAll();
            }
        }
    }

    /** Adopts a sandbox, and leaves its table as it is until {@link #isolate} or {@link #lift}. */
    void restore(LiveSandbox live) {
        if (!live.sandbox().getIsolatedName().isEmpty()) {
            filtered.put(live.sandbox().getIsolatedName(), new Filtered(live, "unknown"));
        }
    }

    /** Removes a sandbox from the others' peers. Must precede the release of its addresses. */
    void detach(LiveSandbox live) throws IOException {
        if (!live.sandbox().getIsolatedName().isEmpty()) {
            synchronized (this) {
                filtered.remove(live.sandbox().getIsolatedName());
                refreshAll();
            }
        }
    }

    private void refreshAll() throws IOException {
        for (String name : filtered.keySet()) {
            refresh(name);
        }
    }

    private void refresh(String containerName) throws IOException {
        Filtered current = filtered.get(containerName);
        Peers peers = wanted.get(containerName);
        if (current == null || peers == null) {
            return;
        }
        StringBuilder rules = new StringBuilder();
        for (SandboxEndpoint endpoint : current.live().endpoints()) {
            if (endpoint.getNetworkName().equals(LocalNetwork.GATEWAY_BRIDGE)
                    || store.isIngress(endpoint.getNetworkId())) {
                // HAProxy sends its maintenance page only after a refusal. After a timeout, it resets the request.
                peers.proxyPorts()
                        .forEach(port -> rules.append("iifname \"" + endpoint.getLink() + "\" tcp dport " + port
                                + " reject with tcp reset\n"));
                continue;
            }
            // With the interface, because a client of a published port may have the same address on its LAN.
            addresses(peers, endpoint.getNetworkId())
                    .collect(Collectors.groupingBy(
                            address -> address instanceof Inet6Address ? "ip6" : "ip",
                            TreeMap::new,
                            Collectors.mapping(Subnet::text, Collectors.joining(", "))))
                    .forEach((family, set) -> rules.append(
                            "iifname \"" + endpoint.getLink() + "\" " + family + " saddr { " + set + " } accept\n"));
        }
        if (!current.rules().contentEquals(rules)) {
            run(current.live(), DELETE + TABLE.replace("RULES", rules));
            filtered.put(containerName, new Filtered(current.live(), rules.toString()));
        }
    }

    private Stream<InetAddress> addresses(Peers peers, String networkId) {
        LocalNetwork network = store.byId(networkId);
        if (network == null || network.isOverlay()) {
            return peers.overlayAddresses().getOrDefault(networkId, List.of()).stream();
        }
        return filtered.values().stream()
                .map(Filtered::live)
                .filter(live -> live.sandbox().getIsolatedStack().equals(peers.stack()))
                .flatMap(live -> live.endpoints().stream())
                .filter(endpoint -> endpoint.getNetworkId().equals(networkId))
                .map(SandboxEndpoint::getSettings)
                .flatMap(settings -> Stream.of(settings.getIpAddress(), settings.getGlobalIpv6Address()))
                .filter(address -> !address.isEmpty())
                .map(Subnet::address);
    }

    private static void run(LiveSandbox live, String script) throws IOException {
        Nftables.run(live.requireNamespace(), script);
    }
}
