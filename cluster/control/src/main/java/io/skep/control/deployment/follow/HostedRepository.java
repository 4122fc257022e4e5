package io.skep.control.deployment.follow;

import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.CertificateSource;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How the leader reaches a git server whose name the cluster's own proxy serves. The leader's host need not use the LAN
 * DNS, nor trust the private CA.
 *
 * @param addresses of the nodes to try, in order
 * @param rootCertificate of the private CA in PEM; empty for a name outside the LAN domain
 */
public record HostedRepository(List<String> addresses, String rootCertificate) {
    private static final int ADDRESSES_MAX = 3;

    /** Returns null if the host's resolver decides where the URL leads. */
    public static @Nullable HostedRepository find(ClusterState state, GitUrl url, String leaderId) {
        RouteTable routes = RouteTable.of(state);
        String host = url.host();
        if (routes.routesOf(host).isEmpty()) {
            return null;
        }
        ProxySettings proxy = RouteTable.settings(state);
        boolean lanName = routes.isLanName(host);
        boolean proxied = url.transport() == GitUrl.Transport.HTTPS
                ? url.port() == proxy.getHttpsPort() && (lanName || isReachedDirectly(state, routes, host))
                : url.transport() == GitUrl.Transport.HTTP && url.port() == proxy.getHttpPort() && lanName;
        if (!proxied && !(lanName && isInRoutingMesh(state, url.port()))) {
            return null;
        }
        List<String> addresses = state.nodes().values().stream()
                .filter(node -> NodeCapabilities.runsProxy(node) && Nodes.isReady(node))
                .sorted(Comparator.comparing((Node node) -> !node.getId().equals(leaderId))
                        .thenComparing(Node::getId))
                // A loopback client is on the LAN, even if the node's address is public.
                .map(node -> proxied && node.getId().equals(leaderId)
                        ? "127.0.0.1"
                        : node.getStatus().getAddr())
                .filter(address -> !address.isEmpty())
                .limit(ADDRESSES_MAX)
                .toList();
        String root = CertificateSources.privateCa(state)
                .filter(_ -> lanName)
                .map(authority -> authority.getCertificate().toStringUtf8())
                .orElse("");
        return addresses.isEmpty() ? null : new HostedRepository(addresses, root);
    }

    /** Any other public name may lead to a CDN, which alone trusts the proxy's certificate. */
    private static boolean isReachedDirectly(ClusterState state, RouteTable routes, String host) {
        return routes.routesOf(host).stream().allMatch(ProxyRoute::getLanOnly)
                || new CertificateSources(state, routes).need(host).source().getType() == CertificateSource.Type.ACME;
    }

    private static boolean isInRoutingMesh(ClusterState state, int port) {
        return state.services().values().stream()
                .flatMap(service -> service.getEndpoint().getPortsList().stream())
                .anyMatch(published -> published.getPublishedPort() == port
                        && published.getProtocol() == PortConfig.Protocol.TCP
                        && published.getPublishMode() == PortConfig.PublishMode.INGRESS);
    }
}
