package io.skep.compose.spec;

import io.skep.common.label.SkepLabel;
import io.skep.compose.file.ComposeNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Converts the network attachments of services, and collects the networks that they use. */
final class NetworkConverter {

    private static final String BRIDGE_OPTION = "com.docker.network.bridge.";
    private static final Pattern DNS_NAME = Pattern.compile("\\w[\\w-]{0,62}(\\.\\w[\\w-]{0,62}){0,9}");

    /** The bridge options and values that have no visible effect on a task. */
    private static final Pattern HARMLESS_BRIDGE_OPTION =
            Pattern.compile("name=.*|enable_(icc|ip_masquerade)=true|host_binding_ipv4=0\\.0\\.0\\.0");

    private static final Set<String> PREDEFINED = Set.of("host", "bridge");

    private final StackScope scope;
    private final Map<String, ComposeNode> services;
    private final Map<String, StackModel.Network> networks = new TreeMap<>();

    /** The names by which other services reach a service, besides its own. */
    private final Map<String, Set<String>> extraAliases = new HashMap<>();

    /** The fixed addresses, by the name of their network. */
    private final Map<String, Set<String>> reserved = new HashMap<>();

    NetworkConverter(StackScope scope) {
        this.scope = scope;
        this.services = scope.project().services();
        services.forEach((key, service) -> {
            for (String link : service.get("links").texts()) {
                String[] parts = link.split(":", 2);
                addAlias(parts[0], parts[parts.length - 1]);
            }
            String name = service.get("container_name").text();
            if (scope.deployed().hasAlias(scope.serviceName(key), name)) {
                addAlias(key, name);
            }
            service.get("networks")
                    .members()
                    .forEach((network, attachment) -> fixedAddresses(attachment)
                            .forEach(address -> reserved.computeIfAbsent(
                                            scope.name("networks", network), _ -> new LinkedHashSet<>())
                                    .add(address.text())));
        });
    }

    private static Stream<ComposeNode> fixedAddresses(ComposeNode attachment) {
        return Stream.of(attachment.get("ipv4_address"), attachment.get("ipv6_address"))
                .filter(ComposeNode::isSet);
    }

    private void addAlias(String key, String alias) {
        if (!alias.equals(key)) {
            extraAliases.computeIfAbsent(key, _ -> new LinkedHashSet<>()).add(alias);
        }
    }

    List<StackModel.Network> networks() {
        return List.copyOf(networks.values());
    }

    /** Returns the service labels for the network mode, the fixed addresses and the container's own names. */
    Map<String, String> labels(String key, ComposeNode service) {
        Map<String, String> labels = new LinkedHashMap<>();
        ComposeNode mode = service.get("network_mode");
        String provider = ServiceNetworkMode.provider(services, service);
        if (provider != null || mode.text().equals("none")) {
            labels.put(
                    SkepLabel.NETWORK_MODE.key(), provider == null ? "none" : "service:" + scope.serviceName(provider));
        }
        service.get("networks")
                .members()
                .forEach((network, attachment) -> fixedAddresses(attachment).forEach(address -> {
                    labels.merge(
                            SkepLabel.ADDRESSES.key(),
                            scope.name("networks", network) + "=" + address.text(),
                            (others, entry) -> others + "," + entry);
                }));
        // Docker's DNS server resolves both the container name and the host name.
        List<String> names = Stream.of(service.get("container_name"), service.get("hostname"))
                .map(ComposeNode::text)
                .filter(name -> DNS_NAME.matcher(name).matches() && !name.equals(key))
                .distinct()
                .toList();
        boolean attached = !mode.isSet() || mode.text().equals("default");
        // Commands such as skep exec find a container name in the label, also where there is no DNS.
        boolean named = names.contains(service.get("container_name").text());
        if ((attached || named) && !names.isEmpty()) {
            labels.put(SkepLabel.ALIASES.key(), String.join(",", names));
        }
        if (service.get("container_name").isSet()) {
            labels.put(
                    SkepLabel.CONTAINER_NAME.key(),
                    service.get("container_name").text());
        }
        return labels;
    }

    List<Map<String, Object>> attachments(String key, ComposeNode service) {
        Set<String> extra = extraAliases.getOrDefault(key, Set.of());
        ComposeNode mode = service.get("network_mode");
        return mode.isSet() && !mode.text().equals("default")
                ? modeAttachments(service, mode)
                : listedAttachments(key, service, extra);
    }

