package io.skep.api.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.netty.handler.ssl.SslContext;
import io.skep.api.ApiServer;
import io.skep.api.ApiServerTest;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.ListenAddress;
import io.skep.api.Routes;
import io.skep.api.TlsContexts;
import io.skep.api.auth.RoutePermissions.Permission;
import io.skep.api.backend.EngineInfo;
import io.skep.api.system.EventBuffer;
import io.skep.certs.api.CertificateDirectory;
import io.skep.certs.api.CertificateOptions;
import io.skep.certs.api.HostAddress;
import io.skep.certs.tls.TlsMaterial;
import io.skep.common.label.StackLabels;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.CommandException;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.ConfigSpec;
import io.skep.wire.ContainerSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.DataRecord;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Placement;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import io.skep.wire.RegistryImages;
import io.skep.wire.ReplicatedService;
import io.skep.wire.RevokedCertificate;
import io.skep.wire.SecretSpec;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateRegistry;
import io.skep.wire.UpdateStatus;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Calls every endpoint over mutual TLS with each role, for the caller's own, another stack's and missing objects. */
class AccessOverTlsTest {
    /** Each user's role. The viewer and the operator are limited to the stack shop. */
    private static final Map<String, Role> PEOPLE =
            Map.of("nobody", Role.NONE, "vera", Role.VIEWER, "otto", Role.OPERATOR, "root", Role.ADMIN);

    private static final String REFUSED = " may not ";

    @TempDir
    static Path directory;

    private static final FakeNode NODE = new FakeNode();
    private static final List<String> EVERYBODY = List.of("nobody", "vera", "otto", "root", "gone");
    private final Map<String, HttpClient> clients = new HashMap<>();
    private FakeCluster cluster;
    private static ApiServer server;
    private static InetSocketAddress address;
    private static List<String> routes;

