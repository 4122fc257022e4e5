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
 * The keys {@code outside-port}, {@code tunnel} and {@code routes} under {@code proxy}, in the form that the cluster
 * stores, so that the two can be compared.
 *
 * @param tunnelPort 0 for no tunnel
 * @param routes sorted by name; null to leave the cluster's as they are
 */
public record ProxyRouting(
        int outsidePort,
        int tunnelPort,
        List<String> tunnelSources,
        String clientAddress,
        @Nullable List<Device> routes) {
    static final ProxyRouting NONE = new ProxyRouting(0, 0, List.of(), "", null);

    private static final List<String> ROUTE_KEYS =
            List.of("url", "access", "options", "redirect", "tls", "tls-name", "login", "login-exempt");

    /** A route to a device outside the cluster. */
    public record Device(String name, String url, Map<String, String> settings) {}

    static ProxyRouting parse(YamlValue.Mapping proxy) throws YamlException {
        int outside = ProxySection.port(proxy, "outside-port", 0);
        List<Device> routes = proxy.get("routes") == null
                ? null
                : devices(proxy.require("routes").asMapping("routes"));
        if (proxy.get("tunnel") == null) {
            return new ProxyRouting(outside, 0, List.of(), "", routes);
        }
        YamlValue.Mapping tunnel = proxy.require("tunnel").asMapping("tunnel");
        tunnel.allowOnly(List.of("port", "sources", "client-address"));
        return new ProxyRouting(
                outside,
                tunnel.require("port").asInteger("port", 1, ProxySection.PORT_MAX),
                sources(tunnel.require("sources")),
                tunnel.require("client-address").asText("client-address").toLowerCase(Locale.ROOT),
                routes);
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
        return outsidePort != 0 || tunnelPort != 0 || (routes != null && !routes.isEmpty());
    }

    /** Returns its fields of {@code POST /skep/proxy}. */
    public Map<String, Object> request() {
        Map<String, Object> request = new HashMap<>();
        request.put("OutsidePort", outsidePort);
        request.put("Tunnel", Map.of("Port", tunnelPort, "Sources", tunnelSources, "ClientAddress", clientAddress));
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
        if (outsidePort != current.number("OutsidePort")) {
            changes.add(outsidePort == 0 ? "remove the outside port" : "set the outside port " + outsidePort);
        }
        JsonView tunnel = current.at("Tunnel");
        if (tunnelPort != tunnel.number("Port")
                || !tunnelSources.equals(tunnel.strings("Sources"))
                || !clientAddress.equals(tunnel.text("ClientAddress"))) {
            changes.add(tunnelPort == 0 ? "close the tunnel port" : "listen for a tunnel on port " + tunnelPort);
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
