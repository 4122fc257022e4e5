package io.skep.compose.spec;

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
    private static final Set<String> PREDEFINED = Set.of("host", "bridge");
    private static final Pattern WORD = Pattern.compile("[\\w.-]+");

    private final StackScope scope;
    private final Map<String, StackModel.Network> networks = new TreeMap<>();

    /** The names by which other services reach a service, besides its own. */
    private final Map<String, Set<String>> extraAliases = new HashMap<>();

    NetworkConverter(StackScope scope) {
        this.scope = scope;
        Map<String, ComposeNode> services = scope.project().services();
        Map<String, String> byContainerName = new HashMap<>();
        services.forEach((key, service) ->
                byContainerName.put(service.get("container_name").text(), key));
        services.forEach((key, service) -> {
            for (String link : service.get("links").texts()) {
                String[] parts = link.split(":", 2);
                addAlias(parts[0], parts[parts.length - 1]);
            }
            // Docker drops container_name, so an alias that nobody needs would restart the tasks that it deployed.
            mentionedWords(service).forEach(word -> {
                String named = byContainerName.get(word);
                if (named != null && !named.equals(key)) {
                    addAlias(named, word);
                }
            });
        });
    }

    private static Stream<String> mentionedWords(ComposeNode service) {
        return Stream.of(
                        service.get("environment").pairs().values(),
                        service.get("command").texts(),
                        service.get("entrypoint").texts(),
                        service.get("healthcheck").get("test").texts())
                .flatMap(texts -> texts.stream())
                .flatMap(text -> WORD.matcher(text).results())
                .map(word -> word.group());
    }

    private void addAlias(String key, String alias) {
        if (!alias.equals(key)) {
            extraAliases.computeIfAbsent(key, _ -> new LinkedHashSet<>()).add(alias);
        }
    }

    List<StackModel.Network> networks() {
        return List.copyOf(networks.values());
    }

    List<Map<String, Object>> attachments(String key, ComposeNode service) {
        Set<String> extra = extraAliases.getOrDefault(key, Set.of());
        noteContainerName(key, service.get("container_name"), extra);
        ComposeNode mode = service.get("network_mode");
        if (mode.isSet() && !mode.text().equals("default")) {
            if (!PREDEFINED.contains(mode.text())) {
                scope.diagnostics()
                        .unsupported(
                                mode,
                                mode.text().equals("none")
                                        ? "tasks cannot run without a network; attach the service only to a network with internal: true"
                                        : "tasks cannot share another container's network; use host or bridge, or list networks");
            } else if (service.get("networks").isSet()) {
                scope.diagnostics().error(mode, "network_mode and networks exclude each other; remove one");
            }
            return List.of(Map.of("Target", mode.text()));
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

    private void noteContainerName(String key, ComposeNode name, Set<String> aliases) {
        if (name.isSet()) {
            scope.diagnostics()
                    .note(
                            name,
                            aliases.contains(name.text())
                                    ? "containers are named after their tasks; " + name.text()
                                            + " becomes a network alias, as another service mentions it"
                                    : "has no effect: containers are named after their tasks; other services reach this one as "
                                            + key);
        }
    }

    private StackModel.Network network(String name, ComposeNode network) {
        if (scope.isExternal(network)) {
            return new StackModel.Network(name, network, true, Map.of());
        }
        ComposeNode driver = network.get("driver");
        if (driver.text().equals("bridge")) {
            scope.diagnostics()
                    .note(
                            driver,
                            "a new network gets the driver overlay, because a bridge connects only the tasks of one node");
        }
        Map<String, String> options = new LinkedHashMap<>();
        network.get("driver_opts").members().forEach((option, value) -> {
            if (option.startsWith("com.docker.network.bridge.")) {
                scope.diagnostics()
                        .unsupported(
                                network.get("driver_opts"),
                                option + " is an option of the bridge driver, and the network is an overlay");
            }
            options.put(option, value.text());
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
        SpecFields spec = new SpecFields()
                .put("Name", name)
                .put("Driver", driver.isSet() && !driver.text().equals("bridge") ? driver.text() : "overlay")
                .put("Scope", "swarm")
                .put("Labels", scope.labels(network.get("labels")))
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
