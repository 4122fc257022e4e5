package io.skep.provision.host;

import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The API of Docker Engine on Windows. During or shortly after a join, Windows moves the network adapter to a virtual
 * switch, which drops ssh connections. For a few minutes from then, this client reconnects.
 */
final class WindowsApiClient extends ApiClient {
    private static final Duration OUTAGE_MAX = Duration.ofMinutes(5);

    private final Consumer<String> notices;
    private final InstantSource clock;
    private volatile Instant retriesEnd = Instant.MIN;

    WindowsApiClient(EngineConnection.Dialer dialer, Consumer<String> notices, InstantSource clock) {
        super(dialer, HostApis.LIMITS, HostApis.DECODER);
        this.notices = notices;
        this.clock = clock;
    }

    @Override
    public synchronized byte[] download(ApiRequest request) throws IOException {
        if (request.path().equals("/swarm/join")) {
            retriesEnd = clock.instant().plus(OUTAGE_MAX);
            return retry(attempt -> Optional.of(attempt > 1 && hasJoined() ? new byte[0] : super.download(request)));
        }
        return request.method().equals("GET") ? reconnecting(() -> super.download(request)) : super.download(request);
    }

    /** Finds out whether a join whose response was lost has taken effect. */
    private boolean hasJoined() throws IOException {
        String state =
                HostApis.DECODER.json(super.download(ApiRequest.get("/info"))).text("Swarm", "LocalNodeState");
        if (state.equals("pending")) {
            throw new IOException("the node has not joined; check that it reaches the managers' port");
        }
        return state.equals("active");
    }

    /** Runs work that changes nothing on the host, and repeats it if it fails shortly after a join. */
    <T> T reconnecting(EngineConnection.Exchange<T> work) throws IOException {
        return retry(_ -> Optional.of(work.run()));
    }

    private <T> T retry(PollLoop.Check<T> work) throws IOException {
        try {
            return PollLoop.every(Duration.ofSeconds(1)).until(attempt -> {
                try {
                    return work.run(attempt);
                } catch (IOException e) {
                    if (e instanceof ApiStatusException || clock.instant().isAfter(retriesEnd)) {
                        throw e;
                    }
                    if (attempt == 1) {
                        notices.accept("reconnecting, because Windows resets its network when it joins");
                    }
                    return Optional.empty();
                }
            });
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }
}
