package io.skep.task.container;

import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.network.Networks;
import io.skep.wire.IPAMConfig;
import io.skep.wire.Network;
import io.skep.wire.NetworkSpec;

/** Converts swarm overlay networks to the engine's network records. */
public final class OverlayRecords {
    private OverlayRecords() {}

    public static NetworkRecord of(Network network) {
        NetworkSpec spec = network.getSpec();
        NetworkIpam.Builder ipam = NetworkIpam.newBuilder().setDriver("default");
        for (IPAMConfig config : network.getIpam().getConfigsList()) {
            String gateway = config.getGateway();
            int slash = gateway.indexOf('/');
            ipam.addConfig(NetworkIpamConfig.newBuilder()
                    .setSubnet(config.getSubnet())
                    .setIpRange(config.getRange())
                    .setGateway(slash < 0 ? gateway : gateway.substring(0, slash)));
        }
        return NetworkRecord.newBuilder()
                .setName(spec.getAnnotations().getName())
                .setId(network.getId())
                .setCreated(network.getMeta().getCreatedAt())
                .setScope(Networks.SCOPE_SWARM)
                .setDriver(network.getDriverState().getName())
                .setEnableIpv4(true)
                .setEnableIpv6(spec.getIpv6Enabled())
                .setIpam(ipam)
                .setInternal(spec.getInternal())
                .setAttachable(spec.getAttachable())
                .setIngress(spec.getIngress())
                .putAllOptions(spec.getDriverConfig().getOptionsMap())
                .putAllOptions(network.getDriverState().getOptionsMap())
                .putAllLabels(spec.getAnnotations().getLabelsMap())
                .build();
    }
}
