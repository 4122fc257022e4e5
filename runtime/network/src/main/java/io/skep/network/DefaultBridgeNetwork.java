package io.skep.network;

import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.network.kernel.Bridges;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Derives the record of the {@code bridge} network from the daemon's settings, its previous record and the host. */
final class DefaultBridgeNetwork {
    private static final String LINK_PREFIX = "skep";

    private final NetworkSettings.DefaultBridge settings;
    private final NetworkStore store;
    private final SubnetAllocator subnets;
    private final Bridges bridges;

    DefaultBridgeNetwork(
            NetworkSettings.DefaultBridge settings, NetworkStore store, SubnetAllocator subnets, Bridges bridges) {
        this.settings = settings;
        this.store = store;
        this.subnets = subnets;
        this.bridges = bridges;
    }

    /** Creates, updates or removes the stored network. An update keeps its id. The host is not changed. */
    void sync() throws IOException {
        Optional<LocalNetwork> existing = store.byName(LocalNetwork.BRIDGE);
        if (!settings.isEnabled()) {
            if (existing.isPresent()) {
                store.remove(existing.get());
            }
            return;
        }
        Optional<NetworkRecord> before = existing.map(LocalNetwork::record);
        NetworkRecord desired = desiredRecord(before);
        if (before.isPresent()) {
            desired = desired.toBuilder().setId(before.get().getId()).build();
            if (before.get()
                    .equals(desired.toBuilder()
                            .setCreated(before.get().getCreated())
                            .build())) {
                return;
            }
        }
        store.put(new LocalNetwork(desired));
    }

    /** Returns the desired default bridge: the previous one, unless the configuration or the host requires a change. */
    private NetworkRecord desiredRecord(Optional<NetworkRecord> before) throws IOException {
        String link = settings.isUserManaged() ? settings.link() : managedLink(before);
        List<NetworkIpamConfig> configs = new ArrayList<>();
        configs.add(ipamConfig(settings.ipv4(), link, before, false));
        if (settings.ipv6().isPresent()) {
            configs.add(ipamConfig(settings.ipv6().get(), link, before, true));
        }
        return store.newRecord(LocalNetwork.BRIDGE, LocalNetwork.BRIDGE)
                .setLink(link)
                .setLinkOfOthers(settings.isUserManaged())
                .setEnableIpv6(settings.ipv6().isPresent())
                .setIpam(NetworkIpam.newBuilder().setDriver("default").addAllConfig(configs))
                .putOptions(LocalNetwork.OPTION_DEFAULT, "true")
                .putOptions(LocalNetwork.OPTION_NAME, link)
                .putOptions(LocalNetwork.OPTION_ICC, Boolean.toString(settings.icc()))
                .putOptions(LocalNetwork.OPTION_MASQUERADE, Boolean.toString(settings.masquerade()))
                .putOptions(
                        LocalNetwork.OPTION_BINDING,
                        settings.bindAddress().isEmpty() ? "0.0.0.0" : settings.bindAddress())
                .putOptions(LocalNetwork.OPTION_MTU, Integer.toString(settings.mtu() == 0 ? 1500 : settings.mtu()))
                .build();
    }

    /** Returns the name of the bridge that the engine creates: the previous name, or the first free one. */
    private String managedLink(Optional<NetworkRecord> before) throws IOException {
        if (before.isPresent()
                && !before.get().getLinkOfOthers()
                && !before.get().getLink().isEmpty()) {
            return before.get().getLink();
        }
        List<String> names = bridges.linkNames();
        int number = 0;
        while (names.contains(LINK_PREFIX + number)) {
            number++;
        }
        return LINK_PREFIX + number;
    }

    private NetworkIpamConfig ipamConfig(
            NetworkSettings.Addresses configured, String link, Optional<NetworkRecord> before, boolean ipv6)
            throws IOException {
        Subnet bridge;
        if (settings.isUserManaged()) {
            bridge = userBridgeAddress(configured, link, ipv6);
        } else if (!configured.bridge().isEmpty()) {
            bridge = Subnet.parse(configured.bridge());
        } else if (!configured.range().isEmpty()) {
            bridge = firstHost(Subnet.parse(configured.range()).network());
        } else {
            Optional<Subnet> previous = before.stream()
                    .filter(each -> !each.getLinkOfOthers())
                    .flatMap(each -> each.getIpam().getConfigList().stream())
                    .map(each -> Subnet.parse(each.getSubnet()))
                    .filter(each -> each.isIpv4() != ipv6)
                    .findFirst();
            if (previous.isPresent()
                    && bridges.subnetsInUse(Set.of(link)).stream().noneMatch(previous.get()::overlaps)) {
                bridge = firstHost(previous.get());
            } else {
                bridge = firstHost(
                        ipv6 ? subnets.freeIpv6() : subnets.freeIpv4(Set.of(LocalNetwork.BRIDGE), Set.of(link)));
            }
        }
        NetworkIpamConfig.Builder config = NetworkIpamConfig.newBuilder()
                .setSubnet(bridge.network().toString())
                .setGateway(Subnet.text(bridge.address()));
        if (!configured.range().isEmpty()) {
            config.setIpRange(configured.range());
        }
        if (!configured.gateway().isEmpty()) {
            config.putAuxiliaryAddresses(LocalNetwork.gatewayName(ipv6), configured.gateway());
        }
        return config.build();
    }

    private static Subnet firstHost(Subnet subnet) {
        return new Subnet(subnet.at(1), subnet.length());
    }

    /** Returns the address of a user-managed bridge in the configured subnet. */
    private Subnet userBridgeAddress(NetworkSettings.Addresses configured, String link, boolean ipv6)
            throws IOException {
        if (!bridges.linkNames().contains(link)) {
            throw new IOException("configured bridge " + link + " not found; create it first");
        }
        return bridges.addresses(link).stream()
                .filter(each -> each.isIpv4() != ipv6 && !each.address().isLinkLocalAddress())
                .filter(each ->
                        configured.range().isEmpty() || each.network().contains(Subnet.parse(configured.range())))
                .findFirst()
                .orElseThrow(() -> new IOException("bridge " + link + " has no IPv" + (ipv6 ? 6 : 4) + " address"
                        + (configured.range().isEmpty() ? "" : " whose subnet contains " + configured.range())
                        + "; assign one"));
    }
}
