package io.skep.common.firewall;

import io.skep.common.network.FirewallAdvice.Port;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/**
 * An input chain of a host firewall, reduced to the rules that decide on a new IPv4 connection from another host. A
 * rule that depends on anything else, such as the source address, may match. A port counts as blocked only if no such
 * rule can accept it.
 *
 * @param chains all chains of its table, by name
 */
record InputChain(String chain, boolean dropsByPolicy, Map<String, List<Rule>> chains) {
    /** The kernel's limit on nested chain jumps. */
    private static final int DEPTH_MAX = 16;

    /** Whether a rule matches. */
    enum Match {
        NO,
        MAYBE,
        YES;

        static Match of(boolean matches) {
            return matches ? YES : NO;
        }

        Match and(Match other) {
            return compareTo(other) < 0 ? this : other;
        }

        Match negated() {
            return this == MAYBE ? MAYBE : of(this == NO);
        }
    }

    /** The action of a rule. */
    enum Verdict {
        ACCEPT,
        DROP,
        RETURN,
        JUMP,
        GOTO
    }

    /**
     * A firewall rule.
     *
     * @param target the chain of a jump or goto
     */
    record Rule(Function<Port, Match> match, Verdict verdict, String target) {}

    boolean blocks(Port port) {
        Set<Verdict> possible = outcomes(chain, port, 0);
        return !possible.contains(Verdict.ACCEPT) && (dropsByPolicy || !possible.contains(Verdict.RETURN));
    }

    /** Returns which of ACCEPT and RETURN a packet can end with in a chain; neither if it is always dropped. */
    private Set<Verdict> outcomes(String name, Port port, int depth) {
        if (depth > DEPTH_MAX) {
            return Set.of(Verdict.ACCEPT);
        }
        boolean returns = false;
        for (Rule rule : chains.getOrDefault(name, List.of())) {
            Match match = rule.match().apply(port);
            if (match == Match.NO) {
                continue;
            }
            Set<Verdict> result = switch (rule.verdict()) {
                case ACCEPT, RETURN -> Set.of(rule.verdict());
                case DROP -> Set.of();
                case JUMP, GOTO -> outcomes(rule.target(), port, depth + 1);
            };
            if (result.contains(Verdict.ACCEPT)) {
                return result;
            }
            boolean comesBack = result.contains(Verdict.RETURN) && rule.verdict() == Verdict.JUMP;
            returns |= result.contains(Verdict.RETURN) && !comesBack;
            if (match == Match.YES && !comesBack) {
                return returns ? Set.of(Verdict.RETURN) : Set.of();
            }
        }
        return Set.of(Verdict.RETURN);
    }
}
