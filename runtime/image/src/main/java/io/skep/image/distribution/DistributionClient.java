package io.skep.image.distribution;

import io.skep.common.image.RegistrySettings;
import io.skep.image.oci.Reference;
import io.skep.linux.HostCertificates;
import io.skep.linux.ReachableAddresses;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * The registry client: selects the endpoints for a repository, their order, and their TLS trust.
 *
 * <p>It is hand-written on {@code HttpURLConnection}. Measured with the JVM flags for single-board computers, one
 * request costs 2 MB of memory with it, 18 MB with {@code java.net.http}, and 21 MB plus 24 MB of jars with the ORAS
 * SDK, which builds on the latter. Neither alternative has a timeout for a stalled response body. The SDK also cannot
 * resume downloads, reads mirrors and passwords from other programs' configuration files, and reports no progress.
 * containerd 1.6 has no transfer service.
 */
public final class DistributionClient {
    /**
     * Marks a request that a registry has redirected to another server. The cluster registry trusts this process, so it
     * must reject such requests: otherwise any registry could redirect to its repositories.
     */
    public static final String REDIRECTED_HEADER = "Skep-Redirected";

    /** Docker Hub's registry host. */
    private static final String DEFAULT_SERVER = "registry-1.docker.io";

    static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(15);

    private final RegistrySettings settings;
    private final HttpProxies proxies;
    private final ReachableAddresses addresses;
    private final HostCertificates hostCertificates;
    private final RegistryTls trust;

    /** Connections are reused only with the same factory object. */
    private @Nullable HostSockets hostSockets;

    private record HostSockets(List<X509Certificate> roots, SSLSocketFactory reachable) {}

    /**
     * A registry or mirror endpoint.
     *
     * @param base the URL up to, but excluding, {@code /v2/}
     * @param skipsVerification whether TLS verification is skipped
     * @param mirror whether it is a mirror
     */
    record Endpoint(URI base, boolean skipsVerification, boolean mirror) {
        String authority() {
            return base.getAuthority();
        }
    }

    /**
     * Creates a client.
     *
     * @param environment provides {@code SSL_CERT_FILE}, and {@code HTTP_PROXY}, {@code HTTPS_PROXY} and
     *     {@code NO_PROXY} unless the settings override them
     */
    public DistributionClient(RegistrySettings settings, Map<String, String> environment) {
        this(settings, environment, InetAddress::getAllByName);
    }

    DistributionClient(
            RegistrySettings settings, Map<String, String> environment, ReachableAddresses.Resolver resolver) {
        this.settings = settings;
        this.addresses = new ReachableAddresses(resolver);
        this.hostCertificates = new HostCertificates(environment);
        this.trust = new RegistryTls(settings.certificates(), hostCertificates);
        Map<String, String> all = new HashMap<>(environment);
        all.putAll(settings.proxies());
        this.proxies = new HttpProxies(all, addresses);
    }

    public RegistrySettings settings() {
        return settings;
    }

    /** Returns a repository client for pulling. Sends no request. */
    public Repository forPull(Reference name, RegistryCredentials credentials) {
        return forPull(name, credentials, false);
    }

    /** Returns the repository; with {@code insecure}, as if its registry were in {@code insecure-registries}. */
    public Repository forPull(Reference name, RegistryCredentials credentials, boolean insecure) {
        List<Endpoint> endpoints = new ArrayList<>();
        if (name.domain().equals(Reference.DEFAULT_DOMAIN)) {
            for (String mirror : settings.mirrors()) {
                URI base = URI.create(mirror.endsWith("/") ? mirror.substring(0, mirror.length() - 1) : mirror);
                endpoints.add(new Endpoint(base, isInsecure(base.getAuthority()), true));
            }
        }
        endpoints.addAll(originEndpoints(name, insecure));
        return new Repository(this, name, credentials, endpoints, "pull");
    }

    /**
     * Returns a repository client for pushing. Sends no request.
     *
     * @param insecure whether the registry is treated as if it were in {@code insecure-registries}
     */
    public Repository forPush(Reference name, RegistryCredentials credentials, boolean insecure) {
        return new Repository(this, name, credentials, originEndpoints(name, insecure), "pull,push");
    }

