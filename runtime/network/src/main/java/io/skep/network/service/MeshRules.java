package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.network.service.ServiceNetwork.Ingress;
import java.net.InetAddress;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The nftables rules of the {@link RoutingMesh}, which fills their maps and sets. */
final class MeshRules {
    /** The source of relayed IPv6 clients that are not on the LAN. */
    static final InetAddress OUTSIDE_RELAY = InetAddress.ofLiteral("127.249.0.6");

    /** What tasks see of those clients: a reserved address, which no allow list for private ones admits. */
    static final InetAddress OUTSIDE_CLIENTS = InetAddress.ofLiteral("240.0.0.6");

    private static final String BASE = """
             map ports { type inet_proto . inet_service : verdict; }
             # Ports that are bound to one address. NAT precedes the kernel's check for martian destinations, so
             # prerouting must not know those on the loopback: any host on the LAN could send to them.
             map bound { type ipv4_addr . inet_proto . inet_service : verdict; }
             map loopback { type ipv4_addr . inet_proto . inet_service : verdict; }
             # The backends of the HTTPS proxy, by the first address of their block. These are on the loopback too.
             map proxied { type ipv4_addr : verdict; }
             set closed-proxied { type ipv4_addr; }
             # The keys of "here" that only proxies send to.
             set from-proxy { type ipv4_addr . inet_service; }
             map here { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }
             map hosts { type ether_addr : mark; }
             map zones { typeof ether saddr : ct zone; }
             set closed { type inet_proto . inet_service; }
             set closed-bound { type ipv4_addr . inet_proto . inet_service; }
             # This host as a client of its bound ports: the task's node may have that address too, or no route to it.
             set own { type ipv4_addr; }
             # Clients that are the node of their task: it would not route the reply to its own address back here.
             set returning { type ipv4_addr . ipv4_addr; }
             chain zone {
              type filter hook prerouting priority raw; policy accept;
              # With route_localnet the kernel would let these reach what listens on the host's loopback only.
              iifname { "LINK", "STOCK" } ip daddr 127.0.0.0/8 drop
              iifname { "LINK", "STOCK" } ip saddr 127.0.0.0/8 drop
              iifname "LINK" ct original zone set ether saddr map @zones
             }
             chain origin {
              type filter hook prerouting priority mangle; policy accept;
              iifname "LINK" ct state new ct mark set ether saddr map @hosts
              iifname "BRIDGE" ct direction reply ct original ip daddr 250.0.0.0/8 meta mark set ct mark
             }
             chain prerouting {
              type nat hook prerouting priority -101; policy accept;
              iifname "LINK" ip daddr . tcp dport @from-proxy meta mark set PROXY_TAG
              iifname "LINK" dnat ip addr . port to ip daddr . meta l4proto . th dport map @here
              iifname "LINK" ip daddr PROBED icmp type echo-request dnat to BALANCER
              iifname "LINK" drop
              fib daddr type local ip daddr . meta l4proto . th dport vmap @bound
              fib daddr type local meta l4proto . th dport vmap @ports
             }
             chain output {
              type nat hook output priority -101; policy accept;
              ip daddr & PROXY_MASK vmap @proxied
              ip daddr . meta l4proto . th dport vmap @loopback
              fib daddr type local ip daddr . meta l4proto . th dport vmap @bound
              fib daddr type local meta l4proto . th dport vmap @ports
             }
             chain postrouting {
              type nat hook postrouting priority 99; policy accept;
              oifname { "BRIDGE", "LINK" } ip saddr OUTSIDE_RELAY snat to OUTSIDE_CLIENTS
              # An application must not take the proxy's clients for LAN clients. The task's node sets the final address.
              oifname "BRIDGE" meta mark PROXY_TAG snat to PROXY_ADDRESS
              oifname "BRIDGE" ct original ip daddr PROXY_RANGE snat to PROXY_ADDRESS
              # A standalone container on another bridge sees that bridge's address.
              meta mark PROXY_TAG masquerade
              oifname "LINK" ct original ip daddr PROXY_RANGE masquerade
              oifname "LINK" ip saddr 127.0.0.0/8 HOST
              oifname "LINK" ip saddr @own HOST
              oifname "LINK" ip saddr SUBNET masquerade
              oifname "LINK" ip saddr . ip daddr @returning masquerade
              oifname "STOCK" masquerade
              oifname "BRIDGE" ct status dnat ip saddr { 127.0.0.0/8, BALANCER } masquerade
              oifname "BRIDGE" ip saddr SUBNET ct status dnat masquerade
             }
             # The task never gets the end of a probe's handshake, so its application is not handed a connection.
             chain probe {
              type filter hook output priority filter; policy accept;
              ip saddr PROXY_PROBE tcp flags & (syn | rst) == 0 drop
             }
             # Rules in DOCKER-USER expect a container's private address and its port, as they get for a local task. So the
             # addresses of the tunnel appear as that of the gateway bridge there, and conntrack restores them afterwards.
             map targets { type ipv4_addr . inet_proto . inet_service : inet_service; }
             chain before-firewall {
              type filter hook forward priority -1; policy accept;
              oifname "LINK" tcp flags syn tcp option maxseg size set rt mtu
              ct state related,invalid,untracked return
              ct direction original ct reply ip saddr TUNNEL tcp dport set ip daddr . meta l4proto . tcp dport map @targets
              ct direction original ct reply ip saddr TUNNEL meta l4proto udp th dport set ip daddr . meta l4proto . th dport map @targets
              ip saddr TUNNEL ip saddr set GATEWAY
              ip daddr TUNNEL ip daddr set GATEWAY
             }
             chain after-firewall {
              type filter hook forward priority 1; policy accept;
              ct state related,invalid,untracked return
              ct direction original ct original ip saddr TUNNEL ip saddr set ct original ip saddr
              ct direction original ct reply ip saddr TUNNEL ip daddr set ct reply ip saddr
              ct direction original ct reply ip saddr TUNNEL meta l4proto tcp tcp dport set ct reply proto-src
              ct direction original ct reply ip saddr TUNNEL meta l4proto udp th dport set ct reply proto-src
              ct direction reply ct reply ip saddr TUNNEL ip saddr set ct reply ip saddr
              ct direction reply ct original ip saddr TUNNEL ip daddr set ct original ip saddr
             }
             # The host's own firewall lets these links through, so only published ports may pass here.
             chain forward {
              type filter hook forward priority filter; policy accept;
              ct status dnat accept
              iifname { "LINK", "STOCK" } drop
              oifname { "LINK", "STOCK" } drop
             }
             # Refuses what NAT has not sent to a task.
             chain input {
              type filter hook input priority filter; policy accept;
              ct state established accept
              meta l4proto . th dport @closed meta l4proto tcp reject with tcp reset
              meta l4proto . th dport @closed reject
              ip daddr . meta l4proto . th dport @closed-bound meta l4proto tcp reject with tcp reset
              ip daddr . meta l4proto . th dport @closed-bound reject
              ip daddr & PROXY_MASK @closed-proxied meta l4proto tcp reject with tcp reset
             }
            """;

