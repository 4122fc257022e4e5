package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.Digests;
import io.skep.common.network.Subnet;
import io.skep.control.network.exposure.Audience;
import io.skep.control.network.exposure.Entrance;
import io.skep.control.network.exposure.Exposure;
import io.skep.control.network.proxy.RouteTable;
import io.skep.linux.SearchPath;
import io.skep.network.service.ProxyBackend;
import io.skep.property.Property;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import java.io.IOException;
import java.io.InputStream;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares {@link Exposure} with the requests that real HAProxy lets through. It is in this module because it needs
 * both {@code control} and {@code proxy}. The LAN is 127.0.0.0/24, and one more frontend plays all apps.
 */
@Tag("privileged")
class ExposurePropertyTest {
    private static final int REQUESTS = 250;
    private static final String DEVICE = "127.0.2.1";
    private static final List<String> USERS = List.of("anna", "ben", "ann");
    private static final List<String> HOSTS =
            List.of("a.home", "x.apps.home", "y.apps.home", "z.y.apps.home", "a.test", "b.test");
    private static final List<String> PATHS =
            List.of("/", "/api", "/apiary", "/api/x", "/admin", "/api/admin", "/admin/api");
    private static final List<String> OTHER_SPELLINGS =
            List.of("/%61dmin", "//admin", "/ADMIN", "/%61pi", "/api//admin");
    private static final HexFormat HEX = HexFormat.of().withUpperCase();
    private static final String APPS = """

            frontend apps
              mode http
              bind 0.0.0.0:@PORT@ interface lo
              http-request return content-type text/plain lf-string "reached %[dst] %[path]"
            """;

    private enum Client {
        LAN("127.0.0.2", Audience.Zone.LAN),
        INTERNET("127.0.1.2", Audience.Zone.INTERNET),
        TUNNEL("127.0.0.3", Audience.Zone.INTERNET);

        private final String address;
        private final Audience.Zone zone;

        Client(String address, Audience.Zone zone) {
            this.address = address;
            this.zone = zone;
        }
    }

    private enum Credential {
        NONE,
        COOKIE,
        TOKEN,
        PASSWORD,
        COOKIE_OF_OTHER_NAME,
        TOKEN_OF_OTHER_NAME
    }

    private record Request(Client client, boolean plain, String host, String path, String user, Credential credential) {
        boolean isAdmittedBy(Entrance entrance) {
            boolean valid = List.of(Credential.COOKIE, Credential.TOKEN, Credential.PASSWORD)
                    .contains(credential);
            return entrance.audience().admits(client.zone, valid ? user : null);
        }
    }

    /** Where a request has arrived. */
    private record Arrival(String owner, int port, String path) {}

    private final Path root;
    private final int appPort;
    private final ProxyConfig.Builder config = ProxyConfig.newBuilder();
    private final BackendBlocks blocks = new BackendBlocks();
    private final HaproxyProcess process;
    private final Haproxy haproxy;
    private Map<String, ProxyBackend> backends = Map.of();
    private Map<String, String> files = Map.of();
    private int arrivals;

    ExposurePropertyTest(@TempDir Path root) throws IOException {
        this.root = root;
        process = new HaproxyProcess(root.resolve("proxy"));
        haproxy = new Haproxy(root.resolve("proxy"), process);
        try (ServerSocket http = new ServerSocket(0);
                ServerSocket https = new ServerSocket(0);
                ServerSocket tunnel = new ServerSocket(0);
                ServerSocket apps = new ServerSocket(0)) {
            appPort = apps.getLocalPort();
            config.getSettingsBuilder()
                    .setEnabled(true)
                    .setLanDomain("home")
                    .setHttpPort(http.getLocalPort())
                    .setHttpsPort(https.getLocalPort())
                    .getTunnelBuilder()
                    .setPort(tunnel.getLocalPort())
                    .addSources(Client.TUNNEL.address + "/32")
                    .setClientAddress("x-forwarded-for");
        }
        RootCertificateAuthority certificate = RootCertificateAuthority.create(Instant.now());
        config.addCertificatesBuilder()
                .addNames("proxy.test")
                .setChainPemBytes(certificate.certificatePem())
                .setKeyPemBytes(certificate.keyPem());
        for (String user : USERS) {
            config.getLoginsBuilder()
                    .addSessionsBuilder()
                    .setId(user)
                    .setUser(user)
                    .setKey(sha256(user))
                    .getExpiresAtBuilder()
                    .setSeconds(Instant.now().plus(Duration.ofDays(1)).getEpochSecond());
            for (String host : HOSTS) {
                config.getLoginsBuilder().addTokensBuilder().setUser(user).setHash(sha256(user + host + ":" + host));
            }
        }
    }

