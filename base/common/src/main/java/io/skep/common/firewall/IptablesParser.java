package io.skep.common.firewall;

import io.skep.common.firewall.InputChain.Match;
import io.skep.common.firewall.InputChain.Rule;
import io.skep.common.firewall.InputChain.Verdict;
import io.skep.common.network.FirewallAdvice.Port;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Reads the INPUT chain, which ufw also uses, from the output of {@code iptables -S}. */
final class IptablesParser {
    private IptablesParser() {}

    static InputChain parse(String listing) {
        Map<String, List<Rule>> chains = new HashMap<>();
        for (String line : listing.lines().toList()) {
            List<String> words =
                    List.of(line.replaceAll("\"(\\\\.|[^\"\\\\])*+\"", "text").split(" ", -1));
            int action = Math.max(words.indexOf("-j"), words.indexOf("-g"));
            if (words.getFirst().equals("-A") && action > 1 && action + 1 < words.size()) {
                String target = words.get(action + 1);
                Verdict verdict = switch (target) {
                    case "ACCEPT", "NFQUEUE" -> Verdict.ACCEPT;
                    case "DROP", "REJECT" -> Verdict.DROP;
                    case "RETURN" -> Verdict.RETURN;
                    // A target such as LOG acts like an empty chain.
                    default -> words.get(action).equals("-g") ? Verdict.GOTO : Verdict.JUMP;
                };
                chains.computeIfAbsent(words.get(1), _ -> new ArrayList<>())
                        .add(new Rule(port -> match(words.subList(2, action), port), verdict, target));
            }
        }
        return new InputChain("INPUT", listing.lines().anyMatch("-P INPUT DROP"::equals), chains);
    }

    private static Match match(List<String> words, Port port) {
        Match all = Match.YES;
        for (int i = 0; i < words.size(); i++) {
            if (words.get(i).startsWith("-")) {
                Match one = match(words.get(i), i + 1 < words.size() ? words.get(i + 1) : "", port);
                all = all.and(i > 0 && words.get(i - 1).equals("!") ? one.negated() : one);
            }
        }
        return all;
    }

    private static Match match(String option, String value, Port port) {
        List<String> values = List.of(value.split(",", -1));
        return switch (option) {
            case "-m", "--comment" -> Match.YES;
            case "-p" -> Match.of(value.equals(port.protocol()));
            case "--dport", "--dports" -> Match.of(values.stream().anyMatch(range -> contains(range, port.number())));
            case "--ctstate", "--state" -> Match.of(values.contains("NEW"));
            case "--dst-type" -> Match.of(values.contains("LOCAL"));
            case "-i" -> value.equals("lo") ? Match.NO : Match.MAYBE;
            case "-s", "-d" -> value.startsWith("127.") ? Match.NO : Match.MAYBE;
            // Clients use ephemeral ports.
            case "--sport", "--sports" -> value.contains(":") ? Match.MAYBE : Match.NO;
            default -> Match.MAYBE;
        };
    }

    private static boolean contains(String range, int port) {
        String[] ends = range.split(":", -1);
        return range.matches("\\d{1,5}(:\\d{1,5})?")
                && Integer.parseInt(ends[0]) <= port
                && port <= Integer.parseInt(ends[ends.length - 1]);
    }
}
