package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.wire.ProxyOptions;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySpec;
import java.util.List;
import java.util.Locale;

/** Validates the settings of one route. */
final class RouteParser {
    static final int HOSTS_MAX = 100;

    private RouteParser() {}

    /** @throws CommandException if a value is invalid */
    static ProxyRule parse(RouteValues values) {
        ProxyRule.Builder rule = ProxyRule.newBuilder()
                .addAllHosts(hosts(values))
                .setPath(path(values))
                .setClients(clients(values))
                .setPort(port(values));
        ProxyOptions options = options(values, rule.build());
        if (!options.equals(ProxyOptions.getDefaultInstance())) {
            rule.setOptions(options);
        }
        return rule.build();
    }

    private static List<String> hosts(RouteValues values) {
        List<String> names = values.words(SkepLabel.PROXY_HOST);
        if (names.isEmpty() || names.size() > HOSTS_MAX) {
            throw values.invalid(SkepLabel.PROXY_HOST, "expected 1 to " + HOSTS_MAX + " comma-separated names");
        }
        for (String name : names) {
            if (!ProxySyntax.isHostPattern(name)) {
                throw values.invalid(
                        SkepLabel.PROXY_HOST,
                        name,
                        name.contains("*")
                                ? "expected a wildcard such as *.apps.home, with at least two labels after the *"
                                : ProxySyntax.HOST_EXPECTED);
            }
        }
        return names.stream()
                .map(name -> name.toLowerCase(Locale.ROOT))
                .distinct()
                .toList();
    }

    private static String path(RouteValues values) {
        String text = values.get(SkepLabel.PROXY_PATH);
        String path = text.endsWith("/") ? text.substring(0, text.length() - 1) : text;
        if (!ProxySyntax.isPath(path)) {
            throw values.invalid(
                    SkepLabel.PROXY_PATH,
                    "expected a path prefix such as /api, with letters, digits and the characters ._~-");
        }
        return path;
    }

    private static ProxySpec.Clients clients(RouteValues values) {
        return switch (values.get(SkepLabel.PROXY_ACCESS)) {
            case "" -> ProxySpec.Clients.BY_NAME;
            case "lan" -> ProxySpec.Clients.LAN;
            case "public" -> ProxySpec.Clients.PUBLIC;
            default -> throw values.invalid(SkepLabel.PROXY_ACCESS, "expected lan or public");
        };
    }

    /** Returns the port, or 0 if none is set. */
    static int port(RouteValues values) {
        if (!values.has(SkepLabel.PROXY_PORT)) {
            return 0;
        }
        String text = values.get(SkepLabel.PROXY_PORT);
        if (!text.matches("[1-9][0-9]{0,4}") || Integer.parseInt(text) > ProxyLabels.PORT_MAX) {
            throw values.invalid(SkepLabel.PROXY_PORT, "expected a port from 1 to " + ProxyLabels.PORT_MAX);
        }
        return Integer.parseInt(text);
    }

    private static ProxyOptions options(RouteValues values, ProxyRule rule) {
        ProxyOptions.Builder options = ProxyOptions.newBuilder().setRedirect(redirect(values, rule));
        for (String word : values.words(SkepLabel.PROXY_OPTIONS)) {
            switch (word.toLowerCase(Locale.ROOT)) {
                case "sticky" -> options.setSticky(true);
                case "strip-path" -> options.setStripPath(true);
                case "hsts" -> options.setHsts(true);
                case "http" -> options.setHttp(true);
                case PassedIdentity.OPTION -> options.setPassIdentity(true);
                default ->
                    throw values.invalid(
                            SkepLabel.PROXY_OPTIONS, word, "expected sticky, strip-path, hsts, http or pass-identity");
            }
        }
        BackendTlsParser.parse(values).ifPresent(options::setTls);
        LoginLabels.parse(values, options.getHttp()).ifPresent(options::setLogin);
        return options.build();
    }

    private static String redirect(RouteValues values, ProxyRule rule) {
        String target = values.get(SkepLabel.PROXY_REDIRECT);
        if (!target.isEmpty() && !ProxySyntax.isRedirect(target)) {
            throw values.invalid(
                    SkepLabel.PROXY_REDIRECT,
                    "expected a URL such as https://example.org, or a path such as /admin/, of up to 253 characters");
        }
        String own = rule.getPath().isEmpty() ? "/" : rule.getPath();
        String bare = target.replaceFirst("[?#].*", "");
        if (bare.equals(own)
                || rule.getHostsList().stream()
                        .anyMatch(host -> (bare + "/")
                                .replaceFirst("^http:", "https:")
                                .startsWith("https://" + host + rule.getPath() + "/"))) {
            throw values.invalid(
                    SkepLabel.PROXY_REDIRECT,
                    "the route would redirect to itself; to send its start page elsewhere, give only a path, such as /admin/");
        }
        return target;
    }
}
