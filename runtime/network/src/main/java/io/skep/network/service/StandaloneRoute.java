package io.skep.network.service;

import io.skep.common.network.Subnet;
import java.net.InetAddress;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The way from a proxy to a standalone container. Such a container has no address on the ingress network, so other
 * nodes send to a port of its host's address in the tunnel.
 *
 * @param container its bridge address, if it runs on this node
 */
record StandaloneRoute(
        ProxyBackend backend,
        ProxyBackend.Standalone place,
        @Nullable InetAddress container) {
    /**
     * Admits other nodes' proxies to a local container, and returns this node's DNAT target, if it has one.
     *
     * @param peers the advertised addresses of the other nodes, by data path address
     */
    Map<InetAddress, String> open(
            InetAddress ownEnd, Map<InetAddress, InetAddress> peers, NftablesTable.Content rules) {
        if (container == null) {
            return peers.entrySet().stream()
                    .filter(peer -> peer.getValue().equals(place.node())
                            || peer.getKey().equals(place.node()))
                    .findFirst()
                    .map(peer -> RoutingMesh.hostAddress(peer.getKey()))
                    .map(host -> Map.of(host, Subnet.text(host) + " . " + place.tunnelPort()))
                    .orElse(Map.of());
        }
        String host = Subnet.text(RoutingMesh.hostAddress(ownEnd));
        String target = Subnet.text(container) + " . " + backend.targetPort();
        rules.element("here", host + " . tcp . " + place.tunnelPort(), target);
        rules.element("from-proxy", host + " . " + place.tunnelPort(), "");
        return Map.of(container, target);
    }
}
