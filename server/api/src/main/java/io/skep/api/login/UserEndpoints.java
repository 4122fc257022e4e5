package io.skep.api.login;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.EnumNames;
import io.skep.api.json.RoleJson;
import io.skep.control.login.UserCredential;
import io.skep.control.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.wire.AccessRule;
import io.skep.wire.AppToken;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateDashboardLogins;
import java.util.Locale;

/** {@code /skep/users}: people, with their certificates, passkeys and tokens. A Skep extension. */
public final class UserEndpoints {
    public static final String PATH = "/skep/users";

    private final ClusterProvider clusterProvider;

    public UserEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add("GET", PATH, _ -> list());
        router.add("POST", PATH, call -> add(call.json()));
        router.add("POST", PATH + "/{name}/tokens", this::addToken);
        router.add(
                "DELETE",
                PATH + "/{name}",
                call -> change(UpdateAccess.newBuilder().setRemoveUser(call.path("name"))));
    }

    private Reply list() {
        ClusterAccess cluster = clusterProvider.cluster();
        return Reply.json(JsonOut.array(UserCredential.all(cluster.read(), cluster.now()), (out, credential) -> {
            out.text("ID", credential.id());
            out.text("User", credential.user());
            out.text("Type", EnumNames.lower(credential.type()));
            out.texts("Roles", credential.roles());
            out.texts("Scope", credential.scope());
        }));
    }

    private Reply add(JsonIn in) {
        return change(UpdateAccess.newBuilder()
                .setAddUser(UpdateAccess.AddUser.newBuilder()
                        .setFingerprint(in.text("Fingerprint"))
                        .setRule(AccessRule.newBuilder()
                                .setSubject(in.text("User"))
                                .setRole(RoleJson.read(in.text("Role")))
                                .addAllStacks(in.texts("Stacks"))
                                .addAllAllowed(in.texts("Allowed")))));
    }

    private Reply addToken(Call call) {
        String user = call.path("name");
        String host = call.json().text("Host").toLowerCase(Locale.ROOT);
        var _ = AppHandoff.routeFor(RouteTable.of(clusterProvider.cluster().read()), host, user);
        String token = LoginTokens.next();
        DashboardLogin login = DashboardLogin.newBuilder()
                .setId(LoginTokens.nextLoginId())
                .setUser(user)
                .setAppToken(AppToken.newBuilder().setHost(host).setHash(LoginTokens.appHash(host, token)))
                .build();
        clusterProvider.execute(command -> command.setUpdateDashboardLogins(
                UpdateDashboardLogins.newBuilder().setAddToken(login)));
        return Reply.json(201, JsonOut.object(out -> {
            out.text("ID", login.getId());
            out.text("Token", token);
        }));
    }

    private Reply change(UpdateAccess.Builder change) {
        clusterProvider.execute(command -> command.setUpdateAccess(change));
        return Reply.json(JsonOut.object(_ -> {}));
    }
}