    /**
     * Verifies credentials with a registry.
     *
     * @param address of the registry, with optional scheme and path; empty for Docker Hub
     * @return the identity token that replaces the password, or an empty string
     */
    public String login(String address, RegistryCredentials credentials) throws IOException, InterruptedException {
        String host = address.substring(address.indexOf("://") < 0 ? 0 : address.indexOf("://") + 3);
        String domain = host.indexOf('/') < 0 ? host : host.substring(0, host.indexOf('/'));
        Reference nothing = new Reference(
                domain.isEmpty() || domain.equals("index.docker.io") ? Reference.DEFAULT_DOMAIN : domain, "", "", "");
        return new Repository(this, nothing, credentials, originEndpoints(nothing, false), "").login();
    }

    private List<Endpoint> originEndpoints(Reference name, boolean forceInsecure) {
        String authority = name.domain().equals(Reference.DEFAULT_DOMAIN) ? DEFAULT_SERVER : name.domain();
        boolean insecure = forceInsecure || isInsecure(authority);
        List<Endpoint> endpoints = new ArrayList<>();
        endpoints.add(new Endpoint(URI.create("https://" + authority), insecure, false));
        if (insecure) {
            endpoints.add(new Endpoint(URI.create("http://" + authority), true, false));
        }
        return endpoints;
    }

    boolean isInsecure(String authority) {
        if (settings.insecure().contains(authority)) {
            return true;
        }
        String host = HttpProxies.host(authority);
        if (settings.insecure().contains(host)) {
            return true;
        }
        InetAddress[] addresses;
        try {
            addresses = InetAddress.getAllByName(host);
        } catch (UnknownHostException e) {
            return false;
        }
        for (InetAddress address : addresses) {
            if (address.isLoopbackAddress()) {
                return true;
            }
            for (String network : settings.insecure()) {
                if (network.indexOf('/') > 0 && contains(network, address)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Whether an address is in a network such as {@code 10.0.0.0/8}. */
    static boolean contains(String network, InetAddress address) {
        int slash = network.indexOf('/');
        byte[] base;
        int bits;
        try {
            base = InetAddress.ofLiteral(network.substring(0, slash)).getAddress();
            bits = Integer.parseInt(network.substring(slash + 1));
        } catch (IllegalArgumentException e) {
            return false;
        }
        byte[] other = address.getAddress();
        if (base.length != other.length || bits < 0 || bits > Byte.SIZE * base.length) {
            return false;
        }
        for (int bit = 0; bit < bits; bit++) {
            int mask = 0x80 >> (bit % Byte.SIZE);
            if ((base[bit / Byte.SIZE] & mask) != (other[bit / Byte.SIZE] & mask)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Creates an unconnected HTTP connection that does not follow redirects.
     *
     * @param silenceMax the read timeout
     */
    public HttpURLConnection open(URI uri, Duration silenceMax) throws IOException {
        return open(uri, silenceMax, Optional.empty());
    }

    /**
     * Returns a socket factory for servers that have certificates in {@code certs.d}, skip TLS verification, or need
     * the JDK's TLS.
     */
    Optional<SSLSocketFactory> sockets(Collection<String> authorities, boolean anyCertificate, boolean jdk)
            throws IOException {
        return trust.context(authorities, anyCertificate, jdk).map(tls -> new ReachableSocketFactory(tls, addresses));
    }

    private synchronized SSLSocketFactory hostSockets() throws IOException {
        List<X509Certificate> roots = hostCertificates.roots();
        if (hostSockets == null || !hostSockets.roots().equals(roots)) {
            hostSockets = new HostSockets(roots, new ReachableSocketFactory(trust.hostContext(), addresses));
        }
        return hostSockets.reachable();
    }

    /** @param sockets empty to trust the CAs of the host */
    HttpURLConnection open(URI uri, Duration silenceMax, Optional<SSLSocketFactory> sockets) throws IOException {
        HttpURLConnection connection = proxies.open(uri);
        if (connection instanceof HttpsURLConnection secure) {
            secure.setSSLSocketFactory(sockets.isPresent() ? sockets.get() : hostSockets());
        }
        connection.setInstanceFollowRedirects(false);
        connection.setConnectTimeout(Math.toIntExact(CONNECT_TIMEOUT.toMillis()));
        connection.setReadTimeout(Math.toIntExact(silenceMax.toMillis()));
        connection.setRequestProperty("User-Agent", "skep");
        return connection;
    }
}
