package io.skep.network;

import io.skep.common.network.Subnet;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.Nftables;
import java.io.IOException;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides what a container gets from the ingress network and the gateway bridge, through which the routing mesh reaches
 * it: the route for its replies to the HTTPS proxy, and whether it may open connections there.
 *
 * <p>A task whose own networks are all internal is confined by an nftables table in its namespace, which outlives the
 * daemon. It keeps a default route only if it publishes ports, whose clients have their own addresses.
 *
 * <p>Thread-safe, if the calls for one container are serialized.
 */
final class IngressAccess {
    private static final String DELETE = Nftables.deletion("inet skep_internal");
    private static final String TABLE = """
            table inet skep_internal {
              chain outbound {
                ct direction reply accept
                ct state new reject with icmpx type no-route
                drop
              }
              chain output { type filter hook output priority filter; oifname { LINKS } jump outbound; }
              chain forward { type filter hook forward priority filter; oifname { LINKS } jump outbound; }
            }
            """;

    private final NetworkStore store;

    IngressAccess(NetworkStore store) {
        this.store = store;
    }

    /** Follows a change of the container's endpoints. The caller then sets its routes. */
    void sync(LiveSandbox live) throws IOException {
        boolean confined = ingress(live)
                        .filter(endpoint -> endpoint.getSettings().getInboundOnly())
                        .isPresent()
                && live.userEndpoints().stream()
                        .map(endpoint -> store.require(endpoint.getNetworkId()).record())
                        .allMatch(network -> network.getIngress() || network.getInternal());
        if (confined != live.sandbox().getConfined()) {
            Nftables.run(live.requireNamespace(), confined ? DELETE + TABLE.replace("LINKS", links(live)) : DELETE);
        }
        live.update(live.sandbox().toBuilder()
                .setConfined(confined)
                .setProxyAddress(proxyAddress(live))
                .build());
    }

    /** Gives a container that an earlier release has started its route to the proxy. */
    void restore(LiveSandbox live) throws IOException {
        if (live.sandbox().getProxyAddress().isEmpty()) {
            live.update(live.sandbox().toBuilder()
                    .setProxyAddress(proxyAddress(live))
                    .build());
            live.setProxyRoute();
        }
    }

    private Optional<SandboxEndpoint> ingress(LiveSandbox live) {
        return live.endpoints().stream()
                .filter(endpoint -> store.isIngress(endpoint.getNetworkId()))
                .findFirst();
    }

    private String proxyAddress(LiveSandbox live) {
        return ingress(live)
                .map(endpoint -> Subnet.text(
                        store.require(endpoint.getNetworkId()).overlay().gateway()))
                .orElse("");
    }

    private String links(LiveSandbox live) {
        return Stream.of(ingress(live), live.gatewayBridgeEndpoint())
                .flatMap(Optional::stream)
                .map(endpoint -> "\"" + endpoint.getLink() + "\"")
                .collect(Collectors.joining(", "));
    }
}