    private List<Map<String, Object>> modeAttachments(ComposeNode service, ComposeNode mode) {
        if (service.get("networks").isSet()) {
            scope.diagnostics().error(mode, "network_mode and networks exclude each other; remove one");
        }
        if (PREDEFINED.contains(mode.text())) {
            return List.of(Map.of("Target", mode.text()));
        }
        // An error that --ignore cannot suppress: without its network mode, a container could bypass its VPN.
        if (!mode.text().equals("none") && ServiceNetworkMode.provider(services, service) == null) {
            scope.diagnostics()
                    .error(
                            mode,
                            "invalid value \"" + mode.text() + "\": expected host, bridge, none, or service:NAME with a"
                                    + " service of this stack; for one of another stack, replace the key with the label"
                                    + " io.skep.network-mode=service:STACK_NAME under deploy.labels");
        }
        return List.of();
    }

    private List<Map<String, Object>> listedAttachments(String key, ComposeNode service, Set<String> extra) {
        if (service.get("deploy")
                        .get("labels")
                        .get(SkepLabel.NETWORK_MODE.key())
                        .isSet()
                && !service.get("networks").isSet()) {
            return List.of();
        }
        Map<String, ComposeNode> given = service.get("networks").members();
        if (given.isEmpty()) {
            given.put("default", service.get("networks"));
        }
        Map<String, Map<String, Object>> attachments = new TreeMap<>();
        given.forEach((network, attachment) -> {
            String name = scope.name("networks", network);
            List<String> aliases = new ArrayList<>(attachment.get("aliases").texts());
            if (!PREDEFINED.contains(name)) {
                aliases.add(key);
                extra.stream()
                        .filter(alias -> !aliases.contains(alias))
                        .sorted()
                        .toList()
                        .forEach(aliases::add);
                ComposeNode declared = network.equals("default")
                        ? scope.project().root().get("networks").get(network)
                        : scope.declared("networks", network, attachment);
                networks.computeIfAbsent(name, _ -> network(name, declared));
            }
            attachments.put(
                    name,
                    new SpecFields()
                            .put("Target", name)
                            .put("Aliases", aliases)
                            .put("DriverOpts", attachment.get("driver_opts").pairs())
                            .toMap());
        });
        return List.copyOf(attachments.values());
    }

    private StackModel.Network network(String name, ComposeNode network) {
        if (scope.isExternal(network)) {
            return new StackModel.Network(name, network, true, Map.of());
        }
        ComposeNode driver = network.get("driver");
        if (driver.text().equals("bridge")) {
            scope.remark(
                    driver,
                    "a new network gets the driver overlay, because a bridge connects only the tasks of one node");
        }
        Map<String, String> options = new LinkedHashMap<>();
        network.get("driver_opts").members().forEach((option, value) -> {
            if (!option.startsWith(BRIDGE_OPTION)) {
                options.put(option, value.text());
            } else if (HARMLESS_BRIDGE_OPTION
                    .matcher(option.substring(BRIDGE_OPTION.length()) + "=" + value.text())
                    .matches()) {
                scope.remark(value, "has no effect: the network is an overlay, not a bridge");
            } else {
                scope.diagnostics()
                        .unsupported(
                                network.get("driver_opts"),
                                option + " is an option of the bridge driver, and the network is an overlay; ignoring"
                                        + " it removes any isolation that it provides");
            }
        });
        ComposeNode ipv4 = network.get("enable_ipv4");
        if (ipv4.isPresent() && !ipv4.flag()) {
            scope.diagnostics().unsupported(ipv4, "the networks of a cluster always have IPv4");
        }
        ComposeNode ipam = network.get("ipam");
        List<Map<String, Object>> pools = ipam.get("config").items().stream()
                .map(pool -> new SpecFields()
                        .copy("Subnet", pool.get("subnet"))
                        .copy("IPRange", pool.get("ip_range"))
                        .copy("Gateway", pool.get("gateway"))
                        .put("AuxiliaryAddresses", pool.get("aux_addresses").pairs())
                        .toMap())
                .toList();
        Map<String, String> labels = scope.labels(network.get("labels"));
        if (reserved.containsKey(name)) {
            labels.putIfAbsent(SkepLabel.RESERVED.key(), String.join(",", reserved.get(name)));
        }
        SpecFields spec = new SpecFields()
                .put("Name", name)
                .put("Driver", driver.isSet() && !driver.text().equals("bridge") ? driver.text() : "overlay")
                .put("Scope", "swarm")
                .put("Labels", labels)
                .put("Options", options)
                .put("Internal", network.get("internal").flag())
                .put("Attachable", network.get("attachable").flag())
                .put("EnableIPv6", network.get("enable_ipv6").flag())
                .objectUnlessEmpty(
                        "IPAM",
                        new SpecFields()
                                .copy("Driver", ipam.get("driver"))
                                .put("Options", ipam.get("options").pairs())
                                .put("Config", pools));
        return new StackModel.Network(name, network, false, spec.toMap());
    }
}
