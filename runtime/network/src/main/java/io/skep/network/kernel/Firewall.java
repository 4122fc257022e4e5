package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages one engine's nftables table. Each change replaces the whole table atomically, so the rules are never missing,
 * and leftovers of a killed engine do not matter.
 *
 * <ul>
 *   <li>{@code prerouting} and {@code output} apply DNAT from published host ports to containers.
 *   <li>{@code postrouting} masquerades packets that leave a bridge, and hairpin connections to published ports.
 *   <li>{@code forward} admits only replies and published ports into a bridge, and isolates internal networks and the
 *       containers of a bridge without inter-container communication.
 *   <li>{@code redirects} drops ICMP redirects that would make containers bypass the host.
 *   <li>{@code guard} blocks containers from the host's 127.0.0.1, which is routed to bridges for published ports.
 * </ul>
 *
 * <p>An accept verdict in this table does not override a drop in another one. So {@link HostFirewall} also allows the
 * bridges in the host's firewall, even if that starts later.
 *
 * <p>Thread-safe. Changes that arrive during an update are batched into the next one.
 */
public final class Firewall {
    private static final Logger LOG = LoggerFactory.getLogger(Firewall.class);
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9_.:@+-]{1,15}");

    /**
     * The firewall settings of a bridge.
     *
     * @param internal whether all traffic to and from other interfaces is dropped
     * @param masquerade whether outbound traffic is masqueraded
     * @param icc whether its containers may reach each other's unpublished ports
     */
    public record Bridge(String name, List<Subnet> subnets, boolean internal, boolean masquerade, boolean icc) {
        public Bridge {
            subnets = List.copyOf(subnets);
            if (!NAME.matcher(name).matches()) {
                throw new IllegalArgumentException("invalid bridge name \"" + name
                        + "\": expected 1 to 15 letters, digits or characters from _.:@+-");
            }
        }
    }

    /**
     * A host port that is forwarded to a container port.
     *
     * @param protocol tcp, udp or sctp
     * @param address host address; the wildcard address for all addresses of its family
     */
    public record PortMapping(String protocol, InetAddress address, int port, InetAddress target, int targetPort) {}

    /**
     * The desired state of the firewall.
     *
     * @param tunnels interfaces that need only be allowed in the host's firewall, like the bridges
     */
    public record Rules(List<Bridge> bridges, List<PortMapping> published, List<String> tunnels) {
        public Rules {
            bridges = List.copyOf(bridges);
            published = List.copyOf(published);
            tunnels = List.copyOf(tunnels);
        }

        private List<String> allowedLinks() {
            return Stream.concat(bridges.stream().map(Bridge::name), tunnels.stream())
                    .toList();
        }

        /** Whether the first packet of a flow may be subject to NAT. */
        private boolean mayTranslate(Conntrack.Flow flow) {
            return published.stream()
                            .anyMatch(each -> each.protocol().equals(flow.protocol()) && each.port() == flow.port())
                    || bridges.stream()
                            .flatMap(each -> each.subnets().stream())
                            .anyMatch(each -> each.contains(flow.source()));
        }
    }

    private final NetworkNamespace host;
    private final String table;
    private final HostFirewall hostFirewall;
    private final Supplier<Rules> rules;
    private final ReentrantLock lock = new ReentrantLock();
    private final AtomicLong requested = new AtomicLong();
    private long done;

    /** The links that the host's firewall was last told to allow, or null before the first time. */
    private @Nullable List<String> allowedLinks;

    /** The rules of the last {@link #apply}, or null if the table should not exist. */
    private @Nullable Rules applied;

    /**
     * @param table name of the table; unique among the engines of the host
     * @param rules supplies the current desired state
     */
    public Firewall(NetworkNamespace host, String table, Supplier<Rules> rules) {
        this.host = host;
        this.table = table;
        this.hostFirewall = new HostFirewall(host, table);
        this.rules = rules;
    }

    /** Applies the current desired state. */
    public void apply() throws IOException {
        long ticket = requested.incrementAndGet();
        lock.lock();
        try {
            if (done >= ticket) {
                return;
            }
            long newest = requested.get();
            Rules wanted = rules.get();
            applied = wanted;
            var _ = run(text(table, wanted), "nft", "-f", "-");
            if (!wanted.allowedLinks().equals(allowedLinks)) {
                allowInHostFirewall(wanted.allowedLinks());
            }
            done = newest;
        } finally {
            lock.unlock();
        }
    }

    /** Creates the chain DOCKER-USER on a host without bridges too, because tools add their rules to it at boot. */
    public void start() {
        lock.lock();
        try {
            if (allowedLinks == null) {
                allowInHostFirewall(List.of());
            }
        } finally {
            lock.unlock();
        }
    }

    /** Makes the host's firewall drop the forwarded packets of one address family that none of its rules accepts. */
    public void dropForwarded(boolean ipv6) {
        hostFirewall.dropForwarded(ipv6);
    }

    private void allowInHostFirewall(List<String> links) {
        allowedLinks = links;
        try {
            hostFirewall.allow(links);
        } catch (IOException e) {
            LOG.warn("firewall: failed to update the container rules in the host firewall: {}", e.getMessage());
        }
    }

    /** Compares the table, and the rules in the host's own firewall, with what was applied last. */
    public void compare(NftablesComparison comparison) throws IOException {
        NetworkDiff differences = comparison.differences();
        if (!differences.includesRuleset()) {
            return;
        }
        lock.lock();
        try {
            Rules wanted = applied;
            if (wanted != null) {
                differences.reconcile(
                        "nftables table " + table,
                        () -> comparison.compare(
                                "container bridges and published ports",
                                host,
                                "inet " + table,
                                draft -> Nftables.run(draft, text(table, wanted))),
                        () -> {
                            var _ = run(text(table, wanted), "nft", "-f", "-");
                            // Flows that began while the NAT rules were missing would stay untranslated.
                            Conntrack.delete(
                                    host, flow -> !flow.hasReply() && !flow.hasNat() && wanted.mayTranslate(flow));
                        });
            }
            List<String> links = allowedLinks;
            if (links != null) {
                differences.reconcile(
                        "rules in the host's firewall",
                        () -> {
                            if (differences.includesRuleset()) {
                                hostFirewall.compare(differences, links);
                            }
                        },
                        () -> hostFirewall.allow(links));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Removes all rules. The chain DOCKER-USER and the policy of FORWARD stay. */
    public void remove() throws IOException {
        lock.lock();
        try {
            applied = null;
            var _ = run(Nftables.deletion("inet " + table), "nft", "-f", "-");
            allowInHostFirewall(List.of());
        } finally {
            lock.unlock();
        }
    }

    /** Returns a warning with a fix if the host firewall blocks containers, or the empty string. */
    public String warning() {
        return hostFirewall.warning();
    }

    static String text(String table, Rules rules) {
        StringBuilder text = new StringBuilder(1024);
        text.append(Nftables.deletion("inet " + table));
        text.append("table inet ").append(table).append(" {\n");
        text.append(" chain guard {\n  type filter hook prerouting priority raw; policy accept;\n");
        for (Bridge bridge : rules.bridges()) {
            line(text, "iifname \"", bridge.name(), "\" ip daddr 127.0.0.0/8 drop");
        }
        text.append(" }\n chain published {\n");
        for (PortMapping each : rules.published()) {
            boolean four = each.target().getAddress().length == 4;
            line(
                    text,
                    each.address().isAnyLocalAddress()
                            ? "meta nfproto " + (four ? "ipv4" : "ipv6")
                            : (four ? "ip daddr " : "ip6 daddr ") + Subnet.text(each.address()),
                    " ",
                    each.protocol(),
                    " dport ",
                    Integer.toString(each.port()),
                    four
                            ? " dnat ip to " + Subnet.text(each.target())
                            : " dnat ip6 to [" + Subnet.text(each.target()) + "]",
                    ":",
                    Integer.toString(each.targetPort()));
        }
        text.append(" }\n chain prerouting {\n  type nat hook prerouting priority dstnat; policy accept;\n");
        // NAT precedes the kernel's check for martian destinations, so the LAN could reach ports on the loopback.
        line(text, "ip daddr 127.0.0.0/8 return");
        line(text, "fib daddr type local jump published");
        text.append(" }\n chain output {\n  type nat hook output priority -100; policy accept;\n");
        // The IPv6 loopback address cannot be routed to a bridge, so the userland proxy serves it.
        line(text, "ip6 daddr ::1 return");
        line(text, "fib daddr type local jump published");
        text.append(" }\n chain postrouting {\n  type nat hook postrouting priority srcnat; policy accept;\n");
        for (Bridge bridge : rules.bridges()) {
            for (Subnet subnet : bridge.subnets()) {
                String source = (subnet.isIpv4() ? "ip" : "ip6") + " saddr " + subnet.network();
                if (bridge.masquerade() && !bridge.internal()) {
                    line(text, source, " oifname != \"", bridge.name(), "\" masquerade");
                }
                line(text, "oifname \"", bridge.name(), "\" ", source, " ct status dnat masquerade");
                if (subnet.isIpv4()) {
                    line(text, "oifname \"", bridge.name(), "\" ip saddr 127.0.0.0/8 masquerade");
                }
            }
        }
        // Drop ICMP redirects: traffic of a published port that bypassed the host would miss the reverse NAT.
        text.append(" }\n chain redirects {\n  type filter hook output priority filter; policy accept;\n");
        for (Bridge bridge : rules.bridges()) {
            line(text, "oifname \"", bridge.name(), "\" icmp type redirect drop");
            line(text, "oifname \"", bridge.name(), "\" icmpv6 type nd-redirect drop");
        }
        text.append(" }\n chain forward {\n  type filter hook forward priority filter; policy accept;\n");
        for (Bridge bridge : rules.bridges()) {
            String in = "oifname \"" + bridge.name() + "\" iifname != \"" + bridge.name() + "\"";
            if (bridge.internal()) {
                // Only the HTTPS proxies of other nodes get this far through a tunnel.
                for (String tunnel : rules.tunnels()) {
                    line(text, "iifname \"", tunnel, "\" oifname \"", bridge.name(), "\" ct status dnat accept");
                    line(text, "iifname \"", bridge.name(), "\" oifname \"", tunnel, "\" ct direction reply accept");
                }
                line(text, in, " drop");
                line(text, "iifname \"", bridge.name(), "\" oifname != \"", bridge.name(), "\" drop");
            } else {
                line(text, in, " ct state established,related accept");
                line(text, in, " ct status dnat accept");
                line(text, in, " drop");
            }
            if (!bridge.icc()) {
                // Isolated bridge ports do not stop a container that sends to its neighbour by way of the gateway.
                String within = "iifname \"" + bridge.name() + "\" oifname \"" + bridge.name() + "\"";
                line(text, within, " ct status dnat accept");
                line(text, within, " drop");
            }
        }
        return text.append(" }\n}\n").toString();
    }

    private static void line(StringBuilder text, String... parts) {
        text.append("  ");
        for (String part : parts) {
            text.append(part);
        }
        text.append('\n');
    }

    private String run(String input, String... command) throws IOException {
        return NamespaceCommands.run(host, input, command);
    }
}
