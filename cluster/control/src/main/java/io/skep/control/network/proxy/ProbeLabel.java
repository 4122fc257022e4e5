package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.CommandException;
import io.skep.control.model.InvalidLabel;
import io.skep.store.ClusterState;
import io.skep.wire.PortConfig;
import io.skep.wire.RouteProbe;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The label {@code io.skep.probe}: {@code off}, or a list of {@code /PATH}, {@code PORT}, {@code PORT/PATH},
 * {@code rare} and {@code auto}.
 *
 * @param rare whether an idle start page is requested rarely
 * @param automatic whether its probes count only after they have passed once
 * @param paths by port, where {@link #MAIN} stands for an entry without one. Empty for the default path
 */
public record ProbeLabel(boolean off, boolean rare, boolean automatic, Map<Integer, String> paths) {
    static final int MAIN = 0;
    static final String OFF = "off";

    private static final String RARE = "rare";
    private static final String AUTO = "auto";
    private static final ProbeLabel DEFAULT = new ProbeLabel(false, false, false, Map.of());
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
        // Nobody knows here whether an automatic probe has ever passed.
        (isAutomatic(value) ? DEFAULT : Objects.requireNonNullElse(parse(value.strip()), DEFAULT))
                .paths.forEach((port, path) -> {
                    if (port != MAIN || Set.copyOf(targets.values()).size() == 1) {
                        byTarget.put(
                                port == MAIN ? targets.values().iterator().next() : targets.getOrDefault(port, port),
                                path.isEmpty() ? "/" : path);
                    }
                });
        return byTarget;
    }

    static boolean isAutomatic(String value) {
        return Objects.requireNonNullElse(parse(value.strip()), DEFAULT).automatic;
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
            return new ProbeLabel(!text.isEmpty(), false, false, Map.of());
        }
        Map<Integer, String> paths = new TreeMap<>();
        Set<String> words = new HashSet<>();
        for (String entry : text.split(",", -1)) {
            if (Set.of(RARE, AUTO).contains(entry.strip())) {
                words.add(entry.strip());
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
        return paths.size() > ENTRIES_MAX
                ? null
                : new ProbeLabel(false, words.contains(RARE), words.contains(AUTO), paths);
    }

    /** Rejects a value that is invalid, or names nothing to probe. The spec must have its host options resolved. */
    public static void check(ClusterState state, ServiceSpec spec) {
        check(spec, hasNames(spec), () -> ProxyResolver.isOnHost(state, spec));
    }

    /** A project's node reaches all ports of its containers, unless they have only an address on the LAN. */
    static void check(ProjectService service) {
        ServiceSpec spec = service.spec();
        check(
                spec,
                hasNames(spec) || service.container().getPagesCount() > 0,
                () -> service.isOnHost() || service.container().getBridged());
    }

    private static void check(ServiceSpec spec, boolean named, BooleanSupplier reachesAllPorts) {
        ProbeLabel label = parse(text(spec));
        if (label == null) {
            throw invalid(
                    spec,
                    "expected off, or up to " + ENTRIES_MAX
                            + " comma-separated entries such as /health, 8080, 8080/health or rare");
        }
        for (int port : label.paths.keySet()) {
            if (port == MAIN) {
                if (!named && !hasOnePort(spec)) {
                    throw invalid(
                            spec,
                            "the service has neither an HTTPS name nor exactly one published TCP port; put the port before the path, as in 8080/health");
                }
            } else if (!reachesAllPorts.getAsBoolean() && !isPublishedOrRouted(spec, port)) {
                throw invalid(
                        spec, "port " + port + " is neither published nor routed; name one of the service's TCP ports");
            }
        }
    }

    static boolean isPublishedOrRouted(ServiceSpec spec, int port) {
        return ProxyLabels.of(spec).containsValue(Integer.toString(port))
                || ProxyLabels.tcpPorts(spec)
                        .anyMatch(each -> each.getPublishedPort() == port || each.getTargetPort() == port);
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

    /** Returns the probe of a path, or of the start page if that is empty. */
    RouteProbe.Builder probeOf(String path) {
        return RouteProbe.newBuilder()
                .setPath(path.isEmpty() ? "/" : path)
                .setChosen(!path.isEmpty())
                .setRare(rare)
                .setAutomatic(automatic);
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
