package io.skep.api.proxy;

import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.wire.ExternalRoute;
import io.skep.wire.ProxyOptions;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.ProxyTunnel;
import io.skep.wire.UpdateProxy;
import java.util.Map;

/** Maps the proxy's external routes, tunnel and outside port, and a route's options, from and to JSON. */
final class RoutingJson {
    private RoutingJson() {}

    static void read(JsonIn in, UpdateProxy.Builder change) {
        if (in.has("OutsidePort")) {
            change.setOutsidePort(in.number32("OutsidePort"));
        }
        in.ifObject(
                "Tunnel",
                tunnel -> change.setTunnel(ProxyTunnel.newBuilder()
                        .setPort(tunnel.number32("Port"))
                        .addAllSources(tunnel.texts("Sources"))
                        .setClientAddress(tunnel.text("ClientAddress"))));
        change.setReplaceRoutes(in.has("ExternalRoutes"));
        in.objects("ExternalRoutes").forEach(route -> change.addPutRoutes(route(route)));
    }

    static ExternalRoute route(JsonIn in) {
        return ExternalRoute.newBuilder()
                .setName(in.text("Name"))
                .setUrl(in.text("URL"))
                .putAllSettings(in.map("Settings"))
                .build();
    }

    static void write(JsonOut out, ProxySettings settings) {
        out.number("OutsidePort", settings.getOutsidePort());
        out.object("Tunnel", tunnel -> {
            tunnel.numberOrOmit("Port", settings.getTunnel().getPort());
            tunnel.textsOrOmit("Sources", settings.getTunnel().getSourcesList());
            tunnel.textOrOmit("ClientAddress", settings.getTunnel().getClientAddress());
        });
        out.array("ExternalRoutes", settings.getExternalRoutesList(), (item, route) -> {
            item.text("Name", route.getName());
            item.text("URL", route.getUrl());
            item.map("Settings", route.getSettingsMap());
        });
    }

    static void write(JsonOut out, ProxyRoute route) {
        ProxyOptions options = route.getOptions();
        out.text("Target", route.getUrl());
        out.text("Redirect", options.getRedirect());
        out.texts(
                "Options",
                Map.of(
                                "sticky",
                                options.getSticky(),
                                "strip-path",
                                options.getStripPath(),
                                "hsts",
                                options.getHsts(),
                                "http",
                                options.getHttp(),
                                "login",
                                options.hasLogin(),
                                "tls",
                                options.hasTls())
                        .entrySet()
                        .stream()
                        .filter(Map.Entry::getValue)
                        .map(Map.Entry::getKey)
                        .sorted()
                        .toList());
    }
}
