package io.skep.network.kernel;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Allows container traffic in the host's own firewall, whose drops no other table can override. It adds accept rules
 * for the bridges and removes them when they are no longer needed.
 *
 * <p>It supports iptables, with the nft or legacy backend, and native nftables, where it changes every forward chain
 * that drops by default. A chain that rejects rules from other programs, such as firewalld's, is reported in a
 * {@linkplain #warning() warning}.
 *
 * <p>Not thread-safe, except for reading the warning.
 */
final class HostFirewall {
    private static final Logger LOG = LoggerFactory.getLogger(HostFirewall.class);

    private static final Pattern TABLE = Pattern.compile("table (\\S+ \\S+) \\{.*");
    private static final Pattern CHAIN = Pattern.compile("\\s*chain (\\S+) \\{.*");
    private static final Pattern RULE = Pattern.compile("\\s*(.*) # handle (\\d+)");
    private static final Pattern DROPS_REST = Pattern.compile("(counter packets \\d+ bytes \\d+ )?(drop|reject.*)");

    private final NetworkNamespace host;
    private final String name;
    private volatile String warning = "";

    /** @param name distinguishes this engine's rules from others */
    HostFirewall(NetworkNamespace host, String name) {
        this.host = host;
        this.name = name;
    }

    /** Returns a warning with a fix if the firewall blocks containers, or the empty string. */
    String warning() {
        return warning;
    }

    /**
     * Allows forwarding from and to exactly these interfaces.
     *
     * @throws IOException if iptables rejects the rules; the other firewalls are still updated
     */
    void allow(List<String> links) throws IOException {
        IOException failure = null;
        for (Change change : changes(links)) {
            try {
                var _ = run(change.batch(), change.command().toArray(String[]::new));
            } catch (IOException e) {
                failure = e;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** Reports the chains that {@link #allow} would change. */
    void compare(NetworkDiff differences, List<String> links) {
        for (Change change : changes(links)) {
            differences.addRulesetDifference(
                    "host firewall",
                    "the rules that accept container traffic are missing or outdated in " + change.chain());
        }
    }

    /** A batch of rules for one chain, and the command that reads it. */
    private record Change(String chain, String batch, List<String> command) {}

    private List<Change> changes(List<String> links) {
        List<Change> changes = new ArrayList<>();
        planIptables("iptables", links, changes);
        planIptables("ip6tables", links, changes);
        for (LegacyIptables table : LegacyIptables.values()) {
            try {
                // If the default iptables is the legacy backend, this table's change is already planned.
                if (host.run(table::isInUse) && !isDefault(table)) {
                    planIptables(table.program(), links, changes);
                }
            } catch (IOException e) {
                LOG.debug("firewall: skipping {}: {}", table.program(), e.getMessage());
            }
        }
        planNftables(links, changes);
        return changes;
    }

    private boolean isDefault(LegacyIptables table) throws IOException {
        return run("", table.program().replace("-legacy", ""), "--version").contains("legacy");
    }

    // ---- iptables

    private String chain() {
        return name.toUpperCase(Locale.ROOT).replace('_', '-');
    }

    /** Plans the change of the iptables FORWARD chain. A host that does not filter there gets no rules. */
    private void planIptables(String program, List<String> links, List<Change> changes) {
        try {
            String now = run("", program, "-w", "-S");
            boolean filters = now.lines()
                    .anyMatch(line -> line.equals("-P FORWARD DROP")
                            || (line.startsWith("-A FORWARD ") && !line.contains(chain())));
            boolean there = now.lines().anyMatch(line -> line.equals("-N " + chain()));
            if (!there && (!filters || links.isEmpty())) {
                return;
            }
            List<String> wanted = new ArrayList<>();
            for (String link : links) {
                wanted.add("-A " + chain() + " -i " + link + " -j ACCEPT");
                wanted.add("-A " + chain() + " -o " + link + " -j ACCEPT");
            }
            // A firewall restart may have removed the jump but left the chain.
            boolean reached = now.lines().anyMatch(line -> line.equals("-A FORWARD -j " + chain()));
            if (filters
                    && !links.isEmpty()
                    && reached
                    && now.lines()
                            .filter(line -> line.startsWith("-A " + chain() + " "))
                            .toList()
                            .equals(wanted)) {
                return;
            }
            List<String> batch = new ArrayList<>();
            batch.add("*filter");
            batch.add(":" + chain() + " - [0:0]");
            if (reached) {
                batch.add("-D FORWARD -j " + chain());
            }
            if (filters && !links.isEmpty()) {
                batch.addAll(wanted);
                batch.add("-I FORWARD -j " + chain());
            } else {
                batch.add("-X " + chain());
            }
            batch.add("COMMIT");
            // The legacy backend uses the same suffix: iptables-legacy-restore.
            changes.add(new Change(
                    program + " chain FORWARD",
                    String.join("\n", batch) + "\n",
                    List.of(program + "-restore", "-w", "--noflush")));
        } catch (IOException e) {
            LOG.debug("firewall: skipping {}: {}", program, e.getMessage());
        }
    }

    // ---- nftables

    private void planNftables(List<String> links, List<Change> changes) {
        String found = "";
        try {
            String table = "";
            String chain = "";
            for (String line : run("", "nft", "list", "chains").lines().toList()) {
                Matcher inTable = TABLE.matcher(line);
                Matcher inChain = CHAIN.matcher(line);
                if (inTable.matches()) {
                    table = inTable.group(1);
                } else if (inChain.matches()) {
                    chain = inChain.group(1);
                } else if (line.contains("type filter hook forward ")
                        && !table.matches("(arp|bridge|netdev) .*")
                        // Skip the chains that iptables manages.
                        && !(table.matches("ip6? filter") && chain.equals("FORWARD"))) {
                    String failure = planChain(table + " " + chain, line.contains("policy drop"), links, changes);
                    found = failure.isEmpty() ? found : failure;
                }
            }
        } catch (IOException e) {
            // A chain may vanish while a firewall reloads; its notification starts another pass.
            LOG.debug("firewall: failed to read the host firewall: {}", e.getMessage());
            return;
        }
        if (!found.isEmpty() && !found.equals(warning)) {
            LOG.warn(found);
        }
        warning = found;
    }

    /**
     * Plans the change of one chain, if it needs one. Returns a warning if it cannot be changed, or the empty string.
     */
    private String planChain(String chain, boolean dropsRest, List<String> links, List<Change> changes)
            throws IOException {
        String mark = " comment \"" + name + "\"";
        List<String> there = new ArrayList<>();
        StringBuilder batch = new StringBuilder();
        String last = "";
        for (String line :
                run("", "nft", "-a", "list", "chain " + chain).lines().toList()) {
            Matcher rule = RULE.matcher(line);
            if (!rule.matches()
                    || TABLE.matcher(line).matches()
                    || CHAIN.matcher(line).matches()) {
                continue;
            }
            if (rule.group(1).endsWith(mark)) {
                there.add(rule.group(1));
                batch.append("delete rule ")
                        .append(chain)
                        .append(" handle ")
                        .append(rule.group(2))
                        .append('\n');
            } else {
                last = rule.group(1);
            }
        }
        List<String> wanted = new ArrayList<>();
        if (dropsRest || DROPS_REST.matcher(last).matches()) {
            for (String link : links) {
                wanted.add("iifname \"" + link + "\" accept" + mark);
                wanted.add("oifname \"" + link + "\" accept" + mark);
            }
        }
        if (there.equals(wanted)) {
            return "";
        }
        wanted.reversed()
                .forEach(rule -> batch.append("insert rule ")
                        .append(chain)
                        .append(' ')
                        .append(rule)
                        .append('\n'));
        try {
            var _ = run(batch.toString(), "nft", "--check", "-f", "-");
            changes.add(new Change("nftables chain " + chain, batch.toString(), List.of("nft", "-f", "-")));
            return "";
        } catch (IOException e) {
            if (String.valueOf(e.getMessage()).contains("No such file")) {
                throw e;
            }
            LOG.debug("{}", e.getMessage());
            return "the host firewall blocks container traffic in nftables chain " + chain
                    + ", which rejects rules from" + " other programs; allow the interfaces " + String.join(", ", links)
                    + " there (with firewalld: firewall-cmd --permanent --zone=trusted --add-interface=NAME,"
                    + " then firewall-cmd --reload)";
        }
    }

    private String run(String input, String... command) throws IOException {
        return NamespaceCommands.run(host, input, command);
    }
}
