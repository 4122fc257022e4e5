package io.skep.control.network.proxy;

import io.skep.wire.ExternalRoute;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySpec;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;

/**
 * Validates the route option that forwards a gateway's {@code Remote-User} and related headers. An application cannot
 * tell those from the login's, so one backend never gets both.
 */
public final class PassedIdentity {
    public static final String OPTION = "pass-identity";

    private PassedIdentity() {}

    /** Rejects a service that has the option and a login on one port. */
    static void check(ProxySpec proxy, int mainPort) {
        check(ProxyRules.of(proxy), rule -> rule.getPort() == 0 ? mainPort : rule.getPort());
    }

    /** Rejects routes that have the option and a login on one port of a device. */
    static void check(Collection<ExternalRoute> routes) {
        routes.stream()
                .collect(Collectors.groupingBy(
                        route -> String.join("", ExternalRoutes.backend(route).getAddressesList())
                                .toLowerCase(Locale.ROOT),
                        Collectors.mapping(ExternalRoute::getRule, Collectors.toList())))
                .values()
                .forEach(rules -> check(rules, ProxyRule::getPort));
    }

    private static void check(List<ProxyRule> rules, ToIntFunction<ProxyRule> port) {
        for (ProxyRule passing : rules) {
            for (ProxyRule guarded : rules) {
                if (passing.getOptions().getPassIdentity()
                        && guarded.getOptions().hasLogin()
                        && port.applyAsInt(passing) == port.applyAsInt(guarded)) {
                    throw ProxyCommands.invalid("conflicting options: the option " + OPTION + " of " + name(passing)
                            + " and the login of " + name(guarded)
                            + ", because a client could send the app any user's name; remove one of them");
                }
            }
        }
    }

    private static String name(ProxyRule rule) {
        return rule.getHosts(0) + rule.getPath();
    }
}
