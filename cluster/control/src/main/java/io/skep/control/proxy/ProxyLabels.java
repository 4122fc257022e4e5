package io.skep.control.proxy;

import io.skep.common.ControlCharacters;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.InvalidLabel;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxySpec;
import io.skep.wire.ServiceSpec;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Parses the {@code io.skep.proxy.*} labels of a service. */
public final class ProxyLabels {
    public static final String PREFIX = "io.skep.proxy.";
    private static final List<String> KEYS = SkepLabel.serviceKeys(PREFIX);
    private static final int HOSTS_MAX = 100;
    static final int PORT_MAX = 65_535;

    private ProxyLabels() {}

    /** Returns all labels with the prefix, including unknown ones. */
    static Map<String, String> of(ServiceSpec spec) {
        Map<String, String> labels = new TreeMap<>();
        spec.getAnnotations().getLabelsMap().forEach((key, value) -> {
            if (key.startsWith(PREFIX)) {
                labels.put(key, value);
            }
        });
        return labels;
    }

    /**
     * Returns the names, path and clients of a service, or null if it has no names.
     *
     * @throws CommandException if a label is invalid
     */
    static @Nullable ProxySpec parse(ServiceSpec spec) {
        Map<String, String> labels = of(spec);
        for (String key : labels.keySet()) {
            if (!KEYS.contains(key)) {
                throw new CommandException(
                        Code.INVALID_ARGUMENT,
                        "unknown label " + ControlCharacters.escape(key) + "; expected one of "
                                + String.join(", ", KEYS));
            }
        }
        String hosts = labels.get(SkepLabel.PROXY_HOST.key());
        return hosts == null
                ? null
                : ProxySpec.newBuilder()
                        .addAllHosts(hosts(hosts))
                        .setPath(path(labels.getOrDefault(SkepLabel.PROXY_PATH.key(), "")))
                        .setClients(clients(labels.getOrDefault(SkepLabel.PROXY_ACCESS.key(), "")))
                        .build();
    }

    private static List<String> hosts(String label) {
        List<String> names = Arrays.stream(label.split("[,\\s]+", -1))
                .filter(name -> !name.isEmpty())
                .toList();
        if (names.isEmpty() || names.size() > HOSTS_MAX) {
            throw InvalidLabel.of(
                    SkepLabel.PROXY_HOST.key(), label, "expected 1 to " + HOSTS_MAX + " comma-separated names");
        }
        for (String name : names) {
            if (!ProxySyntax.isHost(name)) {
                throw InvalidLabel.of(SkepLabel.PROXY_HOST.key(), name, ProxySyntax.HOST_EXPECTED);
            }
        }
        return names.stream()
                .map(name -> name.toLowerCase(Locale.ROOT))
                .distinct()
                .toList();
    }

    private static String path(String label) {
        String path = label.endsWith("/") ? label.substring(0, label.length() - 1) : label;
        if (!ProxySyntax.isPath(path)) {
            throw InvalidLabel.of(
                    SkepLabel.PROXY_PATH.key(),
                    label,
                    "expected a path prefix such as /api, with letters, digits and the characters ._~-");
        }
        return path;
    }

    private static ProxySpec.Clients clients(String label) {
        return switch (label) {
            case "" -> ProxySpec.Clients.BY_NAME;
            case "lan" -> ProxySpec.Clients.LAN;
            case "public" -> ProxySpec.Clients.PUBLIC;
            default -> throw InvalidLabel.of(SkepLabel.PROXY_ACCESS.key(), label, "expected lan or public");
        };
    }

    /** Returns the port of the label, or else the container port of the only published TCP port. */
    static int port(ServiceSpec spec) {
        String label = of(spec).get(SkepLabel.PROXY_PORT.key());
        if (label != null) {
            if (!label.matches("[1-9][0-9]{0,4}") || Integer.parseInt(label) > PORT_MAX) {
                throw InvalidLabel.of(SkepLabel.PROXY_PORT.key(), label, "expected a port from 1 to " + PORT_MAX);
            }
            return Integer.parseInt(label);
        }
        List<Integer> ports =
                tcpPorts(spec).map(PortConfig::getTargetPort).distinct().toList();
        if (ports.size() != 1) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "missing label " + SkepLabel.PROXY_PORT.key() + ": the service publishes "
                            + (ports.isEmpty() ? "no TCP port" : "several TCP ports")
                            + "; set the label to the container's HTTP port");
        }
        return ports.getFirst();
    }

    /** Returns the published TCP ports of all kinds. */
    static Stream<PortConfig> tcpPorts(ServiceSpec spec) {
        return Stream.concat(
                        spec.getEndpoint().getPortsList().stream(),
                        BoundPorts.of(spec.getTask()).stream().map(BoundPorts::portConfig))
                .filter(port -> port.getProtocol() == PortConfig.Protocol.TCP);
    }
}