    /** See {@link IngressGateway} for the detour that these rules start and end. */
    private static final String HAIRPIN = """
             chain hairpin {
              type filter hook prerouting priority -90; policy accept;
              iifname "BRIDGE" ct state new ct status dnat ip daddr SUBNET ct mark set MARK
              iifname "BRIDGE" ct direction original ct mark MARK meta mark set MARK
             }
             chain hairpin-return {
              type nat hook prerouting priority -102; policy accept;
              iifname "STOCK" ip saddr BALANCER dnat ip prefix to ip daddr map { ALIASES : SUBNET }
             }
            """;

    private MeshRules() {}

    /**
     * Returns the chains, maps and sets.
     *
     * @param subnet of the gateway bridge
     */
    static String text(Ingress ingress, Subnet subnet) {
        InetAddress end = ingress.vtep();
        // Tasks see this host's data path address rather than 127.0.0.1.
        String host = end.getAddress().length == 4 ? "snat to " + Subnet.text(end) : "masquerade";
        return (ingress.balancer() == null ? BASE : BASE + HAIRPIN)
                .replace("OUTSIDE_RELAY", Subnet.text(OUTSIDE_RELAY))
                .replace("OUTSIDE_CLIENTS", Subnet.text(OUTSIDE_CLIENTS))
                .replace("PROXY_MASK", ProxyBackend.BLOCK_MASK)
                .replace("PROXY_RANGE", ProxyBackend.RANGE.toString())
                .replace("PROXY_ADDRESS", Subnet.text(ingress.proxyAddress()))
                .replace("PROXY_TAG", "0x" + Integer.toHexString(RoutingMesh.PROXY_MARK))
                .replace("PROXY_PROBE", Subnet.text(BackendProbe.SOURCE))
                .replace("TUNNEL", "250.0.0.0-253.255.255.255")
                .replace("GATEWAY", Subnet.text(subnet.at(1)))
                .replace("LINK", RoutingMesh.LINK)
                .replace("SUBNET", subnet.toString())
                .replace("ALIASES", IngressGateway.aliases(subnet).toString())
                .replace("STOCK", IngressGateway.LINK)
                .replace("BALANCER", Subnet.text(IngressGateway.BALANCER))
                .replace("PROBED", Subnet.text(RoutingMesh.hostAddress(end)))
                .replace("MARK", "0x" + Integer.toHexString(RoutingMesh.HAIRPIN_MARK))
                .replace("HOST", host)
                .replace("BRIDGE", ingress.bridge());
    }

    /**
     * Returns the rules that balance new connections, with the same fallback as in {@link VipRules}.
     *
     * @param targets such as {@code 250.0.0.5 . 8080}
     */
    static List<String> roundRobin(String protocol, List<String> targets) {
        String dnat = "meta l4proto " + protocol + " dnat ";
        String fallback = dnat + "to " + targets.getFirst().replace(" . ", ":");
        if (targets.size() == 1) {
            return List.of(fallback);
        }
        String choices = IntStream.range(0, targets.size())
                .mapToObj(index -> index + " : " + targets.get(index))
                .collect(Collectors.joining(", "));
        return List.of(
                dnat + "ip addr . port to numgen inc mod " + targets.size() + " map { " + choices + " }", fallback);
    }
}
