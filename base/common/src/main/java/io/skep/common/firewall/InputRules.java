package io.skep.common.firewall;

import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import io.skep.common.network.FirewallAdvice.Port;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** The rules of nftables and iptables for this host's inbound connections. */
public final class InputRules {
    private static final Path LEGACY_TABLES = Path.of("/proc/thread-self/net/ip_tables_names");

    private final List<InputChain> filters = new ArrayList<>();

    private InputRules() {}

    /**
     * Reads only the tables that filter input, because Skep's own are large.
     *
     * @param installed whether the host has a program
     */
    public static InputRules read(Predicate<String> installed) throws IOException {
        InputRules firewall = new InputRules();
        boolean hasNft = installed.test("nft");
        List<String> tables = hasNft ? inputTables() : List.of();
        for (String table : tables) {
            firewall.filters.addAll(NftablesParser.parse(JsonTree.read(nft("table " + table))));
        }
        if ((!hasNft || tables.contains("ip filter")) && installed.test("iptables-nft")) {
            firewall.addIptables("iptables-nft");
        }
        // iptables-legacy would load its kernel modules and create its tables just to list them.
        if (Files.exists(LEGACY_TABLES)
                && Files.readString(LEGACY_TABLES).contains("filter")
                && installed.test("iptables-legacy")) {
            firewall.addIptables("iptables-legacy");
        }
        return firewall;
    }

    /** Returns whether no other host can connect to a port over IPv4. */
    public boolean blocks(Port port) {
        return filters.stream().anyMatch(filter -> filter.blocks(port));
    }

    private static List<String> inputTables() throws IOException {
        return JsonView.read(nft("chains")).list("nftables").stream()
                .map(item -> item.at("chain"))
                .filter(chain -> chain.text("hook").equals("input"))
                .map(chain -> chain.text("family") + " " + chain.text("table"))
                .filter(table -> table.matches("(ip|inet) (?!skep)[\\w./-]+"))
                .distinct()
                .toList();
    }

    private void addIptables(String program) {
        try {
            filters.add(IptablesParser.parse(output(program, "-w", "-S")));
        } catch (IOException _) {
            // iptables cannot list an "ip filter" table that nft created. That table has been read already.
        }
    }

    /** nft mixes warnings about tables that iptables manages into its JSON output. */
    private static byte[] nft(String listed) throws IOException {
        return output("nft", "-j", "-t", "list " + listed)
                .replaceAll("# Warning:[^\n]*\n", "")
                .getBytes(StandardCharsets.UTF_8);
    }

    private static String output(String... command) throws IOException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.onExit().join().exitValue() != 0) {
            throw new IOException(command[0] + " failed: " + output.strip());
        }
        return output;
    }
}
