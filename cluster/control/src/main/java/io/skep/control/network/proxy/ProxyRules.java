package io.skep.control.network.proxy;

import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySpec;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.stream.Stream;

/** Lists the stored routes of a service in one form. The first is stored apart, where earlier releases read it. */
public final class ProxyRules {
    private ProxyRules() {}

    /** Returns all rules, each with its port. */
    public static List<ProxyRule> of(ServiceSpec spec) {
        return of(spec.getProxy()).stream()
                .map(rule -> rule.getPort() != 0
                        ? rule
                        : rule.toBuilder().setPort(mainPort(spec)).build())
                .toList();
    }

    /** Returns all rules; the main port may be 0 in them. */
    public static List<ProxyRule> of(ProxySpec proxy) {
        if (proxy.getHostsCount() == 0) {
            return List.of();
        }
        ProxyRule.Builder first = ProxyRule.newBuilder()
                .addAllHosts(proxy.getHostsList())
                .setPath(proxy.getPath())
                .setClients(proxy.getClients());
        if (proxy.hasOptions()) {
            first.setOptions(proxy.getOptions());
        }
        return Stream.concat(Stream.of(first.build()), proxy.getNamedList().stream())
                .toList();
    }

    public static List<String> hosts(ServiceSpec spec) {
        return of(spec.getProxy()).stream()
                .flatMap(rule -> rule.getHostsList().stream())
                .distinct()
                .toList();
    }

    public static boolean has(ProxySpec proxy, String host, String path) {
        return of(proxy).stream()
                .anyMatch(rule ->
                        rule.getPath().equals(path) && rule.getHostsList().contains(host));
    }

    /** Returns whether both have a route with the same name and path. */
    static boolean collide(ProxySpec one, ProxySpec other) {
        return of(one).stream()
                .anyMatch(rule -> rule.getHostsList().stream().anyMatch(host -> has(other, host, rule.getPath())));
    }

    static int mainPort(ServiceSpec spec) {
        return spec.getProxy().getHostPort() != 0
                ? spec.getProxy().getHostPort()
                : spec.getTask().getProxyPort();
    }
}
