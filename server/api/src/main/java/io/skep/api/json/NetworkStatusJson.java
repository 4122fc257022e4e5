package io.skep.api.json;

import io.skep.api.http.JsonOut;
import io.skep.common.network.Subnet;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.store.ClusterState;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import java.math.BigInteger;
import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** The {@code Status} of a network (API 1.52): used and available addresses of each subnet. */
public final class NetworkStatusJson {
    /** Clients read the counts as uint64; an IPv6 subnet has more addresses. */
    private static final BigInteger COUNT_MAX = BigInteger.TWO.pow(64).subtract(BigInteger.ONE);

    private NetworkStatusJson() {}

    /** Writes the status of a network of the engine. Only managers know the addresses of an overlay network. */
    public static void write(JsonOut out, NetworkRecord network, ClusterState state) {
        if (network.getDriver().equals("overlay")) {
            Network overlay = state.networks().get(network.getId());
            if (overlay != null) {
                write(out, overlay, state);
            }
            return;
        }
        write(
                out,
                network.getIpam().getConfigList(),
                network.getContainersMap().values().stream()
                        .flatMap(member -> Stream.of(member.getIpv4Address(), member.getIpv6Address()))
                        .toList());
    }

    public static void write(JsonOut out, Network network, ClusterState state) {
        Stream<NetworkAttachment> attachments = Stream.concat(
                state.tasks().values().stream().flatMap(task -> task.getNetworksList().stream()),
                state.nodes().values().stream().flatMap(node -> node.getAttachmentsList().stream()));
        Stream<String> attached = attachments
                .filter(each -> each.getNetwork().getId().equals(network.getId()))
                .flatMap(each -> each.getAddressesList().stream());
        Stream<String> virtual = state.services().values().stream()
                .flatMap(service -> service.getEndpoint().getVirtualIpsList().stream())
                .filter(each -> each.getNetworkId().equals(network.getId()))
                .map(each -> each.getAddr());
        write(
                out,
                network.getIpam().getConfigsList().stream()
                        .map(config -> NetworkIpamConfig.newBuilder()
                                .setSubnet(config.getSubnet())
                                .setIpRange(config.getRange())
                                .setGateway(config.getGateway())
                                .putAllAuxiliaryAddresses(config.getReservedMap())
                                .build())
                        .toList(),
                Stream.concat(attached, virtual).toList());
    }

    private static void write(JsonOut out, List<NetworkIpamConfig> pools, List<String> assigned) {
        out.object(
                "Status",
                status -> status.object("IPAM", ipam -> {
                    if (!pools.isEmpty()) {
                        ipam.object(
                                "Subnets",
                                subnets -> pools.stream()
                                        .filter(pool -> !pool.getSubnet().isEmpty())
                                        .forEach(pool -> subnets.object(
                                                pool.getSubnet(), counts -> counts(counts, pool, assigned))));
                    }
                }));
    }

    private static void counts(JsonOut out, NetworkIpamConfig pool, List<String> assigned) {
        Subnet subnet = Subnet.parse(pool.getSubnet()).network();
        Set<InetAddress> used = new HashSet<>();
        used.add(subnet.address());
        if (subnet.isIpv4()) {
            used.add(subnet.last());
        }
        Stream.of(
                        assigned,
                        List.of(pool.getGateway()),
                        pool.getAuxiliaryAddressesMap().values())
                .flatMap(addresses -> addresses.stream())
                .filter(address -> !address.isEmpty())
                .map(address -> Subnet.address(address.split("/", 2)[0]))
                .filter(subnet::contains)
                .forEach(used::add);
        Subnet range = pool.getIpRange().isEmpty()
                ? subnet
                : Subnet.parse(pool.getIpRange()).network();
        long usedInRange = used.stream().filter(range::contains).count();
        out.number("IPsInUse", used.size());
        out.tree(
                "DynamicIPsAvailable",
                range.size().subtract(BigInteger.valueOf(usedInRange)).min(COUNT_MAX));
    }
}
