package io.skep.provision.inventory;

import io.skep.common.JsonView;
import io.skep.common.Subnet;
import io.skep.common.network.ProxySyntax;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlValue;
import java.util.ArrayList;
import java.util.HashMap;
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
        @Nullable Tunnel tunnel,
        @Nullable Boolean requestLog,
        @Nullable List<Device> routes) {
    static final ProxyRouting NONE = new ProxyRouting(null, null, null, null);

    private static final List<String> ROUTE_KEYS =
            List.of("url", "access", "options", "redirect", "tls", "tls-name", "login", "login-exempt");

    /** A route to a device outside the cluster. */
    public record Device(String name, String url, Map<String, String> settings) {}

    /** The tunnel port, which is closed if it is 0. */
    public record Tunnel(int port, List<String> sources, String clientAddress) {
        /** Reads a response of {@code GET /skep/proxy}. */
        public static Tunnel of(JsonView proxy) {
            JsonView tunnel = proxy.at("Tunnel");
            return new Tunnel((int) tunnel.number("Port"), tunnel.strings("Sources"), tunnel.text("ClientAddress"));
        }
    }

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

    private static Tunnel parseTunnel(YamlValue value) throws YamlException {
        if (value.toJson() instanceof Boolean open && !open) {
            return new Tunnel(0, List.of(), "");
        }
        YamlValue.Mapping tunnel = value.asMapping("tunnel");
        tunnel.allowOnly(List.of("port", "sources", "client-address"));
        return new Tunnel(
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

    private static List<Device> devices(YamlValue.Mapping routes) throws YamlException {
        Map<String, Device> devices = new TreeMap<>();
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

    private static Device device(String name, YamlValue value) throws YamlException {
        if (!(value instanceof YamlValue.Mapping route)) {
            return new Device(name, value.asText("a route's URL"), Map.of());
        }
        route.allowOnly(ROUTE_KEYS);
        Map<String, String> settings = new TreeMap<>();
        for (String key : route.members().keySet()) {
            settings.put(key, String.join(",", texts(route.require(key), key)));
        }
        String url = Objects.requireNonNullElse(settings.remove("url"), "");
        return new Device(name, url, settings);
    }

    private static List<String> texts(YamlValue value, String what) throws YamlException {
        List<String> texts = new ArrayList<>();
        for (YamlValue item : value instanceof YamlValue.Sequence list ? list.items() : List.of(value)) {
            texts.add(item.asText(what));
        }
        return texts;
    }

    public boolean isUsed() {
        return (outsidePort != null && outsidePort != 0)
                || (tunnel != null && tunnel.port() != 0)
                || (requestLog != null && requestLog)
                || (routes != null && !routes.isEmpty());
    }

    /** Returns its fields of {@code POST /skep/proxy}. */
    public Map<String, Object> request() {
        Map<String, Object> request = new HashMap<>();
        if (outsidePort != null) {
            request.put("OutsidePort", outsidePort);
        }
        if (tunnel != null) {
            request.put(
                    "Tunnel",
                    Map.of(
                            "Port",
                            tunnel.port(),
                            "Sources",
                            tunnel.sources(),
                            "ClientAddress",
                            tunnel.clientAddress()));
        }
        if (requestLog != null) {
            request.put("RequestLog", requestLog);
        }
        if (routes != null) {
            request.put(
                    "ExternalRoutes",
                    routes.stream()
                            .map(route ->
                                    Map.of("Name", route.name(), "URL", route.url(), "Settings", route.settings()))
                            .toList());
        }
        return request;
    }

    /** Describes what differs from a response of {@code GET /skep/proxy}. */
    public List<String> changes(JsonView current) {
        List<String> changes = new ArrayList<>();
        if (outsidePort != null && outsidePort != current.number("OutsidePort")) {
            changes.add(outsidePort == 0 ? "remove the outside port" : "set the outside port " + outsidePort);
        }
        if (tunnel != null && !tunnel.equals(Tunnel.of(current))) {
            changes.add(tunnel.port() == 0 ? "close the tunnel port" : "listen for a tunnel on port " + tunnel.port());
        }
        if (requestLog != null && requestLog != current.flag("RequestLog")) {
            changes.add("turn the request log " + (requestLog ? "on" : "off"));
        }
        if (routes != null) {
            Map<String, Device> stored = new TreeMap<>();
            for (JsonView route : current.list("ExternalRoutes")) {
                stored.put(
                        route.text("Name"), new Device(route.text("Name"), route.text("URL"), route.texts("Settings")));
            }
            for (Device route : routes) {
                if (!route.equals(stored.remove(route.name()))) {
                    changes.add("route " + route.name());
                }
            }
            stored.keySet().forEach(name -> changes.add("remove the route " + name));
        }
        return changes;
    }
}
