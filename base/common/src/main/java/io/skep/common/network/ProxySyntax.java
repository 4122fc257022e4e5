package io.skep.common.network;

import java.util.Locale;
import java.util.regex.Pattern;

/** The names and paths that the HTTPS proxy accepts. None contains a character that HAProxy's files interpret. */
public final class ProxySyntax {
    public static final String HOST_EXPECTED =
            "expected a DNS name such as photos.example.org, with ASCII letters, digits, hyphens and at least one dot";

    private static final int LENGTH_MAX = 253;
    private static final String LABEL = "[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?";

    /** The last label starts with a letter, which rules out IP addresses. */
    private static final Pattern DOMAIN = Pattern.compile("(" + LABEL + "\\.)*(?=[a-zA-Z])" + LABEL);

    private static final Pattern PATH = Pattern.compile("(/(?!\\.\\.?(/|$))[a-zA-Z0-9._~-]+)*");

    private static final Pattern REDIRECT =
            Pattern.compile("(https?://[a-zA-Z0-9.-]+(:[0-9]{1,5})?(?=/|$)|(?=/(?!/)))[a-zA-Z0-9._~/%?&=#+:@!,-]*");

    private static final Pattern PROBE_PATH = Pattern.compile("/[a-zA-Z0-9._~/%?&=+:@-]*");
    private static final Pattern HEADER = Pattern.compile("[a-zA-Z][a-zA-Z0-9-]{0,63}");

    /** In place of a header's name: a tunnel sends the client's address with the PROXY protocol. */
    public static final String PROXY_PROTOCOL = "proxy-protocol";

    private ProxySyntax() {}

    /** Returns whether a name is a host, or a wildcard over one. Clients accept no certificate for {@code *.home}. */
    public static boolean isHostPattern(String name) {
        return isHost(isWildcard(name) ? name.substring(2) : name);
    }

    public static boolean isWildcard(String name) {
        return name.startsWith("*.");
    }

    /** Returns whether a request can match both names. */
    public static boolean overlap(String one, String other) {
        return (isWildcard(one) || isWildcard(other))
                ? one.substring(one.indexOf('.') + 1).equals(other.substring(other.indexOf('.') + 1))
                : one.equals(other);
    }

    /** Returns whether a text is an HTTP URL or an absolute path. */
    public static boolean isRedirect(String target) {
        return target.length() <= LENGTH_MAX && REDIRECT.matcher(target).matches();
    }

    /** Returns the stored form of an external route's {@code HOST} or {@code HOST/PATH}. */
    public static String routeName(String name) {
        String host = name.split("/", 2)[0];
        return host.toLowerCase(Locale.ROOT) + name.substring(host.length()).replaceFirst("/$", "");
    }

    /** Writes a single address as a subnet. */
    public static String withPrefixLength(String source) {
        return source.contains("/") ? source : source + (source.contains(":") ? "/128" : "/32");
    }

    /** Returns whether a text is a name or an address in lower case, with an optional port. */
    public static boolean isAuthority(String text) {
        return text.length() <= LENGTH_MAX && text.matches("([a-z0-9][a-z0-9._-]*|\\[[0-9a-f:.]+])(:[0-9]{1,5})?");
    }

    /** Returns whether a text is an absolute path, with an optional query. A route's path may get a final slash. */
    public static boolean isProbePath(String path) {
        return path.length() <= LENGTH_MAX + 1 && PROBE_PATH.matcher(path).matches();
    }

    public static boolean isHeader(String name) {
        return HEADER.matcher(name).matches();
    }

    public static boolean isDomain(String name) {
        return name.length() <= LENGTH_MAX && DOMAIN.matcher(name).matches();
    }

    public static boolean isHost(String name) {
        return name.contains(".") && isDomain(name);
    }

    /** Returns whether a path is empty, or consists of plain segments without a final slash. */
    public static boolean isPath(String path) {
        return path.length() <= LENGTH_MAX && PATH.matcher(path).matches();
    }

    /** Returns whether a name is a domain, or lies under it. No name is under the empty domain. */
    public static boolean isUnder(String host, String domain) {
        return !domain.isEmpty() && (host.equals(domain) || host.endsWith("." + domain));
    }
}
