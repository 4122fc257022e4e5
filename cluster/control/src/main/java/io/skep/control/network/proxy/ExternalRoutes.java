package io.skep.control.network.proxy;

import io.skep.common.network.ProxySyntax;
import io.skep.common.network.Subnet;
import io.skep.common.text.ControlCharacters;
import io.skep.control.model.CommandException;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ExternalRoute;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxyRule;
import io.skep.wire.Service;
import io.skep.wire.UpdateProxy;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Validates administrators' routes to devices outside the cluster. Most settings are those of a service's labels. */
final class ExternalRoutes {
    static final String HOST_HEADER = "host-header";
    static final String TLS_LEGACY = "tls-legacy";

    private static final int ROUTES_MAX = 100;
    private static final int SETTING_LENGTH_MAX = 16_384;

    /** The routes are part of the cluster object, which is written whole. */
    private static final int BYTES_MAX = 256 * 1024;

    private static final Pattern TARGET =
            Pattern.compile("(?i)(?<scheme>https?)://(?<host>[a-z0-9.-]+|\\[[0-9a-f:.]+])(:(?<port>[0-9]+))?/?");
    private static final List<String> SETTINGS = Stream.concat(
                    Stream.concat(RouteValues.KEYS.stream(), Stream.of(RouteProbes.SETTING)),
                    Stream.of(HOST_HEADER, TLS_LEGACY))
            .filter(key -> !Set.of("host", "path", "port").contains(key))
            .toList();

    private record Target(boolean https, String host, String port) {}

    private ExternalRoutes() {}

    /** Returns the routes after a change. */
    static List<ExternalRoute> changed(ClusterState state, UpdateProxy change) {
        Map<String, ExternalRoute> routes = new TreeMap<>();
        if (!change.getReplaceRoutes()) {
            RouteTable.settings(state).getExternalRoutesList().forEach(route -> routes.put(route.getName(), route));
        }
        for (String name : change.getRemoveRoutesList()) {
            if (routes.remove(ProxySyntax.routeName(name)) == null) {
                throw new CommandException(
                        CommandException.Code.NOT_FOUND,
                        "route " + ControlCharacters.escape(name) + " not found; see \"skep proxy route ls\"");
            }
        }
        for (ExternalRoute given : change.getPutRoutesList()) {
            ExternalRoute route = parse(given);
            checkUnused(state, route.getRule());
            Stream<ProxyRule> earlier =
                    RouteTable.settings(state).getExternalRoutesList().stream().map(ExternalRoute::getRule);
            routes.put(
                    route.getName(),
                    route.toBuilder()
                            .setRule(PublicNames.resolved(state, route.getRule(), earlier))
                            .build());
        }
        if (routes.size() > ROUTES_MAX
                || routes.values().stream()
                                .mapToInt(ExternalRoute::getSerializedSize)
                                .sum()
                        > BYTES_MAX) {
            throw ProxyCommands.invalid("too many external routes: expected at most " + ROUTES_MAX
                    + ", with about 120 KiB of certificates");
        }
        PassedIdentity.check(routes.values());
        return List.copyOf(routes.values());
    }

