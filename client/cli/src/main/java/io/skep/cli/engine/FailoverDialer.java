package io.skep.cli.engine;

import io.skep.cli.engine.EndpointDialer.Ping;
import io.skep.http.ApiExchange.UnreachableException;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Connects to the first endpoint that responds, and prefers it from then on. It fails over before the caller has the
 * connection, so no request is sent twice. Thread-safe.
 */
final class FailoverDialer implements EngineConnection.Dialer {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration FAILOVER_TIMEOUT = Duration.ofSeconds(5);

    private final ClientPrograms programs;
    private final Consumer<String> notices;

    /** The preferred one is first. */
    private volatile List<DaemonEndpoint> endpoints;

    private volatile boolean hasResponded;

    FailoverDialer(List<DaemonEndpoint> endpoints, ClientPrograms programs, Consumer<String> notices) {
        this.endpoints = endpoints;
        this.programs = programs;
        this.notices = notices;
    }

    @Override
    public EngineConnection dial() throws IOException {
        List<DaemonEndpoint> candidates = endpoints;
        boolean several = candidates.size() > 1;
        EndpointDialer dialer = new EndpointDialer(programs, several ? FAILOVER_TIMEOUT : TIMEOUT);
        List<DialFailure> failures = new ArrayList<>();
        for (DaemonEndpoint endpoint : candidates) {
            DaemonAddress address = DaemonAddress.parse(endpoint.host());
            try {
                EngineConnection connection = dialer.dial(
                        address, endpoint, several ? Ping.FOR_FAILOVER : hasResponded ? Ping.NEVER : Ping.FOR_VERSION);
                hasResponded = true;
                if (!failures.isEmpty()) {
                    prefer(endpoint, failures.getFirst());
                }
                return connection;
            } catch (EndpointDialer.OlderDaemonException e) {
                throw e;
            } catch (IOException e) {
                failures.add(new DialFailure(endpoint, address, e));
            }
        }
        throw new UnreachableException("failed to connect to "
                + (several ? "any manager of cluster " + candidates.getFirst().cluster() : "the daemon") + ": "
                + String.join("; ", failures.stream().map(DialFailure::summary).toList()) + "; "
                + failures.getFirst().fix());
    }

    private synchronized void prefer(DaemonEndpoint endpoint, DialFailure failure) {
        List<DaemonEndpoint> reordered = new ArrayList<>(endpoints);
        if (reordered.getFirst().equals(failure.endpoint()) && reordered.remove(endpoint)) {
            reordered.addFirst(endpoint);
            endpoints = reordered;
            notices.accept("the manager of context " + failure.endpoint().context() + " is unreachable ("
                    + failure.summary() + "); using context " + endpoint.context());
        }
    }

    DaemonEndpoint preferred() {
        return endpoints.getFirst();
    }

    /** Drops the endpoints at an IP address. Returns false, and keeps them, if there is no other. */
    synchronized boolean avoid(String address) {
        List<DaemonEndpoint> others =
                endpoints.stream().filter(each -> !each.leadsTo(address)).toList();
        if (!others.isEmpty()) {
            endpoints = others;
        }
        return !others.isEmpty();
    }

    /** Returns the endpoint for all further connections: one that responds, if there is a choice. */
    synchronized DaemonEndpoint pin() throws IOException {
        if (endpoints.size() > 1) {
            dial().close();
        }
        DaemonEndpoint pinned = endpoints.getFirst();
        endpoints = List.of(pinned);
        return pinned;
    }
}
