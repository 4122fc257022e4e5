package io.skep.http;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.network.Subnet;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Creates local networks in place of the inspected ones of another engine. An overlay becomes a bridge. */
public final class BridgeNetworks {
    public static final String MTU = "com.docker.network.driver.mtu";
    public static final String GATEWAY_BRIDGE = "docker_gwbridge";

    private static final Set<String> PREDEFINED = Set.of("bridge", "host", "none", GATEWAY_BRIDGE);

    private BridgeNetworks() {}

    /** Creates those whose names the engine lacks. A former overlay gets another subnet if its own is taken. */
    public static void restore(ApiClient engine, Collection<JsonView> networks) throws IOException {
        List<JsonView> existing = engine.list("/networks");
        Set<String> names = new HashSet<>(PREDEFINED);
        existing.forEach(network -> names.add(network.text("Name")));
        List<Subnet> taken =
                existing.stream().flatMap(network -> subnets(network).stream()).toList();
        List<Map<String, Object>> requests = new ArrayList<>();
        for (JsonView network : networks) {
            if (network.flag("Ingress") || !names.add(network.text("Name"))) {
                continue;
            }
            Map<String, Object> request = request(network);
            if (isOverlay(network) && (!hasChosenSubnet(network) || overlaps(network, taken))) {
                request.put(
                        "IPAM",
                        Map.of(
                                "Driver",
                                "default",
                                "Config",
                                pools(network).stream()
                                        .filter(pool -> String.valueOf(pool.get("Subnet"))
                                                .contains(":"))
                                        .toList()));
                // Last, or it could get the subnet of another.
                requests.addLast(request);
            } else {
                requests.addFirst(request);
            }
        }
        for (Map<String, Object> request : requests) {
            try {
                engine.post("/networks/create", request);
            } catch (ApiStatusException e) {
                throw new IOException("failed to create network " + request.get("Name") + ": " + e.getMessage(), e);
            }
        }
    }

    /** A subnet from the cluster's default pool may be that of a LAN, which a bridge's route would cut off. */
    private static boolean hasChosenSubnet(JsonView network) {
        return network.at("Labels").has(SkepLabel.ADOPTED.key())
                || network.at("Labels").has(SkepLabel.RESERVED.key())
                || !overlaps(network, List.of(Subnet.parse("10.0.0.0/16")));
    }

    /** Returns the body of {@code POST /networks/create}, with the settings of a config-only network merged. */
    public static Map<String, Object> request(JsonView network) {
        Map<String, Object> request = new LinkedHashMap<>();
        request.put("Name", network.text("Name"));
        request.put("CheckDuplicate", true);
        if (!network.flag("ConfigOnly")) {
            request.put("Driver", isOverlay(network) ? "bridge" : network.text("Driver"));
        }
        for (String flag : List.of("ConfigOnly", "Internal", "Attachable", "EnableIPv4", "EnableIPv6")) {
            if (network.has(flag)) {
                request.put(flag, network.flag(flag));
            }
        }
        request.put("Options", options(network));
        request.put("Labels", labels(network));
        request.put("IPAM", Map.of("Driver", "default", "Config", pools(network)));
        return request;
    }

    private static boolean isOverlay(JsonView network) {
        return network.text("Driver").equals("overlay");
    }

    /** Returns the driver's options. Some Docker versions repeat other fields there. */
    public static Map<String, String> options(JsonView network) {
        Map<String, String> options = network.texts("Options");
        options.keySet()
                .removeIf(
                        key -> isOverlay(network) ? !key.equals(MTU) : key.startsWith("com.docker.network.enable_ipv"));
        return options;
    }

    /** Compose rejects a project's network without its labels, and replaces one whose hash differs. */
    private static Map<String, String> labels(JsonView network) {
        Map<String, String> labels = network.texts("Labels");
        String stack = labels.remove(StackLabels.NAMESPACE);
        String name = network.text("Name");
        if (stack != null && name.startsWith(stack + "_")) {
            labels.putIfAbsent(DockerSnapshot.PROJECT_LABEL, stack);
            labels.putIfAbsent("com.docker.compose.network", name.substring(stack.length() + 1));
        }
        labels.remove("com.docker.compose.config-hash");
        Stream.of(
                        SkepLabel.ADOPTED,
                        SkepLabel.NETWORK_NODE,
                        SkepLabel.NETWORK_READER,
                        SkepLabel.IPV6_NAT,
                        SkepLabel.RESERVED)
                .forEach(label -> labels.remove(label.key()));
        return labels;
    }

    /** Returns the address pools. Docker 20.10 omits some gateways, and gives others a prefix length. */
    public static List<Map<String, @Nullable Object>> pools(JsonView network) {
        List<Map<String, @Nullable Object>> pools = new ArrayList<>();
        for (JsonView pool : network.list("IPAM", "Config")) {
            if (!pool.text("Subnet").isEmpty()) {
                Subnet subnet = Subnet.parseNetwork(pool.text("Subnet"));
                Map<String, @Nullable Object> fields = pool.fields();
                fields.put("Subnet", subnet.toString());
                fields.put(
                        "Gateway",
                        Subnet.text(
                                pool.text("Gateway").isEmpty()
                                        ? subnet.at(1)
                                        : Subnet.parseHost(pool.text("Gateway"))));
                pools.add(fields);
            }
        }
        return pools;
    }

    public static List<Subnet> subnets(JsonView network) {
        return pools(network).stream()
                .map(pool -> Subnet.parse(String.valueOf(pool.get("Subnet"))))
                .toList();
    }

    public static boolean overlaps(JsonView network, Collection<Subnet> others) {
        return subnets(network).stream().anyMatch(subnet -> others.stream().anyMatch(subnet::overlaps));
    }
}
