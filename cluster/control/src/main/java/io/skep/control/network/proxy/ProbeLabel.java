package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.CommandException;
import io.skep.control.model.InvalidLabel;
import io.skep.store.ClusterState;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The label {@code io.skep.probe}: {@code off}, or a list of {@code /PATH}, {@code PORT}, {@code PORT/PATH} and
 * {@code rare}.
 *
 * @param rare whether an idle start page is requested rarely
 * @param paths by port, where {@link #MAIN} stands for an entry without one. Empty for the default path
 */
public record ProbeLabel(boolean off, boolean rare, Map<Integer, String> paths) {
    static final int MAIN = 0;
    static final String OFF = "off";

    private static final String RARE = "rare";
    private static final ProbeLabel DEFAULT = new ProbeLabel(false, false, Map.of());
    private static final Pattern ENTRY = Pattern.compile("([1-9][0-9]{0,4})?(/.*)?");
    private static final int ENTRIES_MAX = 16;

    public static boolean isOn(Service service) {
        return service.getSpec().getAnnotations().containsLabels(SkepLabel.PROBE.key());
    }

    /** Returns the numbers on the node of the published ports that the label may name. */
    public static List<Integer> nameablePorts(ServiceSpec spec) {
        return ProxyLabels.tcpPorts(spec)
                .map(PortConfig::getPublishedPort)
                .filter(port -> port != 0)
                .distinct()
                .limit(ENTRIES_MAX)
                .toList();
    }

    /**
     * Returns the paths that a value names, by the ports of the container.
     *
     * @param targets the container's ports, by the published ones
     */
    public static Map<Integer, String> pathsByTarget(String value, Map<Integer, Integer> targets) {
        Map<Integer, String> byTarget = new TreeMap<>();
        Objects.requireNonNullElse(parse(value.strip()), DEFAULT).paths.forEach((port, path) -> {
            if (port != MAIN || Set.copyOf(targets.values()).size() == 1) {
                byTarget.put(
                        port == MAIN ? targets.values().iterator().next() : targets.getOrDefault(port, port),
                        path.isEmpty() ? "/" : path);
            }
        });
        return byTarget;
    }

    /** Ignores an invalid value, which an earlier release may have stored. */
    static ProbeLabel of(ServiceSpec spec) {
        return Objects.requireNonNullElse(parse(text(spec)), DEFAULT);
    }

    private static String text(ServiceSpec spec) {
        return spec.getAnnotations()
                .getLabelsOrDefault(SkepLabel.PROBE.key(), "")
                .strip();
    }

    private static @Nullable ProbeLabel parse(String text) {
        // YAML 1.1 reads an unquoted "off" as false.
        if (text.isEmpty() || text.equals(OFF) || text.equals("false")) {
            return new ProbeLabel(!text.isEmpty(), false, Map.of());
        }
        Map<Integer, String> paths = new TreeMap<>();
        boolean rare = false;
        for (String entry : text.split(",", -1)) {
            if (entry.strip().equals(RARE)) {
                rare = true;
                continue;
            }
            Matcher parts = ENTRY.matcher(entry.strip());
            if (entry.isBlank() || !parts.matches()) {
                return null;
            }
            int port = parts.group(1) == null ? MAIN : Integer.parseInt(parts.group(1));
            String path = Objects.requireNonNullElse(parts.group(2), "");
            if (port > ProxyLabels.PORT_MAX
                    || !(path.isEmpty() || ProxySyntax.isProbePath(path))
                    || paths.put(port, path) != null) {
                return null;
            }
        }
        return paths.size() > ENTRIES_MAX ? null : new ProbeLabel(false, rare, paths);
    }

    /** Rejects a value that is invalid, or names nothing to probe. The spec must have its host options resolved. */
    public static void check(ClusterState state, ServiceSpec spec) {
        ProbeLabel label = parse(text(spec));
        if (label == null) {
            throw invalid(
                    spec,
                    "expected off, or up to " + ENTRIES_MAX
                            + " comma-separated entries such as /health, 8080, 8080/health or rare");
        }
        for (int port : label.paths.keySet()) {
            if (port == MAIN) {
                if (!hasNames(spec) && !hasOnePort(spec)) {
                    throw invalid(
                            spec,
                            "the service has neither an HTTPS name nor exactly one published TCP port; put the port before the path, as in 8080/health");
                }
            } else if (!ProxyResolver.isOnHost(state, spec)
                    && !ProxyLabels.of(spec).containsValue(Integer.toString(port))
                    && ProxyLabels.tcpPorts(spec)
                            .noneMatch(each -> each.getPublishedPort() == port || each.getTargetPort() == port)) {
                throw invalid(
                        spec, "port " + port + " is neither published nor routed; name one of the service's TCP ports");
            }
        }
    }

    private static CommandException invalid(ServiceSpec spec, String reason) {
        return InvalidLabel.of(SkepLabel.PROBE.key(), text(spec), reason);
    }

    private static boolean hasNames(ServiceSpec spec) {
        return spec.getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key());
    }

    private static boolean hasOnePort(ServiceSpec spec) {
        return ProxyLabels.tcpPorts(spec)
                        .map(PortConfig::getTargetPort)
                        .distinct()
                        .count()
                == 1;
    }

    /** Returns the path for a published port, or null if it is not declared to be HTTP. */
    @Nullable
    String pathOf(ServiceSpec spec, PortConfig port) {
        if (port.getProtocol() != PortConfig.Protocol.TCP || port.getPublishedPort() == 0) {
            return null;
        }
        // A number that is published means that port, and not another one with this number in the container.
        boolean shadowed = ProxyLabels.tcpPorts(spec).anyMatch(each -> each.getPublishedPort() == port.getTargetPort());
        String path = paths.get(
                shadowed || paths.containsKey(port.getPublishedPort())
                        ? port.getPublishedPort()
                        : port.getTargetPort());
        return path == null && !hasNames(spec) && hasOnePort(spec) ? paths.get(MAIN) : path;
    }
}
