package io.skep.proxy;

import io.skep.common.network.ProxySyntax;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.ProxyRoute;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Probes one route: regularly through one proxy, and through this node's own after its clients' errors. Only one thread
 * at a time may call it.
 */
final class RouteWatch {
    /**
     * A proxy to probe through.
     *
     * @param regular false if only clients' errors start a probe
     */
    record Via(String nodeId, ProbeClient client, boolean regular, boolean own) {}

    /** While responses are invalid, one in this many probes tries the other protocol too. */
    private static final int OTHER_PROTOCOL_PERIOD = 6;

    private final Map<String, ProbeRunner> runners = new TreeMap<>();
    private final String key;
    private ProxyRoute route;
    private @Nullable ProxyTargets targets;
    private boolean wasFailing;
    private boolean clientsHaveFailed;
    private boolean clientsConfirm;
    private boolean clientsKeepFailing;

    // Probes write these.
    private final AtomicInteger misunderstood = new AtomicInteger();
    private volatile boolean triggered;
    private volatile boolean hasPassed;
    private volatile boolean grpc;

    RouteWatch(ProxyRoute route) {
        this.route = route;
        this.key = RouteMap.key(route);
    }

    ProxyRoute route() {
        return route;
    }

    boolean onlyConnects() {
        return route.getProbe().getPath().isEmpty();
    }

    /** Forgets the failures if the route now leads elsewhere. */
    void update(ProxyRoute next) {
        if (!next.getProbe().equals(route.getProbe()) || !next.getServiceId().equals(route.getServiceId())) {
            hasPassed = false;
        }
        if (!next.toBuilder().setMaintenance(route.getMaintenance()).build().equals(route)) {
            runners.clear();
        }
        route = next;
    }

    /** Takes this node's view of the route's tasks and clients. */
    void observe(@Nullable ProxyTargets current, ClientTraffic traffic) {
        if (!Objects.equals(current, targets)) {
            targets = current;
            runners.clear();
        }
        boolean failing = false;
        for (ProbeRunner runner : runners.values()) {
            failing |= runner.isFailing();
        }
        if (wasFailing && !failing) {
            traffic.forget(key);
        }
        wasFailing = failing;
        if (traffic.isTroubled(key)) {
            triggered = true;
            clientsHaveFailed = true;
        }
        clientsConfirm = failing && (clientsConfirm || traffic.keepsFailing(key));
        clientsKeepFailing = !failing && traffic.keepsFailing(key);
    }

    /**
     * Starts the probes that are due.
     *
     * @param served whether this node's clients have just got good responses
     * @param knock tests whether the backend accepts this node's connections; null if that is unknown
     */
    void step(long now, Semaphore permits, List<Via> vias, boolean served, Supplier<@Nullable ProbeResult> knock)
            throws InterruptedException {
        runners.keySet()
                .removeIf(id -> vias.stream().noneMatch(via -> via.nodeId().equals(id)));
        ProxyRoute current = route;
        for (Via via : vias) {
            ProbeRunner runner = runners.computeIfAbsent(
                    via.nodeId(), id -> new ProbeRunner(subject(Source.ROUTE).setViaNodeId(id)));
            boolean suspect = runner.isSuspect() || (via.own() && triggered);
            if (suspect || via.regular()) {
                runner.startIfDue(now, permits, () -> {
                    if (via.own()) {
                        triggered = false;
                    }
                    if (current.getProbe().getPath().isEmpty()) {
                        return served ? ProbeResult.PASSED : knock.get();
                    }
                    return request(via.client(), current, hasPassed && !suspect, knock);
                });
            }
        }
    }

    private @Nullable ProbeResult request(
            ProbeClient client, ProxyRoute current, boolean onlyIfIdle, Supplier<@Nullable ProbeResult> knock) {
        boolean triedGrpc = grpc;
        ProbeResult result = client.probe(current, onlyIfIdle, triedGrpc);
        if (result != null && result.failure() == Kind.NO_CONNECTION) {
            result = cause(current, knock.get());
        }
        // A gRPC server may speak only HTTP/2.
        if (result == null || !(result.failure() == Kind.INVALID_RESPONSE || (triedGrpc && result.isUnconnected()))) {
            misunderstood.set(0);
        } else if (misunderstood.getAndIncrement() % OTHER_PROTOCOL_PERIOD == 0) {
            ProbeResult other = client.probe(current, false, !triedGrpc);
            if (other != null && other.failure() == null) {
                grpc = !triedGrpc;
                result = other;
            }
        }
        if (result != null && result.failure() == null) {
            hasPassed = true;
        }
        return result;
    }

    /**
     * HAProxy 2.4 does not say why it has failed to connect. If the port is open, TLS has failed, or that node's path.
     */
    private static ProbeResult cause(ProxyRoute route, @Nullable ProbeResult knocked) {
        if (knocked != null && knocked.failure() != null) {
            return knocked;
        }
        return ProbeResult.failed(
                knocked != null && route.getOptions().hasTls() ? Kind.INVALID_RESPONSE : Kind.NO_CONNECTION);
    }

    void addFailures(List<BackendFailure> failures) {
        for (ProbeRunner runner : runners.values()) {
            runner.failure(this::mayBeNormal)
                    .ifPresent(failure -> failures.add(failure.toBuilder()
                            .setMaybeStarting(failure.getKind() == Kind.REFUSED
                                    && !route.getDirect()
                                    && !hasPassed
                                    && !clientsHaveFailed)
                            .build()));
        }
        if (clientsKeepFailing) {
            failures.add(subject(Source.CLIENTS).build());
        }
    }

    /** The application behind a wildcard does not know the name that a probe makes up. */
    private boolean mayBeNormal(ProbeResult result) {
        return !hasPassed
                && !clientsConfirm
                && (result.mayBeNormal(route.getProbe())
                        || (ProxySyntax.isWildcard(route.getHost()) && result.failure() == Kind.ERROR_STATUS));
    }

    private BackendFailure.Builder subject(Source source) {
        return BackendFailure.newBuilder()
                .setSource(source)
                .setServiceId(route.getServiceId())
                .setRoute(route.getHost() + route.getPath())
                .setPort(route.getExtraPort() ? route.getPort() : 0);
    }
}
