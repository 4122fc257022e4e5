package io.skep.proxy;

import io.skep.common.Subnet;
import io.skep.common.network.ProxySyntax;
import io.skep.network.service.ProxyBackend;
import io.skep.wire.DashboardBackend;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.ServedCertificate;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/**
 * Turns the managers' configuration into HAProxy's, without I/O. It omits names and paths that the managers should have
 * rejected.
 */
final class ProxyRenderer {
    private static final String TEMPLATE = resource(HaproxySetup.CONFIGURATION);
    private static final String MAINTENANCE_FILE = "maintenance.html";
    private static final String MAINTENANCE_PAGE = resource(MAINTENANCE_FILE);
    private static final Pattern THUMBPRINT = Pattern.compile("[A-Za-z0-9_-]+");
    private static final Pattern IP_ADDRESS = Pattern.compile("[0-9a-fA-F.:]+");
    private static final int HTTPS_PORT_DEFAULT = 443;

    /** This many of the longest names fit into a runtime command. A wildcard with more is loaded several times. */
    private static final int NAMES_PER_CERTIFICATE = 50;

    private ProxyRenderer() {}

    static HaproxySetup render(ProxyConfig config, Map<String, ProxyBackend> backends, ProxyHost host) {
        ProxySettings settings = config.getSettings();
        int https = settings.getHttpsPort();
        Map<String, String> files = new HashMap<>();
        files.put(MAINTENANCE_FILE, MAINTENANCE_PAGE);
        String servers = dashboard(config.getDashboard(), files);
        files.put(
                HaproxySetup.CONFIGURATION,
                TEMPLATE.replace("@USER@", host.hasUser() ? "user haproxy\n  group haproxy" : "uid 65534\n  gid 65534")
                        .replace("@IPV6@", host.hasIpv6() ? "" : "# ")
                        .replace("@HTTP_PORT@", Integer.toString(settings.getHttpPort()))
                        .replace("@HTTPS_PORT@", Integer.toString(https))
                        .replace("@URL_PORT@", https == HTTPS_PORT_DEFAULT ? "" : ":" + https)
                        .replace("@BACKEND_RANGE@", ProxyBackend.RANGE.toString())
                        .replace("@BLOCK_SIZE@", Integer.toString(ProxyBackend.BLOCK_SIZE))
                        .replace("@BLOCKS@", Integer.toString(ProxyBackend.BLOCKS))
                        .replace("@DASHBOARD@", servers));
        Map<String, String> lan = new HashMap<>();
        Stream.concat(
                        host.lanSubnets().stream(),
                        settings.getLanSubnetsList().stream().map(Subnet::parse))
                .forEach(subnet -> lan.put(subnet.network().toString(), "lan"));
        String thumbprint = config.getAcmeThumbprint();
        Map<String, String> acme =
                THUMBPRINT.matcher(thumbprint).matches() ? Map.of("thumbprint", thumbprint) : Map.of();
        return new HaproxySetup(
                files,
                Map.of("routes.map", routes(config, backends), "lan.map", lan, "acme.map", acme),
                config.getCertificatesList().stream()
                        .flatMap(ProxyRenderer::certificates)
                        .toList());
    }

    /**
     * Maps {@code HOST/PATH/} to {@code ACCESS:BACKEND[:maintenance]}, where a service's backend is its address as a
     * number.
     */
    private static Map<String, String> routes(ProxyConfig config, Map<String, ProxyBackend> backends) {
        Map<String, String> routes = new LinkedHashMap<>();
        for (ProxyRoute route : config.getRoutesList()) {
            if (!ProxySyntax.isHost(route.getHost()) || !ProxySyntax.isPath(route.getPath())) {
                continue;
            }
            String key = route.getHost() + route.getPath() + "/";
            String access = route.getLanOnly() ? "lan:" : "public:";
            ProxyBackend backend = backends.get(route.getServiceId());
            if (route.getDashboard()) {
                routes.put(key, access + "dashboard");
            } else if (backend != null) {
                routes.put(key, access + key(backend) + (route.getMaintenance() ? ":maintenance" : ""));
            }
        }
        return routes;
    }

    /** Returns the number that stands for a backend in HAProxy's map and stick tables. */
    static int key(ProxyBackend backend) {
        return ByteBuffer.wrap(backend.address().getAddress()).getInt();
    }

    private static Stream<HaproxySetup.Certificate> certificates(ServedCertificate served) {
        // An empty line would end the payload of a runtime command.
        String pem = Stream.of(served.getChainPem(), served.getKeyPem())
                .flatMap(String::lines)
                .filter(line -> !line.isBlank() && line.indexOf('\0') < 0)
                .collect(Collectors.joining("\n", "", "\n"));
        return served.getNamesList().stream()
                .filter(name -> ProxySyntax.isDomain(name.startsWith("*.") ? name.substring(2) : name))
                .gather(Gatherers.windowFixed(NAMES_PER_CERTIFICATE))
                .map(names -> new HaproxySetup.Certificate(names, pem));
    }

    /** Returns the server lines for the managers' dashboards, and adds the files that they name. */
    private static String dashboard(DashboardBackend backend, Map<String, String> files) {
        if (backend.getManagersCount() == 0) {
            return "";
        }
        files.put("dashboard-server.crt", backend.getServerCertificatePem());
        files.put("dashboard-client.crt", backend.getClientIdentityPem());
        return backend.getManagersList().stream()
                .map(DashboardBackend.Manager::getAddress)
                .filter(IP_ADDRESS.asMatchPredicate())
                .distinct()
                .map(address -> "  server manager-" + address + " " + address + ":" + backend.getPort()
                        + " ssl verify required ca-file dashboard-server.crt crt dashboard-client.crt"
                        + " check inter 5s fall 2 rise 1 on-marked-down shutdown-sessions\n")
                .collect(Collectors.joining());
    }

    private static String resource(String name) {
        try (InputStream in = ProxyRenderer.class.getResourceAsStream(name)) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
