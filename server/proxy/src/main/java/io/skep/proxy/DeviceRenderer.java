package io.skep.proxy;

import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Renders the maps of {@code device.cfg}, which adapts a device's {@code Host} and redirects.
 *
 * <ul>
 *   <li>{@code devices.map}: a route's key to the origin of its {@code host-header}, or to {@code -}
 *   <li>{@code device-origins.map}: {@code ORIGIN|KEY} to {@code own}; for a device on plain HTTP, also
 *       {@code https://HOST|KEY} to {@code https-address} or {@code https-name}
 *   <li>{@code device-events.map}: the set of {@code EVENT:KEY}, which HAProxy fills and {@link DeviceCheck} empties
 * </ul>
 */
final class DeviceRenderer {
    static final String RULES = HaproxyDraft.resource("device.cfg");
    static final String EVENTS = "device-events.map";

    private DeviceRenderer() {}

    static void addTo(HaproxyDraft draft, ProxyConfig config) {
        Map<String, String> devices = new HashMap<>();
        Map<String, String> origins = new HashMap<>();
        for (ProxyRoute route : config.getRoutesList()) {
            DeviceUrl url = DeviceUrl.of(route);
            if (url != null) {
                String key = RouteMap.key(route);
                String header = route.getOptions().getHostHeader();
                devices.put(key, header.isEmpty() ? "-" : url.scheme() + "://" + header);
                origins(route, url).forEach((origin, kind) -> origins.put(origin + "|" + key, kind));
            }
        }
        draft.map("device-origins.map", origins);
        draft.map("devices.map", devices);
        draft.file(EVENTS, "");
    }

    private static Map<String, String> origins(ProxyRoute route, DeviceUrl url) {
        String address = route.getAddresses(0);
        String header = route.getOptions().getHostHeader();
        Map<String, String> origins = new HashMap<>();
        for (String host : List.of(
                url.host(),
                address.contains(":") ? "[" + address + "]" : address,
                header.replaceFirst(":[0-9]+$", ""),
                route.getOptions().getTls().getName(),
                route.getHost())) {
            if (!host.isEmpty()) {
                url.withHost(host).origins().forEach(origin -> origins.put(origin, "own"));
                if (!route.getOptions().hasTls()) {
                    origins.put("https://" + host, host.equals(route.getHost()) ? "https-name" : "https-address");
                }
            }
        }
        if (!header.isEmpty()) {
            origins.put(url.scheme() + "://" + header, "own");
        }
        // These lead to the proxy already, and may include a stripped prefix.
        Stream.of("https://", "http://", "//").forEach(start -> origins.remove(start + route.getHost(), "own"));
        return origins;
    }
}
