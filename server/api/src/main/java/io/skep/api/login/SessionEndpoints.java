package io.skep.api.login;

import com.google.protobuf.ByteString;
import io.skep.api.http.JsonIn;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.dashboard.AppLoginLink;
import io.skep.apitypes.dashboard.LoginClient;
import io.skep.apitypes.dashboard.PasskeyAssertion;
import io.skep.apitypes.dashboard.PasskeyChallenge;
import io.skep.apitypes.dashboard.PasskeyRegistration;
import io.skep.apitypes.dashboard.SessionCalls;
import io.skep.apitypes.dashboard.SessionReference;
import io.skep.apitypes.dashboard.SessionUser;
import io.skep.apitypes.dashboard.StartedSession;
import io.skep.common.network.ProxySyntax;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.access.login.DashboardSite;
import io.skep.control.access.login.UserApps;
import io.skep.control.model.CommandException;
import io.skep.control.network.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.ApiCaller;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UpdateDashboardLogins;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Consumer;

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

        final DashboardSite site;
        ApiCaller caller = ApiCaller.getDefaultInstance();

        Attempt(DashboardSite site) {

            this.site = site;
        }

        ByteString hashOf(String token) {
            return LoginTokens.hash(site, token);
        }
    }

    /** The most that browsers allow. Use extends a session, so only the cluster knows when it ends. */
    private static final Duration COOKIE_LIFETIME = Duration.ofDays(400);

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
        router.add(SessionCalls.ATTACH, call -> {
            BrowserSession session = session(call);
            if (session.isGuest()) {
                // The page then goes to the login, which lists the guest's apps.
                throw new ApiException(401, "guests have no access to the dashboard");
            }
            if (!session.isValid(clusterProvider.cluster())) {
                throw BrowserSession.missing();
            }
            bind.accept(session);
            return None.NONE;
        });
        router.add(SessionCalls.LOG_OUT, call -> logOut(session(call)));
        router.add(SessionCalls.SELF, call -> self(session(call)));
        router.add(SessionCalls.OPEN_APP, call -> openApp(call.query(), call.body()));
        addLimited(router, SessionCalls.CHALLENGE, this::challenge);
        addLimited(router, SessionCalls.REGISTER, this::register);
        addLimited(router, SessionCalls.LOG_IN, this::logIn);
        return router;
    }

    /** Requests over the limit are not audited, so that they cannot flood the log. */
    private <B, R> void addLimited(
            Router router, ApiRoute<LoginClient, B, R> route, BiFunction<Attempt, B, R> endpoint) {
        router.add(route, Router.InputMode.WHOLE, call -> {
            InetAddress client = client(call.query());
            if (!limit.tryAcquire(client)) {
                throw new ApiException(429, "too many login attempts from your address; try again in a minute");
            }
            JsonIn body = call.raw().json();
            Attempt attempt = new Attempt(site());
            Reply reply;
            try {
                reply = call.reply(endpoint.apply(attempt, call.read(body)));
            } catch (ApiException | CommandException e) {
                reply = router.errorReply(route.method(), route.pattern(), e);
            }
            if (!route.equals(SessionCalls.CHALLENGE) || reply.status() != 200) {
                audit.add(
                        attempt.caller,
                        client.getHostAddress(),
                        route.name(),
                        attempt.caller.getLoginId(),
                        reply.status());
            }
            return reply;
        });
    }

    private static InetAddress client(LoginClient query) {
        try {
            return InetAddress.ofLiteral(query.client());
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

    private BrowserSession session(TypedCall<LoginClient, SessionReference, ?> call) {
        return session(call.query(), call.body().session());
    }

    private BrowserSession session(LoginClient query, String token) {
        ClusterAccess cluster = clusterProvider.cluster();
        DashboardSite site = site();
        ByteString hash = LoginTokens.hash(site, token);
        // A known session needs no quorum. An unknown one may just have started on another manager.
        DashboardLogin login = DashboardLogins.bySession(cluster.localState(), hash, cluster.now())
                .or(() -> DashboardLogins.bySession(cluster.read(), hash, cluster.now()))
                .orElseThrow(BrowserSession::missing);
        return new BrowserSession(
                DashboardLogins.caller(login), login.getUser(), client(query).getHostAddress(), site, hash);
    }

    private PasskeyChallenge challenge(Attempt attempt, PasskeyChallenge.Request request) {
        if (request.invitation() == null) {
            return new PasskeyChallenge(challenges.issue(), null, null, null);
        }
        DashboardLogin invited = invited(attempt, request.invitation());
        return new PasskeyChallenge(
                challenges.issue(), invited.getId(), invited.getUser(), DashboardLogins.roleName(invited));
    }

    private DashboardLogin invited(Attempt attempt, String invitation) {
        ClusterAccess cluster = clusterProvider.cluster();
        DashboardLogin login = DashboardLogins.byInvitation(cluster.read(), attempt.hashOf(invitation), cluster.now())
                .orElseThrow(() -> new ApiException(403, DashboardLogins.INVALID_INVITATION));
        attempt.caller = DashboardLogins.caller(login);
        return login;
    }

    private StartedSession register(Attempt attempt, PasskeyRegistration response) {
        var _ = invited(attempt, response.invitation());
        String token = LoginTokens.next();
        execute(UpdateDashboardLogins.newBuilder()
                .setRegister(UpdateDashboardLogins.Register.newBuilder()
                        .setInvitationHash(attempt.hashOf(response.invitation()))
                        .setPasskey(verifier.registration(attempt.site, response))
                        .setSessionHash(LoginTokens.hash(attempt.site, token))));
        return new StartedSession(token, COOKIE_LIFETIME.toSeconds());
    }

    private StartedSession logIn(Attempt attempt, PasskeyAssertion response) {
        DashboardLogin login = clusterProvider
                .cluster()
                .read()
                .dashboardLogins()
                .get(response.userHandle().toStringUtf8());
        if (login == null || !login.hasPasskey()) {
            throw new ApiException(403, DashboardLogins.UNKNOWN_PASSKEY);
        }
        attempt.caller = DashboardLogins.caller(login);
        String token = LoginTokens.next();
        execute(UpdateDashboardLogins.newBuilder()
                .setLogIn(UpdateDashboardLogins.LogIn.newBuilder()
                        .setLoginId(login.getId())
                        .setSignCount(verifier.assertion(attempt.site, response, login.getPasskey()))
                        .setSessionHash(LoginTokens.hash(attempt.site, token))));
        return new StartedSession(token, COOKIE_LIFETIME.toSeconds());
    }

    /** Describes a session's user, with the apps that admit them. */
    private SessionUser self(BrowserSession session) {
        ClusterState state = clusterProvider.cluster().localState();
        RouteTable routes = RouteTable.of(state);
        UserApps allowed = new UserApps(state);
        List<String> apps = routes.routes().stream()
                .filter(route -> allowed.admits(route, session.user()) && ProxySyntax.isHost(route.getHost()))
                .map(routes::url)
                .toList();
        return new SessionUser(session.user(), session.isGuest(), apps);
    }

    private AppLoginLink openApp(LoginClient query, AppLoginLink.Request request) {
        BrowserSession session = session(query, request.session());
        ClusterAccess cluster = clusterProvider.cluster();
        return new AppLoginLink(AppHandoff.url(cluster.localState(), session, request, cluster.now()));
    }

    private None logOut(BrowserSession session) {
        execute(UpdateDashboardLogins.newBuilder().setLogOut(session.tokenHash()));
        audit.add(
                session.caller(),
                session.client(),
                SessionCalls.LOG_OUT.name(),
                session.caller().getLoginId(),
                200);
        return None.NONE;
    }

    private void execute(UpdateDashboardLogins.Builder change) {
        clusterProvider.execute(command -> command.setUpdateDashboardLogins(change));
    }
}
