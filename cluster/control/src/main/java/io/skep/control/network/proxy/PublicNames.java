package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.FormerService;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Decides who reaches a name whose route does not say. A new one is for the LAN. One that is stored as {@code BY_NAME}
 * is public outside the LAN domain, and stays so for as long as the same app has it.
 */
final class PublicNames {
    private PublicNames() {}

    /** Returns the routes of a service's labels, with its new names closed to the internet. */
    static ProxySpec resolved(ClusterState state, ServiceSpec spec, ProxySpec parsed) {
        Set<String> undeclared = new TreeSet<>();
        ProxyRules.of(parsed).forEach(rule -> undeclared.addAll(undeclared(state, rule)));
        if (undeclared.isEmpty()) {
            return parsed;
        }
        Set<String> kept = keptBy(state, spec);
        Predicate<ProxyRule> isNew =
                rule -> !undeclared(state, rule).isEmpty() && Collections.disjoint(undeclared(state, rule), kept);
        ProxySpec.Builder proxy = parsed.toBuilder();
        if (isNew.test(ProxyRules.of(parsed).getFirst())) {
            proxy.setClients(ProxySpec.Clients.LAN);
        }
        proxy.getNamedBuilderList().stream()
                .filter(rule -> isNew.test(rule.build()))
                .forEach(rule -> rule.setClients(ProxySpec.Clients.LAN));
        return proxy.addAllLanHosts(ProxyRules.of(proxy.build()).stream()
                        .flatMap(rule -> undeclared(state, rule).stream())
                        .filter(host -> !kept.contains(host))
                        .distinct()
                        .toList())
                .build();
    }

    /** Returns the rule for the single name of a project or a device, which has had the earlier rules. */
    static ProxyRule resolved(ClusterState state, ProxyRule rule, Stream<ProxyRule> earlier) {
        return undeclared(state, rule).isEmpty()
                        || earlier.anyMatch(each -> undeclared(state, each).containsAll(rule.getHostsList()))
                ? rule
                : rule.toBuilder().setClients(ProxySpec.Clients.LAN).build();
    }

    /** Returns the names outside the LAN domain for which a rule names no clients. */
    private static List<String> undeclared(ClusterState state, ProxyRule rule) {
        String domain = RouteTable.settings(state).getLanDomain();
        return rule.getHostsList().stream()
                .filter(host -> rule.getClients() == ProxySpec.Clients.BY_NAME && !ProxySyntax.isUnder(host, domain))
                .toList();
    }

    /** Returns the public names of a spec's app. Only its image tells a removed app from another of the same name. */
    private static Set<String> keptBy(ClusterState state, ServiceSpec spec) {
        String stack = StackUpdates.stackOf(spec.getAnnotations());
        String image = FormerServices.repository(spec);
        // The spec that a rollback returns to has its stored routes.
        Set<String> kept = new HashSet<>(of(state, spec.getProxy()));
        Stream.concat(
                        StackUpdates.services(state, stack).stream().map(Service::getSpec),
                        FormerServices.of(state, spec).stream()
                                .map(FormerService::getSpec)
                                .filter(former ->
                                        FormerServices.repository(former).equals(image)))
                .forEach(earlier -> kept.addAll(of(state, earlier.getProxy())));
        // A project that becomes a stack is the same app.
        state.nodes().values().stream()
                .flatMap(node -> ProjectAccess.earlier(node.getProjectNames(), stack))
                .filter(claim -> ProjectAccess.hasImage(claim, image))
                .forEach(claim -> kept.addAll(undeclared(state, claim.getRule())));
        return kept;
    }

    /** Returns the names of stored routes that are public without saying so. */
    static List<String> of(ClusterState state, ProxySpec stored) {
        return ProxyRules.of(stored).stream()
                .flatMap(rule -> undeclared(state, rule).stream())
                .filter(host -> !stored.getLanHostsList().contains(host))
                .toList();
    }

    /** Returns a warning if a stored spec has names that its owner may expect to be public. */
    static List<String> warnings(ClusterState state, ServiceSpec spec) {
        List<String> kept = of(state, spec.getProxy());
        List<String> closed = of(state, ProxyLabels.parseIfValid(spec)).stream()
                .filter(host -> !kept.contains(host))
                .distinct()
                .toList();
        return closed.isEmpty()
                ? List.of()
                : List.of("only LAN clients reach " + String.join(", ", closed) + "; set the label "
                        + SkepLabel.PROXY_ACCESS.key() + " to public for the internet, or to lan to confirm this");
    }
}
