package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.SubInterfaces;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Validates a request to create a local network and turns it into a record. It stores nothing. */
final class NetworkValidator {
    private static final int MTU_MAX = 65535;
    private static final Set<String> OPTIONS = Set.of(
            LocalNetwork.OPTION_NAME,
            LocalNetwork.OPTION_ICC,
            LocalNetwork.OPTION_MASQUERADE,
            LocalNetwork.OPTION_BINDING,
            LocalNetwork.OPTION_DEFAULT,
            LocalNetwork.OPTION_MTU);

    private final NetworkStore store;
    private final SubnetAllocator subnets;
    private final Bridges bridges;
    private final Map<String, Map<String, String>> defaultOptions;

    /** @param defaultOptions network options by driver */
    NetworkValidator(
            NetworkStore store,
            SubnetAllocator subnets,
            Bridges bridges,
            Map<String, Map<String, String>> defaultOptions) {
        this.store = store;
        this.subnets = subnets;
        this.bridges = bridges;
        this.defaultOptions = defaultOptions;
    }

    /**
     * Returns the record for a request, with defaults and subnets filled in. It gets a new ID if {@code id} is empty.
     */
    NetworkRecord toRecord(CreateNetwork request, String id) throws IOException {
        String name = request.getName().strip();
        checkName(name);
        String driver = driver(request);
        if (request.getIngress()) {
            throw EngineException.invalid("Ingress network can only be global (swarm) scoped");
        }
        if (!request.getScope().isEmpty() && !request.getScope().equals("local")) {
            throw EngineException.invalid("invalid network scope: \"" + request.getScope() + "\"");
        }
        NetworkIpam ipam = request.getIpam();
        if (!ipam.getDriver().isEmpty() && !ipam.getDriver().equals("default")) {
            throw EngineException.notFound("could not find plugin " + ipam.getDriver()
                    + " in v1 plugin registry: plugin not found: only the default IPAM driver is supported");
        }
        NetworkRecord.Builder record = store.newRecord(name, driver)
                .setEnableIpv4(!request.hasEnableIpv4() || request.getEnableIpv4())
                .setEnableIpv6(request.getEnableIpv6())
                .setInternal(request.getInternal())
                .setAttachable(request.getAttachable())
                .setConfigOnly(request.getConfigOnly())
                .putAllOptions(request.getConfigOnly() ? Map.of() : defaultOptions.getOrDefault(driver, Map.of()))
                .putAllOptions(request.getOptionsMap())
                .putAllLabels(request.getLabelsMap());
        if (!id.isEmpty()) {
            record.setId(id);
        }
        String from = request.getConfigFrom().getNetwork();
        if (!from.isEmpty()) {
            NetworkRecord source = store.require(from).record();
            if (!source.getConfigOnly()) {
                throw new EngineException(
                        EngineException.Kind.FORBIDDEN,
                        "invalid config-from network \"" + from + "\": expected a config-only network");
            }
            ipam = source.getIpam();
            record.setConfigFrom(request.getConfigFrom())
                    .setEnableIpv4(source.getEnableIpv4())
                    .setEnableIpv6(source.getEnableIpv6())
                    .setInternal(source.getInternal())
                    .putAllOptions(source.getOptionsMap())
                    .putAllLabels(source.getLabelsMap());
        }
        if (request.getConfigOnly()) {
            return record.setIpam(ipam.toBuilder().setDriver("default")).build();
        }
        return LocalNetwork.usesSubInterfaces(driver) ? subInterfaceRecord(record, ipam) : bridgeRecord(record, ipam);
    }

