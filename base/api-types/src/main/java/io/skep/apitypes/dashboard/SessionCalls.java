package io.skep.apitypes.dashboard;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** The private protocol between the dashboard's process and its daemon. */
public final class SessionCalls {
    /** Binds the connection to a session. From then on it serves the API, as that session's user. */
    public static final ApiRoute<LoginClient, SessionReference, None> ATTACH = ApiRoute.of("POST", "/login/attach")
            .withQuery(LoginClient.class)
            .takes(SessionReference.class)
            .returnsNoBody(200);

    /** Ends a session. */
    public static final ApiRoute<LoginClient, SessionReference, None> LOG_OUT = ApiRoute.of("POST", "/login/logout")
            .withQuery(LoginClient.class)
            .takes(SessionReference.class)
            .returnsNoBody(200);

    /** Describes a session's user. */
    public static final ApiRoute<LoginClient, SessionReference, SessionUser> SELF = ApiRoute.of("POST", "/login/self")
            .withQuery(LoginClient.class)
            .takes(SessionReference.class)
            .returns(SessionUser.class);

    /** Carries a session to an app's name. */
    public static final ApiRoute<LoginClient, AppLoginLink.Request, AppLoginLink> OPEN_APP = ApiRoute.of(
                    "POST", "/login/app")
            .withQuery(LoginClient.class)
            .takes(AppLoginLink.Request.class)
            .returns(AppLoginLink.class);

    /** Issues a WebAuthn challenge. */
    public static final ApiRoute<LoginClient, PasskeyChallenge.Request, PasskeyChallenge> CHALLENGE = ApiRoute.of(
                    "POST", "/login/challenge")
            .withQuery(LoginClient.class)
            .takes(PasskeyChallenge.Request.class)
            .returns(PasskeyChallenge.class);

    /** Exchanges an invitation for a passkey, and starts a session. */
    public static final ApiRoute<LoginClient, PasskeyRegistration, StartedSession> REGISTER = ApiRoute.of(
                    "POST", "/login/register")
            .withQuery(LoginClient.class)
            .takes(PasskeyRegistration.class)
            .returns(StartedSession.class);

    /** Verifies a passkey, and starts a session. */
    public static final ApiRoute<LoginClient, PasskeyAssertion, StartedSession> LOG_IN = ApiRoute.of(
                    "POST", "/login/passkey")
            .withQuery(LoginClient.class)
            .takes(PasskeyAssertion.class)
            .returns(StartedSession.class);

    private SessionCalls() {}
}
