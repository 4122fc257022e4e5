package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A network of a Compose host, and what the host's containers need from it. */
record DockerNetwork(DockerSnapshot docker, JsonView json) {
    static final String BRIDGE_OPTION = "com.docker.network.bridge.";

    /** The options that an overlay honours, or that have no effect inside a container. */
    private static final Pattern OVERLAY_OPTION = Pattern.compile("com\\.docker\\.network\\.(driver\\.mtu=.*|bridge\\."
            + "(name=.*|default_bridge=false|enable_(icc|ip_masquerade)=true|host_binding_ipv4=0\\.0\\.0\\.0))");

    private static final Pattern LOCAL_OPTION = Pattern.compile(
            "parent|macvlan_mode|ipvlan_(mode|flag)|com\\.docker\\.network\\."
                    + "(driver\\.mtu|bridge\\.(name|default_bridge|enable_icc|enable_ip_masquerade|host_binding_ipv4))");

    private static final Pattern PROXY = Pattern.compile("traefik|caddy|nginx-proxy|docker-gen");

    /** On an overlay, a service has a virtual IP and up to two tasks, and each node has an address too. */
    private static final int ADDRESSES_PER_SERVICE = 3;

    private static final int ADDRESSES_SPARE = 6;

    static List<DockerNetwork> all(DockerSnapshot docker) {
        return docker.localNetworks().stream()
                .map(json -> new DockerNetwork(docker, json))
                .filter(network -> !network.name().equals(BridgeNetworks.GATEWAY_BRIDGE))
                .sorted(Comparator.comparing(DockerNetwork::name))
                .toList();
    }

    String name() {
        return json.text("Name");
    }

    String project() {
        return json.text("Labels", DockerSnapshot.PROJECT_LABEL);
    }

    List<JsonView> members() {
        return docker.containers().stream()
                .filter(container -> endpoint(container).has())
                .toList();
    }

    JsonView endpoint(JsonView container) {
        return container.at("NetworkSettings", "Networks", name());
    }

    boolean hasServices() {
        return members().stream()
                .anyMatch(member -> !DockerSnapshot.project(member).isEmpty());
    }

    boolean hasPlainContainers() {
        return members().stream()
                .anyMatch(member -> DockerSnapshot.project(member).isEmpty());
    }

    boolean isIpv6Bridge() {
        return json.text("Driver").equals("bridge") && json.flag("EnableIPv6");
    }

    List<String> fixedAddresses() {
        return members().stream()
                .flatMap(member -> Stream.of("IPv4Address", "IPv6Address")
                        .map(field -> endpoint(member).text("IPAMConfig", field)))
                .filter(address -> !address.isEmpty())
                .distinct()
                .toList();
    }

    List<String> gateways() {
        return BridgeNetworks.pools(json).stream()
                .map(pool -> String.valueOf(pool.get("Gateway")))
                .toList();
    }

    /** Returns what Skep's engine would reject. */
    Optional<String> unsupported() {
        String driver = json.text("Driver");
        if (json.flag("ConfigOnly")) {
            return Optional.empty();
        } else if (!List.of("bridge", "macvlan", "ipvlan").contains(driver)) {
            return Optional.of("the driver " + driver);
        } else if (!List.of("", "default").contains(json.text("IPAM", "Driver"))) {
            return Optional.of("the IPAM driver " + json.text("IPAM", "Driver"));
        } else if (!driver.equals("bridge") && json.text("Options", "parent").isEmpty()) {
            return Optional.of(driver + " without a parent interface");
        }
        return BridgeNetworks.options(json).keySet().stream()
                .filter(option -> !LOCAL_OPTION.matcher(option).matches())
                .findFirst()
                .map(option -> "the option " + option);
    }

    /** Returns why an overlay cannot replace it. */
    Optional<String> tieToHost() {
        if (!json.text("Driver").equals("bridge")) {
            return Optional.of("it uses the interface " + json.text("Options", "parent"));
        } else if (json.flag("EnableIPv6")) {
            return Optional.of("an overlay has no IPv6 route to the outside");
        } else if (BridgeNetworks.subnets(json).stream()
                .anyMatch(subnet -> subnet.offsetCount()
                        < (long) ADDRESSES_PER_SERVICE * members().size() + ADDRESSES_SPARE)) {
            return Optional.of("its subnet is too small for an overlay");
        }
        return BridgeNetworks.options(json).entrySet().stream()
                .filter(option -> !OVERLAY_OPTION
                        .matcher(option.getKey() + "=" + option.getValue())
                        .matches())
                .findFirst()
                .map(option -> "an overlay lacks the option " + option.getKey())
                .or(() -> docker.containers().stream()
                        .filter(this::needsHostRoute)
                        .findFirst()
                        .map(container -> DockerSnapshot.name(container) + " relies on the host's own address in it"));
    }

    private boolean needsHostRoute(JsonView container) {
        return gateways().stream().anyMatch(gateway -> mentions(container, gateway))
                || (isOnHostNetwork(container)
                        && (fixedAddresses().stream().anyMatch(address -> mentions(container, address))
                                || (isProxy(container) && members().stream().anyMatch(DockerNetwork::isProxied))));
    }

    /** Returns whether a container's settings contain an address, other than as a subnet. Its files are not read. */
    static boolean mentions(JsonView container, String address) {
        String settings = Stream.of(
                        container.at("Config"), container.at("HostConfig", "ExtraHosts"),
                        container.at("HostConfig", "Dns"), container.at("HostConfig", "PortBindings"))
                .map(part -> String.valueOf(part.value()))
                .collect(Collectors.joining(" "));
        return Pattern.compile("(?<![\\d.])" + Pattern.quote(address) + "(?!\\d|/(8|[12]\\d)\\b)")
                .matcher(settings)
                .find();
    }

    /** Returns the container through whose Docker socket a proxy finds the members: the proxy, or its socket proxy. */
    Optional<JsonView> labelReader() {
        return docker.containers().stream()
                .filter(DockerNetwork::isProxy)
                .filter(proxy -> endpoint(proxy).has()
                        || (isOnHostNetwork(proxy) && members().stream().anyMatch(DockerNetwork::isProxied)))
                .flatMap(proxy -> Stream.concat(
                        Stream.of(proxy), docker.containers().stream().filter(other -> isSocketProxyOf(proxy, other))))
                .filter(reader -> reader.list("Mounts").stream()
                        .anyMatch(mount -> MountLabels.isDockerSocket(mount.text("Source"), mount.text("Destination"))))
                .min(Comparator.comparing(reader -> !DockerSnapshot.isRunning(reader)));
    }

    private static boolean isSocketProxyOf(JsonView proxy, JsonView other) {
        return program(other).contains("socket")
                && !Collections.disjoint(
                        proxy.fields("NetworkSettings", "Networks").keySet(),
                        other.fields("NetworkSettings", "Networks").keySet());
    }

    private static boolean isOnHostNetwork(JsonView container) {
        return container.text("HostConfig", "NetworkMode").equals("host");
    }

    private static boolean isProxy(JsonView container) {
        return PROXY.matcher(program(container)).find();
    }

    private static String program(JsonView container) {
        return String.join(" ", container.text("Name"), container.text("Config", "Image"), container.text("Path"));
    }

    private static boolean isProxied(JsonView container) {
        return container.fields("Config", "Labels").keySet().stream()
                        .anyMatch(key -> PROXY.matcher(key).lookingAt())
                || container.strings("Config", "Env").stream().anyMatch(entry -> entry.startsWith("VIRTUAL_HOST="));
    }
}
