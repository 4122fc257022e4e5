package io.skep.control.access.login;

import io.skep.common.label.StackLabels;
import io.skep.common.network.ProxySyntax;
import io.skep.control.access.CallerPermissions;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.DashboardLogin;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxyRouteOrBuilder;
import io.skep.wire.Service;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The apps that each user may open behind the login, if their label admits the user too. */
public final class UserApps {
    /** Stands in a list that admits nobody, because an empty one admits all users. It is no valid name. */
    private static final String NOBODY = "!";

    private final ClusterState state;
    private final Set<String> users = new TreeSet<>();

    /** The patterns of each user who is limited to some apps. */
    private final Map<String, Set<String>> limited = new TreeMap<>();

    public UserApps(ClusterState state) {
        this.state = state;
        state.dashboardLogins().values().stream()
                .collect(Collectors.groupingBy(DashboardLogin::getUser))
                .forEach(this::add);
    }

    private void add(String user, List<DashboardLogin> logins) {
        users.add(user);
        List<DashboardLogin> passkeys =
                logins.stream().filter(DashboardLogin::hasPasskey).toList();
        if (!passkeys.isEmpty() && passkeys.stream().allMatch(UserApps::isLimited)) {
            Set<String> patterns = new TreeSet<>();
            passkeys.forEach(login -> patterns.addAll(login.getStacksList()));
            logins.stream()
                    .filter(DashboardLogin::hasAppToken)
                    .forEach(login -> patterns.add(login.getAppToken().getHost()));
            limited.put(user, patterns);
        }
    }

    public static boolean isLimited(DashboardLogin login) {
        return login.getStacksCount() > 0 && (login.getLimitsApps() || DashboardLogins.isGuest(login));
    }

    /** Returns whether a route has a login that a user passes. */
    public boolean admits(ProxyRoute route, String user) {
        return AppLogins.lists(route, user) && covers(route, user);
    }

    private boolean covers(ProxyRouteOrBuilder route, String user) {
        Set<String> patterns = limited.get(user);
        return patterns == null
                || patterns.stream()
                        .anyMatch(pattern -> CallerPermissions.matches(pattern, app(route))
                                || ProxySyntax.overlap(pattern, route.getHost()));
    }

    /** Returns the name by which an invitation names a route's app. A device has only its HTTPS name. */
    public String app(ProxyRouteOrBuilder route) {
        Service service = state.services().get(route.getServiceId());
        if (service == null) {
            return route.hasProject() ? route.getProject().getProject() : route.getHost();
        }
        Annotations annotations = service.getSpec().getAnnotations();
        return annotations.getLabelsOrDefault(StackLabels.NAMESPACE, annotations.getName());
    }

    /** Makes a route's login list exactly the users who pass it, so that a proxy needs to know no more. */
    public void restrict(ProxyRoute.Builder route) {
        if (!route.getOptions().hasLogin() || limited.keySet().stream().allMatch(user -> covers(route, user))) {
            return;
        }
        ProxyRoute labelled = route.build();
        List<String> admitted =
                users.stream().filter(user -> admits(labelled, user)).toList();
        route.getOptionsBuilder()
                .getLoginBuilder()
                .clearUsers()
                .addAllUsers(admitted.isEmpty() ? List.of(NOBODY) : admitted);
    }

    /** Returns a line for each limited user. */
    List<String> describe() {
        return limited.entrySet().stream().map(String::valueOf).toList();
    }
}
