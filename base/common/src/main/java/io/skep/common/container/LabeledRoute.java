package io.skep.common.container;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An HTTP route that a container asks of the owner's own proxy, by its labels or variables.
 *
 * @param needsTls whether the proxy serves it only over HTTPS; otherwise it may redirect there
 */
public record LabeledRoute(Proxy proxy, String host, String path, boolean needsTls) {
    private static final Pattern TRAEFIK_RULE = Pattern.compile("(traefik\\.(?!tcp\\.|udp\\.).*)\\.rule");
    private static final Pattern TRAEFIK_HOST = Pattern.compile("(?<!!)Host(?:\\(([^)]*)\\)|:([^;]*))");
    private static final Pattern TRAEFIK_PATH = Pattern.compile("(?<!!)Path(?:Prefix)?\\([`\"]([^`\"]*)");
    private static final Pattern CADDY_SITE = Pattern.compile("(https?://)?([^:/]+)(?::\\d+)?(/[^*]*)?\\*?");

    /** The proxies that read their routes from containers. */
    public enum Proxy {
        TRAEFIK("traefik"),
        CADDY("caddy"),
        NGINX("nginx-proxy");

        private final String imageName;

        Proxy(String imageName) {
            this.imageName = imageName;
        }

        public boolean isIn(String image) {
            return image.contains(imageName);
        }
    }

    /** Returns whether these can be put into a request and a link as they are. */
    public static boolean isValid(String host, String path) {
        return host.matches("\\w[\\w.-]{0,252}") && path.matches("/[\\w./~-]{0,200}");
    }

    /** Returns the enabled routes with a literal host name, in the order of their labels. */
    public static List<LabeledRoute> of(Map<String, String> labels, List<String> variables) {
        List<LabeledRoute> routes = new ArrayList<>();
        new TreeMap<>(labels).forEach((key, value) -> {
            Matcher router = TRAEFIK_RULE.matcher(key);
            if (router.matches() && !"false".equalsIgnoreCase(labels.get("traefik.enable"))) {
                routes.addAll(ofTraefik(labels, router.group(1), value));
            } else if (key.matches("caddy(_\\d+)?")) {
                words(value)
                        .map(CADDY_SITE::matcher)
                        .filter(Matcher::matches)
                        .forEach(site -> routes.add(new LabeledRoute(
                                Proxy.CADDY,
                                site.group(2),
                                Objects.requireNonNullElse(site.group(3), "/"),
                                !"http://".equals(site.group(1)))));
            }
        });
        String path = variable(variables, "VIRTUAL_PATH").orElse("/");
        variable(variables, "VIRTUAL_HOST").stream()
                .flatMap(LabeledRoute::words)
                .forEach(host -> routes.add(new LabeledRoute(Proxy.NGINX, host, path, false)));
        return routes.stream().filter(route -> isValid(route.host, route.path)).toList();
    }

    private static List<LabeledRoute> ofTraefik(Map<String, String> labels, String router, String rule) {
        boolean tls = labels.entrySet().stream()
                .anyMatch(label -> label.getKey().startsWith(router + ".tls.")
                        || (label.getKey().equals(router + ".tls")
                                && !label.getValue().equalsIgnoreCase("false"))
                        || (label.getKey().equalsIgnoreCase(router + ".entrypoints")
                                && label.getValue().matches("(?i).*(secure|https).*")));
        String path = TRAEFIK_PATH
                .matcher(rule)
                .results()
                .map(found -> found.group(1))
                .findFirst()
                .orElse("/");
        return TRAEFIK_HOST
                .matcher(rule)
                .results()
                .flatMap(found -> words(found.group(found.group(1) == null ? 2 : 1)))
                .map(host -> new LabeledRoute(Proxy.TRAEFIK, host, path, tls))
                .toList();
    }

    private static Optional<String> variable(List<String> variables, String name) {
        return variables.stream()
                .filter(variable -> variable.startsWith(name + "="))
                .map(variable -> variable.substring(name.length() + 1))
                .findFirst();
    }

    private static Stream<String> words(String list) {
        return Stream.of(list.split("[`\",\\s]+"));
    }
}
