package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.common.text.ControlCharacters;
import io.skep.store.ClusterState;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Warns about Traefik's labels, which many published Compose files have and which Skep's proxy does not read. */
final class TraefikLabels {
    private static final Pattern HOST = Pattern.compile("Host\\(([^)]{1,1000})\\)");

    private TraefikLabels() {}

    static List<String> warnings(ClusterState state, ServiceSpec spec) {
        Map<String, String> labels = new TreeMap<>(spec.getTask().getContainer().getLabelsMap());
        labels.putAll(spec.getAnnotations().getLabelsMap());
        String middlewares = values(labels, ".middlewares").distinct().collect(Collectors.joining(", "));
        String ignored = "Skep's proxy does not apply Traefik's middlewares (" + ControlCharacters.escape(middlewares)
                + "), so any login or address filter among them does not protect this route; use the label "
                + ProxyLabels.PREFIX + "login or " + SkepLabel.PROXY_ACCESS.key() + "=lan, and remove Traefik's labels";
        List<String> warnings = new ArrayList<>();
        if (!labels.containsKey(SkepLabel.PROXY_HOST.key())) {
            if (values(labels, ".rule").findAny().isEmpty()
                    || "false".equalsIgnoreCase(labels.get("traefik.enable"))
                    || !RouteTable.settings(state).getEnabled()
                    || runsTraefik(state)) {
                return List.of();
            }
            warnings.add("Skep's proxy does not read Traefik's labels; to serve this service, set the service labels "
                    + equivalent(labels));
        }
        if (!middlewares.isEmpty()) {
            warnings.add(ignored);
        }
        return warnings;
    }

    private static String equivalent(Map<String, String> labels) {
        String hosts = values(labels, ".rule")
                .flatMap(rule -> HOST.matcher(rule).results())
                .flatMap(found -> Stream.of(found.group(1).split("[`\",\\s]+", -1)))
                .filter(ProxySyntax::isHost)
                .distinct()
                .collect(Collectors.joining(","));
        String port = values(labels, ".loadbalancer.server.port")
                .filter(value -> value.matches("[0-9]{1,5}"))
                .findFirst()
                .orElse("PORT");
        return SkepLabel.PROXY_HOST.key() + "=" + (hosts.isEmpty() ? "NAME" : hosts) + " and "
                + SkepLabel.PROXY_PORT.key() + "=" + port;
    }

    private static Stream<String> values(Map<String, String> labels, String suffix) {
        return labels.entrySet().stream()
                .filter(label -> {
                    String key = label.getKey().toLowerCase(Locale.ROOT);
                    return key.startsWith("traefik.http.") && key.endsWith(suffix);
                })
                .map(Map.Entry::getValue);
    }

    private static boolean runsTraefik(ClusterState state) {
        return state.services().values().stream()
                .anyMatch(service ->
                        service.getSpec().getTask().getContainer().getImage().matches("(.*/)?traefik([:@].*)?"));
    }
}
