package io.skep.control.access;

import io.skep.wire.Registry;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.Locale;
import java.util.function.Function;
import java.util.regex.Pattern;

/**
 * Recognises the cluster registry in the {@code HOST[:PORT]} of an image name, without DNS.
 *
 * <p>Any DNS name can resolve to the loopback address. So while access control is enabled, the registry's port serves
 * only requests whose {@code Host} header is recognised here.
 */
public final class RegistryAddresses {
    private static final Pattern LOCALHOST =
            Pattern.compile("(.*\\.)?localhost[46]?(\\.localdomain[46]?)?|ip6-(localhost|loopback)");
    private static final String DEFAULT_PORT = "5000";

    /** Managers serve the registry on the API's port too. */
    private static final String API_PORT = "2376";

    private RegistryAddresses() {}

    /** Returns whether an image with this address may come from the cluster registry. */
    static boolean isClusterRegistry(Registry registry, String address) {
        String port = port(address);
        // Nodes relay the registry's blobs to each other for a loopback name with any port.
        return port.equals(API_PORT) || (isLoopback(address) && (registry.getPort() != 0 || port.equals(DEFAULT_PORT)));
    }

    /** Returns whether {@code HOST[:PORT]} is a literal or a well-known name of this machine. */
    public static boolean isLoopback(String address) {
        String host = address.substring(0, endOfHost(address)).toLowerCase(Locale.ROOT);
        // Java reads 0177 as a decimal number, the C library as an octal one.
        return LOCALHOST.matcher(host).matches()
                || isLoopback(host, InetAddress::ofLiteral)
                || isLoopback(host, Inet4Address::ofPosixLiteral);
    }

    private static boolean isLoopback(String host, Function<String, InetAddress> parser) {
        try {
            InetAddress parsed = parser.apply(host);
            return parsed.isLoopbackAddress() || parsed.isAnyLocalAddress();
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    /** Returns {@code blog/app} for {@code localhost:5000/blog/app}, and any other name as it is. */
    static String withoutLoopback(String name) {
        int slash = name.indexOf('/');
        return slash > 0 && !port(name.substring(0, slash)).isEmpty() && isLoopback(name.substring(0, slash))
                ? name.substring(slash + 1)
                : name;
    }

    private static int endOfHost(String address) {
        int colon = address.lastIndexOf(':');
        return colon > address.lastIndexOf(']') ? colon : address.length();
    }

    private static String port(String address) {
        return address.substring(endOfHost(address)).replaceFirst("^:0*", "");
    }
}
