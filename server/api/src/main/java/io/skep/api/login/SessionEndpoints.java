package io.skep.api.login;

import com.google.protobuf.ByteString;
import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.common.network.ProxySyntax;
import io.skep.control.login.AppLogins;
import io.skep.control.login.DashboardLogins;
import io.skep.control.login.DashboardSite;
import io.skep.control.model.CommandException;
import io.skep.control.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.wire.ApiCaller;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UpdateDashboardLogins;
import java.net.InetAddress;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The private protocol of the dashboard's socket. The dashboard's process has no permissions of its own: a connection
 * reaches only these endpoints until {@code /login/attach} binds it to a session, and from then on only the API, as
 * that session's user. Each request names the browser's address in the parameter {@code client}. Thread-safe.
 */
public final class SessionEndpoints {
    /** Writes an entry to the audit log. */
    @FunctionalInterface
    public interface Auditor {
        void add(ApiCaller caller, String from, String action, String object, int status);
    }

    /** One request. Its caller is anonymous until the request has named a login. */
    private static final class Attempt {
        final JsonIn body;
        final DashboardSite site;
        ApiCaller caller = ApiCaller.getDefaultInstance();

        Attempt(JsonIn body, DashboardSite site) {
            this.body = body;
            this.site = site;
        }

        ByteString hashOf(String field) {
            return LoginTokens.hash(site, body.text(field));
        }
    }

    private static final String CHALLENGE = "/login/challenge";

    private final ClusterProvider clusterProvider;
    private final Auditor audit;
    private final LoginRateLimit limit = new LoginRateLimit(System::nanoTime);
    private final LoginChallenges challenges = new LoginChallenges(System::nanoTime);
    private final PasskeyVerifier verifier = new PasskeyVerifier(challenges);

    public SessionEndpoints(ClusterProvider clusterProvider, Auditor audit) {
        this.clusterProvider = clusterProvider;
        this.audit = audit;
    }

    /** Returns the router for one connection, which {@code bind} binds to a session. */
    public Router router(Consumer<BrowserSession> bind) {
        Router router = new Router();
        router.add("POST", "/login/attach", call -> {
            BrowserSession session = session(call);
            if (session.isGuest()) {
                // The page then goes to the login, which lists the guest's apps.
                throw new ApiException(401, "guests have no access to the dashboard");
            }
            bind.accept(session);
            return Reply.empty(200);
        });
        router.add("POST", "/login/logout", this::logOut);
        router.add("POST", "/login/self", this::self);
        router.add("POST", "/login/app", this::openApp);
        addLimited(router, CHALLENGE, this::challenge);
        addLimited(router, "/login/register", this::register);
        addLimited(router, "/login/passkey", this::logIn);
        return router;
    }

    /** Requests over the limit are not audited, so that they cannot flood the log. */
    private void addLimited(Router router, String path, Function<Attempt, Reply> endpoint) {
        router.add("POST", path, call -> {
            InetAddress client = client(call);
            if (!limit.tryAcquire(client)) {
                throw new ApiException(429, "too many login attempts from your address; try again in a minute");
            }
            Attempt attempt = new Attempt(call.json(), site());
            Reply reply;
            try {
                reply = endpoint.apply(attempt);
            } catch (ApiException | CommandException e) {
                reply = router.errorReply("POST", path, e);
            }
            if (!path.equals(CHALLENGE) || reply.status() != 200) {
                audit.add(
                        attempt.caller,
                        client.getHostAddress(),
                        "POST " + path,
                        attempt.caller.getLoginId(),
                        reply.status());
            }
            return reply;
        });
    }

    private static InetAddress client(Call call) {
        try {
            return InetAddress.ofLiteral(call.query("client"));
        } catch (IllegalArgumentException _) {
            throw new ApiException(400, "invalid client address from the proxy: expected an IP address");
        }
    }

    private DashboardSite site() {
        DashboardSite site = DashboardSite.of(clusterProvider.cluster().localState());
        if (site == null) {
            throw new ApiException(503, "the dashboard is disabled");
        }
        return site;
    }

