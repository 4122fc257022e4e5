package io.skep.control.network.exposure;

import io.skep.common.label.SkepLabel;
import io.skep.control.network.exposure.AdmittedUsers.Level;
import io.skep.control.network.proxy.PassedIdentity;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.control.network.proxy.ProxyRules;
import io.skep.wire.ProxyRule;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Restricts a service's routes by changing its labels, because each later update derives the routes from those. */
final class RouteLabelEditor {
    private static final String HOST = key(SkepLabel.PROXY_HOST);
    private static final String PATH = key(SkepLabel.PROXY_PATH);
    private static final String ACCESS = key(SkepLabel.PROXY_ACCESS);
    private static final String LOGIN = key(SkepLabel.PROXY_LOGIN);
    private static final String EXEMPT = key(SkepLabel.PROXY_LOGIN_EXEMPT);
    private static final String OPTIONS = key(SkepLabel.PROXY_OPTIONS);

    private final ServiceSpec spec;
    /** The values of each route by its name, in the order of the rules. The first one has the empty name. */
    private final Map<String, Map<String, String>> routes = new TreeMap<>();

    RouteLabelEditor(ServiceSpec spec) {
        this.spec = spec;
        List<String> unnamed = SkepLabel.serviceKeys(ProxyLabels.PREFIX);
        ProxyLabels.of(spec).forEach((label, value) -> {
            String key = label.substring(ProxyLabels.PREFIX.length());
            int dot = unnamed.contains(label) ? -1 : key.indexOf('.');
            valuesOf(key.substring(0, Math.max(dot, 0))).put(key.substring(dot + 1), value);
        });
    }

    private static String key(SkepLabel label) {
        return label.key().substring(ProxyLabels.PREFIX.length());
    }

    private Map<String, String> valuesOf(String route) {
        return routes.computeIfAbsent(route, _ -> new TreeMap<>());
    }

    /** Returns the values that leave only the clients whom both versions admit. */
    static Map<String, String> restriction(Widening widening) {
        Audience now = widening.entrance().audience();
        Audience allowed = widening.allowed();
        Map<String, String> values = new TreeMap<>();
        AdmittedUsers lan = common(now.lan(), allowed.lan());
        AdmittedUsers login = lan;
        if (now.internet().level() != Level.NOBODY) {
            if (allowed.internet().level() == Level.NOBODY) {
                values.put(ACCESS, "lan");
            } else {
                login = common(now.internet(), allowed.internet());
            }
        }
        if (login.level() != Level.ANYONE) {
            values.put(LOGIN, login.level() == Level.ALL_USERS ? "all" : String.join(",", login.names()));
            values.put(EXEMPT, lan.level() == Level.ANYONE ? "lan" : "none");
        }
        return values;
    }

    /** No label admits nobody, so the newer list wins if two have no user in common. */
    private static AdmittedUsers common(AdmittedUsers older, AdmittedUsers newer) {
        AdmittedUsers both = older.intersection(newer);
        return both.level() == Level.NOBODY ? newer : both;
    }

    /**
     * Returns the spec in which some names and a path of one of its rules have these values. Call it only once.
     *
     * @param stripIdentity whether they also lose the option of {@link PassedIdentity}
     */
    ServiceSpec restrict(
            int ruleIndex, List<String> hosts, String path, Map<String, String> values, boolean stripIdentity) {
        ProxyRule rule = ProxyRules.of(spec).get(ruleIndex);
        String route = List.copyOf(routes.keySet()).get(ruleIndex);
        // A route of its own for a longer path would strip too much.
        boolean wholePath = path.equals(rule.getPath())
                || (rule.getOptions().getStripPath() && !rule.getPath().isEmpty());
        List<String> others = rule.getHostsList().stream()
                .filter(host -> !hosts.contains(host))
                .toList();
        if (!wholePath || !others.isEmpty()) {
            String added = unusedName();
            if (!route.isEmpty()) {
                valuesOf(added).putAll(valuesOf(route));
            }
            valuesOf(added).put(HOST, String.join(",", hosts));
            valuesOf(added).put(PATH, wholePath ? rule.getPath() : path);
            if (wholePath) {
                set(route, HOST, String.join(",", others));
            } else {
                valuesOf(added).remove(key(SkepLabel.PROXY_REDIRECT));
                removeOption(added, "strip-path");
            }
            route = added;
        }
        for (Map.Entry<String, String> value : values.entrySet()) {
            set(route, value.getKey(), value.getValue());
        }
        if ("none".equals(values.get(EXEMPT))) {
            removeOption(route, "http");
        }
        if (stripIdentity) {
            removeOption(route, PassedIdentity.OPTION);
        }
        ServiceSpec.Builder result = spec.toBuilder();
        routes.forEach((name, own) -> own.forEach((key, value) -> result.getAnnotationsBuilder()
                .putLabels(ProxyLabels.PREFIX + (name.isEmpty() ? "" : name + ".") + key, value)));
        return result.build();
    }

    private String unusedName() {
        int number = 1;
        while (routes.containsKey("kept" + number)) {
            number++;
        }
        return "kept" + number;
    }

    private String get(String route, String key) {
        return valuesOf(route)
                .getOrDefault(
                        key, valuesOf("").getOrDefault(key, key.equals(LOGIN) || key.equals(EXEMPT) ? "none" : ""));
    }

    /** Named routes inherit from the first one, so they get its former value as their own. */
    private void set(String route, String key, String value) {
        String former = get(route, key);
        if (!former.equals(value)) {
            if (route.isEmpty()) {
                routes.values().forEach(values -> values.putIfAbsent(key, former));
            }
            valuesOf(route).put(key, value);
        }
    }

    private void removeOption(String route, String option) {
        set(
                route,
                OPTIONS,
                Stream.of(get(route, OPTIONS).split("[,\\s]+", -1))
                        .filter(word -> !word.equalsIgnoreCase(option))
                        .collect(Collectors.joining(",")));
    }
}
