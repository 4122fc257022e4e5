package io.skep.network.service;

import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PolicyRouting;
import io.skep.network.kernel.PolicyRouting.Rule;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps the rules of other programs from taking the routing mesh's replies. The kernel puts a rule without a priority,
 * such as those of wg-quick, before all others. The marked replies then jump over it to the mesh's own rules.
 */
final class ReturnRuleGuard {
    private ReturnRuleGuard() {}

    /** @param bridge the link on which the replies of tasks arrive */
    static void reconcile(NetworkDiff differences, NetworkNamespace host, String bridge) throws IOException {
        try (PolicyRouting routing = new PolicyRouting(host)) {
            differences.reconcile(
                    "order of the routing rules",
                    () -> compare(differences, routing.rules()),
                    () -> repair(routing, bridge));
        }
    }

    static void remove(NetworkNamespace host) throws IOException {
        try (PolicyRouting routing = new PolicyRouting(host)) {
            for (Rule jump : jumps(routing.rules())) {
                routing.deleteJump(jump);
            }
        }
    }

    private static void compare(NetworkDiff differences, List<Rule> rules) {
        List<Rule> wanted = wantedJumps(rules);
        if (!jumps(rules).equals(wanted)) {
            differences.add(
                    NetworkDiff.Kind.ROUTE,
                    "routing mesh",
                    wanted.isEmpty()
                            ? "stale routing rule (ip rule "
                                    + jumps(rules).getFirst().priority() + ")"
                            : "ip rule " + (wanted.getFirst().priority() + 1)
                                    + " of another program precedes the return routes",
                    NetworkDiff.RESTART_ENGINE);
        }
    }

    private static void repair(PolicyRouting routing, String bridge) throws IOException {
        List<Rule> rules = routing.rules();
        List<Rule> stale = new ArrayList<>(jumps(rules));
        for (Rule jump : wantedJumps(rules)) {
            if (!stale.remove(jump)) {
                routing.addJump(jump, bridge, RoutingMesh.MARK, RoutingMesh.MARK_MASK);
            }
        }
        for (Rule jump : stale) {
            routing.deleteJump(jump);
        }
    }

    private static List<Rule> jumps(List<Rule> rules) {
        return rules.stream()
                .filter(rule -> rule.target() == RoutingMesh.RULE_PRIORITY)
                .toList();
    }

    /** Returns one or none. Nothing can precede priority 0, which the kernel's rule for local addresses has. */
    private static List<Rule> wantedJumps(List<Rule> rules) {
        return rules.stream()
                .filter(rule -> rule.priority() > 0
                        && rule.priority() < RoutingMesh.RULE_PRIORITY
                        && rule.target() != RoutingMesh.RULE_PRIORITY)
                .limit(1)
                .map(first -> new Rule(first.priority() - 1, 0, RoutingMesh.RULE_PRIORITY))
                .toList();
    }
}
