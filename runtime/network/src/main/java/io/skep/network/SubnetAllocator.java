package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.Bridges;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/** Chooses subnets for local networks that were created without one. A subnet is in use while its network is stored. */
final class SubnetAllocator {
    private static final int ULA_LENGTH = 64;

    /** Enough for the 1,023 ports that a Linux bridge can have. */
    private static final int GATEWAY_BRIDGE_LENGTH = 21;

    /** Private subnets, starting with those that Docker allocates last, so that both engines can share a host. */
    private static final List<NetworkSettings.Pool> DEFAULT_POOLS = defaultPools();

    private final NetworkStore store;
    private final Bridges bridges;
    private final List<NetworkSettings.Pool> pools;
    private final String tag;

    /** @param tag eight hexadecimal digits that identify the engine */
    SubnetAllocator(NetworkStore store, Bridges bridges, List<NetworkSettings.Pool> configured, String tag) {
        this.store = store;
        this.bridges = bridges;
        List<NetworkSettings.Pool> ipv4 =
                configured.stream().filter(each -> each.base().isIpv4()).toList();
        this.pools = ipv4.isEmpty() ? DEFAULT_POOLS : ipv4;
        this.tag = tag;
    }

    private static List<NetworkSettings.Pool> defaultPools() {
        List<NetworkSettings.Pool> pools = new ArrayList<>();
        for (int second = 24; second <= 31; second++) {
            pools.add(new NetworkSettings.Pool(Subnet.parse("172." + second + ".0.0/16"), 16));
        }
        for (int second = 17; second <= 23; second++) {
            pools.add(new NetworkSettings.Pool(Subnet.parse("172." + second + ".0.0/16"), 16));
        }
        pools.add(new NetworkSettings.Pool(Subnet.parse("192.168.0.0/16"), 20));
        return List.copyOf(pools);
    }

    /** Returns the first subnet of the pools that overlaps no network and no route of the host. */
    Subnet freeIpv4(Set<String> exceptNetworks, Set<String> exceptLinks) throws IOException {
        List<Subnet> taken = new ArrayList<>(bridges.subnetsInUse(exceptLinks));
        for (LocalNetwork network : store.all()) {
            if (!exceptNetworks.contains(network.name())) {
                taken.addAll(network.subnets());
            }
        }
        for (NetworkSettings.Pool pool : pools) {
            long count = 1L << Math.min(30, pool.length() - pool.base().length());
            for (long index = 0; index < count; index++) {
                Subnet subnet = new Subnet(pool.base().at(index << (32 - pool.length())), pool.length());
                if (taken.stream().noneMatch(subnet::overlaps)) {
                    return subnet;
                }
            }
        }
        throw new EngineException(
                EngineException.Kind.INVALID, "all predefined address pools have been fully subnetted");
    }

    /**
     * Returns the end of a free subnet. An overlay that was a Docker bridge on another host may have the same subnet;
     * its addresses start at the other end, so a container can be on both.
     */
    static Subnet forGatewayBridge(Subnet free) {
        return new Subnet(free.last(), Math.max(free.length(), GATEWAY_BRIDGE_LENGTH)).network();
    }

    /** Returns a free subnet of this engine's unique local addresses (RFC 4193). */
    Subnet freeIpv6() {
        byte[] prefix = new byte[16];
        prefix[0] = (byte) 0xfd;
        System.arraycopy(HexFormat.of().parseHex(tag), 0, prefix, 2, 4);
        List<Subnet> taken =
                store.all().stream().flatMap(each -> each.subnets().stream()).toList();
        for (int number = 0; ; number++) {
            prefix[6] = (byte) (number >> 8);
            prefix[7] = (byte) number;
            try {
                Subnet subnet = new Subnet(InetAddress.getByAddress(prefix), ULA_LENGTH);
                if (taken.stream().noneMatch(subnet::overlaps)) {
                    return subnet;
                }
            } catch (IOException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
