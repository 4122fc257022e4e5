package io.skep.network.kernel;

import static io.skep.network.kernel.ForwardRules.USER_CHAIN;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Plans the ip6tables rules that apply DOCKER-USER to the ports that the daemon relays. Their clients pass INPUT
 * instead of FORWARD. The relays' sockets are transparent, and an nftables rule marks the packets for such sockets.
 * With the match of ip6tables instead, the output of {@code nft list ruleset} could not be loaded again.
 *
 * <p>A client must pass both DOCKER-USER and the host's own input rules, which are all that Docker applies to its
 * proxy. An ACCEPT would skip the latter. So if DOCKER-USER can reach one, a copy of its chains is used, in which an
 * accepted packet gets the mark again and returns.
 */
final class RelayFilter {
    private static final String INPUT = "INPUT";
    private static final String ACCEPT = "ACCEPT";
    private static final String MARK = "0x8000000";
    private static final String SET_MARK = "-j MARK --set-xmark " + MARK + "/" + MARK;
    private static final String CLEAR_MARK = "-j MARK --set-xmark 0x0/" + MARK;
    private static final String IF_MARKED = "-m mark --mark " + MARK + "/" + MARK + " ";
    private static final String RETURN_IF_MARKED = IF_MARKED + "-j RETURN";

    /** Matches a quoted text, such as a comment, or else the rule's target. */
    private static final Pattern TARGET = Pattern.compile("\"(?:[^\"\\\\]|\\\\.)*+\"|(?<!\\S)(-[jg]) (\\S+)");

    private final IptablesTable filter;
    private final String entry;

    /** The names of the copies, by the chain that they copy. */
    private final Map<String, String> copies = new LinkedHashMap<>();

    private final Map<String, List<String>> wanted = new LinkedHashMap<>();
    private boolean accepts;

    private RelayFilter(IptablesTable filter, String entry) {
        this.filter = filter;
        this.entry = entry;
    }

    /** Returns the nftables table that marks the packets of the relays' clients. */
    static String markingTable(String table) {
        return """
                table %s {
                 chain input {
                  type filter hook input priority mangle; policy accept;
                  iifname != "lo" socket transparent 1 meta mark set meta mark | %s
                 }
                }
                """.formatted(table, MARK);
    }

    /**
     * Returns the commands for {@code ip6tables-restore --noflush}.
     *
     * @param entry the name of the first chain, and the prefix of the others
     * @param enabled false to remove the rules
     */
    static List<String> changes(IptablesTable filter, String entry, boolean enabled) {
        return new RelayFilter(filter, entry).changes(enabled);
    }

    private List<String> changes(boolean enabled) {
        String jump = IF_MARKED + "-j " + entry;
        List<String> commands = new ArrayList<>();
        if (enabled) {
            String copy = copy(USER_CHAIN);
            if (!accepts) {
                wanted.clear();
            }
            wanted.put(entry, accepts ? List.of(CLEAR_MARK, "-j " + copy, CLEAR_MARK) : List.of("-j " + USER_CHAIN));
            wanted.forEach((chain, rules) -> commands.addAll(filter.replacement(chain, rules)));
            if (!filter.rules(INPUT).contains(jump)) {
                commands.add("-I " + INPUT + " " + jump);
            }
        } else {
            commands.addAll(filter.deletions(INPUT, jump));
        }
        List<String> stale = filter.chains().stream()
                .filter(chain -> chain.startsWith(entry) && !wanted.containsKey(chain))
                .toList();
        stale.forEach(chain -> commands.add("-F " + chain));
        stale.forEach(chain -> commands.add("-X " + chain));
        return commands;
    }

    /** Plans the copy of a chain, after those of the chains that it calls, and returns its name. */
    private String copy(String chain) {
        String known = copies.get(chain);
        if (known != null) {
            return known;
        }
        String name = entry + "-" + copies.size();
        copies.put(chain, name);
        List<String> rules = new ArrayList<>();
        filter.rules(chain).forEach(rule -> rules.addAll(translate(rule)));
        wanted.put(name, rules);
        return name;
    }

    private List<String> translate(String rule) {
        Matcher target = TARGET.matcher(rule);
        while (target.find()) {
            String name = target.group(2);
            String matches = rule.substring(0, target.start());
            if (ACCEPT.equals(name)) {
                accepts = true;
                return List.of(matches + SET_MARK, RETURN_IF_MARKED);
            } else if (name != null && filter.chains().contains(name)) {
                return List.of(matches + target.group(1) + " " + copy(name), RETURN_IF_MARKED);
            }
        }
        return List.of(rule);
    }
}
