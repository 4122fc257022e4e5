package io.skep.api.login;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.skep.api.ApiServerTest;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.Routes;
import io.skep.api.auth.AuditLog;
import io.skep.api.auth.RequestAuthenticator;
import io.skep.api.backend.EngineInfo;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.system.EventBuffer;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.SupportedReleases;
import io.skep.common.Times;
import io.skep.common.json.JsonView;
import io.skep.control.access.login.AppLogins;
import io.skep.control.access.login.DashboardBackends;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.access.login.DashboardSite;
import io.skep.control.access.login.LoginUses;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.DashboardLogin;
import io.skep.wire.LoginUse;
import io.skep.wire.Node;
import io.skep.wire.UpdateDashboardLogins;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests logins from the dashboard's socket to the real control loop, with access control disabled. */
class DashboardSessionsTest {
    private static final String CLIENT = "192.0.2.7";
    private static final String SECRET =
            "{'Name': 'shop_key', 'Data': 'eA==', 'Labels': {'com.docker.stack.namespace': 'shop'}}";

    private final SoftwarePasskey device = new SoftwarePasskey();
    private final List<String> audit = new ArrayList<>();
    private final EmbeddedChannel administrator = new EmbeddedChannel();
    private FakeCluster cluster;
    private RequestAuthenticator authenticator;

