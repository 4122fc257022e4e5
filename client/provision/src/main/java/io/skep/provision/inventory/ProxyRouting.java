package io.skep.provision.inventory;

import io.skep.apitypes.proxy.DeviceRoute;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.apitypes.proxy.TunnelSettings;
import io.skep.common.network.ProxySyntax;
import io.skep.common.network.Subnet;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The keys {@code outside-port}, {@code tunnel}, {@code request-log} and {@code routes} under {@code proxy}, in the
 * form that the cluster stores, so that the two can be compared. Null leaves the cluster's setting as it is.
 *
 * @param routes sorted by name
 */
public record ProxyRouting(
        @Nullable Integer outsidePort,
        @Nullable TunnelSettings tunnel,
        @Nullable Boolean requestLog,
        @Nullable List<DeviceRoute> routes) {
    static final ProxyRouting NONE = new ProxyRouting(null, null, null, null);

    private static final List<String> ROUTE_KEYS = List.of(
            "url",
            "access",
            "options",
            "redirect",
            "tls",
            "tls-name",
            "tls-legacy",
            "host-header",
            "login",
            "login-exempt",
            "probe");

    static ProxyRouting parse(YamlValue.Mapping proxy) throws YamlException {
        YamlValue outside = proxy.get("outside-port");
        YamlValue tunnel = proxy.get("tunnel");
        YamlValue log = proxy.get("request-log");
        YamlValue routes = proxy.get("routes");
        if (log != null && !(log.toJson() instanceof Boolean)) {
            throw log.position().error("invalid request-log: expected true or false");
        }
        return new ProxyRouting(
                outside == null ? null : outside.asInteger("outside-port", 0, ProxySection.PORT_MAX),
                tunnel == null ? null : parseTunnel(tunnel),
                log == null ? null : (Boolean) log.toJson(),
                routes == null ? null : devices(routes.asMapping("routes")));
    }

    private static TunnelSettings parseTunnel(YamlValue value) throws YamlException {
        if (value.toJson() instanceof Boolean open && !open) {
            return TunnelSettings.CLOSED;
        }
        YamlValue.Mapping tunnel = value.asMapping("tunnel");
        tunnel.allowOnly(List.of("port", "sources", "client-address"));
        return new TunnelSettings(
                tunnel.require("port").asInteger("port", 1, ProxySection.PORT_MAX),
                sources(tunnel.require("sources")),
                tunnel.require("client-address").asText("client-address").toLowerCase(Locale.ROOT));
    }

    private static List<String> sources(YamlValue value) throws YamlException {
        List<String> sources = new ArrayList<>();
        for (String text : texts(value, "sources")) {
            try {
                sources.add(
                        Subnet.parseNetwork(ProxySyntax.withPrefixLength(text)).toString());
            } catch (IllegalArgumentException e) {
                throw value.position().error("invalid tunnel source \"" + text + "\": expected an address or a subnet");
            }
        }
        if (sources.isEmpty()) {
            throw value.position().error("invalid sources: expected at least one address or subnet");
        }
        return sources;
    }

    private static List<DeviceRoute> devices(YamlValue.Mapping routes) throws YamlException {
        Map<String, DeviceRoute> devices = new TreeMap<>();
        for (String key : routes.members().keySet()) {
            YamlValue value = routes.require(key);
            String name = ProxySyntax.routeName(key);
            if (!ProxySyntax.isHostPattern(name.split("/", 2)[0])) {
                throw value.position().error("invalid route \"" + key + "\": " + ProxySyntax.HOST_EXPECTED);
            } else if (devices.put(name, device(name, value)) != null) {
                throw value.position().error("route " + name + " is listed twice");
            }
        }
        return List.copyOf(devices.values());
    }

    private static DeviceRoute device(String name, YamlValue value) throws YamlException {
        if (!(value instanceof YamlValue.Mapping route)) {
            return new DeviceRoute(name, value.asText("a route's URL"), Map.of());
        }
        route.allowOnly(ROUTE_KEYS);
        Map<String, String> settings = new TreeMap<>();
        for (String key : route.members().keySet()) {
            settings.put(key, String.join(",", texts(route.require(key), key)));
        }
        String url = Objects.requireNonNullElse(settings.remove("url"), "");
        return new DeviceRoute(name, url, settings);
    }

    private static List<String> texts(YamlValue value, String what) throws YamlException {
        List<String> texts = new ArrayList<>();
        for (YamlValue item : value instanceof YamlValue.Sequence list ? list.items() : List.of(value)) {
            texts.add(item.asText(what));
        }
        return texts;
    }

    /** Describes what differs from the cluster's settings. */
    public List<String> changes(ProxyDetails current) {
        List<String> changes = new ArrayList<>();
        if (outsidePort != null && outsidePort != current.outsidePort()) {
            changes.add(outsidePort == 0 ? "remove the outside port" : "set the outside port " + outsidePort);
        }
        if (tunnel != null && !tunnel.equals(current.tunnel())) {
            changes.add(tunnel.port() == 0 ? "close the tunnel port" : "listen for a tunnel on port " + tunnel.port());
        }
        if (requestLog != null && requestLog != current.requestLog()) {
            changes.add("turn the request log " + (requestLog ? "on" : "off"));
        }
        if (routes != null) {
            Map<String, DeviceRoute> stored = new TreeMap<>();
            current.externalRoutes().forEach(route -> stored.put(route.name(), route));
            for (DeviceRoute route : routes) {
                if (!route.equals(stored.remove(route.name()))) {
                    changes.add("route " + route.name());
                }
            }
            stored.keySet().forEach(name -> changes.add("remove the route " + name));
        }
        return changes;
    }
}
