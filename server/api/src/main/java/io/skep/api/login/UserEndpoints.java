package io.skep.api.login;

import io.skep.api.http.Router;
import io.skep.api.json.RoleJson;
import io.skep.apitypes.None;
import io.skep.apitypes.user.CredentialName;
import io.skep.apitypes.user.CredentialSummary;
import io.skep.apitypes.user.IssuedToken;
import io.skep.apitypes.user.NewUser;
import io.skep.apitypes.user.UserRole;
import io.skep.apitypes.user.UserRoutes;
import io.skep.apitypes.user.UserSummary;
import io.skep.control.access.login.Person;
import io.skep.control.access.login.UserCredential;
import io.skep.control.network.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.wire.AccessRule;
import io.skep.wire.AppToken;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateDashboardLogins;
import java.util.List;
import java.util.Locale;

/** {@code /skep/users}: people, with their certificates, passkeys and tokens. A Skep extension. */
public final class UserEndpoints {

    private final ClusterProvider clusterProvider;

    public UserEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(
                UserRoutes.LIST,
                _ -> people().stream()
                        .flatMap(user -> user.credentials().stream())
                        .toList());
        router.add(UserRoutes.PEOPLE, _ -> people());
        router.add(UserRoutes.SET_ROLE, call -> setRole(call.path("name"), call.body()));
        router.add(UserRoutes.RENAME, call -> rename(call.path("id"), call.body()));
        router.add(UserRoutes.ADD, call -> add(call.body()));
        router.add(UserRoutes.ADD_TOKEN, call -> addToken(call.path("name"), call.body()));
        router.add(UserRoutes.REMOVE, call -> change(UpdateAccess.newBuilder().setRemoveUser(call.path("name"))));
    }

    private List<UserSummary> people() {
        ClusterAccess cluster = clusterProvider.cluster();
        return Person.all(cluster.read(), cluster.now()).stream()
                .map(UserEndpoints::describe)
                .toList();
    }

    private static UserSummary describe(Person person) {
        return new UserSummary(
                person.name(),
                person.roles().stream().map(RoleJson::write).toList(),
                person.rules().stream().map(RoleJson::write).toList(),
                RoleJson.write(person.defaultRole()),
                person.credentials().stream()
                        .map(each -> new CredentialSummary(
                                each.id(),
                                person.name(),
                                typeOf(each),
                                each.roles(),
                                each.scope(),
                                each.name(),
                                each.lastUsedAt()))
                        .toList());
    }

    private static CredentialSummary.Type typeOf(UserCredential credential) {
        return switch (credential.type()) {
            case CERTIFICATE -> CredentialSummary.Type.CERTIFICATE;
            case PASSKEY -> CredentialSummary.Type.PASSKEY;
            case INVITATION -> CredentialSummary.Type.INVITATION;
            case TOKEN -> CredentialSummary.Type.TOKEN;
        };
    }

    private None add(NewUser in) {
        return change(UpdateAccess.newBuilder()
                .setAddUser(UpdateAccess.AddUser.newBuilder()
                        .setFingerprint(in.fingerprint())
                        .setName(in.name())
                        .setKeepRules(in.keepRules())
                        .setRule(AccessRule.newBuilder()
                                .setSubject(in.user())
                                .setRole(in.keepRules() ? AccessRule.Role.NONE : RoleJson.read(in.role()))
                                .addAllStacks(in.stacks())
                                .addAllAllowed(in.allowed()))));
    }

    private None setRole(String user, UserRole in) {
        return change(UpdateAccess.newBuilder()
                .setSetRole(AccessRule.newBuilder()
                        .setSubject(user)
                        .setRole(RoleJson.readWithGuest(in.role()))
                        .addAllStacks(in.stacks())
                        .addAllAllowed(in.allowed())));
    }

    private None rename(String id, CredentialName in) {
        return change(UpdateAccess.newBuilder()
                .setRename(UpdateAccess.Rename.newBuilder().setId(id).setName(in.name())));
    }

    private IssuedToken addToken(String user, IssuedToken.Request request) {
        String host = request.host().toLowerCase(Locale.ROOT);
        var _ = AppHandoff.routeFor(RouteTable.of(clusterProvider.cluster().read()), host, user);
        String token = LoginTokens.next();
        DashboardLogin login = DashboardLogin.newBuilder()
                .setId(LoginTokens.nextLoginId())
                .setUser(user)
                .setName(request.name())
                .setAppToken(AppToken.newBuilder().setHost(host).setHash(LoginTokens.appHash(host, token)))
                .build();
        clusterProvider.execute(command -> command.setUpdateDashboardLogins(
                UpdateDashboardLogins.newBuilder().setAddToken(login)));
        return new IssuedToken(login.getId(), token);
    }

    private None change(UpdateAccess.Builder change) {
        clusterProvider.execute(command -> command.setUpdateAccess(change));
        return None.NONE;
    }
}
