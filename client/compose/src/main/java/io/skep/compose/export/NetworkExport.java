package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Writes the ports and networks of services, and collects those networks. The stack's overlays become bridges. */
final class NetworkExport {
    private final String stack;
    private final Map<String, JsonView> byIdOrName = new HashMap<>();
    private final Map<String, String> keys = new HashMap<>();
    private final Map<String, Object> declared = new TreeMap<>();

    NetworkExport(String stack, List<JsonView> networks) {
        this.stack = stack;
        for (JsonView network : networks) {
            byIdOrName.put(network.text("Id"), network);
            byIdOrName.put(network.text("Name"), network);
        }
    }

    Map<String, Object> declared() {
        return declared;
    }

    void add(ExportedService service, ComposeMapping out) {
        out.put("ports", ports(service));
        String mode = service.label(SkepLabel.NETWORK_MODE);
        if (!mode.isEmpty()) {
            out.put("network_mode", mode.equals("none") ? mode : provider(service, mode.replaceFirst("service:", "")));
            return;
        }
        Map<String, Object> attachments = new TreeMap<>();
        for (JsonView attachment : service.task().list("Networks")) {
            String target = attachment.text("Target");
            JsonView network = byIdOrName.getOrDefault(target, new JsonView(Map.of("Name", target)));
            String name = network.text("Name");
            if (name.equals("host") || name.equals("bridge")) {
                out.put("network_mode", name);
                return;
            }
            attachments.put(keys.computeIfAbsent(name, _ -> declare(network)), attach(service, attachment, name));
        }
        out.put("networks", attachments);
    }

    /** Without its provider a container must not start, because it could bypass its VPN. */
    private static String provider(ExportedService service, String name) {
        String key = service.keys().get(name);
        if (key != null) {
            return "service:" + key;
        }
        service.warn("uses the network of " + name + " in another stack; put that container's name into network_mode");
        return "container:" + name;
    }

    private static List<String> ports(ExportedService service) {
        List<String> ports = new ArrayList<>(service.entries(SkepLabel.PORTS));
        // The endpoint has the numbers that the cluster chose, unless the service is down.
        List<JsonView> assigned = service.service().list("Endpoint", "Ports");
        for (JsonView port : service.service().list("Spec", "EndpointSpec", "Ports")) {
            long published = port.number("PublishedPort") != 0
                    ? port.number("PublishedPort")
                    : assigned.stream()
                            .filter(each -> target(each).equals(target(port)))
                            .mapToLong(each -> each.number("PublishedPort"))
                            .max()
                            .orElse(0);
            ports.add(published == 0 ? target(port) : published + ":" + target(port));
        }
        return ports;
    }

    private static String target(JsonView port) {
        return port.number("TargetPort") + (port.text("Protocol").matches("|tcp") ? "" : "/" + port.text("Protocol"));
    }

    private static Map<String, Object> attach(ExportedService service, JsonView attachment, String network) {
        Set<String> aliases = new LinkedHashSet<>(attachment.strings("Aliases"));
        aliases.addAll(service.entries(SkepLabel.ALIASES));
        // Settings may name the service as the cluster does.
        aliases.add(service.service().text("Spec", "Name"));
        aliases.remove(service.key());
        aliases.remove(service.label(SkepLabel.CONTAINER_NAME));
        ComposeMapping out = new ComposeMapping()
                .put("aliases", List.copyOf(aliases))
                .put("driver_opts", attachment.texts("DriverOpts"));
        for (String entry : service.entries(SkepLabel.ADDRESSES)) {
            if (entry.startsWith(network + "=")) {
                String address = entry.substring(network.length() + 1);
                out.put(address.contains(":") ? "ipv6_address" : "ipv4_address", address);
            }
        }
        return out.toMap();
    }

    private String declare(JsonView network) {
        String key = StackComposeFile.freeKey(stack, network.text("Name"), declared);
        ComposeMapping out = new ComposeMapping().put("name", network.text("Name"));
        declared.put(key, out.toMap());
        if (!network.text("Labels", StackLabels.NAMESPACE).equals(stack)) {
            out.put("external", true);
            return key;
        }
        boolean overlay = network.text("Driver").equals("overlay");
        if (!overlay) {
            out.put("driver", network.text("Driver")).put("driver_opts", network.texts("Options"));
        }
        out.put("internal", network.flag("Internal"))
                .put("enable_ipv6", network.flag("EnableIPv6"))
                .put("labels", ExportedService.ownLabels(network));
        // Unlike an overlay, a bridge adds a route to the host, so a subnet that the cluster chose could hide a LAN.
        if (!overlay || network.has("Labels", SkepLabel.RESERVED.key())) {
            out.put(
                    "ipam",
                    new ComposeMapping()
                            .put(
                                    "config",
                                    network.list("IPAM", "Config").stream()
                                            .map(NetworkExport::pool)
                                            .toList()));
        }
        return key;
    }

    private static Map<String, Object> pool(JsonView pool) {
        return new ComposeMapping()
                .put("subnet", pool.text("Subnet"))
                .put("ip_range", pool.text("IPRange"))
                .put("gateway", pool.text("Gateway"))
                .put("aux_addresses", pool.texts("AuxiliaryAddresses"))
                .toMap();
    }
}
