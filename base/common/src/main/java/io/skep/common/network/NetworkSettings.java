package io.skep.common.network;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The engine's network defaults, used where a network or container sets no value.
 *
 * @param pools default address pools; empty for the built-in ones
 * @param hostGateways addresses that {@code host-gateway} resolves to; empty for the container's gateway
 * @param options default network options, by driver
 * @param dns DNS servers for containers; empty for those of the host
 */
public record NetworkSettings(
        List<Pool> pools,
        DefaultBridge bridge,
        Forwarding forwarding,
        List<String> hostGateways,
        Map<String, Map<String, String>> options,
        List<String> dns,
        List<String> dnsSearch,
        List<String> dnsOptions,
        Ipv6Relay ipv6Relay) {
    public static final NetworkSettings DEFAULT = new NetworkSettings(
            List.of(),
            DefaultBridge.DEFAULT,
            Forwarding.CONTAINERS,
            List.of(),
            Map.of(),
            List.of(),
            List.of(),
            List.of(),
            Ipv6Relay.ALL_CLIENTS);

    public NetworkSettings {
        pools = List.copyOf(pools);
        hostGateways = List.copyOf(hostGateways);
        options = Map.copyOf(options);
        dns = List.copyOf(dns);
        dnsSearch = List.copyOf(dnsSearch);
        dnsOptions = List.copyOf(dnsOptions);
    }

    /** Which IPv6 clients reach the published port of a container that has only IPv4. */
    public enum Ipv6Relay {
        /** As through Docker's userland proxy: the container sees the address of its gateway. */
        ALL_CLIENTS,
        /** Only those of a port on the host's loopback. */
        LOOPBACK
    }

    /** What the engine does on a host on which IP forwarding is off. */
    public enum Forwarding {
        UNCHANGED,
        /** Enables it, and sets the policy of the iptables chain FORWARD to DROP. */
        CONTAINERS,
        /** Enables it, and leaves the policy alone. */
        ALL
    }

    /**
     * An address pool that is divided into subnets of equal size.
     *
     * @param length prefix length of each subnet
     */
    public record Pool(Subnet base, int length) {
        /** Creates a pool from a base subnet in CIDR notation, such as 10.0.0.0/8. */
        public static Pool of(String base, int length) {
            return new Pool(Subnet.parse(base), length);
        }
    }

    /**
     * Settings of the default bridge network.
     *
     * @param link {@value #DISABLED} to disable the network, the name of a user-managed bridge, or empty for a bridge
     *     that the engine creates
     * @param ipv6 empty if IPv6 is disabled
     * @param mtu 0 for the default
     * @param icc whether inter-container communication (icc) is enabled
     * @param masquerade whether IP masquerading is enabled
     * @param bindAddress default host address for published ports; empty for all addresses
     */
    public record DefaultBridge(
            String link,
            Addresses ipv4,
            Optional<Addresses> ipv6,
            int mtu,
            boolean icc,
            boolean masquerade,
            String bindAddress) {
        /** The bridge name that disables the default bridge network. */
        public static final String DISABLED = "none";

        public static final DefaultBridge DEFAULT =
                new DefaultBridge("", Addresses.DEFAULT, Optional.empty(), 0, true, true, "");

        public boolean isEnabled() {
            return !link.equals(DISABLED);
        }

        public boolean isUserManaged() {
            return isEnabled() && !link.isEmpty();
        }
    }

    /**
     * The addresses of one IP family on the default bridge. Empty values are chosen automatically.
     *
     * @param bridge address of the bridge, in CIDR notation
     * @param range range that container addresses are allocated from; also the subnet, if nothing else specifies it
     * @param gateway default gateway of containers, instead of the bridge
     */
    public record Addresses(String bridge, String range, String gateway) {
        public static final Addresses DEFAULT = new Addresses("", "", "");
    }
}
