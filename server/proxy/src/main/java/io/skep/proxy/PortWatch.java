package io.skep.proxy;

import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.DeclaredPort;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Semaphore;

/** Probes a published port that is declared to be HTTP. Only one thread at a time may call it. */
final class PortWatch {
    /** Without the proxy, the application logs this node's address. fail2ban counts such denials over 10 minutes. */
    private static final Set<Integer> DENIALS = Set.of(401, 403, 429);

    private static final int DENIED_PERIOD_SECONDS = 15 * 60;

    private final DeclaredPort port;
    private final ProbeRunner runner;
    private volatile boolean hasPassed;
    private volatile long quietUntil;

    PortWatch(DeclaredPort port) {
        this.port = port;
        this.runner = new ProbeRunner(BackendFailure.newBuilder()
                .setSource(Source.PORT)
                .setServiceId(port.getServiceId())
                .setPort(port.getTargetPort())
                .setViaNodeId(port.getNodeId()));
    }

    void step(long now, Semaphore permits) throws InterruptedException {
        runner.startIfDue(
                now,
                permits,
                () -> now < quietUntil ? ProbeConnection.knock(port.getAddress(), port.getPort()) : request(now));
    }

    private ProbeResult request(long now) {
        ProbeResult result = ProbeConnection.request(
                port.getAddress(), port.getPort(), port.getProbe().getPath());
        if (result.failure() == null) {
            hasPassed = true;
        }
        if (DENIALS.contains(result.status())) {
            quietUntil = now + DENIED_PERIOD_SECONDS;
        }
        return result;
    }

    /** A firewall may always have admitted clients, and not the other nodes. */
    Optional<BackendFailure> failure() {
        return runner.failure(result -> !hasPassed && (result.isUnconnected() || result.mayBeNormal(port.getProbe())));
    }
}
