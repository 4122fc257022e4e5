package io.skep.api.login;

import com.google.protobuf.Duration;
import io.skep.api.backend.WideningGuard;
import io.skep.api.http.Call;
import io.skep.api.http.Router;
import io.skep.api.json.RoleJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.DashboardSettings;
import io.skep.apitypes.dashboard.DashboardStatus;
import io.skep.apitypes.dashboard.InvitationLink;
import io.skep.apitypes.dashboard.InvitationRequest;
import io.skep.certs.CredentialException;
import io.skep.certs.api.PinnedCertificate;
import io.skep.common.Times;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.access.login.DashboardSite;
import io.skep.control.access.login.Person;
import io.skep.control.network.certificate.PrivateRoot;
import io.skep.control.network.proxy.ProxyCommands;
import io.skep.control.network.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.DashboardKeys;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DashboardToken;
import io.skep.wire.ProxySettings;
import io.skep.wire.UpdateDashboardLogins;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** {@code /skep/dashboard}: enables the dashboard behind the proxy, and manages its logins. A Skep extension. */
public final class DashboardEndpoints {

    private static final Duration INVITATION_LIFETIME =
            Duration.newBuilder().setSeconds(3600).build();
    private static final Duration SESSION_LIFETIME =
            Duration.newBuilder().setSeconds(24 * 3600).build();

    private final ClusterProvider clusterProvider;

    public DashboardEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(DashboardRoutes.STATUS, _ -> status());
        router.add(DashboardRoutes.ENABLE, call -> enable(call.raw(), call.body()));
        router.add(DashboardRoutes.DISABLE, _ -> disable());
        router.add(DashboardRoutes.INVITE, call -> invite(call.body()));
        router.add(DashboardRoutes.REVOKE, call -> revoke(call.path("name")));
    }

    private DashboardStatus status() {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        Instant now = cluster.now();
        DashboardSite site = DashboardSite.of(state);
        List<DashboardLogin> logins = DashboardLogins.usable(state, now)
                .filter(login -> !login.hasAppToken())
                .sorted(Comparator.comparing(DashboardLogin::getUser))
                .toList();
        ProxySettings settings = RouteTable.settings(state);
        return new DashboardStatus(
                site == null ? "" : site.origin(),
                settings.getDashboardPublic(),
                settings.getDashboardPublic() || settings.getLoginPublic(),
                ProxyCommands.lastDashboardHost(state),
                logins.stream().map(login -> describe(login, now)).toList());
    }

    private static DashboardStatus.Login describe(DashboardLogin login, Instant now) {
        return new DashboardStatus.Login(
                login.getId(),
                login.getUser(),
                DashboardLogins.roleName(login),
                login.getStacksList(),
                login.getAllowedList(),
                login.hasPasskey() ? Times.of(login.getLastLoginAt()) : null,
                login.hasPasskey() ? null : Times.of(login.getInvitation().getExpiresAt()),
                DashboardLogins.sessions(login, now).stream()
                        .map(session -> new DashboardStatus.Session(DashboardLogins.expiry(session)))
                        .toList());
    }

    private DashboardStatus enable(Call call, DashboardSettings in) throws CredentialException {
        PinnedCertificate server = PinnedCertificate.create("skep dashboard");
        PinnedCertificate client = PinnedCertificate.create("skep proxy");
        WideningGuard.execute(
                clusterProvider,
                call,
                command -> command.getUpdateDashboardLoginsBuilder()
                        .setEnable(UpdateDashboardLogins.Enable.newBuilder()
                                .setHost(in.name())
                                .setPublic(in.isPublic())
                                .setPublicLogin(in.publicLogin())
                                .setKeys(DashboardKeys.newBuilder()
                                        .setServerCertificatePem(server.certificatePem())
                                        .setServerKeyPem(server.keyPem())
                                        .setClientCertificatePem(client.certificatePem())
                                        .setClientKeyPem(client.keyPem()))));
        return status();
    }

    private None disable() {
        execute(UpdateDashboardLogins.newBuilder().setDisable(UpdateDashboardLogins.Disable.getDefaultInstance()));
        return None.NONE;
    }

    private InvitationLink invite(InvitationRequest in) {
        ClusterState state = clusterProvider.cluster().read();
        DashboardSite site = DashboardSite.of(state);
        if (site == null) {
            throw new ApiException(
                    409, "the dashboard has no address; run \"skep proxy up\" and \"skep dashboard up NAME\" first");
        }
        String token = LoginTokens.next();
        AccessRule role = roleOf(state, in);
        Duration lifetime = lifetime(in.invitationLifetime(), INVITATION_LIFETIME);
        DashboardLogin.Builder login = DashboardLogin.newBuilder()
                .setId(LoginTokens.nextLoginId())
                .setUser(in.user())
                .setName(in.name())
                .setRole(role.getRoleValue())
                .addAllStacks(role.getStacksList())
                .addAllAllowed(in.allowed())
                .setSessionLifetime(lifetime(in.sessionLifetime(), SESSION_LIFETIME))
                .setInvitation(DashboardToken.newBuilder().setHash(LoginTokens.hash(site, token)));
        if (in.sessionMax() != null) {
            login.setSessionMax(lifetime(in.sessionMax(), SESSION_LIFETIME));
        }
        execute(UpdateDashboardLogins.newBuilder()
                .setInvite(UpdateDashboardLogins.Invite.newBuilder()
                        .setLogin(login)
                        .setLifetime(lifetime)));
        Optional<PrivateRoot> root = PrivateRoot.forHost(state, site.host());
        return new InvitationLink(
                login.getId(),
                // Browsers do not send a fragment, so the token reaches no log and no link preview.
                site.origin() + "/login.html#invitation=" + token,
                root.map(PrivateRoot::pageUrl).orElse(""),
                root.map(PrivateRoot::fingerprint).orElse(""),
                in.sessionMax());
    }

    private AccessRule roleOf(ClusterState state, InvitationRequest in) {
        Optional<Person> known = Person.find(state, clusterProvider.cluster().now(), in.user());
        if (known.isPresent()
                && in.role() == null
                && in.stacks().isEmpty()
                && in.allowed().isEmpty()
                && !in.allApps()) {
            return known.get().defaultRole();
        }
        Role role = in.role() != null ? RoleJson.readWithGuest(in.role()) : Role.NONE;
        boolean hasAllApps = role == Role.ADMIN
                || known.stream()
                        .flatMap(person -> person.roles().stream())
                        .anyMatch(each -> each.getRole() == role && each.getStacksCount() == 0);
        if (in.allApps() && !in.stacks().isEmpty()) {
            throw new ApiException(400, "conflicting options: name some apps, or all");
        } else if (in.stacks().isEmpty() && !in.allApps() && !hasAllApps) {
            throw new ApiException(400, "the invitation names no app; add --app NAME for each, or --all-apps");
        }
        return AccessRule.newBuilder().setRole(role).addAllStacks(in.stacks()).build();
    }

    private static Duration lifetime(@Nullable Long nanos, Duration byDefault) {
        return nanos == null
                ? byDefault
                : Duration.newBuilder()
                        .setSeconds(nanos / 1_000_000_000L)
                        .setNanos((int) (nanos % 1_000_000_000L))
                        .build();
    }

    private None revoke(String name) {
        execute(UpdateDashboardLogins.newBuilder().setRevoke(name));
        return None.NONE;
    }

    private void execute(UpdateDashboardLogins.Builder change) {
        clusterProvider.execute(command -> command.setUpdateDashboardLogins(change));
    }
}
