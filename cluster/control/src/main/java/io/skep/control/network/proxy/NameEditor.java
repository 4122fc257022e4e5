package io.skep.control.network.proxy;

import io.skep.apitypes.proxy.NamePreview;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.common.text.ControlCharacters;
import io.skep.control.model.CommandException;
import io.skep.wire.Annotations;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Adds, changes or removes one name in a service's labels, so that its other names keep their settings. */
public final class NameEditor {
    private static final String HOST = RouteValues.key(SkepLabel.PROXY_HOST);
    private static final String PATH = RouteValues.key(SkepLabel.PROXY_PATH);
    private static final String PORT = RouteValues.key(SkepLabel.PROXY_PORT);
    private static final String ACCESS = RouteValues.key(SkepLabel.PROXY_ACCESS);
    private static final String LOGIN = RouteValues.key(SkepLabel.PROXY_LOGIN);
    private static final String EXEMPT = RouteValues.key(SkepLabel.PROXY_LOGIN_EXEMPT);
    private static final String REDIRECT = RouteValues.key(SkepLabel.PROXY_REDIRECT);
    private static final String FIRST = "";

    private final ServiceSpec spec;
    private final String host;
    private final String path;

    /** All values of each route, as if none were inherited. */
    private final Map<String, Map<String, String>> routes;

    private NameEditor(ServiceSpec spec, String host, String path) {
        this.spec = spec;
        this.host = host.toLowerCase(Locale.ROOT);
        this.path = path.replaceFirst("/$", "");
        this.routes = ProxyLabels.values(spec);
    }

    /**
     * Returns the spec with the changed labels. They always name the port, because a login ends its publishing.
     *
     * @throws CommandException if the name is invalid, or the service lacks the one to remove
     */
    public static ServiceSpec apply(ServiceSpec spec, NamePreview.Query change) {
        if (!ProxySyntax.isHostPattern(change.host())) {
            throw ProxyCommands.invalid(
                    "invalid name \"" + ControlCharacters.escape(change.host()) + "\": " + ProxySyntax.HOST_EXPECTED);
        }
        NameEditor editor = new NameEditor(spec, change.host(), change.path());
        editor.fixPorts(change.port());
        if (change.remove()) {
            editor.remove();
        } else {
            Map<String, String> settings = new TreeMap<>(Map.of(
                    PORT, change.port(), ACCESS, change.access(), LOGIN, change.login(), EXEMPT, change.exempt()));
            settings.values().removeIf(String::isEmpty);
            editor.set(editor.find().orElseGet(() -> editor.add(change.port())), settings);
        }
        return editor.result();
    }

    private void fixPorts(String requested) {
        String port =
                hosts(FIRST).isEmpty() && !requested.isEmpty() ? requested : Integer.toString(ProxyLabels.port(spec));
        routes.values().forEach(values -> values.putIfAbsent(PORT, port));
    }

    private Optional<String> find() {
        return routes.keySet().stream()
                .filter(route -> hosts(route).contains(host) && hasPath(route))
                .findFirst();
    }

    private void remove() {
        removeHost(find().orElseThrow(() -> new CommandException(
                CommandException.Code.NOT_FOUND,
                "service " + spec.getAnnotations().getName() + " does not have the name " + host
                        + ControlCharacters.escape(path))));
    }

    /** A further name for the first route gets its paths too, with their restrictions. */
    private String add(String port) {
        boolean sameTarget = hasPath(FIRST)
                && (port.isEmpty() || port.equals(get(FIRST, PORT)))
                && !get(FIRST, REDIRECT).startsWith("http");
        if (sameTarget) {
            for (String route : routes.keySet()) {
                if (route.equals(FIRST) || !isWritten(route, HOST)) {
                    setHosts(
                            route,
                            Stream.concat(hosts(route).stream(), Stream.of(host))
                                    .toList());
                }
            }
            return FIRST;
        }
        String route = copyForHost(FIRST);
        values(route).put(PATH, path);
        values(route).remove(REDIRECT);
        return route;
    }

    /** The name's other paths follow, unless they have a setting of their own: a login covers the whole name. */
    private void set(String target, Map<String, String> settings) {
        Map<String, Map<String, String>> changes = new TreeMap<>();
        for (String route : routes.keySet()) {
            boolean below = hosts(route).contains(host) && get(route, PATH).startsWith(path + "/");
            settings.forEach((key, value) -> {
                boolean follows =
                        below && !isWritten(route, key) && get(route, key).equals(get(target, key));
                if ((route.equals(target) || follows) && !get(route, key).equals(value)) {
                    changes.computeIfAbsent(route, _ -> new TreeMap<>()).put(key, value);
                }
            });
        }
        changes.forEach((route, changed) -> values(separate(route)).putAll(changed));
    }

    private boolean isWritten(String route, String key) {
        return spec.getAnnotations().containsLabels(label(route, key));
    }

    /** Returns a route with the same settings that serves no other name. */
    private String separate(String route) {
        if (hosts(route).size() == 1) {
            return route;
        }
        removeHost(route);
        return copyForHost(route);
    }

    private String copyForHost(String route) {
        int number = 2;
        while (routes.containsKey("name" + number)) {
            number++;
        }
        String copy = "name" + number;
        values(copy).putAll(values(route));
        setHosts(copy, List.of(host));
        return copy;
    }

    private ServiceSpec result() {
        ServiceSpec.Builder result = spec.toBuilder();
        Annotations.Builder labels = result.getAnnotationsBuilder();
        List<String> remaining = routes.keySet().stream()
                .filter(route -> !hosts(route).isEmpty())
                .toList();
        routes.keySet().forEach(route -> RouteValues.KEYS.forEach(key -> labels.removeLabels(label(route, key))));
        for (String route : remaining) {
            boolean first = route.equals(remaining.getFirst());
            for (String key : RouteValues.KEYS) {
                String implied =
                        first || key.equals(PATH) || key.equals(REDIRECT) ? unset(key) : get(remaining.getFirst(), key);
                if (!get(route, key).equals(implied) || isWritten(route, key)) {
                    labels.putLabels(label(first ? FIRST : route, key), get(route, key));
                }
            }
        }
        return result.build();
    }

    private void removeHost(String route) {
        List<String> others = new ArrayList<>(hosts(route));
        others.remove(host);
        setHosts(route, others);
    }

    private void setHosts(String route, List<String> hosts) {
        values(route).put(HOST, String.join(",", hosts));
    }

    private List<String> hosts(String route) {
        return Stream.of(get(route, HOST).toLowerCase(Locale.ROOT).split("[,\\s]+", -1))
                .filter(name -> !name.isEmpty())
                .distinct()
                .toList();
    }

    private boolean hasPath(String route) {
        return get(route, PATH).replaceFirst("/$", "").equals(path);
    }

    private String get(String route, String key) {
        return values(route).getOrDefault(key, unset(key));
    }

    private Map<String, String> values(String route) {
        return routes.computeIfAbsent(route, _ -> new TreeMap<>());
    }

    /** Returns the value that means the same as no label. */
    private static String unset(String key) {
        return key.equals(LOGIN) || key.equals(EXEMPT) ? "none" : "";
    }

    private static String label(String route, String key) {
        return ProxyLabels.PREFIX + (route.isEmpty() ? "" : route + ".") + key;
    }
}