    @BeforeEach
    void enable(@TempDir Path directory) throws Exception {
        cluster =
                FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem());
        cluster.submit(
                change -> change.state().nodes().values().forEach(each -> change.put(Kind.NODE, upgraded(each))));
        FakeNode node = new FakeNode();
        node.manage(cluster, FakeCluster.MANAGER_ID, "10.0.0.1");
        EngineInfo engine = ApiServerTest.engine(directory);
        EventBuffer events = new EventBuffer();
        authenticator = new RequestAuthenticator(
                node,
                new AuditLog(engine.auditFile(), (_, line) -> audit.add(line)),
                Routes.of(engine, node, events, null),
                new Router(),
                caller -> Routes.of(engine, node, events, null, caller));
        RequestAuthenticator.markLocal(administrator);
        send(administrator, "POST /skep/proxy", "{}", 200);
        send(administrator, "POST /skep/dashboard", "{'Name': 'skep.home'}", 200);
    }

    private static Node upgraded(Node node) {
        return node.toBuilder()
                .setDescription(node.getDescription().toBuilder().setFeatureLevel(SupportedReleases.LEVEL))
                .build();
    }

    @AfterEach
    void close() throws Exception {
        cluster.close();
    }

    private JsonView send(EmbeddedChannel connection, String request, String json, int status) throws IOException {
        String[] parts = request.split(" ", 2);
        HttpHeaders headers = new DefaultHttpHeaders().set("Content-Type", "application/json");
        Reply reply = authenticator.handle(
                connection,
                parts[0],
                parts[1] + "?client=" + CLIENT,
                headers,
                ByteString.copyFromUtf8(json.replace('\'', '"')));
        ByteString body = ((Reply.Buffered) reply).body();
        assertThat(reply.status()).as("%s: %s", request, body.toStringUtf8()).isEqualTo(status);
        return body.isEmpty() ? JsonView.EMPTY : JsonView.read(body.toByteArray());
    }

    private static EmbeddedChannel connect() {
        EmbeddedChannel connection = new EmbeddedChannel();
        RequestAuthenticator.markDashboard(connection);
        return connection;
    }

    private void invite(String json) throws IOException {
        JsonView invitation = send(administrator, "POST /skep/dashboard/logins", json, 201);
        device.loginId = invitation.text("ID");
        device.invitation = invitation.text("URL").split("=", 2)[1];
    }

    /** Runs the step {@code register} or {@code passkey}, and returns the session's token. */
    private String logIn(String step, int status) throws Exception {
        String challenge = send(connect(), "POST /login/challenge", "{}", 200).text("Challenge");
        return send(
                        connect(),
                        "POST /login/" + step,
                        device.respond(step.equals("register") ? "create" : "get", challenge),
                        status)
                .text("Session");
    }

    private EmbeddedChannel attach(String token, int status) throws IOException {
        EmbeddedChannel connection = connect();
        send(connection, "POST /login/attach", "{'Session': '" + token + "'}", status);
        return connection;
    }

    private DashboardLogin stored() {
        return Objects.requireNonNull(cluster.localState().dashboardLogins().get(device.loginId));
    }

    private void changeStored(Consumer<DashboardLogin.Builder> change) {
        DashboardLogin.Builder login = stored().toBuilder();
        change.accept(login);
        cluster.submit(transaction -> transaction.put(Kind.DASHBOARD_LOGIN, login.build()));
    }

    @Test
    void theSocketHasNoPermissionsWithoutASession() throws Exception {
        invite("{'User': 'anna', 'Role': 'viewer', 'AllApps': true}");
        send(connect(), "GET /services", "", 404);
        send(attach("", 401), "GET /services", "", 404);
        send(attach(device.invitation, 401), "GET /services", "", 404);
        logIn("passkey", 403);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {'User': 'anna', 'Role': 'viewer', 'AllApps': true}                                         | 403 | 403
            {'User': 'anna', 'AllApps': true, 'Role': 'operator'}                     | 201 | 403
            {'User': 'anna', 'Role': 'operator', 'Stacks': ['blog']} | 403 | 403
            {'User': 'anna', 'Role': 'admin'}                        | 201 | 201
            """)
    void enforcesAndAuditsTheRole(String invitation, int secretStatus, int invitationStatus) throws Exception {
        invite(invitation);
        EmbeddedChannel connection = attach(logIn("register", 200), 200);
        send(connection, "GET /services", "", 200);
        send(connection, "POST /secrets/create", SECRET, secretStatus);
        assertThat(audit.getLast()).contains("dashboard:anna", CLIENT, "shop_key");
        send(connection, "POST /skep/dashboard/logins", "{'User': 'ben', 'AllApps': true}", invitationStatus);
    }

    @Test
    void theLeaderChecksTheRoleAndTheRevocation() throws Exception {
        invite("{'User': 'anna', 'Role': 'viewer', 'AllApps': true}");
        logIn("register", 200);
        Command.Builder command = Command.newBuilder()
                .setCaller(DashboardLogins.caller(stored()))
                .setUpdateDashboardLogins(UpdateDashboardLogins.newBuilder().setRevoke("ben"));
        assertThatThrownBy(() -> cluster.execute(command.build())).hasMessageContaining("requires the admin role");

        invite("{'User': 'ben', 'Role': 'admin'}");
        logIn("register", 200);
        cluster.execute(command.setCaller(DashboardLogins.caller(stored())).build());
        assertThatThrownBy(() -> cluster.execute(command.build()))
                .hasMessageContaining("login of dashboard:ben was revoked");
    }

    @Test
    void anInvitationWorksOnceAndNoTokenIsStored() throws Exception {
        invite("{'User': 'anna', 'Role': 'viewer', 'AllApps': true, 'SessionLifetime': 60000000000}");
        String invited = stored().toString();
        String token = logIn("register", 200);
        logIn("register", 403);
        assertThat(invited + stored() + audit).doesNotContain(token, device.invitation);
        assertThat(Times.of(stored().getSessions(0).getExpiresAt()))
                .isEqualTo(Times.of(stored().getLastLoginAt()).plusSeconds(60));
    }

    @Test
    void useExtendsNoSessionBeyondItsMaximum() throws Exception {
        invite(
                "{'User': 'anna', 'Role': 'viewer', 'AllApps': true, 'SessionLifetime': 600000000000, 'SessionMax': 900000000000}");
        logIn("register", 200);
        Instant login = Times.of(stored().getLastLoginAt());
        Instant start = login.truncatedTo(ChronoUnit.SECONDS);
        reportUse(start.plusSeconds(100), start.plusSeconds(100));
        assertThat(DashboardLogins.expiry(stored().getSessions(0))).isEqualTo(start.plusSeconds(700));
        for (int second : List.of(500, 899)) {
            reportUse(start.plusSeconds(second), start.plusSeconds(second));
            assertThat(DashboardLogins.expiry(stored().getSessions(0))).isEqualTo(login.plusSeconds(900));
        }
    }

    @Test
    void aMaximumBelowTheLifetimeEndsTheDashboardsSessionToo() throws Exception {
        invite("{'User': 'anna', 'Role': 'viewer', 'AllApps': true, 'SessionMax': 60000000000}");
        logIn("register", 200);
        Instant login = Times.of(stored().getLastLoginAt());
        reportUse(login.plusSeconds(30), login.plusSeconds(30));
        assertThat(Times.of(stored().getSessions(0).getExpiresAt())).isEqualTo(login.plusSeconds(60));
        assertThat(DashboardLogins.expiry(stored().getSessions(0))).isEqualTo(login.plusSeconds(60));
    }

    @Test
    void useExtendsASessionOnlyForAppsAndRevivesNone() throws Exception {
        invite("{'User': 'anna', 'Role': 'viewer', 'AllApps': true, 'SessionLifetime': 600000000000}");
        String token = logIn("register", 200);
        Instant start = cluster.now().truncatedTo(ChronoUnit.SECONDS);
        reportUse(start.plusSeconds(100), start.plusSeconds(200));
        DashboardLogin extended = stored();
        assertThat(DashboardLogins.expiry(extended.getSessions(0))).isEqualTo(start.plusSeconds(700));
        assertThat(Times.of(extended.getLastLoginAt())).isEqualTo(start.plusSeconds(100));
        reportUse(start.plusSeconds(100), start.plusSeconds(300));
        reportUse(start.plusSeconds(50), start.plusSeconds(300));
        assertThat(stored()).isEqualTo(extended);

        reportUse(start.plusSeconds(1_000_000), start.plusSeconds(400));
        reportUse(start.plusSeconds(999), start.plusSeconds(1000));
        assertThat(DashboardLogins.expiry(stored().getSessions(0))).isEqualTo(start.plusSeconds(1000));

        changeStored(login -> login.getSessionsBuilder(0).setExpiresAt(Times.of(cluster.now())));
        attach(token, 401);
        String session = "{'Session': '" + token + "'}";
        send(connect(), "POST /login/self", session, 200);
        send(connect(), "POST /login/logout", session, 200);
        send(connect(), "POST /login/self", session, 401);
    }

    private void reportUse(Instant used, Instant now) {
        DashboardSite site = Objects.requireNonNull(DashboardSite.of(cluster.localState()));
        LoginUse use = LoginUse.newBuilder()
                .setCredential(AppLogins.session(site, stored().getSessions(0).getHash())
                        .getId())
                .setEpochSecond(used.getEpochSecond())
                .build();
        cluster.submit(transaction -> LoginUses.record(transaction, now, List.of(use)));
    }

    @Test
    void anExpiredInvitationIsRejectedAndLaterRemoved() throws Exception {
        invite("{'User': 'anna', 'Role': 'viewer', 'AllApps': true}");
        changeStored(login -> login.getInvitationBuilder().setExpiresAt(Times.of(cluster.now())));
        logIn("register", 403);
        assertThat(send(administrator, "GET /skep/dashboard", "", 200).list("Logins"))
                .isEmpty();
        invite("{'User': 'ben', 'Role': 'viewer', 'AllApps': true}");
        assertThat(cluster.localState().dashboardLogins().values())
                .filteredOn(DashboardLogin::hasInvitation)
                .map(DashboardLogin::getUser)
                .containsExactly("ben");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {'User': 'anna', 'AllApps': true, 'Role': 'guest'}                        | guest []
            {'User': 'anna', 'Role': 'operator', 'Stacks': ['blog']} | viewer [blog]
            {'User': 'anna', 'Stacks': ['blog']}                     | guest [blog]
            {'User': 'anna', 'Role': 'admin'}                        | viewer []
            """)
    void anInvitationWithoutARoleExceedsNeitherTheUserNorAViewer(String first, String second) throws IOException {
        invite(first);
        invite("{'User': 'anna'}");
        assertThat(DashboardLogins.roleName(stored()) + " " + stored().getStacksList())
                .isEqualTo(second);
    }

    @Test
    void aNewRoleClosesConnectionsAndKeepsTheSession() throws Exception {
        invite("{'User': 'anna', 'Role': 'admin'}");
        String token = logIn("register", 200);
        EmbeddedChannel connection = attach(token, 200);
        send(connection, "GET /skep/people", "", 200);
        send(administrator, "POST /skep/users/anna/role", "{'Role': 'operator', 'Stacks': ['shop']}", 200);
        assertThat(audit.getLast()).contains("role anna --role operator --stack shop");
        authenticator.closeIfPermissionsChanged(connection);
        assertThat(connection.isOpen()).isFalse();

        EmbeddedChannel again = attach(token, 200);
        send(again, "POST /secrets/create", SECRET, 201);
        send(again, "GET /skep/people", "", 403);
        send(again, "POST /skep/users/anna/role", "{'Role': 'admin'}", 403);
    }

    @Test
    void aCounterMustIncreaseUnlessItStaysZero() throws Exception {
        invite("{'User': 'anna', 'Role': 'viewer', 'AllApps': true}");
        logIn("register", 200);
        logIn("passkey", 200);
        device.counter = 5;
        logIn("passkey", 200);
        logIn("passkey", 403);
        assertThat(audit.getLast()).contains("dashboard:anna", CLIENT, "/login/passkey", "\"status\":403");
    }

    @ParameterizedTest
    @ValueSource(strings = {"expiry", "logout", "user", "id", "rename", "down"})
    void theEndOfASessionClosesItsConnections(String cause) throws Exception {
        invite("{'User': 'anna', 'Role': 'admin'}");
        String token = logIn("register", 200);
        EmbeddedChannel connection = attach(token, 200);
        authenticator.closeIfPermissionsChanged(connection);
        assertThat(connection.isOpen()).isTrue();

        switch (cause) {
            case "expiry" -> changeStored(login -> login.getSessionsBuilder(0).setExpiresAt(Times.of(cluster.now())));
            case "logout" -> send(connect(), "POST /login/logout", "{'Session': '" + token + "'}", 200);
            case "rename" -> send(administrator, "POST /skep/dashboard", "{'Name': 'other.home'}", 200);
            case "down" -> {
                send(administrator, "DELETE /skep/dashboard", "", 200);
                send(administrator, "POST /skep/dashboard", "{'Name': 'skep.home'}", 200);
            }
            default -> {
                send(
                        administrator,
                        "DELETE /skep/dashboard/logins/" + (cause.equals("id") ? device.loginId : "anna"),
                        "",
                        200);
                assertThat(audit.getLast()).contains("DELETE /skep/dashboard/logins");
            }
        }
        send(connection, "GET /services", "", 401);
        attach(token, 401);
        authenticator.closeIfPermissionsChanged(connection);
        assertThat(connection.isOpen()).isFalse();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {'User': 'group:a', 'AllApps': true}                                | invalid user name
            {'User': 'a', 'Role': 'viewer'}                    | the invitation names no app
            {'User': 'a', 'Role': 'root'}                      | invalid role
            {'User': 'a', 'Role': 'admin', 'Stacks': ['shop']} | the admin role cannot have a scope
            {'User': 'a', 'AllApps': true, 'Role': 'operator', 'Allowed': ['all']}                  | invalid --allow value
            {'User': 'a', 'AllApps': true, 'SessionLifetime': -1}               | invalid session lifetime: expected 1 second to 90 days
            {'User': 'a', 'AllApps': true, 'SessionMax': 0}                     | invalid maximum session lifetime: expected 1 second to 365 days
            {'User': 'a', 'AllApps': true, 'InvitationLifetime': 700000000000000} | invalid invitation lifetime: expected 1 second to 7 days
            """)
    void rejectsInvalidInvitations(String json, String message) throws IOException {
        assertThat(send(administrator, "POST /skep/dashboard/logins", json, 400).text("message"))
                .startsWith(message);
    }

    @Test
    void nodesDoNotGetTheServerKeyAndTheRouteIsForTheLan() {
        ClusterState state = cluster.localState();
        assertThat(DashboardBackends.of(state).toByteString().toString(StandardCharsets.ISO_8859_1))
                .doesNotContain(
                        Objects.requireNonNull(DashboardBackends.keys(state)).getServerKeyPem());
        assertThat(RouteTable.of(state).routes().getFirst().getLanOnly()).isTrue();
    }
}
