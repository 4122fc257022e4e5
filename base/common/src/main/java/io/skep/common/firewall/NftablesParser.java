package io.skep.common.firewall;

import io.skep.common.firewall.InputChain.Match;
import io.skep.common.firewall.InputChain.Rule;
import io.skep.common.firewall.InputChain.Verdict;
import io.skep.common.json.JsonView;
import io.skep.common.network.FirewallAdvice.Port;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Reads the input chains, which firewalld also uses, from the output of {@code nft -j list ruleset}. */
final class NftablesParser {
    private static final Set<String> VERDICTS = Set.of("accept", "drop", "return", "jump", "goto");

    private NftablesParser() {}

    static List<InputChain> parse(@Nullable Object document) {
        Map<String, Map<String, List<Rule>>> tables = new HashMap<>();
        List<InputChain> filters = new ArrayList<>();
        for (Object item : list(at(document, "nftables"))) {
            Object chain = at(item, "chain");
            Object rule = at(item, "rule");
            Object either = chain == null ? rule : chain;
            String table = at(either, "family") + " " + at(either, "table");
            Map<String, List<Rule>> chains = tables.computeIfAbsent(table, _ -> new HashMap<>());
            if (rule != null) {
                add(list(at(rule, "expr")), chains.computeIfAbsent(text(at(rule, "chain")), _ -> new ArrayList<>()));
            } else if ("input".equals(at(chain, "hook"))
                    && table.matches("(ip|inet) .*")
                    // nft does not show the matches of iptables.
                    && !(table + " " + at(chain, "name")).equals("ip filter INPUT")) {
                filters.add(new InputChain(text(at(chain, "name")), "drop".equals(at(chain, "policy")), chains));
            }
        }
        return filters;
    }

    /** Adds a rule; one with a verdict map counts as a rule for each of its entries. */
    private static void add(List<?> statements, List<Rule> chain) {
        for (Object statement : statements) {
            Object key = at(statement, "vmap", "key");
            if (key == null) {
                add(statement, statements, chain);
                continue;
            }
            List<?> entries = list(at(statement, "vmap", "data", "set"));
            if (entries.isEmpty()) {
                // A named map, which may accept anything.
                chain.add(new Rule(_ -> Match.MAYBE, Verdict.ACCEPT, ""));
            }
            for (Object entry : entries) {
                List<Object> conditions = new ArrayList<>(statements);
                conditions.remove(statement);
                conditions.add(Map.of(
                        "match",
                        Map.of("op", "==", "left", key, "right", list(entry).getFirst())));
                add(list(entry).getLast(), conditions, chain);
            }
        }
    }

    private static void add(Object statement, List<?> conditions, List<Rule> chain) {
        String kind = kind(statement).replace("reject", "drop").replace("queue", "accept");
        if (VERDICTS.contains(kind)) {
            chain.add(new Rule(
                    port -> conditions.stream().map(each -> match(each, port)).reduce(Match.YES, Match::and),
                    Verdict.valueOf(kind.toUpperCase(Locale.ROOT)),
                    text(at(statement, kind, "target"))));
        }
    }

    private static Match match(Object statement, Port port) {
        String kind = kind(statement);
        if (!kind.equals("match")) {
            return VERDICTS.contains(kind) || kind.matches("reject|counter|log") ? Match.YES : Match.MAYBE;
        }
        Object left = at(statement, "match", "left");
        String header = text(at(left, "payload", "protocol"));
        if (!header.matches("|ip|th|ether|" + port.protocol())) {
            return Match.NO;
        }
        Match equal = equal(left, at(statement, "match", "right"), port);
        return switch (text(at(statement, "match", "op"))) {
            case "==", "in" -> equal;
            case "!=" -> equal.negated();
            default -> Match.MAYBE;
        };
    }

    private static Match equal(@Nullable Object left, @Nullable Object right, Port port) {
        if (right instanceof List<?> || at(right, "set") != null) {
            return list(right instanceof List<?> ? right : at(right, "set")).stream()
                    .map(each -> equal(left, each, port).negated())
                    .reduce(Match.YES, Match::and)
                    .negated();
        }
        List<?> parts = list(at(left, "concat"));
        List<?> values = list(at(right, "concat"));
        if (!parts.isEmpty() && parts.size() == values.size()) {
            Match all = Match.YES;
            for (int i = 0; i < parts.size(); i++) {
                all = all.and(equal(parts.get(i), values.get(i), port));
            }
            return all;
        }
        if (text(right).startsWith("@") || at(right, "elem") != null) {
            return Match.MAYBE;
        }
        return switch (text(at(left, "payload", "field"))
                + text(at(left, "meta", "key"))
                + text(at(left, "ct", "key"))) {
            case "dport" -> contains(right, port.number());
            case "l4proto", "protocol" ->
                "ip".equals(right) ? Match.YES : Match.of(port.protocol().equals(right));
            case "nfproto" -> Match.of("ipv4".equals(right));
            case "state" -> Match.of("new".equals(right));
            case "status" -> Match.NO;
            case "iif", "iifname" -> "lo".equals(right) ? Match.NO : Match.MAYBE;
            default -> Match.MAYBE;
        };
    }

    private static Match contains(@Nullable Object value, int port) {
        List<?> ends = value instanceof Number ? List.of(value) : list(at(value, "range"));
        return !ends.isEmpty() && ends.getFirst() instanceof Number first && ends.getLast() instanceof Number last
                ? Match.of(first.intValue() <= port && port <= last.intValue())
                : Match.MAYBE;
    }

    private static String kind(Object statement) {
        return new JsonView(statement).fields().keySet().stream().findFirst().orElse("");
    }

    private static @Nullable Object at(@Nullable Object value, String... path) {
        return new JsonView(value).at(path).value();
    }

    private static List<?> list(@Nullable Object value) {
        return value instanceof List<?> list ? list : List.of();
    }

    private static String text(@Nullable Object value) {
        return value instanceof String text ? text : "";
    }
}
