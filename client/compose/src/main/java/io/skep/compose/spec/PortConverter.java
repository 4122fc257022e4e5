package io.skep.compose.spec;

import io.skep.common.label.SkepLabel;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.PortRange;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/** Converts the published ports of services. */
final class PortConverter {
    private static final Set<String> WILDCARDS = Set.of("0.0.0.0", "::");
    private static final int PORT_MAX = 65535;
    private static final int COUNT_MAX = 100_000;

    /** Above Linux's ephemeral ports. */
    private static final int CHOSEN_PORT_MIN = 61000;

    private record Port(int published, long target, String protocol, String mode) {}

    /** @param labels the service label for the ports that are bound to an address, if there are any */
    record Ports(List<Map<String, Object>> specs, Map<String, String> labels) {
        boolean hasIngress() {
            return specs.stream().anyMatch(spec -> "ingress".equals(spec.get("PublishMode")));
        }
    }

    private final StackScope scope;
    private int count;

    PortConverter(StackScope scope) {
        this.scope = scope;
    }

    /** Returns the ports sorted as by Docker 28. Entries for the same port on IPv4 and IPv6 are merged. */
    Ports convert(String key, ComposeNode service) {
        if (service.get("network_mode").text().equals("host")) {
            if (service.get("ports").isSet()) {
                scope.remark(service.get("ports"), "has no effect with network_mode: host");
            }
            return new Ports(List.of(), Map.of());
        }
        Map<Port, ComposeNode> ports = new LinkedHashMap<>();
        Map<Port, Map<String, ComposeNode>> byAddress = new LinkedHashMap<>();
        for (ComposeNode port : service.get("ports").items()) {
            try {
                for (Port each : expand(port)) {
                    byAddress
                            .computeIfAbsent(each, _ -> new LinkedHashMap<>())
                            .put(port.get("host_ip").text(), port);
                }
            } catch (IllegalArgumentException e) {
                scope.diagnostics().error(port.get("published"), String.valueOf(e.getMessage()));
            }
        }
        Set<String> bound = new LinkedHashSet<>();
        byAddress.forEach((port, given) -> {
            // As under Compose, 0.0.0.0 alone stays closed to IPv6.
            boolean everywhere = given.containsKey("") || given.keySet().containsAll(WILDCARDS);
            given.forEach((address, entry) -> {
                if (everywhere && (address.isEmpty() || WILDCARDS.contains(address))) {
                    ports.put(port, entry);
                } else {
                    bound.add(bound(key, entry, port));
                }
            });
        });
        List<Map<String, Object>> specs = ports.entrySet().stream()
                .sorted(Comparator.comparingInt(port -> port.getKey().published()))
                .map(port -> new SpecFields()
                        .copy("Name", port.getValue().get("name"))
                        .put("Protocol", port.getKey().protocol())
                        .put("TargetPort", port.getKey().target())
                        .put("PublishedPort", port.getKey().published())
                        .put("PublishMode", port.getKey().mode())
                        .toMap())
                .toList();
        return new Ports(specs, bound.isEmpty() ? Map.of() : Map.of(SkepLabel.PORTS.key(), String.join(",", bound)));
    }

    /**
     * Returns an entry of {@code io.skep.ports}. Its errors do not suggest {@code --ignore}, which would publish the
     * port on all addresses.
     */
    private String bound(String key, ComposeNode given, Port port) {
        ComposeNode address = given.get("host_ip");
        if (port.protocol().equals("sctp")) {
            scope.diagnostics().error(address, "only TCP and UDP ports can be bound to an address");
        }
        if (port.mode().equals("host")) {
            scope.remark(given.get("mode"), "has no effect: a bound port is open on each node that has its address");
        }
        int published = port.published();
        if (published == 0) {
            int hash = (scope.serviceName(key) + ":" + port.target()).hashCode();
            published = CHOSEN_PORT_MIN + Math.floorMod(hash, PORT_MAX - CHOSEN_PORT_MIN);
            scope.remark(address, "port " + port.target() + " is published as " + published);
        }
        String host = address.text().contains(":") ? "[" + address.text() + "]" : address.text();
        return host + ":" + published + ":" + port.target() + "/" + port.protocol();
    }

    private List<Port> expand(ComposeNode port) {
        long target = port.get("target").number();
        if (target < 1 || target > PORT_MAX) {
            scope.diagnostics().error(port.get("target"), "expected a port from 1 to " + PORT_MAX);
        }
        PortRange range = PortRange.parse(port.get("published").text());
        if (count + range.size() > COUNT_MAX) {
            throw new IllegalArgumentException("the stack exceeds the limit of 100,000 ports; use network_mode: host");
        }
        count += range.size();
        String protocol = port.get("protocol").isSet() ? port.get("protocol").text() : "tcp";
        String mode = port.get("mode").isSet() ? port.get("mode").text() : "ingress";
        return IntStream.rangeClosed(range.first(), range.last())
                .mapToObj(published -> new Port(published, target, protocol, mode))
                .toList();
    }
}
