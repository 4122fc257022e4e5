package io.skep.proxy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.network.ProxySyntax;
import io.skep.wire.ProxyRoute;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Finds the names whose scripts may call each other through the login: those that have a login, and belong wholly to
 * one stack or project, or to one service outside a stack. Wildcards and devices have no siblings.
 */
final class LoginSiblings {
    /** A list must fit into a runtime command, and into a response. Further names need a visit of their own. */
    private static final int LIST_CHARACTERS_MAX = 8000;

    private LoginSiblings() {}

    /** Maps each name to its app, and {@code APP:} and {@code APP:lan} to the routes that such a client reaches. */
    static void addTo(HaproxyDraft draft, List<ProxyRoute> routes) {
        Map<String, List<ProxyRoute>> byApp = new HashMap<>();
        routes.stream()
                .collect(Collectors.groupingBy(ProxyRoute::getHost, TreeMap::new, Collectors.toList()))
                .forEach((host, own) -> {
                    String app = app(own.getFirst());
                    if (!app.isEmpty()
                            && !ProxySyntax.isWildcard(host)
                            && own.stream().map(LoginSiblings::app).allMatch(app::equals)) {
                        own.stream()
                                .filter(route -> route.getOptions().hasLogin())
                                .forEach(byApp.computeIfAbsent(app, _ -> new ArrayList<>())::add);
                    }
                });
        Map<String, String> apps = new HashMap<>();
        Map<String, String> siblings = new HashMap<>();
        byApp.forEach((app, own) -> {
            own.forEach(route -> apps.put(route.getHost(), app));
            addList(siblings, app + ":lan", own);
            addList(
                    siblings,
                    app + ":",
                    own.stream().filter(route -> !route.getLanOnly()).toList());
        });
        draft.map("login-apps.map", apps);
        draft.map("login-siblings.map", siblings);
    }

    /** A stack's name may be any text. */
    private static String app(ProxyRoute route) {
        if (route.hasProject()) {
            return HaproxySetup.hash(
                    route.getProject().getNodeId() + "\0" + route.getProject().getProject());
        }
        return route.getStack().isEmpty() ? route.getServiceId() : HaproxySetup.hash(route.getStack());
    }

    /** One route of a name is enough, because its cookie covers all paths. */
    private static void addList(Map<String, String> siblings, String key, List<ProxyRoute> routes) {
        Set<String> hosts = new HashSet<>();
        StringJoiner list = new StringJoiner(",");
        for (ProxyRoute route : routes) {
            if (list.length() < LIST_CHARACTERS_MAX && hosts.add(route.getHost())) {
                list.add(URLEncoder.encode(RouteMap.key(route), UTF_8));
            }
        }
        if (hosts.size() > 1) {
            siblings.put(key, list.toString());
        }
    }
}
