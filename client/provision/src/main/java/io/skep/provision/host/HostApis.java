package io.skep.provision.host;

import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.temporal.ChronoUnit;

/** Creates API clients that reach a host's local socket over ssh, which needs neither certificates nor an open port. */
public final class HostApis {
    static final ApiClient.Limits LIMITS =
            new ApiClient.Limits(64 << 20, Duration.ofMinutes(2), ChronoUnit.FOREVER.getDuration());
    static final ApiClient.Decoder DECODER = (_, status, body) -> new ApiStatusException(status, message(body));

    private HostApis() {}

    /** Creates a client. The dialer starts {@code docker system dial-stdio} on the host. */
    public static ApiClient overSsh(EngineConnection.Dialer dialer) {
        return new ApiClient(dialer, LIMITS, DECODER);
    }

    private static String message(byte[] body) {
        try {
            return JsonView.read(body).text("message");
        } catch (IOException e) {
            return new String(body, 0, Math.min(body.length, 500), StandardCharsets.UTF_8);
        }
    }
}
