package io.skep.daemon.metrics;

import io.skep.operations.usage.UsageHistory;
import io.skep.proxy.NodeProxy;
import io.skep.proxy.RouteCounters;
import io.skep.wire.ProxyRoute;
import io.skep.wire.UsageMetric;
import io.skep.wire.UsageSubject;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Samples the proxy's counters, for the usage history and for scrapes. Idle while it has no routes. Thread-safe. */
public final class RouteSampler {
    public static final Duration PERIOD = Duration.ofSeconds(5);

    private static final Logger LOG = LoggerFactory.getLogger(RouteSampler.class);

    private final @Nullable NodeProxy proxy;
    private final RouteCounters counters;
    private final UsageHistory history;
    private final AtomicBoolean sampling = new AtomicBoolean();

    public RouteSampler(@Nullable NodeProxy proxy, RouteCounters counters, UsageHistory history) {
        this.proxy = proxy;
        this.counters = counters;
        this.history = history;
    }

    List<ProxyRoute> routes() {
        return proxy == null ? List.of() : proxy.config().getRoutesList();
    }

    RouteCounters.Counts total(ProxyRoute route) {
        return counters.total(route);
    }

    /** Starts a sample in the background. */
    public void check() {
        if (!routes().isEmpty() && sampling.compareAndSet(false, true)) {
            Thread.ofVirtual().name("proxy-counters").start(() -> {
                try {
                    counters.sample(routes(), this::record);
                } catch (IOException e) {
                    // HAProxy's own failures are a node condition.
                    LOG.debug("proxy: failed to sample the routes: {}", e.toString());
                } finally {
                    sampling.set(false);
                }
            });
        }
    }

    /** Most nodes get no requests, and so write nothing. */
    private void record(ProxyRoute route, RouteCounters.Counts increase) {
        if (total(route).requests() + increase.requests() == 0) {
            return;
        }
        UsageSubject subject = UsageSubject.newBuilder()
                .setKind("route")
                .setName(route.getHost() + route.getPath())
                .setService(route.getServiceName())
                .setStack(route.getStack())
                .build();
        history.add(subject, "Requests", UsageMetric.Aggregation.SUM, (double) increase.requests());
        history.add(subject, "ClientErrors", UsageMetric.Aggregation.SUM, (double) increase.clientErrors());
        history.add(subject, "ServerErrors", UsageMetric.Aggregation.SUM, (double) increase.serverErrors());
    }
}
