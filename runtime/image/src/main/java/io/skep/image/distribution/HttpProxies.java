package io.skep.image.distribution;

import io.skep.linux.ReachableAddresses;
import java.io.IOException;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URI;
import java.net.URLDecoder;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Selects the HTTP proxy for registry connections from {@code HTTP_PROXY}, {@code HTTPS_PROXY} and {@code NO_PROXY}.
 * Proxy credentials are given as {@code user:password@} in the URL.
 */
final class HttpProxies {
    static {
        // By default the JDK disables Basic proxy authentication for HTTPS tunnels. It reads this property on the first
        // connection.
        String disabled = "jdk.http.auth.tunneling.disabledSchemes";
        if (System.getProperty(disabled) == null) {
            System.setProperty(disabled, "");
        }
    }

    private final Map<String, String> variables;
    private final ReachableAddresses addresses;
    private final Map<String, ProxyAuthenticator> authenticators = new HashMap<>();

    HttpProxies(Map<String, String> variables, ReachableAddresses addresses) {
        this.addresses = addresses;
        this.variables = Map.copyOf(variables);
    }

    /** Authenticates to one proxy, once per connection, and never to an origin server. */
    private static final class ProxyAuthenticator extends Authenticator {
        private final String user;
        private final String password;

        /** Whether this thread's connection has sent its credentials. The JDK would keep retrying a wrong password. */
        private final ThreadLocal<Boolean> shown = new ThreadLocal<>();

        ProxyAuthenticator(String userInfo) {
            int colon = userInfo.indexOf(':');
            user = decoded(colon < 0 ? userInfo : userInfo.substring(0, colon));
            password = colon < 0 ? "" : decoded(userInfo.substring(colon + 1));
        }

        private static String decoded(String text) {
            // A plus sign is literal in a URL's user info.
            return URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
        }

        @Override
        protected @Nullable PasswordAuthentication getPasswordAuthentication() {
            if (getRequestorType() != RequestorType.PROXY || shown.get() != null) {
                return null;
            }
            shown.set(true);
            return new PasswordAuthentication(user, password.toCharArray());
        }

        String basic() {
            return "Basic "
                    + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Creates an unconnected HTTP connection, through a proxy if one applies. */
    HttpURLConnection open(URI uri) throws IOException {
        boolean secure = "https".equals(uri.getScheme());
        String name = secure ? "HTTPS_PROXY" : "HTTP_PROXY";
        String text = variable(name);
        String host = host(String.valueOf(uri.getAuthority())).toLowerCase(Locale.ROOT);
        int serverPort = uri.getPort() < 0 ? secure ? 443 : 80 : uri.getPort();
        if (text.isEmpty() || isExempt(host, serverPort)) {
            return (HttpURLConnection) uri.toURL().openConnection(secure ? Proxy.NO_PROXY : direct(uri, serverPort));
        }
        URI address = address(name, text);
        int port = address.getPort() < 0 ? 80 : address.getPort();
        InetAddress reachable = addresses.choose(address.getHost(), port, DistributionClient.CONNECT_TIMEOUT);
        HttpURLConnection connection = (HttpURLConnection)
                uri.toURL().openConnection(new Proxy(Proxy.Type.HTTP, new InetSocketAddress(reachable, port)));
        String userInfo = address.getRawUserInfo();
        if (userInfo != null) {
            ProxyAuthenticator authenticator;
            synchronized (authenticators) {
                authenticator = authenticators.computeIfAbsent(userInfo, ProxyAuthenticator::new);
            }
            authenticator.shown.remove();
            connection.setAuthenticator(authenticator);
            if (!secure) {
                // Authenticate preemptively: a request with a body cannot be replayed after a proxy challenge.
                connection.setRequestProperty("Proxy-Authorization", authenticator.basic());
            }
        }
        return connection;
    }

    /**
     * Returns the route to a server without TLS. The JDK connects to the first address of a name, and has no socket
     * factory for plain HTTP; any other address is therefore given to it as a proxy. The request then has an absolute
     * URI, which every HTTP/1.1 server must accept (RFC 9112, 3.2.2).
     */
    private Proxy direct(URI uri, int port) throws IOException {
        String host = uri.toURL().getHost();
        try {
            InetAddress reachable = addresses.choose(host, port, DistributionClient.CONNECT_TIMEOUT);
            return reachable.equals(InetAddress.getAllByName(host)[0])
                    ? Proxy.NO_PROXY
                    : new Proxy(Proxy.Type.HTTP, new InetSocketAddress(reachable, port));
        } catch (UnknownHostException _) {
            // Connecting reports it.
            return Proxy.NO_PROXY;
        }
    }

    /** Parses a proxy URL. Errors omit it, because it may contain a password. */
    private static URI address(String name, String text) throws IOException {
        URI address;
        try {
            address = URI.create(text.contains("://") ? text : "http://" + text);
        } catch (IllegalArgumentException e) {
            throw new IOException(
                    "invalid proxy URL in " + name + ": expected http://USER:PASSWORD@HOST:PORT; percent-encode"
                            + " characters such as @, / and # in the password (%40, %2F, %23)");
        }
        if (!"http".equalsIgnoreCase(address.getScheme()) || address.getHost() == null) {
            throw new IOException("invalid proxy URL in " + name + ": only http://HOST:PORT is supported");
        }
        return address;
    }

    private boolean isExempt(String host, int port) {
        InetAddress address = literal(host);
        if (host.equals("localhost") || (address != null && address.isLoopbackAddress())) {
            return true;
        }
        for (String each : variable("NO_PROXY").split("[,\\s]+", -1)) {
            String rule = each.toLowerCase(Locale.ROOT);
            if (rule.equals("*")) {
                return true;
            }
            if (rule.endsWith(":" + port) && rule.indexOf(':') == rule.lastIndexOf(':')) {
                rule = rule.substring(0, rule.lastIndexOf(':'));
            }
            String suffix = rule.startsWith("*.") ? rule.substring(1) : rule.startsWith(".") ? rule : "." + rule;
            if (!rule.isEmpty() && (rule.equals(host) || host.endsWith(suffix))) {
                return true;
            }
            if (rule.indexOf('/') > 0 && address != null && DistributionClient.contains(rule, address)) {
                return true;
            }
        }
        return false;
    }

    private static @Nullable InetAddress literal(String host) {
        try {
            return InetAddress.ofLiteral(host);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    /** Returns the host of {@code HOST:PORT}, without IPv6 brackets. */
    static String host(String authority) {
        int colon = authority.lastIndexOf(':');
        String host = colon > authority.lastIndexOf(']') ? authority.substring(0, colon) : authority;
        return host.startsWith("[") ? host.substring(1, host.length() - 1) : host;
    }

    private String variable(String name) {
        String value = variables.get(name);
        return value == null ? variables.getOrDefault(name.toLowerCase(Locale.ROOT), "") : value;
    }
}
