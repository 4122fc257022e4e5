package io.skep.api.login;

import com.google.protobuf.Duration;
import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.RoleJson;
import io.skep.certs.CredentialException;
import io.skep.certs.api.PinnedCertificate;
import io.skep.control.certificate.PrivateRoot;
import io.skep.control.login.DashboardLogins;
import io.skep.control.login.DashboardSite;
import io.skep.control.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.DashboardKeys;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DashboardToken;
import io.skep.wire.UpdateDashboardLogins;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;

/** {@code /skep/dashboard}: enables the dashboard behind the proxy, and manages its logins. A Skep extension. */
public final class DashboardEndpoints {
    public static final String PATH = "/skep/dashboard";
    public static final String LOGINS = PATH + "/logins";

    private static final Duration INVITATION_LIFETIME =
            Duration.newBuilder().setSeconds(3600).build();
    private static final Duration SESSION_LIFETIME =
            Duration.newBuilder().setSeconds(24 * 3600).build();

    private final ClusterProvider clusterProvider;

    public DashboardEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add("GET", PATH, _ -> status());
        router.add("POST", PATH, call -> enable(call.json()));
        router.add("DELETE", PATH, _ -> disable());
        router.add("POST", LOGINS, call -> invite(call.json()));
        router.add("DELETE", LOGINS + "/{name}", call -> revoke(call.path("name")));
    }

    private Reply status() {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        Instant now = cluster.now();
        DashboardSite site = DashboardSite.of(state);
        List<DashboardLogin> logins = DashboardLogins.usable(state, now)
                .filter(login -> !login.hasAppToken())
                .sorted(Comparator.comparing(DashboardLogin::getUser))
                .toList();
        return Reply.json(JsonOut.object(out -> {
            out.text("URL", site == null ? "" : site.origin());
            out.flag("Public", RouteTable.settings(state).getDashboardPublic());
            out.array("Logins", logins, (item, login) -> write(item, login, now));
        }));
    }

    private static void write(JsonOut out, DashboardLogin login, Instant now) {
        out.text("ID", login.getId());
        out.text("User", login.getUser());
        out.text("Role", DashboardLogins.roleName(login));
        out.texts("Stacks", login.getStacksList());
        out.texts("Allowed", login.getAllowedList());
        if (login.hasPasskey()) {
            out.time("LastLoginAt", login.getLastLoginAt());
        } else {
            out.time("InvitationExpiresAt", login.getInvitation().getExpiresAt());
        }
        out.array(
                "Sessions",
                DashboardLogins.sessions(login, now),
                (item, session) -> item.time("ExpiresAt", session.getExpiresAt()));
    }

    private Reply enable(JsonIn in) throws CredentialException {
        PinnedCertificate server = PinnedCertificate.create("skep dashboard");
        PinnedCertificate client = PinnedCertificate.create("skep proxy");
        execute(UpdateDashboardLogins.newBuilder()
                .setEnable(UpdateDashboardLogins.Enable.newBuilder()
                        .setHost(in.text("Name"))
                        .setPublic(in.flag("Public"))
                        .setKeys(DashboardKeys.newBuilder()
                                .setServerCertificatePem(server.certificatePem())
                                .setServerKeyPem(server.keyPem())
                                .setClientCertificatePem(client.certificatePem())
                                .setClientKeyPem(client.keyPem()))));
        return status();
    }

    private Reply disable() {
        execute(UpdateDashboardLogins.newBuilder().setDisable(UpdateDashboardLogins.Disable.getDefaultInstance()));
        return Reply.json(JsonOut.object(_ -> {}));
    }

    private Reply invite(JsonIn in) {
        ClusterState state = clusterProvider.cluster().read();
        DashboardSite site = DashboardSite.of(state);
        if (site == null) {
            throw new ApiException(
                    409, "the dashboard has no address; run \"skep proxy up\" and \"skep dashboard up NAME\" first");
        }
        String token = LoginTokens.next();
        Role role = in.has("Role") ? RoleJson.readWithGuest(in.text("Role")) : Role.VIEWER;
        Duration lifetime = in.has("InvitationLifetime") ? in.duration("InvitationLifetime") : INVITATION_LIFETIME;
        DashboardLogin login = DashboardLogin.newBuilder()
                .setId(LoginTokens.nextLoginId())
                .setUser(in.text("User"))
                .setRole(role.getNumber())
                .addAllStacks(in.texts("Stacks"))
                .addAllAllowed(in.texts("Allowed"))
                .setSessionLifetime(in.has("SessionLifetime") ? in.duration("SessionLifetime") : SESSION_LIFETIME)
                .setInvitation(DashboardToken.newBuilder().setHash(LoginTokens.hash(site, token)))
                .build();
        execute(UpdateDashboardLogins.newBuilder()
                .setInvite(UpdateDashboardLogins.Invite.newBuilder()
                        .setLogin(login)
                        .setLifetime(lifetime)));
        return Reply.json(201, JsonOut.object(out -> {
            out.text("ID", login.getId());
            // Browsers do not send a fragment, so the token reaches no log and no link preview.
            out.text("URL", site.origin() + "/login.html#invitation=" + token);
            PrivateRoot.forHost(state, site.host()).ifPresent(root -> {
                out.text("RootURL", root.pageUrl());
                out.text("RootFingerprint", root.fingerprint());
            });
        }));
    }

    private Reply revoke(String name) {
        execute(UpdateDashboardLogins.newBuilder().setRevoke(name));
        return Reply.json(JsonOut.object(_ -> {}));
    }

    private void execute(UpdateDashboardLogins.Builder change) {
        clusterProvider.execute(command -> command.setUpdateDashboardLogins(change));
    }
}
