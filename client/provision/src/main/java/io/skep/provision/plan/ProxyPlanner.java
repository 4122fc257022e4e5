package io.skep.provision.plan;

import io.skep.apitypes.proxy.ProxyChange;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.apitypes.proxy.TunnelSettings;
import io.skep.common.network.Subnet;
import io.skep.provision.host.FirewallRule;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.ProxyRouting;
import io.skep.provision.inventory.ProxySection;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Plans {@code proxy}: HAProxy and its ports on the hosts, and the cluster's settings. */
public final class ProxyPlanner {
    /** On the managers, for the proxies of all nodes. */
    private static final int DASHBOARD_PORT = 2378;

    private final @Nullable ProxySection proxy;
    private final String lanDomain;

    public ProxyPlanner(Inventory inventory) {
        this.proxy = inventory.proxy();
        this.lanDomain = inventory.daemon().get("lan-domain") instanceof String domain
                ? domain.toLowerCase(Locale.ROOT).replaceFirst("\\.$", "")
                : "";
    }

    /** Returns the request that applies a section. */
    public ProxyChange request(ProxySection section) {
        ProxyRouting routing = section.routing();
        return new ProxyChange(
                section.httpPort(),
                section.httpsPort(),
                lanDomain.isEmpty() ? null : lanDomain,
                section.lanSubnets(),
                List.of(),
                routing.outsidePort(),
                routing.tunnel(),
                routing.requestLog(),
                routing.routes());
    }

    /** Returns the ports of a host's proxy, if it has one. Without the key, a new host follows the cluster. */
    public List<Integer> ports(InventoryHost host, @Nullable ClusterFacts cluster) {
        if (!host.runsSkep()) {
            return List.of();
        }
        if (proxy != null) {
            return proxy.enabled() ? List.of(proxy.httpPort(), proxy.httpsPort()) : List.of();
        }
        ProxyDetails current = current(cluster);
        return current.enabled() ? List.of(current.httpPort(), current.httpsPort()) : List.of();
    }

    static List<FirewallRule> rules(InventoryHost host, List<Integer> ports, Collection<String> sources) {
        List<FirewallRule> rules = new ArrayList<>();
        ports.forEach(port -> rules.add(new FirewallRule(FirewallRule.ANY, port, "tcp")));
        if (!ports.isEmpty() && host.isManager()) {
            sources.forEach(source -> rules.add(new FirewallRule(source, DASHBOARD_PORT, "tcp")));
        }
        return rules;
    }

    /** Returns the rules that let a tunnel's sources reach its port. */
    List<FirewallRule> tunnelRules(InventoryHost host, @Nullable ClusterFacts cluster) {
        if (ports(host, cluster).isEmpty()) {
            return List.of();
        }
        TunnelSettings tunnel = proxy == null ? null : proxy.routing().tunnel();
        if (tunnel == null) {
            tunnel = current(cluster).tunnel();
        }
        int port = tunnel.port();
        // A firewall lists a single address without a prefix length.
        return tunnel.sources().stream()
                .map(Subnet::parse)
                .filter(source -> !source.address().isLoopbackAddress())
                .map(source -> source.size().equals(BigInteger.ONE) ? Subnet.text(source.address()) : source.toString())
                .map(source -> new FirewallRule(source.endsWith("/0") ? FirewallRule.ANY : source, port, "tcp"))
                .toList();
    }

    Map<ClusterStep, String> steps(@Nullable ClusterFacts cluster) {
        Map<ClusterStep, String> steps = new EnumMap<>(ClusterStep.class);
        ProxyDetails current = current(cluster);
        if (proxy == null) {
            return steps;
        }
        if (proxy.acme() != null
                && (cluster == null
                        || !cluster.acme().enabled()
                        || !cluster.acme().options().equals(proxy.acme()))) {
            steps.put(ClusterStep.ACME, "order certificates with ACME, which accepts the CA's terms of service");
        }
        List<String> changes = proxy.routing().changes(current);
        if (proxy.enabled() && !(changes.isEmpty() && matches(current, proxy))) {
            steps.put(
                    ClusterStep.PROXY,
                    (current.enabled() ? "configure" : "start") + " the HTTPS proxy on ports " + proxy.httpPort()
                            + " and " + proxy.httpsPort()
                            + (changes.isEmpty() ? "" : ": " + String.join(", ", changes)));
        } else if (!proxy.enabled() && current.enabled()) {
            steps.put(ClusterStep.PROXY, "stop the HTTPS proxy");
        }
        return steps;
    }

    private static ProxyDetails current(@Nullable ClusterFacts cluster) {
        return cluster == null ? ProxyDetails.UNCONFIGURED : cluster.proxy();
    }

    private boolean matches(ProxyDetails current, ProxySection wanted) {
        return current.enabled()
                && current.httpPort() == wanted.httpPort()
                && current.httpsPort() == wanted.httpsPort()
                && current.lanSubnets().equals(wanted.lanSubnets())
                && (lanDomain.isEmpty() || current.lanDomain().equals(lanDomain));
    }

    /**
     * Reports the ports that other programs have, and the workers on which the LAN can bypass the proxy. The proxy
     * still works on the other hosts.
     */
    List<String> warnings(Observation observed) {
        List<String> warnings = new ArrayList<>();
        ClusterFacts cluster = observed.cluster();
        boolean running = cluster != null && cluster.proxy().enabled();
        boolean enabled = proxy == null ? running : proxy.enabled();
        observed.hosts().forEach((host, facts) -> {
            if (enabled && !host.runsSkep() && facts.machine().docker().unfiltered()) {
                warnings.add(
                        host.name()
                                + ": LAN hosts can reach its containers past the HTTPS proxy, because its FORWARD policy is ACCEPT;"
                                + " upgrade Docker to 28 or later, or, unless the host forwards other traffic, run this at each boot: iptables -P FORWARD DROP");
            }
            for (int port : ports(host, cluster)) {
                String process = facts.machine().listeners().get(port + "/tcp");
                if (process != null && !(running && facts.isMember() && process.equals("haproxy"))) {
                    warnings.add(
                            host.name() + ": port " + port + " is in use" + (process.isEmpty() ? "" : " by " + process)
                                    + ", so the HTTPS proxy cannot start there; free the port, or set another under proxy");
                }
            }
        });
        return warnings;
    }
}
