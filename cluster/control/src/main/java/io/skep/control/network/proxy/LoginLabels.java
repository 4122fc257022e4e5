package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.UserNames;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.store.KnownUsers;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySettings;
import io.skep.wire.ProxySpec;
import io.skep.wire.RouteLogin;
import io.skep.wire.ServiceSpec;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Validates the labels that put a login in front of a route. */
final class LoginLabels {
    private static final int USERS_MAX = 100;
    private static final Set<String> KEYWORDS = Set.of("all", "none");
    /** As names, these would admit nobody, and the owner would not see why. */
    private static final Set<String> BOOLEANS = Set.of("true", "false", "yes", "no", "on", "off");

    private LoginLabels() {}

    /** An empty value is invalid, because an unset variable in a Compose file must not open an app. */
    static Optional<RouteLogin> parse(RouteValues values, boolean plainHttp) {
        boolean exemptLan =
                switch (values.get(SkepLabel.PROXY_LOGIN_EXEMPT).strip().toLowerCase(Locale.ROOT)) {
                    case "", "none" -> false;
                    case "lan" -> true;
                    default -> throw values.invalid(SkepLabel.PROXY_LOGIN_EXEMPT, "expected lan or none");
                };
        if (!values.has(SkepLabel.PROXY_LOGIN)) {
            if (exemptLan) {
                throw values.invalid(
                        SkepLabel.PROXY_LOGIN_EXEMPT, "the route has no login; also set login to all, or to users");
            }
            return Optional.empty();
        }
        String keyword = values.get(SkepLabel.PROXY_LOGIN).strip().toLowerCase(Locale.ROOT);
        if (keyword.equals("none")) {
            return Optional.empty();
        }
        if (plainHttp && !exemptLan) {
            throw values.invalid(
                    SkepLabel.PROXY_LOGIN, "a login needs HTTPS; remove the option http, or set login-exempt to lan");
        }
        return Optional.of(RouteLogin.newBuilder()
                .setExemptLan(exemptLan)
                .addAllUsers(keyword.equals("all") ? List.of() : users(values))
                .build());
    }

    private static List<String> users(RouteValues values) {
        List<String> users =
                values.words(SkepLabel.PROXY_LOGIN).stream().distinct().sorted().toList();
        if (users.isEmpty() || users.size() > USERS_MAX || !users.stream().allMatch(LoginLabels::isUser)) {
            throw values.invalid(
                    SkepLabel.PROXY_LOGIN, "expected all, none, or up to " + USERS_MAX + " comma-separated user names");
        }
        return users;
    }

    private static boolean isUser(String word) {
        String lower = word.toLowerCase(Locale.ROOT);
        return UserNames.isValid(word) && !KEYWORDS.contains(lower) && !BOOLEANS.contains(lower);
    }

    /** Rejects a login label in a place where it would leave a route open. */
    static void checkPlacement(ServiceSpec spec) {
        Map<String, String> labels = ProxyLabels.of(spec);
        String owner = spec.getTask().getContainer().getHostOptions().getNetworkService();
        if (!owner.isEmpty() && labels.containsKey(SkepLabel.PROXY_LOGIN.key())) {
            throw ProxyCommands.invalid("conflicting options: the label " + SkepLabel.PROXY_LOGIN.key()
                    + " and io.skep.network-mode; put the route and its login on service " + owner);
        }
        if (!labels.containsKey(SkepLabel.PROXY_HOST.key())) {
            return;
        }
        for (String key : spec.getTask().getContainer().getLabelsMap().keySet()) {
            if (key.startsWith(ProxyLabels.PREFIX) && key.endsWith(".login") && !labels.containsKey(key)) {
                throw ProxyCommands.invalid("container label " + key + " would not protect the route; make it a service"
                        + " label with --label, or move it to deploy.labels in the stack file");
            }
        }
    }

    /** Rejects a service whose clients could reach a port with a login without the proxy. */
    static void checkNoBypass(ServiceSpec spec, ProxySpec proxy, int mainPort, List<String> lanNetworks) {
        List<Integer> ports = ProxyRules.of(proxy).stream()
                .filter(rule -> rule.getOptions().hasLogin())
                .map(rule -> rule.getPort() == 0 ? mainPort : rule.getPort())
                .toList();
        if (ports.isEmpty()) {
            return;
        }
        for (PortConfig port : ProxyLabels.tcpPorts(spec).toList()) {
            if (ports.contains(port.getTargetPort())) {
                throw bypass(
                        "publishing port " + port.getTargetPort(),
                        "remove that port, and name it in the label " + SkepLabel.PROXY_PORT.key());
            }
        }
        if (!lanNetworks.isEmpty()) {
            throw bypass(
                    "the network " + lanNetworks.getFirst(),
                    "use an overlay or bridge network, or the app's own login");
        }
    }

    private static CommandException bypass(String cause, String fix) {
        return new CommandException(
                Code.INVALID_ARGUMENT,
                "conflicting options: the label " + SkepLabel.PROXY_LOGIN.key() + " and " + cause
                        + ", by which clients would bypass the login; " + fix);
    }

    static List<String> warnings(ClusterState state, ClusterState whole, ServiceSpec spec) {
        List<ProxyRule> rules = ProxyRules.of(spec);

        return Stream.of(unreachableLogin(whole, spec), unknownUsers(state, rules))
                .flatMap(List::stream)
                .toList();
    }

    /** Only administrators may know who the users are. */
    private static List<String> unknownUsers(ClusterState state, List<ProxyRule> rules) {
        List<String> named = rules.stream()
                .flatMap(rule -> rule.getOptions().getLogin().getUsersList().stream())
                .toList();
        return state.dashboardLogins().isUnfiltered()
                ? UserNames.loginWarnings(named, KnownUsers.names(state))
                : List.of();
    }

    /** Returns a warning if some of a service's clients cannot reach the login page. */
    private static List<String> unreachableLogin(ClusterState state, ServiceSpec spec) {
        List<ProxyRule> rules = ProxyRules.of(spec).stream()
                .filter(rule -> rule.getOptions().hasLogin())
                .toList();
        ProxySettings settings = RouteTable.settings(state);
        if (!rules.isEmpty() && settings.getDashboardHost().isEmpty()) {
            return List.of("nobody can log in to this service until you run \"skep dashboard up NAME\"");
        }
        List<String> kept = PublicNames.of(state, spec.getProxy());
        boolean isPublic = rules.stream()
                .anyMatch(rule -> rule.getClients() == ProxySpec.Clients.PUBLIC
                        || !Collections.disjoint(rule.getHostsList(), kept));
        return isPublic && !settings.getDashboardPublic() && !settings.getLoginPublic()
                ? List.of(
                        "only LAN clients can log in to this service; for others, run \"skep dashboard up NAME --public-login\"")
                : List.of();
    }
}
