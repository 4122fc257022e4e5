package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.text.ControlCharacters;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.InvalidLabel;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySpec;
import io.skep.wire.ServiceSpec;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Parses the {@code io.skep.proxy.*} labels of a service. */
public final class ProxyLabels {
    public static final String PREFIX = "io.skep.proxy.";
    private static final List<String> KEYS = SkepLabel.serviceKeys(PREFIX);
    private static final Pattern NAMED = Pattern.compile(Pattern.quote(PREFIX) + "([a-zA-Z0-9_-]{1,32})\\.(.+)");
    private static final int NAMED_MAX = 16;
    static final int PORT_MAX = 65_535;

    private ProxyLabels() {}

    /** Returns all labels with the prefix, including unknown ones. */
    public static Map<String, String> of(ServiceSpec spec) {
        Map<String, String> labels = new TreeMap<>();
        spec.getAnnotations().getLabelsMap().forEach((key, value) -> {
            if (key.startsWith(PREFIX)) {
                labels.put(key, value);
            }
        });
        return labels;
    }

    /**
     * Returns the routes of a service without its main port, or null if it has no names.
     *
     * @throws CommandException if a label is invalid
     */
    static @Nullable ProxySpec parse(ServiceSpec spec) {
        Map<String, String> labels = of(spec);
        Map<String, Map<String, String>> named = named(labels);
        RouteValues main = main(spec);
        if (!main.has(SkepLabel.PROXY_HOST)) {
            if (!named.isEmpty()) {
                throw invalid("missing label " + SkepLabel.PROXY_HOST.key()
                        + ": a service's first route has labels without a name");
            }
            return null;
        }
        ProxyRule first = RouteParser.parse(main);
        ProxySpec.Builder proxy = ProxySpec.newBuilder()
                .addAllHosts(first.getHostsList())
                .setPath(first.getPath())
                .setClients(first.getClients());
        if (first.hasOptions()) {
            proxy.setOptions(first.getOptions());
        }
        Set<String> taken = new HashSet<>();
        first.getHostsList().forEach(host -> taken.add(host + first.getPath()));
        named.forEach((name, own) -> {
            ProxyRule rule = RouteParser.parse(inheriting(main, name, own));
            for (String host : rule.getHostsList()) {
                if (!taken.add(host + rule.getPath())) {
                    throw invalid("the service has two routes for " + host + rule.getPath() + "; set the label "
                            + PREFIX + name + ".host or " + PREFIX + name + ".path to another value");
                }
            }
            proxy.addNamed(rule);
        });
        return proxy.build();
    }

    /** Returns the routes of a service; none if a label is invalid. */
    public static ProxySpec parseIfValid(ServiceSpec spec) {
        try {
            return Objects.requireNonNullElse(parse(spec), ProxySpec.getDefaultInstance());
        } catch (CommandException _) {
            return ProxySpec.getDefaultInstance();
        }
    }

    /** Returns the values of each route, including the inherited ones. The first route has the empty name. */
    static Map<String, Map<String, String>> values(ServiceSpec spec) {
        Map<String, Map<String, String>> routes = new TreeMap<>();
        RouteValues main = main(spec);
        routes.put("", new TreeMap<>(main.values()));
        named(of(spec))
                .forEach((name, own) ->
                        routes.put(name, inheriting(main, name, own).values()));
        routes.values().forEach(values -> values.keySet().retainAll(RouteValues.KEYS));
        return routes;
    }

    /** Returns the values of each named route. */
    private static Map<String, Map<String, String>> named(Map<String, String> labels) {
        Map<String, Map<String, String>> named = new TreeMap<>();
        labels.forEach((key, value) -> {
            if (KEYS.contains(key)) {
                return;
            }
            Matcher parts = NAMED.matcher(key);
            if (!parts.matches() || !RouteValues.KEYS.contains(parts.group(2))) {
                throw invalid("unknown label " + key + "; expected one of " + String.join(", ", KEYS));
            }
            named.computeIfAbsent(parts.group(1), _ -> new TreeMap<>()).put(parts.group(2), value);
        });
        if (named.size() > NAMED_MAX) {
            throw invalid("too many named routes: expected at most " + NAMED_MAX + " for a service");
        }
        return named;
    }

    private static RouteValues main(ServiceSpec spec) {
        Map<String, String> values = new TreeMap<>();
        of(spec).forEach((key, value) -> values.put(key.substring(PREFIX.length()), value));
        return new RouteValues(values, (key, value, expected) -> InvalidLabel.of(PREFIX + key, value, expected));
    }

    /** A named route inherits, so that adding one does not open what the first route restricts. */
    private static RouteValues inheriting(RouteValues main, String name, Map<String, String> own) {
        Map<String, String> values = new TreeMap<>(main.values());
        values.remove(RouteValues.key(SkepLabel.PROXY_PATH));
        values.remove(RouteValues.key(SkepLabel.PROXY_REDIRECT));
        values.putAll(own);
        return new RouteValues(
                values, (key, value, expected) -> InvalidLabel.of(PREFIX + name + "." + key, value, expected));
    }

    private static CommandException invalid(String message) {
        return new CommandException(Code.INVALID_ARGUMENT, ControlCharacters.escape(message));
    }

    /** Returns the port of the label, or else the container port of the only published TCP port. */
    static int port(ServiceSpec spec) {
        int labeled = RouteParser.port(main(spec));
        if (labeled != 0) {
            return labeled;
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