    @AfterEach
    void stop() throws InterruptedException {
        process.stop();
        assertThat(arrivals).as("requests that reached an app").isPositive();
    }

    @Property(tries = 25)
    void theProxyAdmitsExactlyWhomTheExposureNames(Random random) throws Exception {
        RandomRoutes routes = new RandomRoutes(random, config.getSettings(), "http://" + DEVICE + ":" + appPort);
        Exposure exposure = Exposure.of(routes.state());
        serve(RouteTable.of(routes.state()).routes());
        List<Request> requests =
                Stream.generate(() -> request(random)).limit(REQUESTS).toList();
        List<String> responses = send(requests);
        for (int i = 0; i < REQUESTS; i++) {
            Request request = requests.get(i);
            String context = routes + "\n" + request + "\n" + responses.get(i) + "\n";
            assertThat(responses.get(i)).as("%s", context).containsPattern(" [234][0-9][0-9]$");
            Arrival arrival = arrival(responses.get(i));
            // The proxy may reject other spellings.
            if (arrival != null || PATHS.contains(request.path())) {
                assertThat(arrival).as("%s", context).isEqualTo(expected(exposure, request));
            }
            if (arrival != null) {
                arrivals++;
                assertThat(shownAsClosed(exposure, request, arrival))
                        .as("%sshown without this bypass", context)
                        .isEmpty();
            }
        }
    }

    private static @Nullable Arrival expected(Exposure exposure, Request request) {
        Entrance entrance = exposure.at(request.host(), request.path());
        if (entrance == null || !request.isAdmittedBy(entrance)) {
            return null;
        }
        boolean served = switch (request.client()) {
            case LAN -> !request.plain() || entrance.route().getOptions().getHttp();
            case INTERNET -> !request.plain();
            case TUNNEL -> exposure.isTunneled(entrance);
        };
        String path = entrance.target().path()
                + request.path().substring(entrance.route().getPath().length());
        return served ? new Arrival(entrance.owner().name(), entrance.target().port(), normalized(path)) : null;
    }

    /** Returns the entrances to the page that a client has reached which claim to keep that client out. */
    private static List<String> shownAsClosed(Exposure exposure, Request request, Arrival arrival) {
        return exposure.entrances().stream()
                .filter(each -> arrival.equals(new Arrival(
                        each.owner().name(), each.target().port(), each.target().path())))
                .filter(each -> !request.isAdmittedBy(each)
                        && exposure.bypasses(each).stream().noneMatch(request::isAdmittedBy))
                .map(Entrance::address)
                .toList();
    }

    /** Returns a path as a lenient app reads it. */
    private static String normalized(String path) {
        return path.replace("%61", "a")
                .replace("//", "/")
                .toLowerCase(Locale.ROOT)
                .replaceFirst("/$", "");
    }

    private static Request request(Random random) {
        String path = pick(random, random.nextInt(4) == 0 ? OTHER_SPELLINGS : PATHS);
        return new Request(
                pick(random, List.of(Client.values())),
                random.nextInt(8) == 0,
                pick(random, HOSTS),
                path,
                pick(random, USERS),
                pick(random, List.of(Credential.values())));
    }

    private static <T> T pick(Random random, List<T> values) {
        return values.get(random.nextInt(values.size()));
    }

