package io.skep.network.dns;

import io.skep.common.NodeCondition;
import io.skep.common.network.Subnet;
import io.skep.network.dns.UpstreamProbe.Result;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Chooses the servers that the LAN DNS forwards to, and tracks whether they answer.
 *
 * <p>Once the router's DHCP names the cluster as the DNS server, the nodes' own leases do too. If no configured server
 * is left that leads out of the cluster, the last ones that did are used, and then the gateways. A configured server
 * that is only down is not replaced, because its owner may rely on its filters.
 *
 * <p>Time is counted in calls of {@link #check}. Thread-safe.
 */
final class LanUpstreams {
    private static final int CHECKS_PER_PROBE = 4;
    private static final int FAILURES_MAX = 3;
    private static final int CONFIGURED_MAX = 8;

    /** What is known about one server. */
    private static final class Health {
        private boolean loops;
        private boolean answered;
        private int failures;
        private boolean lastQueryFailed;

        boolean isDown() {
            return failures >= FAILURES_MAX;
        }
    }

    private final UpstreamSources sources;
    private final Predicate<InetAddress> isCluster;
    private final Function<InetAddress, Result> probe;
    private final Executor executor;
    private final Map<InetAddress, Health> health = new HashMap<>();
    private List<InetAddress> lastUsable;
    private List<InetAddress> gateways = List.of();
    private long checks;

    /** @param isCluster whether an address is known to have one of the cluster's LAN DNS servers */
    LanUpstreams(
            UpstreamSources sources,
            Predicate<InetAddress> isCluster,
            Function<InetAddress, Result> probe,
            Executor executor) {
        this.sources = sources;
        this.isCluster = isCluster;
        this.probe = probe;
        this.executor = executor;
        this.lastUsable = sources.lastUsable();
    }

    /** Returns the servers to ask, in order; those that are down come last. A new one is probed in the background. */
    List<InetAddress> servers() {
        List<InetAddress> configured = configured();
        synchronized (this) {
            List<InetAddress> usable = usable(candidates(configured));
            for (InetAddress server : usable) {
                if (health.putIfAbsent(server, new Health()) == null) {
                    executor.execute(() -> probe(server, configured));
                }
            }
            return usable.stream().sorted(Comparator.comparing(this::isDown)).toList();
        }
    }

    /** Records the outcome of a client's query. */
    synchronized void recordQuery(InetAddress server, boolean answered) {
        Health known = health.get(server);
        if (known != null) {
            known.lastQueryFailed = !answered;
            if (answered) {
                known.failures = 0;
            }
        }
    }

    /** Probes the servers that are due, and waits for them. Returns the condition if no server answers. */
    Optional<NodeCondition> check() {
        List<InetAddress> configured = configured();
        CompletableFuture.allOf(due(configured).stream()
                        .map(server -> CompletableFuture.runAsync(() -> probe(server, configured), executor))
                        .toArray(CompletableFuture<?>[]::new))
                .join();
        return condition(configured);
    }

    private List<InetAddress> configured() {
        return sources.configured().stream().distinct().limit(CONFIGURED_MAX).toList();
    }

    private synchronized List<InetAddress> due(List<InetAddress> configured) {
        boolean all = checks++ % CHECKS_PER_PROBE == 0;
        if (all) {
            gateways = sources.gateways();
        }
        List<InetAddress> candidates = candidates(configured);
        health.keySet().retainAll(candidates);
        List<InetAddress> due = new ArrayList<>();
        for (InetAddress server : candidates) {
            boolean isNew = !health.containsKey(server);
            Health known = health.computeIfAbsent(server, _ -> new Health());
            if (isCluster.test(server)) {
                // The floating address is still the cluster's after this node has released it.
                known.loops = true;
            } else if (all || isNew || known.failures > 0) {
                due.add(server);
            }
        }
        return due;
    }

    private void probe(InetAddress server, List<InetAddress> configured) {
        Result result = probe.apply(server);
        synchronized (this) {
            Health known = health.get(server);
            if (known == null) {
                return;
            }
            if (result != Result.NO_RESPONSE) {
                known.loops = result == Result.LOOP;
                known.answered = !known.loops;
            }
            boolean failed = result == Result.NO_RESPONSE || (result == Result.ERROR && known.lastQueryFailed);
            known.failures = failed ? Math.min(known.failures + 1, FAILURES_MAX) : 0;
            List<InetAddress> proven =
                    usable(configured).stream().filter(this::hasAnswered).toList();
            if (!proven.isEmpty() && !lastUsable.equals(proven) && !lastUsable.equals(usable(configured))) {
                lastUsable = proven;
                sources.storeLastUsable(proven);
            }
        }
    }

    private List<InetAddress> candidates(List<InetAddress> configured) {
        return usable(configured).isEmpty()
                ? Stream.of(configured, lastUsable, gateways)
                        .flatMap(List::stream)
                        .distinct()
                        .toList()
                : configured;
    }

    private List<InetAddress> usable(List<InetAddress> servers) {
        return servers.stream().filter(server -> !leadsBack(server)).toList();
    }

    private boolean leadsBack(InetAddress server) {
        Health known = health.get(server);
        return isCluster.test(server) || (known != null && known.loops);
    }

    private boolean hasAnswered(InetAddress server) {
        Health known = health.get(server);
        return known != null && known.answered;
    }

    private boolean isDown(InetAddress server) {
        Health known = health.get(server);
        return known != null && known.isDown();
    }

    private synchronized Optional<NodeCondition> condition(List<InetAddress> configured) {
        List<InetAddress> candidates = candidates(configured);
        // A host that has never had a DNS server is on an isolated LAN.
        if ((configured.isEmpty() && lastUsable.isEmpty())
                || !usable(candidates).stream().allMatch(this::isDown)) {
            return Optional.empty();
        }
        return Optional.of(new NodeCondition(
                NodeCondition.Type.LAN_DNS,
                "",
                "the LAN DNS cannot resolve outside names: "
                        + candidates.stream()
                                .map(server -> Subnet.text(server)
                                        + (leadsBack(server) ? " leads back to this cluster" : " does not answer"))
                                .collect(Collectors.joining(", ")),
                "repair that DNS server, or name a working one outside the cluster as \"dns\" under \"daemon\" in"
                        + " cluster.yaml, or in this node's daemon.json"));
    }
}