    @BeforeAll
    static void serve() throws Exception {
        Path certificates = directory.resolve("certs");
        Instant now = Instant.now();
        CertificateDirectory made = CertificateDirectory.create(certificates, false, Duration.ofDays(9), null, now);
        made.addServer("board", List.of(HostAddress.parse("127.0.0.1")), CertificateOptions.defaults(), now);
        for (String person : EVERYBODY) {
            made.addClient(person, List.of("shop"), List.of("board"), CertificateOptions.defaults(), now);
        }
        EngineInfo engine = ApiServerTest.engine(directory);
        routes = Routes.of(engine, NODE, new EventBuffer(), null).routes();
        server = new ApiServer(engine, NODE, null);
        Path machine = certificates.resolve("machines/board");
        SslContext context = TlsContexts.server(
                TlsMaterial.load(
                        machine.resolve("ca.pem"),
                        machine.resolve("server-cert.pem"),
                        machine.resolve("server-key.pem")),
                true);
        address = (InetSocketAddress) server.listen(
                new ListenAddress.Tcp(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), () -> context));
    }

    /** Creates a new cluster for each test, because tests modify it. */
    @BeforeEach
    void fill() throws Exception {
        Path certificates = directory.resolve("certs");
        cluster = FakeCluster.start(ByteString.copyFrom(Files.readAllBytes(certificates.resolve("ca.pem"))));
        NODE.manage(cluster, FakeCluster.MANAGER_ID, "10.0.0.1");
        fill("shop");
        fill("bank");
        grant("vera", Role.VIEWER, "shop");
        grant("otto", Role.OPERATOR, "shop");
        grant("root", Role.ADMIN);
        change(UpdateAccess.newBuilder()
                .setRevokeCertificate(RevokedCertificate.newBuilder()
                        .setFingerprint(CertificateDirectory.identity(certificates.resolve("clients/gone/cert.pem"))
                                .fingerprint())));
        change(UpdateAccess.newBuilder().setEnabled(true));
        for (String person : EVERYBODY) {
            clients.put(person, client(certificates.resolve("clients").resolve(person)));
        }
    }

    /** Closes the clients, because the next test's rules would end their connections. */
    @AfterEach
    void end() throws Exception {
        clients.values().forEach(HttpClient::shutdownNow);
        cluster.close();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private void change(UpdateAccess.Builder change) {
        var _ = cluster.execute(Command.newBuilder().setUpdateAccess(change).build());
    }

    private void grant(String subject, Role role, String... stacks) {
        change(UpdateAccess.newBuilder()
                .setGrant(AccessRule.newBuilder()
                        .setSubject(subject)
                        .setRole(role)
                        .addAllStacks(List.of(stacks))));
    }

    private static Annotations in(String stack, String name) {
        return Annotations.newBuilder()
                .setName(stack + "_" + name)
                .putLabels(StackLabels.NAMESPACE, stack)
                .build();
    }

    private void fill(String stack) {
        var _ = cluster.execute(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder()
                        .setSpec(ServiceSpec.newBuilder()
                                .setAnnotations(in(stack, "web"))
                                .setReplicated(ReplicatedService.newBuilder().setReplicas(1))
                                .setTask(TaskSpec.newBuilder()
                                        .setContainer(ContainerSpec.newBuilder()
                                                .setImage("web:1")
                                                .addEnv("PASSWORD=hidden")))))
                .build());
        var _ = cluster.execute(Command.newBuilder()
                .setCreateSecret(CreateSecretRequest.newBuilder()
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(in(stack, "key"))
                                .setData(ByteString.copyFromUtf8("x"))))
                .build());
        var _ = cluster.execute(Command.newBuilder()
                .setCreateConfig(CreateConfigRequest.newBuilder()
                        .setSpec(ConfigSpec.newBuilder()
                                .setAnnotations(in(stack, "conf"))
                                .setData(ByteString.copyFromUtf8("x"))))
                .build());
        var _ = cluster.execute(Command.newBuilder()
                .setCreateNetwork(CreateNetworkRequest.newBuilder()
                        .setSpec(NetworkSpec.newBuilder().setAnnotations(in(stack, "net"))))
                .build());
    }

    private static HttpClient client(Path bundle) throws Exception {
        CertificateFactory certificates = CertificateFactory.getInstance("X.509");
        Certificate own;
        Certificate authority;
        try (var text = Files.newInputStream(bundle.resolve("cert.pem"))) {
            own = certificates.generateCertificate(text);
        }
        try (var text = Files.newInputStream(bundle.resolve("ca.pem"))) {
            authority = certificates.generateCertificate(text);
        }
        String key = Files.readString(bundle.resolve("key.pem")).replaceAll("-----[A-Z ]+-----|\\s", "");
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setCertificateEntry("ca", authority);
        store.setKeyEntry(
                "own",
                KeyFactory.getInstance("EC")
                        .generatePrivate(
                                new PKCS8EncodedKeySpec(Base64.getDecoder().decode(key))),
                new char[0],
                new Certificate[] {own});
        KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
        keys.init(store, new char[0]);
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return HttpClient.newBuilder()
                .sslContext(context)
                .version(HttpClient.Version.HTTP_1_1)
                .build();
    }

    /** The status and body of a response. */
    private record Response(int status, String body) {
        boolean isRefused() {
            return status == 403 && (body.isEmpty() || body.contains(REFUSED));
        }
    }

    private Response request(String person, String route, String name) throws Exception {
        return request(person, route, name, body(route));
    }

    private Response post(String person, String path, String json) throws Exception {
        return request(person, "POST " + path, "", json.replace('\'', '"'));
    }

    private Response request(String person, String route, String name, String body) throws Exception {
        int space = route.indexOf(' ');
        String path = route.substring(space + 1)
                .replace("uploads/{id}", "uploads/1")
                .replace("{reference}", "1")
                .replace("{digest}", "sha256:" + "0".repeat(64))
                .replaceAll("\\{[a-z]+(\\.\\.\\.)?}", name);
        String query = "?stdout=1&until=1&version=1&h=1&w=1";
        HttpRequest request = HttpRequest.newBuilder(
                        URI.create("https://127.0.0.1:" + address.getPort() + path + query))
                .header("Content-Type", "application/json")
                .method(route.substring(0, space), BodyPublishers.ofString(body))
                .timeout(Duration.ofSeconds(30))
                .build();
        HttpResponse<String> response = client(person).send(request, BodyHandlers.ofString());
        return new Response(response.statusCode(), response.body());
    }

    private HttpClient client(String person) {
        HttpClient client = clients.get(person);
        if (client == null) {
            throw new IllegalArgumentException("who is " + person + "?");
        }
        return client;
    }

    /** Returns a request body that an operator of the stack shop may send. */
    private static String body(String route) {
        String named = "\"Name\": \"shop_new\", \"Labels\": {\"" + StackLabels.NAMESPACE + "\": \"shop\"}";
        return switch (route) {
            case "POST /services/create", "POST /services/{id}/update" ->
                "{" + named + ", \"TaskTemplate\": {\"ContainerSpec\": {\"Image\": \"web:1\"}}}";
            case "POST /secrets/create", "POST /configs/create" -> "{" + named + ", \"Data\": \"eA==\"}";
            case "POST /networks/create" -> "{" + named + ", \"Driver\": \"overlay\"}";
            default -> "{}";
        };
    }

    /** Returns the name of a stack's object to use as a route's target. */
    private static String object(String route, String stack) {
        String kind = route.substring(route.indexOf('/') + 1).split("/", 2)[0];
        return stack
                + switch (kind) {
                    case "secrets" -> "_key";
                    case "configs" -> "_conf";
                    case "networks" -> "_net";
                    case "tasks", "containers", "exec" -> "_web.1";
                    case "v2" -> "/web";
                    case "skep" -> route.matches(".* /skep/(followed-)?stacks/.*") ? "" : "_web";
                    default -> "_web";
                };
    }

    @Test
    void permissionTableListsExactlyAllRoutes() {
        assertThat(new TreeSet<>(RoutePermissions.table().keySet())).isEqualTo(new TreeSet<>(routes));
        assertThat(RoutePermissions.required("POST /a/new/one")).isEqualTo(Permission.ADMINISTER);
    }

    @Test
    void everyRouteEnforcesItsRole() throws Exception {
        for (String route : routes) {
            for (Map.Entry<String, Role> person : PEOPLE.entrySet()) {
                boolean may = person.getValue().getNumber()
                        >= RoutePermissions.required(route).role().getNumber();
                // An administrator's request would take effect, so it targets a missing object.
                String name = object(route, may && person.getValue() == Role.ADMIN ? "absent" : "shop");
                Response answer = request(person.getKey(), route, name);
                assertThat(answer.isRefused())
                        .as(person + " " + route + ": " + answer)
                        .isEqualTo(!may);
            }
        }
    }

    @Test
    void hiddenObjectsLookLikeMissingObjects() throws Exception {
        for (String route : routes) {
            if (!route.contains("{")) {
                continue;
            }
            for (String person : List.of("vera", "otto")) {
                // Without a time, the response has the present one.
                String fixed = route.endsWith("/progress") ? route + "?since=2027-01-04T03:15:02Z&" : route;
                Response others = request(person, fixed, object(route, "bank"));
                Response nothing = request(person, fixed, object(route, "none"));
                assertThat(new Response(others.status(), others.body().replace("bank", "none")))
                        .as(person + " " + route)
                        .isEqualTo(nothing);
            }
        }
    }

    @Test
    void listsContainOnlyVisibleObjects() throws Exception {
        for (String route : List.of("GET /services", "GET /secrets", "GET /configs", "GET /networks")) {
            assertThat(request("vera", route, "").body()).as(route).doesNotContain("bank", "PASSWORD");
            assertThat(request("root", route, "").body()).as(route).contains("bank");
        }
        assertThat(request("vera", "GET /tasks", "").body())
                .containsOnlyOnce("ServiceID")
                .doesNotContain("PASSWORD");
        assertThat(request("otto", "GET /tasks", "").body())
                .containsOnlyOnce("ServiceID")
                .contains("PASSWORD");
        assertThat(request("vera", "GET /info", "").body())
                .contains("ControlAvailable")
                .doesNotContain("RemoteManagers");
    }

    @Test
    void volumesAreVisibleOnlyInTheirStack() throws Exception {
        assertThat(post("root", "/skep/volume-policy", "{'Policy': 'pinned'}").status())
                .isEqualTo(200);
        for (String stack : List.of("shop", "bank")) {
            String spec = "{'Name': 'S_db', 'Labels': {'" + StackLabels.NAMESPACE + "': 'S'}, 'TaskTemplate':"
                    + " {'ContainerSpec': {'Image': 'db:1', 'Mounts': [{'Type': 'volume', 'Source': 'S_data', 'Target': '/data'}]}}}";
            assertThat(post(
                                    stack.equals("shop") ? "otto" : "root",
                                    "/services/create",
                                    spec.replace("'S_", "'" + stack + "_").replace("'S'", "'" + stack + "'"))
                            .status())
                    .isEqualTo(201);
        }

        for (String route : List.of("GET /skep/volumes", "GET /skep/volume-policy")) {
            assertThat(request("vera", route, "").body()).contains("shop_data").doesNotContain("bank");
            assertThat(request("root", route, "").body()).contains("shop_data", "bank_data");
        }
        assertThat(request("vera", "GET /skep/volumes/shop_data", "").status()).isEqualTo(200);
        assertThat(request("otto", "GET /skep/volumes/bank_data", "").status()).isEqualTo(404);
        assertThat(post("otto", "/skep/volumes/shop_data/release", "{}").isRefused())
                .isTrue();
        assertThat(post("root", "/skep/volume-policy", "{'Policy': 'sticky'}").status())
                .isEqualTo(400);

        assertThatLeavingTheBackupsIsReported();
        assertThatAHostPathShowsOnlyTheCallersStacks();
    }

    private void assertThatAHostPathShowsOnlyTheCallersStacks() throws Exception {
        DataRecord.Builder data = DataRecord.newBuilder().setSource("/srv/both");
        List.of("shop", "bank")
                .forEach(stack -> data.addUsesBuilder().setStack(stack).setService(stack + "_old"));
        cluster.submit(change -> change.put(Kind.DATA, data.build()));

        for (String route : List.of("GET /skep/data", "GET /skep/status")) {
            assertThat(request("vera", route, "").body()).contains("shop_old").doesNotContain("bank");
            assertThat(request("root", route, "").body()).contains("bank_old");
        }
    }

    private void assertThatLeavingTheBackupsIsReported() throws Exception {
        cluster.submit(change -> {
            VolumeRecord.Builder volume =
                    Objects.requireNonNull(change.state().volumes().get("shop_data")).toBuilder();
            volume.getLastBackupBuilder();
            change.put(Kind.VOLUME, volume.build());
            Cluster.Builder configured = Objects.requireNonNull(change.state().cluster()).toBuilder();
            configured.getBackupsBuilder().getSettingsBuilder();
            change.put(Kind.CLUSTER, configured.build());
        });
        long version = Objects.requireNonNull(cluster.read().services().byName("shop_db"))
                .getMeta()
                .getVersion()
                .getIndex();
        String ephemeral = "{'Name': 'shop_db', 'Labels': {'" + StackLabels.NAMESPACE + "': 'shop'}, 'TaskTemplate':"
                + " {'ContainerSpec': {'Image': 'db:1', 'Mounts': [{'Type': 'volume', 'Source': 'shop_data', 'Target': '/data',"
                + " 'VolumeOptions': {'Labels': {'io.skep.volume': 'ephemeral'}}}]}}}";

        assertThat(post("otto", "/services/shop_db/update?version=" + version + "&", ephemeral)
                        .body())
                .contains("volume shop_data is no longer backed up");
    }

    @Test
    void aStackCheckAppliesTheCallersRulesAndChangesNothing() throws Exception {
        String labels = "'Labels': {'com.docker.stack.namespace': 'shop'}";
        String request = "{'Secrets': [{'Name': 'shop_new', " + labels + ", 'Data': 'AA=='}], 'Services': [{'ID': '%s',"
                + " 'Spec': {'Name': '%s', " + labels
                + ", 'TaskTemplate': {'ContainerSpec': {'Image': 'web:2', %s}}}}]}";
        String secret = "'Secrets': [{'SecretName': '%s', 'File': {'Name': 'key'}}]";
        String path = "/skep/stacks/check";

        assertThat(post("otto", path, request.formatted("shop_web", "shop_web", secret.formatted("shop_new")))
                        .body())
                .contains("\"Errors\":[]", "\"ReplacedTasks\":[\"shop_web.1\"]");
        assertThat(post("otto", path, request.formatted("", "shop_root", "'CapabilityAdd': ['CAP_SYS_ADMIN']"))
                        .body())
                .contains("access denied", "CAP_SYS_ADMIN");
        assertThat(post("otto", path, request.formatted("", "shop_spy", secret.formatted("bank_key")))
                        .body())
                .contains("bank_key not found");
        assertThat(post("otto", path, request.formatted("bank_web", "bank_web", "'User': 'a'"))
                        .body())
                .contains("bank_web not found", "\"Code\":\"not_found\"")
                .doesNotContain("PASSWORD");
        assertThat(request("root", "GET /secrets", "").body()).doesNotContain("shop_new");
        assertThat(request("root", "GET /services", "").body()).doesNotContain("web:2");
    }

    @Test
    void aPlainDeploymentAndItsProgressStayWithinTheCallersScope() throws Exception {
        // The fake nodes would never report the pull of another image.
        String request = "{'Plain': true, 'Services': [{'Spec': {'Name': '%1$s_web', 'Labels':"
                + " {'com.docker.stack.namespace': '%1$s'}, 'TaskTemplate':"
                + " {'ContainerSpec': {'Image': 'web:1', 'Env': ['A=1']}}}}]}";

        assertThat(post("otto", "/skep/stacks/bank/updates", request.formatted("bank"))
                        .body())
                .contains("is not an operator of stack bank");
        assertThat(post("otto", "/skep/stacks/shop/updates", request.formatted("shop"))
                        .body())
                .contains("\"Applied\":[\"shop_web\"]", "\"Pending\":[]", "\"Warnings\":{\"shop_web\":[");
        assertThat(request("vera", "GET /skep/stacks/shop/progress", "").body())
                .contains("\"Name\":\"shop_web\"", "/1 running", "\"ProblemCode\":\"not_ready\"");
        assertThat(request("vera", "GET /skep/stacks/bank/progress", "").body()).contains("\"Services\":[]");
        assertThat(request("root", "GET /skep/stacks/bank/progress", "").body()).contains("bank_web");
    }

    @Test
    void diagnosticsOmitNamesOfHiddenObjects() throws Exception {
        var _ = cluster.execute(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder()
                        .setSpec(ServiceSpec.newBuilder()
                                .setAnnotations(in("shop", "far"))
                                .setReplicated(ReplicatedService.newBuilder().setReplicas(1))
                                .setTask(TaskSpec.newBuilder()
                                        .setPlacement(Placement.newBuilder().addConstraints("node.hostname==board7"))
                                        .setContainer(ContainerSpec.newBuilder().setImage("web:1")))))
                .build());
        String node = cluster.read().tasks().values().stream()
                .filter(task -> task.getServiceAnnotations().getName().equals("shop_web"))
                .findFirst()
                .orElseThrow()
                .getNodeId();
        String seen = node.equals(FakeCluster.MANAGER_ID) ? "board1" : "board2";
        String hidden = node.equals(FakeCluster.MANAGER_ID) ? "board2" : "board1";

        assertThat(request("vera", "GET /skep/why/shop_far", "").body())
                .contains("pending: no suitable node", "\"Names\":[\"" + seen + "\"],\"More\":1")
                .doesNotContain(hidden);
        assertThat(request("root", "GET /skep/why/shop_far", "").body()).contains(seen, hidden, "skep service update");
        for (String diagnosis : List.of("GET /skep/why/shop_far", "GET /skep/status")) {
            assertThat(request("vera", diagnosis, "").body())
                    .contains("ask an operator: ")
                    .doesNotContain("skep service update");
        }
        assertThat(request("vera", "GET /skep/why/" + seen, "").body()).doesNotContain("bank");
        assertThat(request("vera", "GET /skep/why/bank_web", "").status()).isEqualTo(404);

        cluster.submit(transaction -> transaction.put(
                Kind.SERVICE,
                Objects.requireNonNull(transaction.state().services().byName("bank_web")).toBuilder()
                        .setUpdateStatus(UpdateStatus.newBuilder().setState(UpdateStatus.UpdateState.PAUSED))
                        .build()));
        assertThat(request("vera", "GET /skep/status", "").body().replace("\"Node\":\"board1\"", ""))
                .contains("\"Name\":\"shop_far\",\"Message\":\"0/1 tasks running\"", seen + " and 1 more: constraint")
                .contains("\"Nodes\":{\"Total\":1,", "\"Services\":{\"Total\":2,")
                .doesNotContain(hidden, "bank");
        assertThat(request("root", "GET /skep/status", "").body()).contains("shop_far", "bank_web", "board2");
        assertThat(request("vera", "GET /skep/usage", "").body())
                .contains("shop_web", seen)
                .doesNotContain(hidden, "bank");
        assertThat(request("root", "GET /skep/usage", "").body()).contains("bank_web", hidden);
    }

    @Test
    void swarmContainerListContainsOnlyVisibleTasks() throws Exception {
        String all = "GET /containers/json?limit=9&filters=%7B%22scope%22%3A%5B%22swarm%22%5D%7D&";
        assertThat(request("vera", all, "").body()).contains("/shop_web.1.").doesNotContain("bank", "PASSWORD");
        assertThat(request("root", all, "").body()).contains("/shop_web.1.", "/bank_web.1.");
    }

    /** Otherwise the response would reveal when others start a container: it is empty if the newest one is hidden. */
    @Test
    void containerListLimitRequiresAdministrator() throws Exception {
        String last = "GET /containers/json?limit=1&";
        assertThat(request("otto", last, "").body()).contains(REFUSED, "filter by name, label or id");
        assertThat(request("otto", "GET /containers/json?limit=0&", "").isRefused())
                .isFalse();
        assertThat(request("root", last, "").isRefused()).isFalse();
    }

    @Test
    void workersQueryRegistriesOnlyForAdministrators() throws Exception {
        NODE.accessOverride = CallerPermissions.access(cluster.read());
        NODE.cluster = null;
        try {
            for (String route : List.of("GET /distribution/{name...}/json", "POST /auth")) {
                assertThat(request("otto", route, "web").body()).as(route).contains("connect to a manager");
                assertThat(request("root", route, "web").status()).as(route).isNotEqualTo(403);
            }
        } finally {
            NODE.cluster = cluster;
            NODE.accessOverride = null;
        }
    }

    /** A manager that starts without a quorum has only its last snapshot, which may predate the rules. */
    @Test
    void staleStateIsFilteredByTheLatestRules() throws Exception {
        NODE.accessOverride = CallerPermissions.access(cluster.read());
        try {
            change(UpdateAccess.newBuilder().setEnabled(false));
            cluster.failure = new CommandException(CommandException.Code.UNAVAILABLE, "there is no leader");

            assertThat(request("root", "GET /networks", "").body()).contains("bank");
            assertThat(request("vera", "GET /networks", "").body())
                    .contains("shop")
                    .doesNotContain("bank");
        } finally {
            // The order matters, because a rule change would close the open connections.
            cluster.failure = null;
            change(UpdateAccess.newBuilder().setEnabled(true));
            NODE.accessOverride = null;
        }
    }

    @Test
    void anOperatorNeitherRunsNorInspectsTheImagesOfAnotherStack() throws Exception {
        String create = "{'Name': 'shop_x', 'Labels': {'" + StackLabels.NAMESPACE
                + "': 'shop'}, 'TaskTemplate': {'ContainerSpec': {'Image': 'localhost:5000/%s/app:1'}}}";
        String distribution = "GET /distribution/{name...}/json";
        for (Response answer : List.of(
                post("otto", "/services/create", create.formatted("bank")),
                request("otto", distribution, "localhost:5000/bank/app:1"),
                request("otto", distribution, "127.1:5000/bank%2Fapp@sha256:" + "0".repeat(64)))) {
            assertThat(answer.status()).isEqualTo(403);
            assertThat(answer.body()).contains("--allow image:bank/app");
        }
        assertThat(request("otto", distribution, "localhost:5000/shop/app:1").status())
                .isNotEqualTo(403);
        assertThat(post("otto", "/services/create", create.formatted("shop")).status())
                .isEqualTo(201);
    }

    @Test
    void anOperatorListsAndRemovesTheirOwnImagesButDoesNotConfigureTheRegistry() throws Exception {
        change(UpdateRegistry.newBuilder()
                .setSettings(Registry.newBuilder().setEnabled(true).setPort(freePort())));
        RegistryImages.Builder images = RegistryImages.newBuilder();
        List.of("shop/web:1", "bank/web:1")
                .forEach(id -> images.addImagesBuilder().setId(id).setDigest("sha256:" + "0".repeat(64)));
        change(UpdateRegistry.newBuilder().setPut(images));

        assertThat(request("otto", "GET /skep/registry", "").body())
                .contains("shop/web:1")
                .doesNotContain("bank");
        assertThat(post("otto", "/skep/registry", "{'Enabled': false, 'RemoveImages': true}")
                        .status())
                .isEqualTo(403);
        assertThat(post("otto", "/skep/registry", "{'Remove': 'bank/web:1'}").status())
                .isEqualTo(404);
        assertThat(post("otto", "/skep/registry", "{'Remove': 'shop/web:1'}").status())
                .isEqualTo(200);
        assertThat(cluster.read().registryImages().values())
                .extracting(RegistryImage::getId)
                .containsExactly("bank/web:1");
    }

    private void change(UpdateRegistry.Builder change) {
        var _ = cluster.execute(Command.newBuilder().setUpdateRegistry(change).build());
    }

    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    @Test
    void theRegistryPortServesOnlyLoopbackNamesWhileAccessControlIsEnabled() throws Exception {
        int port = freePort();
        change(UpdateRegistry.newBuilder()
                .setSettings(Registry.newBuilder().setEnabled(true).setPort(port)));
        String denied = "must be named localhost, not alias.example";

        assertThat(requestRegistry(port, "alias.example")).contains(" 403 ", denied);
        assertThat(requestRegistry(port, "localhost")).doesNotContain(" 403 ");
        change(UpdateAccess.newBuilder().setEnabled(false));
        assertThat(requestRegistry(port, "alias.example")).doesNotContain(" 403 ");
    }

    /** The port opens within a second of the change. */
    private static String requestRegistry(int port, String host) throws IOException {
        Instant deadline = Instant.now().plusSeconds(30);
        while (true) {
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                String request = "GET /v2/ HTTP/1.1\r\nHost: " + host + ":" + port + "\r\nConnection: close\r\n\r\n";
                socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
                return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            } catch (ConnectException e) {
                if (Instant.now().isAfter(deadline)) {
                    throw e;
                }
                LockSupport.parkNanos(Duration.ofMillis(20).toNanos());
            }
        }
    }

    private String check(String person, String words) throws Exception {
        Response answer = post(
                "root",
                "/skep/access/check",
                "{'Name': '" + person + "', 'Words': ['" + words.replace(" ", "','") + "']}");
        assertThat(answer.status()).as(words + ": " + answer).isEqualTo(200);
        return answer.body();
    }

    private String checkSelf(String person, String command) throws Exception {
        return request(person, "GET /skep/access/self?check=" + command.replace(' ', '+') + "&", "")
                .body();
    }

    @Test
    void checksReadArgumentsAsDockerDoes() throws Exception {
        assertThat(check("otto", "service scale shop_web=2")).contains("\"Allowed\":true");
        assertThat(check("vera", "service scale shop_web=2")).contains("\"Allowed\":false", "read-only access");
        assertThat(check("otto", "service scale shop_web=2 bank_web=0"))
                .contains("\"Allowed\":false", "service bank_web does not exist");
        assertThat(check("otto", "service rm shop_web bank_web")).contains("\"Allowed\":false");
        assertThat(checkSelf("otto", "service scale shop_web=two")).contains("expected SERVICE=REPLICAS");
        assertThat(checkSelf("otto", "service update --force shop_web")).contains("leave out --force");
    }

    @Test
    void callersCheckTheirOwnPermissions() throws Exception {
        assertThat(checkSelf("vera", "").strip()).isEqualTo("{\"Name\":\"vera\",\"Role\":\"viewer\"}");
        assertThat(checkSelf("vera", "service rm shop_web")).contains("\"Allowed\":false", "read-only access");
        assertThat(checkSelf("otto", "service rm shop_web")).contains("\"operator\"", "\"Allowed\":true");
        assertThat(checkSelf("otto", "volume ls")).contains("\"Allowed\":false", "requires the admin role");
        assertThat(checkSelf("otto", "service rm bank_web").replace("bank_web", "bank_none"))
                .as("a hidden service looks like a missing one")
                .isEqualTo(checkSelf("otto", "service rm bank_none"));
        assertThat(checkSelf("otto", "service")).contains("invalid access check");

        change(UpdateAccess.newBuilder().setEnabled(false));
        assertThat(checkSelf("vera", "service rm shop_web")).contains("\"admin\"", "\"Allowed\":true");
    }

    @Test
    void onlyItsOperatorsStopStartAndRestartAService() throws Exception {
        for (String verb : List.of("stop", "start", "restart")) {
            String path = "/skep/services/shop_web/" + verb;
            assertThat(post("vera", path, "{}").status()).isEqualTo(403);
            assertThat(post("otto", path.replace("shop", "bank"), "{}").status())
                    .isEqualTo(404);
            assertThat(post("otto", path + "?t=-1", "{}").status()).isEqualTo(400);
            assertThat(post("otto", path, "{}").status()).isEqualTo(200);
            assertThat(request("root", "GET /skep/access/log?user=otto&tail=1&", "")
                            .body())
                    .contains("/" + verb, "shop_web");
        }
    }

    @Test
    void theAuditLogNamesAServiceThatWasStoppedByItsId() throws Exception {
        String id = Objects.requireNonNull(cluster.read().services().byName("shop_web"))
                .getId();

        assertThat(post("otto", "/skep/services/" + id + "/stop", "{}").status())
                .isEqualTo(200);
        assertThat(request("root", "GET /skep/access/log?user=otto&tail=1&", "").body())
                .contains("shop_web (" + id + ")");
    }

    @Test
    void theAuditLogHasReadsOfStoredFiles() throws Exception {
        assertThat(request("otto", "GET /skep/stacks/shop/source?deployment=3&", "")
                        .status())
                .isEqualTo(200);
        assertThat(request("vera", "GET /skep/stacks/shop/source", "").status()).isEqualTo(403);

        assertThat(request("root", "GET /skep/access/log?user=otto&tail=1&", "").body())
                .contains("GET /skep/stacks/{name}/source", "\"shop --deployment 3\"");
        assertThat(request("root", "GET /skep/access/log?user=vera&tail=1&", "").body())
                .contains("GET /skep/stacks/{name}/source", "\"status\":403");
    }

    @Test
    void notEvenAnAdministratorReachesTheOwnersFiles() throws Exception {
        for (String method : List.of("GET", "POST")) {
            assertThat(request("root", method + " /skep/owner-files", "").body())
                    .contains("only a manager's Unix socket");
        }
    }

    @Test
    void accessCheckMatchesRealDecisions() throws Exception {
        String yes = "\"Allowed\":true";
        String no = "\"Allowed\":false";
        for (String words : List.of(
                "service rm %s_web",
                "docker service remove %s_web",
                "service update %s_web",
                "service create %s_new_db",
                "secret rm %s_key",
                "secret create %s_new",
                "config rm %s_conf",
                "network rm %s_net",
                "container restart %s_web.1",
                "exec %s_web.1",
                "stack deploy %s")) {
            assertThat(check("otto", words.formatted("shop"))).as(words).contains(yes, "\"Stacks\":[\"shop\"]");
            assertThat(check("otto", words.formatted("bank"))).as(words).contains(no);
            assertThat(check("vera", words.formatted("shop"))).as(words).contains(no);
        }
        assertThat(check("vera", "service logs shop_web")).contains(yes);
        assertThat(check("vera", "config ls")).contains(yes);
        assertThat(check("nobody", "service ls")).contains(no);
        assertThat(check("otto", "image ls")).contains(no);
        assertThat(check("otto", "node rm board1")).contains(no);
        assertThat(check("root", "node rm board1")).contains(yes);

        change(UpdateAccess.newBuilder().setEnabled(false));
        assertThat(check("vera", "service rm shop_web")).contains(no);
    }

    @Test
    void theAuditLogHasEveryChangeOfTheRulesInFull() throws Exception {
        String grant = "{'grant': {'Subject': 'anna', 'Role': 'operator', 'Stacks': ['shop*'], 'Labels': ['team=a'],"
                + " 'Nodes': ['pi-*'], 'Allowed': ['port:80', 'mount:/" + "a".repeat(240) + "', 'name:wiki']}}";
        for (String change :
                List.of("{'Name': 'x', 'Enabled': false}", grant, "{'Revoke': 'anna'}", "{'Enabled': true}")) {
            assertThat(post("root", "/skep/access", change).status()).isEqualTo(200);
        }

        assertThat(request("root", "GET /skep/access/log?user=root&tail=4&", "").body())
                .containsSubsequence(
                        "\"enabled: false\"",
                        "\"grant anna operator --stack shop* --label team=a --node pi-* --allow port:80",
                        "--allow name:wiki\"",
                        "\"revoke anna\"",
                        "\"enabled: true\"");
    }

    @Test
    void rejectsRevokedCertificate() throws Exception {
        assertThat(request("gone", "GET /_ping", ""))
                .isEqualTo(new Response(
                        403,
                        "{\"message\":\"access denied: the certificate of gone was revoked; request a new one\"}"));
    }
}