    private void checkName(String name) {
        if (name.isEmpty()) {
            throw EngineException.invalid("invalid network name: name is empty");
        }
        if (Set.of(LocalNetwork.BRIDGE, LocalNetwork.HOST, LocalNetwork.NONE, "default")
                .contains(name)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN, "operation is not permitted on predefined " + name + " network ");
        }
        if (name.startsWith("container:")) {
            throw EngineException.invalid(
                    "invalid network name \"" + name + "\": the prefix \"container:\" is reserved");
        }
        if (store.byName(name).isPresent()) {
            throw EngineException.conflict("network with name " + name + " already exists");
        }
    }

    private static String driver(CreateNetwork request) {
        String driver = request.getDriver().isEmpty() || request.getDriver().equals("default")
                ? LocalNetwork.BRIDGE
                : request.getDriver();
        switch (driver) {
            case LocalNetwork.BRIDGE, SubInterfaces.MACVLAN, SubInterfaces.IPVLAN -> {}
            case LocalNetwork.HOST, "null" ->
                throw new EngineException(
                        EngineException.Kind.FORBIDDEN, "only one instance of \"" + driver + "\" network is allowed");
            default ->
                throw EngineException.notFound(
                        "could not find plugin " + driver
                                + " in v1 plugin registry: plugin not found: the supported network drivers are bridge, macvlan and ipvlan");
        }
        return driver;
    }

    private NetworkRecord bridgeRecord(NetworkRecord.Builder record, NetworkIpam ipam) throws IOException {
        checkOptions(record.getOptionsMap());
        String link = record.getOptionsOrDefault(LocalNetwork.OPTION_NAME, "br-" + Networks.shortId(record.getId()));
        if (store.all().stream().anyMatch(each -> each.link().equals(link))) {
            throw EngineException.conflict("bridge " + link + " is already used by another network");
        }
        List<NetworkIpamConfig> configs = ipam(ipam, record.getEnableIpv4(), record.getEnableIpv6());
        if (record.getName().equals(LocalNetwork.GATEWAY_BRIDGE)
                && ipam.getConfigCount() == 0
                && record.getEnableIpv4()) {
            configs.set(
                    0,
                    configOf(SubnetAllocator.forGatewayBridge(
                            Subnet.parse(configs.getFirst().getSubnet()))));
        }
        NetworkRecord completed = record.setLink(link)
                .setIpam(NetworkIpam.newBuilder()
                        .setDriver("default")
                        .putAllOptions(ipam.getOptionsMap())
                        .addAllConfig(configs))
                .build();
        try {
            var _ = new LocalNetwork(completed).firewallBridge();
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
        return completed;
    }

    /** Completes the record of a macvlan or ipvlan network. */
    private NetworkRecord subInterfaceRecord(NetworkRecord.Builder record, NetworkIpam ipam) throws IOException {
        String driver = record.getDriver();
        record.getOptionsMap().forEach((option, value) -> {
            boolean known = switch (option) {
                case LocalNetwork.OPTION_PARENT -> true;
                case LocalNetwork.OPTION_MTU -> {
                    checkOptions(Map.of(option, value));
                    yield true;
                }
                case LocalNetwork.OPTION_MACVLAN_MODE ->
                    driver.equals(SubInterfaces.MACVLAN)
                            && (value.isEmpty() || LocalNetwork.MACVLAN_MODES.containsKey(value));
                case LocalNetwork.OPTION_IPVLAN_MODE ->
                    driver.equals(SubInterfaces.IPVLAN) && LocalNetwork.IPVLAN_MODES.containsKey(value);
                case LocalNetwork.OPTION_IPVLAN_FLAG ->
                    driver.equals(SubInterfaces.IPVLAN) && LocalNetwork.IPVLAN_FLAGS.containsKey(value);
                default -> false;
            };
            if (!known) {
                throw EngineException.invalid(
                        "unsupported " + driver + " network option \"" + option + "=" + value + "\"");
            }
        });
        String parent = record.getOptionsOrDefault(LocalNetwork.OPTION_PARENT, "");
        List<String> links = bridges.linkNames();
        if (!links.contains(parent)
                && Bridges.parentOfVlan(parent).filter(links::contains).isEmpty()) {
            throw EngineException.invalid("a " + driver + " network needs a parent interface, but "
                    + (parent.isEmpty() ? "none was specified" : parent + " was not found")
                    + "; use -o parent=INTERFACE with one of " + String.join(", ", links));
        }
        return record.setIpam(NetworkIpam.newBuilder()
                        .setDriver("default")
                        .putAllOptions(ipam.getOptionsMap())
                        .addAllConfig(ipam(ipam, record.getEnableIpv4(), record.getEnableIpv6())))
                .build();
    }

    private static void checkOptions(Map<String, String> options) {
        options.forEach((option, value) -> {
            if (!OPTIONS.contains(option)) {
                throw EngineException.invalid("unsupported network option \"" + option + "\"");
            }
            switch (option) {
                case LocalNetwork.OPTION_ICC, LocalNetwork.OPTION_MASQUERADE, LocalNetwork.OPTION_DEFAULT -> {
                    if (!value.equals("true") && !value.equals("false")) {
                        throw EngineException.invalid("invalid value \"" + value + "\" for option \"" + option
                                + "\": expected true or false");
                    }
                }
                case LocalNetwork.OPTION_MTU -> {
                    int mtu = value.chars().allMatch(Character::isDigit) && value.length() < 6 && !value.isEmpty()
                            ? Integer.parseInt(value)
                            : -1;
                    if (mtu < 0 || mtu > MTU_MAX) {
                        throw EngineException.invalid("invalid value for " + option + ": \"" + value + "\"");
                    }
                }
                case LocalNetwork.OPTION_BINDING -> {
                    if (!value.isEmpty()) {
                        checkedAddress(value, option);
                    }
                }
                default -> {}
            }
        });
    }

    private static InetAddress checkedAddress(String text, String field) {
        try {
            return Subnet.address(text);
        } catch (IllegalArgumentException e) {
            throw new EngineException(
                    EngineException.Kind.INVALID, "invalid address for " + field + ": \"" + text + "\"", e);
        }
    }

    private static Subnet checkedSubnet(String text, String field) {
        try {
            return Subnet.parse(text);
        } catch (IllegalArgumentException e) {
            throw new EngineException(EngineException.Kind.INVALID, "invalid " + field + ": " + e.getMessage(), e);
        }
    }

    /** Validates the requested subnets, and allocates one for each enabled family that has none. */
    private List<NetworkIpamConfig> ipam(NetworkIpam request, boolean ipv4, boolean ipv6) throws IOException {
        List<NetworkIpamConfig> configs = new ArrayList<>();
        boolean hasIpv4 = false;
        boolean hasIpv6 = false;
        for (NetworkIpamConfig config : request.getConfigList()) {
            if (config.getSubnet().isEmpty()) {
                if (!config.getIpRange().isEmpty() || !config.getGateway().isEmpty()) {
                    throw EngineException.invalid("invalid network config: an ip-range or gateway requires a subnet");
                }
                continue;
            }
            Subnet subnet = checkedSubnet(config.getSubnet(), "subnet");
            if (!subnet.network().equals(subnet)) {
                throw EngineException.invalid("invalid network config:\ninvalid subnet " + config.getSubnet()
                        + ": it should be " + subnet.network());
            }
            for (LocalNetwork other : store.all()) {
                // An overlay has no route on the host, and comes and goes with its containers.
                if (!other.isOverlay() && other.subnets().stream().anyMatch(subnet::overlaps)) {
                    throw new EngineException(
                            EngineException.Kind.FORBIDDEN,
                            "invalid pool request: Pool overlaps with other one on this address space");
                }
            }
            if (!config.getIpRange().isEmpty() && !subnet.contains(checkedSubnet(config.getIpRange(), "ip-range"))) {
                throw EngineException.invalid("invalid network config:\ninvalid ip-range " + config.getIpRange()
                        + ": parent subnet is " + subnet);
            }
            NetworkIpamConfig.Builder completed = config.toBuilder();
            if (config.getGateway().isEmpty()) {
                completed.setGateway(Subnet.text(subnet.at(1)));
            } else if (!subnet.contains(checkedAddress(config.getGateway(), "gateway"))) {
                throw EngineException.invalid("invalid network config:\ninvalid gateway " + config.getGateway()
                        + ": parent subnet is " + subnet);
            }
            config.getAuxiliaryAddressesMap().forEach((name, address) -> {
                if (!subnet.contains(checkedAddress(address, name))) {
                    throw EngineException.invalid("invalid network config:\ninvalid auxiliary address " + address
                            + ": parent subnet is " + subnet);
                }
            });
            if (subnet.isIpv4() ? ipv4 : ipv6) {
                configs.add(completed.build());
                hasIpv4 |= subnet.isIpv4();
                hasIpv6 |= !subnet.isIpv4();
            }
        }
        if (ipv4 && !hasIpv4) {
            Subnet subnet = subnets.freeIpv4(Set.of(), Set.of());
            configs.addFirst(configOf(subnet));
        }
        if (ipv6 && !hasIpv6) {
            configs.add(configOf(subnets.freeIpv6()));
        }
        return configs;
    }

    private static NetworkIpamConfig configOf(Subnet subnet) {
        return NetworkIpamConfig.newBuilder()
                .setSubnet(subnet.toString())
                .setGateway(Subnet.text(subnet.at(1)))
                .build();
    }
}
