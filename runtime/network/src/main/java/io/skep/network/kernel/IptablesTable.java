package io.skep.network.kernel;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The chains of one iptables table, as {@code iptables -S} prints them. */
final class IptablesTable {
    private final Map<String, List<String>> chains = new LinkedHashMap<>();

    IptablesTable(String listing) {
        for (String line : listing.lines().toList()) {
            String[] words = line.split(" ", 3);
            if (words.length > 1 && Set.of("-P", "-N", "-A").contains(words[0])) {
                List<String> rules = chains.computeIfAbsent(words[1], _ -> new ArrayList<>());
                if (words[0].equals("-A")) {
                    rules.add(words.length > 2 ? words[2] : "");
                }
            }
        }
    }

    Set<String> chains() {
        return chains.keySet();
    }

    /** Returns the rules of a chain without {@code -A CHAIN}; none if it does not exist. */
    List<String> rules(String chain) {
        return chains.getOrDefault(chain, List.of());
    }

    /** Returns the commands that delete every occurrence of a rule. */
    List<String> deletions(String chain, String rule) {
        return rules(chain).stream()
                .filter(rule::equals)
                .map(_ -> "-D " + chain + " " + rule)
                .toList();
    }

    /** Returns the commands that create or flush a chain, and fill it; none if it has these rules. */
    List<String> replacement(String chain, List<String> rules) {
        List<String> commands = new ArrayList<>();
        if (!rules.equals(chains.get(chain))) {
            commands.add(":" + chain + " - [0:0]");
            rules.forEach(rule -> commands.add("-A " + chain + " " + rule));
        }
        return commands;
    }
}
