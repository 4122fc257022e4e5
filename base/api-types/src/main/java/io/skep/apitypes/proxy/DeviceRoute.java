package io.skep.apitypes.proxy;

import java.util.Map;

/**
 * An external route, to a device outside the cluster.
 *
 * @param name a DNS name, with an optional path
 * @param url the device's URL; optional if the route redirects to a URL
 * @param settings by the keys of the proxy's labels, such as {@code tls}
 */
public record DeviceRoute(String name, String url, Map<String, String> settings) {
    /**
     * The route to remove.
     *
     * @param name its name
     */
    public record Query(String name) {}
}