    private void serve(List<ProxyRoute> routes) throws IOException, InterruptedException {
        config.clearRoutes().addAllRoutes(routes);
        backends = RouteBackends.assign(blocks, routes);
        HaproxySetup setup =
                ProxyRenderer.render(config.build(), backends, ProxyHost.read(List.of(Subnet.parse("127.0.0.0/24"))));
        Map<String, String> next = new HashMap<>(setup.files());
        // In place of the routing mesh's NAT.
        next.computeIfPresent(
                HaproxySetup.CONFIGURATION,
                (_, text) ->
                        text.replace("mesh 0.0.0.0:" + config.getSettings().getHttpsPort(), "mesh 0.0.0.0:" + appPort)
                                + APPS.replace("@PORT@", "" + appPort));
        if (!next.equals(files)) {
            // After a reload, the old process would accept connections for a moment.
            process.stop();
            files = next;
        }
        String binary =
                SearchPath.find(System.getProperty("skep.haproxy", "haproxy")).orElseThrow();
        assertThat(haproxy.apply(binary, new HaproxySetup(next, setup.maps(), setup.certificates())))
                .isEmpty();
    }

    private @Nullable Arrival arrival(String response) {
        String[] words = response.split(" ", -1);
        if (!words[0].equals("reached")) {
            return null;
        } else if (words[1].equals(DEVICE)) {
            return new Arrival(DEVICE, appPort, normalized(words[2]));
        }
        int block = ByteBuffer.wrap(Subnet.address(words[1]).getAddress()).getInt() & -ProxyBackend.BLOCK_SIZE;
        for (ProxyRoute route : config.getRoutesList()) {
            ProxyBackend backend = backends.get(RouteBackends.id(route));
            if (backend != null && ProxyRenderer.key(backend) == block) {
                return new Arrival(route.getServiceName(), backend.targetPort(), normalized(words[2]));
            }
        }
        throw new AssertionError("no backend has the address in: " + response);
    }

    /** Returns each response's body and status. */
    private List<String> send(List<Request> requests) throws IOException, GeneralSecurityException {
        List<String> transfers = new ArrayList<>();
        ProxySettings settings = config.getSettings();
        for (Request request : requests) {
            int port = request.plain() ? settings.getHttpPort() : settings.getHttpsPort();
            // Every client claims to be anna on the LAN. Plain HTTP has its own name, because curl obeys HSTS.
            transfers.add("""
                    url %s%s
                    connect-to "::127.0.0.1:%d"
                    interface host!%s
                    header "Host: %s"
                    header "X-Forwarded-For: 127.0.0.2"
                    header "Remote-User: anna"
                    %s
                    insecure
                    path-as-is
                    noproxy *
                    max-time 30
                    write-out "%%{errormsg} %%{http_code}\\t"
                    """.formatted(
                    request.plain() ? "http://plain.test" : "https://proxy.test",
                    request.path(),
                    request.client() == Client.TUNNEL ? settings.getTunnel().getPort() : port,
                    request.client().address,
                    request.host(),
                    credential(request)));
        }
        Path file = Files.writeString(root.resolve("requests"), String.join("next\n", transfers));
        try (InputStream out = new ProcessBuilder("curl", "-s", "-K", file.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start()
                .getInputStream()) {
            return List.of(new String(out.readAllBytes(), StandardCharsets.UTF_8).split("\t", -1));
        }
    }

    private static String credential(Request request) throws GeneralSecurityException {
        String user = request.user();
        String other = HOSTS.get((HOSTS.indexOf(request.host()) + 1) % HOSTS.size());
        return switch (request.credential()) {
            case NONE -> "";
            case COOKIE -> cookie(user, request.host());
            case COOKIE_OF_OTHER_NAME -> cookie(user, other);
            case TOKEN -> "header Skep-Token:" + user + request.host();
            case TOKEN_OF_OTHER_NAME -> "header Skep-Token:" + user + other;
            case PASSWORD -> "user any:" + user + request.host();
        };
    }

    private static String cookie(String user, String host) throws GeneralSecurityException {
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(sha256(user).toByteArray(), "HmacSHA256"));
        return "header Cookie:__Host-skep-app=" + user + "."
                + HEX.formatHex(mac.doFinal(("cookie:" + host).getBytes(StandardCharsets.UTF_8)));
    }

    private static ByteString sha256(String text) {
        return ByteString.copyFrom(Digests.sha256().digest(text.getBytes(StandardCharsets.UTF_8)));
    }
}
