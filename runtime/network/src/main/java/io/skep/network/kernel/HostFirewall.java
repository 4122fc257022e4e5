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
 * for the bridges and removes them when they are no longer needed. The administrator's rules in DOCKER-USER come first:
 * see {@link ForwardRules} and {@link RelayFilter}.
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

    /** Whether the current plan has found rules in the IPv6 chain DOCKER-USER. */
    private boolean filtersIpv6;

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
                if (change.required()) {
                    failure = e;
                } else {
                    LOG.debug("firewall: failed to change {}: {}", change.chain(), e.getMessage());
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** Reports the chains that {@link #allow} would change. */
    void compare(NetworkDiff differences, List<String> links) {
        for (Change change : changes(links)) {
            if (change.required()) {
                differences.addRulesetDifference(
                        "host firewall",
                        "the rules for container traffic are missing or outdated in " + change.chain());
            }
        }
    }

    /** Sets the policy of the iptables chain FORWARD to DROP. A host without iptables stays as it is. */
    void dropForwarded(boolean ipv6) {
        String program = ipv6 ? "ip6tables" : "iptables";
        try {
            var _ = run("", program, "-w", "-P", "FORWARD", "DROP");
            LOG.info("firewall: set the policy of the {} chain FORWARD to DROP; see ip-forward-no-drop", program);
        } catch (IOException e) {
            LOG.info("firewall: this host now forwards between all its interfaces: {}", e.getMessage());
        }
    }

    /**
     * A batch of rules for one chain, and the command that reads it.
     *
     * @param required false if nothing depends on it yet, so that a kernel that rejects it is no fault
     */
    private record Change(String chain, String batch, List<String> command, boolean required) {}

    private List<Change> changes(List<String> links) {
        List<Change> changes = new ArrayList<>();
        filtersIpv6 = false;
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
        planRelayMarks(!links.isEmpty(), changes);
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

    private void planIptables(String program, List<String> links, List<Change> changes) {
        try {
            IptablesTable filter = new IptablesTable(run("", program, "-w", "-S"));
            plan(program, "filter", "FORWARD", ForwardRules.changes(filter, chain(), links), changes);
            if (program.startsWith("ip6")) {
                plan(
                        program,
                        "filter",
                        "INPUT",
                        RelayFilter.changes(filter, chain() + "-IN", !links.isEmpty()),
                        changes);
                filtersIpv6 |= !filter.rules(ForwardRules.USER_CHAIN).isEmpty();
            }
            if (filter.chains().contains("DOCKER")) {
                IptablesTable nat = new IptablesTable(run("", program, "-w", "-t", "nat", "-S"));
                plan(program, "nat", "DOCKER", StaleDockerPorts.deletions(host, nat, links), changes);
            }
        } catch (IOException e) {
            LOG.debug("firewall: skipping {}: {}", program, e.getMessage());
        }
    }

    private static void plan(String program, String table, String chain, List<String> commands, List<Change> changes) {
        if (!commands.isEmpty()) {
            // The legacy backend uses the same suffix: iptables-legacy-restore.
            changes.add(new Change(
                    program + " chain " + chain,
                    "*" + table + "\n" + String.join("\n", commands) + "\nCOMMIT\n",
                    List.of(program + "-restore", "-w", "--noflush"),
                    true));
        }
    }

    // ---- nftables

    /** The marks have a table of their own, because a kernel may lack the module that matches sockets. */
    private void planRelayMarks(boolean wanted, List<Change> changes) {
        String table = "ip6 " + name + "_relay";
        boolean there;
        try {
            there = run("", "nft", "list", "table " + table).contains("socket transparent");
        } catch (IOException _) {
            there = false;
        }
        if (there != wanted) {
            changes.add(new Change(
                    "nftables table " + table,
                    Nftables.deletion(table) + (wanted ? RelayFilter.markingTable(table) : ""),
                    List.of("nft", "-f", "-"),
                    filtersIpv6));
        }
    }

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
            changes.add(new Change("nftables chain " + chain, batch.toString(), List.of("nft", "-f", "-"), true));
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
