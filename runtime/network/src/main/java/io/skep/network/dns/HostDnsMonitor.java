package io.skep.network.dns;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises a condition when the host's DNS servers no longer resolve names. A container's failed query only triggers a
 * probe, because one domain may be broken. Probes are compared with the best earlier result, which a file keeps across
 * reboots, so a host that never had a resolver or the internet is not reported.
 *
 * <p>One thread calls {@link #check}; any may record a query.
 */
public final class HostDnsMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(HostDnsMonitor.class);

    /** Containers on the host network or the default bridge send their queries past Skep. */
    private static final Duration IDLE_PERIOD = Duration.ofSeconds(40);

    /** Longer than the restart of a DNS server. */
    private static final Duration CONFIRM = Duration.ofSeconds(20);

    private static final int SERVERS_MAX = 3;

    /** From worst to best. The names are stored. */
    private enum Quality {
        SILENT,
        RESPONDS,
        RESOLVES
    }

    private final NetworkNamespace host;
    private final Path file;
    private final NodeConditions conditions;
    private final UpstreamProbe probe = new UpstreamProbe("");
    private final AtomicBoolean queryFailed = new AtomicBoolean();

    /** The servers that gave the best result. */
    private String bestServers = "";

    private Quality best = Quality.SILENT;
    private List<InetAddress> probed = List.of();
    private Duration due = Duration.ZERO;
    private @Nullable Duration failingSince;

    public HostDnsMonitor(NetworkNamespace host, Path file, NodeConditions conditions) {
        this.host = host;
        this.file = file;
        this.conditions = conditions;
        try {
            List<String> lines = Files.readAllLines(file);
            if (lines.size() == 2) {
                best = Quality.valueOf(lines.getFirst());
                bestServers = lines.getLast();
            }
        } catch (IOException | IllegalArgumentException e) {
            LOG.debug("dns: no earlier result in {}: {}", file, e.toString());
        }
    }

    /** Notes that none of the host's servers has answered a container's query. */
    public void recordFailure() {
        queryFailed.set(true);
    }

    /**
     * Probes the servers if that is due, and waits for them.
     *
     * @param now the time since this was created
     */
    public void check(List<InetAddress> configured, Duration now) {
        List<InetAddress> servers = configured.stream().limit(SERVERS_MAX).toList();
        boolean suspected = queryFailed.getAndSet(false) || failingSince != null;
        // Having no server may be intended, so it counts only if one was removed and a container misses it.
        boolean needed = servers.isEmpty()
                ? suspected && !probed.isEmpty()
                : suspected || !servers.equals(probed) || now.compareTo(due) >= 0;
        if (!needed) {
            return;
        }
        probed = servers.isEmpty() ? probed : servers;
        due = now.plus(IDLE_PERIOD);
        String names = servers.stream().map(Subnet::text).collect(Collectors.joining(", "));
        Quality quality = probe(servers);
        // A new server may be meant to resolve only local names.
        Quality expected = best == Quality.RESOLVES && !names.equals(bestServers) ? Quality.RESPONDS : best;
        if (quality.compareTo(expected) >= 0) {
            clear();
            remember(quality, names);
        } else if (failingSince == null) {
            failingSince = now;
        } else if (now.minus(failingSince).compareTo(CONFIRM) >= 0) {
            conditions.raise(condition(names));
        }
    }

    /** Withdraws the condition, as when no container needs the servers. */
    public void clear() {
        failingSince = null;
        conditions.clear(NodeCondition.Type.HOST_DNS, "");
    }

    private Quality probe(List<InetAddress> servers) {
        Quality quality = Quality.SILENT;
        for (InetAddress server : servers) {
            UpstreamProbe.Result result = probe.test(DnsForwarder.Server.of(server, host));
            if (result == UpstreamProbe.Result.ANSWERED) {
                return Quality.RESOLVES;
            } else if (result != UpstreamProbe.Result.NO_RESPONSE) {
                quality = Quality.RESPONDS;
            }
        }
        return quality;
    }

    private void remember(Quality quality, String servers) {
        if (quality == Quality.SILENT || (quality == best && servers.equals(bestServers))) {
            return;
        }
        best = quality;
        bestServers = servers;
        try {
            Files.write(file, List.of(quality.name(), servers));
        } catch (IOException e) {
            LOG.debug("dns: failed to write {}: {}", file, e.getMessage());
        }
    }

    private static NodeCondition condition(String servers) {
        return new NodeCondition(
                NodeCondition.Type.HOST_DNS,
                "",
                (servers.isEmpty()
                                ? "the host no longer has a DNS server"
                                : "the host's DNS servers (" + servers + ") no longer resolve names")
                        + ", so containers cannot reach hosts outside the cluster by name",
                "check the DNS server and its internet connection, or set another in /etc/resolv.conf;"
                        + " dns in daemon.json overrides that file");
    }
}
