package io.skep.api.proxy;

import io.skep.apitypes.proxy.DeviceRoute;
import io.skep.apitypes.proxy.ProxyChange;
import io.skep.apitypes.proxy.TunnelSettings;
import io.skep.control.network.proxy.PassedIdentity;
import io.skep.wire.ExternalRoute;
import io.skep.wire.ProxyOptions;
import io.skep.wire.ProxyTunnel;
import io.skep.wire.UpdateProxy;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Maps the proxy's external routes, tunnel and outside port, and a route's options, from and to JSON. */
final class RoutingJson {
    private RoutingJson() {}

    static void read(ProxyChange in, UpdateProxy.Builder change) {
        if (in.outsidePort() != null) {
            change.setOutsidePort(in.outsidePort());
        }
        TunnelSettings tunnel = in.tunnel();
        if (tunnel != null) {
            change.setTunnel(ProxyTunnel.newBuilder()
                    .setPort(tunnel.port())
                    .addAllSources(tunnel.sources())
                    .setClientAddress(tunnel.clientAddress()));
        }
        if (in.externalRoutes() != null) {
            change.setReplaceRoutes(true);
            in.externalRoutes().forEach(route -> change.addPutRoutes(route(route)));
        }
    }

    static ExternalRoute route(DeviceRoute in) {
        return ExternalRoute.newBuilder()
                .setName(in.name())
                .setUrl(in.url())
                .putAllSettings(in.settings())
                .build();
    }

    static TunnelSettings describe(ProxyTunnel tunnel) {
        return new TunnelSettings(tunnel.getPort(), tunnel.getSourcesList(), tunnel.getClientAddress());
    }

    static DeviceRoute describe(ExternalRoute route) {
        return new DeviceRoute(route.getName(), route.getUrl(), new TreeMap<>(route.getSettingsMap()));
    }

    static List<String> options(ProxyOptions options) {
        return Map.of(
                        "sticky",
                        options.getSticky(),
                        "strip-path",
                        options.getStripPath(),
                        "hsts",
                        options.getHsts(),
                        "http",
                        options.getHttp(),
                        PassedIdentity.OPTION,
                        options.getPassIdentity(),
                        "login",
                        options.hasLogin(),
                        "tls",
                        options.hasTls())
                .entrySet()
                .stream()
                .filter(Map.Entry::getValue)
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }
}
