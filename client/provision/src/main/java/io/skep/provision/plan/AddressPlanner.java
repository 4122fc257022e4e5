package io.skep.provision.plan;

import io.skep.common.network.Subnet;
import io.skep.provision.host.FirewallRule;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.MachineFacts;
import io.skep.provision.host.MachineFacts.LinkSubnet;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.ssh.CanonicalAddress;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Chooses the addresses of nodes, the overlay address pool and the firewall rules from the hosts' networks. */
public final class AddressPlanner {
    static final String DEFAULT_POOL = "10.0.0.0/8";

    private AddressPlanner() {}

    /** Returns the address that a host should advertise, or an empty string if it has none. */
    public static String advertised(InventoryHost host, HostFacts facts) {
        MachineFacts machine = facts.machine();
        if (!host.advertise().isEmpty()) {
            return host.advertise();
        }
        SwarmFacts swarm = facts.swarm();
        String listed = CanonicalAddress.of(host.target().host());
        // Earlier versions joined a host over IPv4 if its IPv6 address was not in canonical form. It must not move.
        boolean joinedOverIpv4 = !listed.equals(host.target().host())
                && swarm != null
                && facts.isMember()
                && swarm.address().contains(".");
        if (machine.owns(listed) && !joinedOverIpv4) {
            return listed;
        }
        // Skep follows address changes itself, so an advertised address that the host does not own must be a NAT
        // address.
        if (swarm != null
                && facts.isMember()
                && !swarm.address().isEmpty()
                && (host.runsSkep() || machine.owns(swarm.address()))) {
            return swarm.address();
        }
        String sshLink = link(machine, machine.sshAddress());
        return machine.addresses().stream()
                .filter(own -> !own.isForContainers())
                .min(Comparator.comparing((LinkSubnet own) -> !own.subnet().isIpv4())
                        .thenComparing(own -> !own.address().equals(machine.sshAddress()))
                        .thenComparing(own -> !own.link().equals(sshLink)))
                .map(LinkSubnet::address)
                .orElse("");
    }

    /** Returns the interface with the given address, or an empty string. */
    public static String link(MachineFacts machine, String address) {
        return machine.addresses().stream()
                .filter(own -> own.address().equals(address))
                .map(LinkSubnet::link)
                .findFirst()
                .orElse("");
    }

    /** Formats {@code HOST:PORT}, with brackets around an IPv6 address. */
    public static String withPort(String address, int port) {
        return (address.contains(":") ? "[" + address + "]" : address) + ":" + port;
    }

    /** Returns the address at which this computer reaches the API of a host. */
    static String endpoint(InventoryHost host, String advertised) {
        String written = CanonicalAddress.of(host.target().host());
        return written.matches("\\d+(\\.\\d+){3}|.*:.*") ? written : advertised;
    }

    /** Returns the endpoint of a host's docker context over TLS. */
    public static String tlsEndpoint(InventoryHost host, String advertised) {
        return "tcp://" + withPort(endpoint(host, advertised), DaemonSettings.API_PORT);
    }

    /** Returns the networks that a host is on or has a route to, without those of containers. */
    static List<Subnet> lan(MachineFacts machine) {
        return links(machine)
                .filter(own -> !own.isForContainers())
                .map(own -> own.subnet().network())
                .distinct()
                .toList();
    }

    private static Stream<LinkSubnet> links(MachineFacts machine) {
        return Stream.concat(machine.addresses().stream(), machine.routes().stream())
                // Ignore the two /1 routes with which a VPN overrides the default route.
                .filter(own -> own.subnet().length() >= 8);
    }

    /** Returns Docker's default pool if no host uses a part of it, and otherwise a free /16. */
    static String pool(Collection<HostFacts> hosts) {
        List<Subnet> used = hosts.stream()
                .flatMap(host -> links(host.machine()))
                .map(own -> own.subnet().network())
                .toList();
        return Stream.of(
                        Stream.of(DEFAULT_POOL),
                        IntStream.rangeClosed(200, 255).mapToObj(number -> "10." + number + ".0.0/16"),
                        Stream.of("172.23.0.0/16", "198.18.0.0/16"))
                .flatMap(pools -> pools)
                .filter(pool -> used.stream().noneMatch(Subnet.parse(pool)::overlaps))
                .findFirst()
                .orElse(DEFAULT_POOL);
    }

    /** Returns where a node's traffic comes from: its subnet in a private network, and otherwise its address alone. */
    static String source(MachineFacts machine, String address) {
        return machine.addresses().stream()
                .filter(own -> own.address().equals(address) && isPrivate(own.subnet()))
                .map(own -> own.subnet().network().toString())
                .findFirst()
                .orElse(address);
    }

    private static boolean isPrivate(Subnet subnet) {
        InetAddress address = subnet.address();
        return address.isSiteLocalAddress() && subnet.length() < 31;
    }

    /** Returns the rules that let a client or another node use a node's API. */
    static FirewallRule apiRule(String source) {
        return new FirewallRule(source, DaemonSettings.API_PORT, "tcp");
    }

    /** Returns the rules for the traffic of other nodes. */
    static List<FirewallRule> rules(Collection<String> sources) {
        List<FirewallRule> rules = new ArrayList<>();
        for (String source : sources) {
            rules.add(apiRule(source));
            for (int port : List.of(2377, 7946)) {
                rules.add(new FirewallRule(source, port, "tcp"));
                rules.add(new FirewallRule(source, port, "udp"));
            }
            rules.add(new FirewallRule(source, 4789, "udp"));
            rules.add(new FirewallRule(source, 0, "esp"));
        }
        return rules;
    }
}
