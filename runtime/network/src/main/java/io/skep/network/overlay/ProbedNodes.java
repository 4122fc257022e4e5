package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.overlay.JoinedNetwork.RemoteEntry;
import io.skep.network.probe.ProbeTargets;
import io.skep.network.service.KernelServiceNetwork;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Derives the targets of data path probes from gossip state. */
final class ProbedNodes {
    /**
     * The most ingress addresses to ping per node. Its load balancer cannot be distinguished from a task that is not
     * healthy yet, but both reply to ICMP echo.
     */
    private static final int ADDRESSES_MAX = 3;

    private ProbedNodes() {}

    /**
     * Returns nothing until the managers have sent the gossip keys.
     *
     * @param balancer file of this node's namespace in the ingress network
     */
    static Optional<ProbeTargets> of(
            NodeNetworkConfig config,
            int dataPort,
            ServiceBindings bindings,
            @Nullable JoinedNetwork ingress,
            Path balancer) {
        if (config.keys().isEmpty()) {
            return Optional.empty();
        }
        Map<String, List<InetAddress>> addresses = new HashMap<>();
        Map<String, InetAddress> vteps = new HashMap<>();
        if (ingress != null) {
            ingress.peers.forEach((endpoint, peer) -> {
                RemoteEntry<EndpointRecord> record = ingress.records.get(endpoint);
                List<InetAddress> some = addresses.computeIfAbsent(peer.owner(), _ -> new ArrayList<>());
                if (some.size() < ADDRESSES_MAX
                        && (record == null || record.value().getServiceId().isEmpty())) {
                    some.add(Subnet.parse(peer.value().getEndpointIp()).address());
                }
                ingress.host(endpoint).ifPresent(vtep -> vteps.put(peer.owner(), vtep));
            });
        }
        List<ProbeTargets.Member> members = new ArrayList<>();
        for (Gossip.Member member : bindings.members().values()) {
            InetAddress vtep = vteps.get(member.name());
            var windows = bindings.windowsBalancer(member.name());
            if (!member.address().equals(config.advertised())) {
                members.add(new ProbeTargets.Member(
                        member.address(),
                        windows == null
                                ? addresses.getOrDefault(member.name(), List.of())
                                : RemoteEndpoints.addresses(windows),
                        vtep != null && member.isSkep() ? KernelServiceNetwork.probeAddress(vtep) : null,
                        windows == null ? null : Subnet.address(windows.getTunnelEndpointIp())));
            }
        }
        return Optional.of(new ProbeTargets(
                config.keys(), dataPort, ingress == null ? null : NetworkNamespace.at(balancer), members));
    }
}
