package io.skep.provision.host;

import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.time.Duration;
import java.time.temporal.ChronoUnit;

/** Creates API clients that reach a host's local socket over ssh, which needs neither certificates nor an open port. */
public final class HostApis {
    static final ApiClient.Limits LIMITS =
            new ApiClient.Limits(64 << 20, Duration.ofMinutes(2), ChronoUnit.FOREVER.getDuration());
    static final ApiClient.Decoder DECODER = (_, status, error) -> new ApiStatusException(status, error.message());

    private HostApis() {}

    /** Creates a client. The dialer starts {@code docker system dial-stdio} on the host. */
    public static ApiClient overSsh(EngineConnection.Dialer dialer) {
        return new ApiClient(dialer, LIMITS, DECODER);
    }
}