    private BrowserSession session(Call call) {
        ClusterAccess cluster = clusterProvider.cluster();
        DashboardSite site = site();
        ByteString hash = LoginTokens.hash(site, call.json().text("Session"));
        // A known session needs no quorum. An unknown one may just have started on another manager.
        DashboardLogin login = DashboardLogins.bySession(cluster.localState(), hash, cluster.now())
                .or(() -> DashboardLogins.bySession(cluster.read(), hash, cluster.now()))
                .orElseThrow(BrowserSession::missing);
        return new BrowserSession(
                DashboardLogins.caller(login), login.getUser(), client(call).getHostAddress(), site, hash);
    }

    private Reply challenge(Attempt attempt) {
        DashboardLogin invited = attempt.body.has("Invitation") ? invited(attempt) : null;
        return Reply.json(JsonOut.object(out -> {
            out.text("Challenge", challenges.issue());
            if (invited != null) {
                out.text("ID", invited.getId());
                out.text("User", invited.getUser());
                out.text("Role", DashboardLogins.roleName(invited));
            }
        }));
    }

    private DashboardLogin invited(Attempt attempt) {
        ClusterAccess cluster = clusterProvider.cluster();
        DashboardLogin login = DashboardLogins.byInvitation(cluster.read(), attempt.hashOf("Invitation"), cluster.now())
                .orElseThrow(() -> new ApiException(403, DashboardLogins.INVALID_INVITATION));
        attempt.caller = DashboardLogins.caller(login);
        return login;
    }

    private Reply register(Attempt attempt) {
        DashboardLogin login = invited(attempt);
        String token = LoginTokens.next();
        execute(UpdateDashboardLogins.newBuilder()
                .setRegister(UpdateDashboardLogins.Register.newBuilder()
                        .setInvitationHash(attempt.hashOf("Invitation"))
                        .setPasskey(verifier.registration(attempt.site, attempt.body))
                        .setSessionHash(LoginTokens.hash(attempt.site, token))));
        return started(login, token);
    }

    private Reply logIn(Attempt attempt) {
        DashboardLogin login = clusterProvider
                .cluster()
                .read()
                .dashboardLogins()
                .get(attempt.body.bytes("UserHandle").toStringUtf8());
        if (login == null || !login.hasPasskey()) {
            throw new ApiException(403, DashboardLogins.UNKNOWN_PASSKEY);
        }
        attempt.caller = DashboardLogins.caller(login);
        String token = LoginTokens.next();
        execute(UpdateDashboardLogins.newBuilder()
                .setLogIn(UpdateDashboardLogins.LogIn.newBuilder()
                        .setLoginId(login.getId())
                        .setSignCount(verifier.assertion(attempt.site, attempt.body, login.getPasskey()))
                        .setSessionHash(LoginTokens.hash(attempt.site, token))));
        return started(login, token);
    }

    private static Reply started(DashboardLogin login, String token) {
        return Reply.json(JsonOut.object(out -> {
            out.text("Session", token);
            out.number("LifetimeSeconds", login.getSessionLifetime().getSeconds());
        }));
    }

    /** Describes a session's user, with the apps that admit them. */
    private Reply self(Call call) {
        BrowserSession session = session(call);
        RouteTable routes = RouteTable.of(clusterProvider.cluster().localState());
        List<String> apps = routes.routes().stream()
                .filter(route -> AppLogins.admits(route, session.user()) && ProxySyntax.isHost(route.getHost()))
                .map(routes::url)
                .toList();
        return Reply.json(JsonOut.object(out -> {
            out.text("User", session.user());
            out.flag("Guest", session.isGuest());
            out.texts("Apps", apps);
        }));
    }

    private Reply openApp(Call call) {
        BrowserSession session = session(call);
        ClusterAccess cluster = clusterProvider.cluster();
        String url = AppHandoff.url(cluster.localState(), session, call.json(), cluster.now());
        return Reply.json(JsonOut.object(out -> out.text("URL", url)));
    }

    private Reply logOut(Call call) {
        BrowserSession session = session(call);
        execute(UpdateDashboardLogins.newBuilder().setLogOut(session.tokenHash()));
        audit.add(
                session.caller(),
                session.client(),
                "POST /login/logout",
                session.caller().getLoginId(),
                200);
        return Reply.empty(200);
    }

    private void execute(UpdateDashboardLogins.Builder change) {
        clusterProvider.execute(command -> command.setUpdateDashboardLogins(change));
    }
}
