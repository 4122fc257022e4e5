package io.skep.network;

import io.skep.network.kernel.Subnet;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What the engine's networks are like where a network or container does not say.
 *
 * @param pools from which subnets are taken; empty for the usual ones
 * @param forward whether the engine lets the host pass packets on
 * @param hostGateways addresses that {@code host-gateway} stands for, or empty for the gateway of the container
 * @param options of networks that are made without them, by their driver
 * @param dns servers that containers ask, empty for those of the host
 */
public record NetworkSettings(
        List<Pool> pools,
        DefaultBridge bridge,
        boolean forward,
        List<String> hostGateways,
        Map<String, Map<String, String>> options,
        List<String> dns,
        List<String> dnsSearch,
        List<String> dnsOptions) {
    /** What there is without any configuration. */
    public static final NetworkSettings USUAL = new NetworkSettings(
            List.of(), DefaultBridge.USUAL, true, List.of(), Map.of(), List.of(), List.of(), List.of());

    public NetworkSettings {
        pools = List.copyOf(pools);
        hostGateways = List.copyOf(hostGateways);
        options = Map.copyOf(options);
        dns = List.copyOf(dns);
        dnsSearch = List.copyOf(dnsSearch);
        dnsOptions = List.copyOf(dnsOptions);
    }

    /**
     * Subnets of one size.
     *
     * @param length of the prefix of each
     */
    public record Pool(Subnet base, int length) {
        /** Returns the subnets of a size in a larger one, such as 10.0.0.0/8. */
        public static Pool of(String base, int length) {
            return new Pool(Subnet.parse(base), length);
        }
    }

    /**
     * The network of containers that ask for none.
     *
     * @param link {@value #NOWHERE} for no such network, the name of a bridge that somebody else made, or empty for one
     *     of the engine's own
     * @param ipv6 none without IPv6
     * @param mtu 0 for the usual one
     * @param communication whether containers at the bridge reach each other
     * @param masquerade whether what leaves the bridge has the host's address
     * @param bindAddress of the host, for ports that are published without one; empty for all
     */
    public record DefaultBridge(
            String link,
            Addresses ipv4,
            Optional<Addresses> ipv6,
            int mtu,
            boolean communication,
            boolean masquerade,
            String bindAddress) {
        /** Stands for no bridge at all. */
        public static final String NOWHERE = "none";

        static final DefaultBridge USUAL = new DefaultBridge("", Addresses.USUAL, Optional.empty(), 0, true, true, "");

        boolean isWanted() {
            return !link.equals(NOWHERE);
        }

        boolean isOfOthers() {
            return isWanted() && !link.isEmpty();
        }
    }

    /**
     * Addresses of one family at the default bridge; what is empty is chosen.
     *
     * @param bridge address of the bridge itself with the length of its subnet
     * @param range part of the subnet that containers get addresses from; the subnet itself if nothing else names it
     * @param gateway what containers send by, instead of the bridge
     */
    public record Addresses(String bridge, String range, String gateway) {
        public static final Addresses USUAL = new Addresses("", "", "");
    }
}
