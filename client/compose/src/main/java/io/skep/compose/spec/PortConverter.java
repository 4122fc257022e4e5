package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.PortRange;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Converts the published ports of services. */
final class PortConverter {
    private static final Set<String> ALL_ADDRESSES = Set.of("", "0.0.0.0", "::");
    private static final int PORT_MAX = 65535;
    private static final int COUNT_MAX = 100_000;

    private record Port(int published, long target, String protocol, String mode) {}

    private final StackScope scope;
    private int count;

    PortConverter(StackScope scope) {
        this.scope = scope;
    }

    /** Returns the ports in the order of Docker 28. A port that is listed for IPv4 and for IPv6 is one. */
    List<Map<String, Object>> convert(ComposeNode service) {
        if (service.get("network_mode").text().equals("host")) {
            if (service.get("ports").isSet()) {
                scope.diagnostics().note(service.get("ports"), "has no effect with network_mode: host");
            }
            return List.of();
        }
        Map<Port, ComposeNode> ports = new LinkedHashMap<>();
        for (ComposeNode port : service.get("ports").items()) {
            try {
                add(port, ports);
            } catch (IllegalArgumentException e) {
                scope.diagnostics().error(port.get("published"), String.valueOf(e.getMessage()));
            }
        }
        return ports.entrySet().stream()
                .sorted(Comparator.comparingInt(port -> port.getKey().published()))
                .map(port -> new SpecFields()
                        .copy("Name", port.getValue().get("name"))
                        .put("Protocol", port.getKey().protocol())
                        .put("TargetPort", port.getKey().target())
                        .put("PublishedPort", port.getKey().published())
                        .put("PublishMode", port.getKey().mode())
                        .toMap())
                .toList();
    }

    private void add(ComposeNode port, Map<Port, ComposeNode> ports) {
        ComposeNode address = port.get("host_ip");
        if (!ALL_ADDRESSES.contains(address.text())) {
            scope.diagnostics()
                    .unsupported(
                            address,
                            "a service's port is open on all addresses of the nodes, not only on " + address.text()
                                    + "; remove the port if only other services use it");
        }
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
        for (int published = range.first(); published <= range.last(); published++) {
            ports.put(new Port(published, target, protocol, mode), port);
        }
    }
}
