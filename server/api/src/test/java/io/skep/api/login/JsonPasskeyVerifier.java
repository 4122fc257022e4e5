package io.skep.api.login;

import io.skep.api.http.JsonIn;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.dashboard.SessionCalls;
import io.skep.apitypes.json.JsonMismatchException;
import io.skep.common.json.JsonView;
import io.skep.control.access.login.DashboardSite;
import io.skep.wire.Passkey;
import java.io.UncheckedIOException;

/** Passes a browser's JSON to a {@link PasskeyVerifier}, as the endpoints do. */
final class JsonPasskeyVerifier {
    private final PasskeyVerifier verifier;

    JsonPasskeyVerifier(LoginChallenges challenges) {
        this.verifier = new PasskeyVerifier(challenges);
    }

    Passkey registration(DashboardSite site, JsonIn response) {
        return verifier.registration(site, read(SessionCalls.REGISTER, response));
    }

    int assertion(DashboardSite site, JsonIn response, Passkey passkey) {
        return verifier.assertion(site, read(SessionCalls.LOG_IN, response), passkey);
    }

    private static <B> B read(ApiRoute<?, B, ?> route, JsonIn body) {
        try {
            return route.request().read(new JsonView(body.fields()));
        } catch (JsonMismatchException e) {
            throw new UncheckedIOException(e);
        }
    }
}