    private static ExternalRoute parse(ExternalRoute given) {
        String name = ProxySyntax.routeName(given.getName());
        RouteValues.Errors errors = (key, value, expected) -> ProxyCommands.invalid("route " + name + ": invalid " + key
                + " \"" + value.lines().findFirst().orElse("") + "\": " + expected);
        given.getSettingsMap().forEach((key, value) -> {
            if (!SETTINGS.contains(key)) {
                throw errors.invalid("setting", key, "expected one of " + String.join(", ", SETTINGS));
            } else if (value.length() > SETTING_LENGTH_MAX) {
                throw errors.invalid("setting", key, "expected at most " + SETTING_LENGTH_MAX + " characters");
            }
        });
        String probe = given.getSettingsOrDefault(RouteProbes.SETTING, ProbeLabel.OFF);
        if (!probe.equals(ProbeLabel.OFF) && !ProxySyntax.isProbePath(probe)) {
            throw errors.invalid(RouteProbes.SETTING, probe, "expected a path such as /, or off");
        }
        Map<String, String> values = new TreeMap<>(given.getSettingsMap());
        String host = name.split("/", 2)[0];
        if (!ProxySyntax.isHostPattern(host)) {
            throw errors.invalid("name", name, ProxySyntax.HOST_EXPECTED);
        }
        values.put("host", host);
        values.put("path", name.substring(host.length()));
        Target target = target(given.getUrl());
        if (target != null) {
            values.put("port", target.port());
            if (BackendTlsParser.PUBLIC.equalsIgnoreCase(values.get("tls"))) {
                values.putIfAbsent("tls-name", ProxySyntax.isDomain(target.host()) ? target.host() : host);
            }
        } else if (!given.getUrl().isEmpty()
                || !values.getOrDefault("redirect", "").startsWith("http")) {
            throw errors.invalid(
                    "URL",
                    given.getUrl(),
                    "expected http:// or https://, a host and an optional port, such as http://192.168.1.5:5000");
        }
        ProxyRule rule = RouteParser.parse(new RouteValues(values, errors));
        if (target != null && target.https() != rule.getOptions().hasTls()) {
            throw ProxyCommands.invalid("route " + name + ": "
                    + (target.https()
                            ? "an https:// URL needs the setting tls (--tls): the device's self-signed certificate or its CA, public, or unverified"
                            : "the setting tls needs an https:// URL"));
        }
        return given.toBuilder()
                .setName(name)
                .setRule(withDeviceSettings(rule, values, errors))
                .build();
    }

    private static ProxyRule withDeviceSettings(
            ProxyRule parsed, Map<String, String> values, RouteValues.Errors errors) {
        ProxyRule.Builder rule = parsed.toBuilder();
        String header = values.getOrDefault(HOST_HEADER, "").toLowerCase(Locale.ROOT);
        if (!header.isEmpty()) {
            if (!ProxySyntax.isAuthority(header)) {
                throw errors.invalid(
                        HOST_HEADER,
                        header,
                        "expected a name or an address with an optional port, such as 192.168.1.5:5000");
            }
            rule.getOptionsBuilder().setHostHeader(header);
        }
        String legacy = values.getOrDefault(TLS_LEGACY, "false");
        if (legacy.equalsIgnoreCase("true") && parsed.getOptions().hasTls()) {
            rule.getOptionsBuilder().getTlsBuilder().setLegacy(true);
        } else if (!legacy.equalsIgnoreCase("false")) {
            throw errors.invalid(TLS_LEGACY, legacy, "expected false, or true with an https:// URL");
        }
        return rule.build();
    }

    private static @Nullable Target target(String url) {
        Matcher parts = TARGET.matcher(url);
        if (!parts.matches()) {
            return null;
        }
        boolean https = parts.group("scheme").equalsIgnoreCase("https");
        String host = parts.group("host").replaceAll("[\\[\\]]", "");
        try {
            return new Target(
                    https,
                    ProxySyntax.isDomain(host) ? host : Subnet.text(Subnet.address(host)),
                    Objects.requireNonNullElse(parts.group("port"), https ? "443" : "80"));
        } catch (IllegalArgumentException _) {
            return null;
        }
    }

    /** Reads the specs, because the route table is empty while the proxy is off. */
    private static void checkUnused(ClusterState state, ProxyRule rule) {
        String host = rule.getHosts(0);
        String owner = host.equals(RouteTable.settings(state).getDashboardHost()) ? "the dashboard" : null;
        for (Service service : state.services().values()) {
            if (!service.getDown() && ProxyRules.has(service.getSpec().getProxy(), host, rule.getPath())) {
                owner = "service " + DisplayFormat.serviceName(service);
            }
        }
        ProxyRoute holder = RouteTable.of(state).holder(host, rule.getPath());
        if (holder != null && holder.hasProject()) {
            owner = RouteTable.owner(holder);
        }
        if (owner != null) {
            throw new CommandException(
                    CommandException.Code.ALREADY_EXISTS,
                    host + rule.getPath() + " is already in use by " + owner + "; choose another name");
        }
    }

    /** Returns a route with only the backend of a stored one. */
    static ProxyRoute.Builder backend(ExternalRoute external) {
        ProxyRoute.Builder route = ProxyRoute.newBuilder().setDirect(true).setUrl(external.getUrl());
        Target target = target(external.getUrl());
        return target == null ? route : route.addAddresses(target.host());
    }
}
