package io.skep.proxy;

import io.skep.wire.ProxyRoute;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The URL of an external route, in lower case.
 *
 * @param host a name or an address; an IPv6 address is in brackets
 */
record DeviceUrl(String scheme, String host, int port) {
    private static final Pattern START = Pattern.compile("(https?)://([a-z0-9.-]+|\\[[0-9a-f:.]+])");

    /** Returns null unless a route leads to a device whose address is known. */
    static @Nullable DeviceUrl of(ProxyRoute route) {
        Matcher parts = START.matcher(route.getUrl().toLowerCase(Locale.ROOT));
        return parts.lookingAt() && route.getAddressesCount() > 0 && RouteMap.isValid(route)
                ? new DeviceUrl(parts.group(1), parts.group(2), route.getPort())
                : null;
    }

    DeviceUrl withHost(String other) {
        return new DeviceUrl(scheme, other, port);
    }

    /** Returns the {@code Host} that a browser sends for this URL. */
    String authority() {
        return port == (scheme.equals("https") ? 443 : 80) ? host : host + ":" + port;
    }

    /** Returns the spellings of the origin in a redirect. */
    List<String> origins() {
        return List.of(scheme + "://" + authority(), scheme + "://" + host + ":" + port, "//" + authority());
    }
}
