package io.skep.provision.adopt;

import io.skep.common.container.LabeledRoute;
import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import io.skep.provision.plan.AddressPlanner;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the requests that show whether the apps of a Docker host respond. */
final class AppPorts {
    /** Databases, brokers, printers and serial bridges, which would log an HTTP request as an attack or act on it. */
    private static final Set<Integer> NOT_HTTP =
            Set.of(22, 25, 53, 139, 445, 502, 515, 1433, 1883, 2049, 3306, 5432, 5672, 6379, 6638, 9100, 11211, 27017);

    private static final Set<Integer> HTTPS = Set.of(443, 8443, 9443);
    private static final int PORTS_PER_CONTAINER_MAX = 16;
    private static final int EPHEMERAL_PORT_MIN = 32768;
    private static final Pattern LISTENER = Pattern.compile("(\\w+) \\[?([^\\]%]*)]?:(\\d+)");

    private final DockerSnapshot docker;
    private final String hostAddress;
    private final Set<AppProbe> probes = new LinkedHashSet<>();

    private AppPorts(DockerSnapshot docker, String hostAddress) {
        this.docker = docker;
        this.hostAddress = hostAddress;
    }

    /**
     * Returns the requests. A port that Docker or the kernel has chosen may change at any restart, and gets none.
     *
     * @param listeners the output of {@code listeners.sh}
     */
    static List<AppProbe> of(DockerSnapshot docker, String hostAddress, String listeners) {
        AppPorts ports = new AppPorts(docker, hostAddress);
        for (JsonView container : AppCheck.steadyContainers(docker)) {
            Stream<Binding> bindings =
                    container.text("HostConfig", "NetworkMode").equals("host")
                            ? listening(container, listeners)
                            : published(container);
            bindings.sorted(Comparator.comparingInt(Binding::port))
                    .limit(PORTS_PER_CONTAINER_MAX)
                    .forEach(binding -> ports.add(container, binding));
        }
        return List.copyOf(ports.probes);
    }

    private record Binding(String address, int port, int containerPort) {}

    private static Stream<Binding> published(JsonView container) {
        return container.members("HostConfig", "PortBindings").entrySet().stream()
                .filter(port -> port.getKey().matches("\\d+(/tcp)?"))
                .flatMap(port -> port.getValue().list().stream()
                        .filter(binding -> binding.text("HostPort").matches("[1-9]\\d*"))
                        .map(binding -> new Binding(
                                binding.text("HostIp"),
                                Integer.parseInt(binding.text("HostPort")),
                                Integer.parseInt(port.getKey().replace("/tcp", "")))));
    }

    private static Stream<Binding> listening(JsonView container, String listeners) {
        return listeners
                .lines()
                .map(LISTENER::matcher)
                .filter(line -> line.matches() && line.group(1).equals(container.text("Id")))
                .map(line ->
                        new Binding(line.group(2), Integer.parseInt(line.group(3)), Integer.parseInt(line.group(3))))
                .filter(binding -> binding.port() < EPHEMERAL_PORT_MIN);
    }

    private void add(JsonView container, Binding binding) {
        String address = binding.address().matches("|\\*|0\\.0\\.0\\.0|::") ? hostAddress : binding.address();
        String protocol = NOT_HTTP.contains(binding.containerPort())
                ? "tcp"
                : HTTPS.contains(binding.containerPort()) || binding.port() == 443 ? "https" : "http";
        probes.add(new AppProbe(
                DockerSnapshot.name(container),
                protocol,
                address,
                binding.port(),
                AddressPlanner.withPort(address, binding.port()),
                ""));
        if (!protocol.equals("tcp")
                && (binding.port() == 80
                        || binding.port() == 443
                        || Stream.of(LabeledRoute.Proxy.values())
                                .anyMatch(proxy -> proxy.isIn(container.text("Config", "Image"))))) {
            for (JsonView app : AppCheck.steadyContainers(docker)) {
                LabeledRoute.of(app.texts("Config", "Labels"), app.strings("Config", "Env"))
                        .forEach(route -> probes.add(new AppProbe(
                                DockerSnapshot.name(app), protocol, address, binding.port(), route.host(), "")));
            }
        }
    }
}
