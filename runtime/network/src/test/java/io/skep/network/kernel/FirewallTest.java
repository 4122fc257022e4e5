package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the rules against the real kernel, with a network namespace as the host. Container tests cover their effect.
 */
@Timeout(60)
@Tag("privileged")
final class FirewallTest {
    @TempDir
    private Path directory;

    private NetworkNamespace host;

    @BeforeEach
    void createHost() throws IOException {
        host = NetworkNamespace.create(directory.resolve("host"));
    }

    @AfterEach
    void deleteHost() throws IOException {
        NetworkNamespace.delete(directory.resolve("host"));
    }

    private String run(String... command) throws IOException {
        return host.run(() -> {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        });
    }

    private List<NetworkDiff.Repair> reconcile(Firewall firewall) throws IOException {
        NetworkDiff differences = NetworkDiff.repairing(Map.of(), true, _ -> true);
        try (NftablesComparison comparison = new NftablesComparison(directory.resolve("drafts"), differences)) {
            firewall.compare(comparison);
        }
        assertThat(differences.repairs()).allMatch(each -> each.failure() == null);
        return differences.repairs();
    }

    private static Firewall.Rules rules() {
        return new Firewall.Rules(
                List.of(
                        new Firewall.Bridge(
                                "skep0",
                                List.of(Subnet.parse("172.24.0.1/16"), Subnet.parse("fd00:5::1/64")),
                                false,
                                true,
                                true),
                        new Firewall.Bridge("br-inside", List.of(Subnet.parse("172.25.0.1/16")), true, true, true)),
                List.of(
                        new Firewall.PortMapping(
                                "tcp", Subnet.address("0.0.0.0"), 8080, Subnet.address("172.24.0.2"), 80),
                        new Firewall.PortMapping("udp", Subnet.address("::"), 53, Subnet.address("fd00:5::2"), 53),
                        new Firewall.PortMapping(
                                "sctp", Subnet.address("10.0.0.1"), 9, Subnet.address("172.24.0.2"), 9)),
                List.of("skep-mesh"));
    }

    @Test
    void replacesAndRemovesWholeTable() throws IOException {
        AtomicReference<Firewall.Rules> wanted = new AtomicReference<>(rules());
        Firewall firewall = new Firewall(host, "skep_test", wanted::get);
        firewall.apply();
        firewall.apply();
        assertThat(run("nft", "list", "ruleset"))
                .contains(
                        "meta nfproto ipv4 tcp dport 8080 dnat ip to 172.24.0.2:80",
                        "udp dport 53 dnat ip6 to [fd00:5::2]:53",
                        "ip daddr 10.0.0.1 sctp dport 9",
                        "iifname \"br-inside\" oifname != \"br-inside\" drop")
                .containsOnlyOnce("table inet");
        wanted.set(new Firewall.Rules(List.of(), List.of(), List.of()));
        firewall.apply();
        assertThat(run("nft", "list", "ruleset")).doesNotContain("dnat ip", "skep0");
        firewall.remove();
        firewall.remove();
        assertThat(run("nft", "list", "ruleset")).doesNotContainIgnoringCase("skep");
    }

    @Test
    void allowsBridgesInDroppingForwardChainAndCleansUp() throws IOException {
        run("iptables", "-P", "FORWARD", "DROP");
        run("iptables", "-A", "FORWARD", "-i", "docker0", "-j", "ACCEPT");
        run("iptables", "-N", "DOCKER-USER");
        run("iptables", "-I", "FORWARD", "-j", "DOCKER-USER");
        String before = run("iptables", "-S");
        AtomicReference<Firewall.Rules> wanted = new AtomicReference<>(rules());
        Firewall firewall = new Firewall(host, "skep_test", wanted::get);
        firewall.apply();
        assertThat(run("iptables", "-S"))
                .contains(
                        "-A FORWARD -j DOCKER-USER\n-A FORWARD -j SKEP-TEST\n-A FORWARD -i docker0 -j ACCEPT",
                        "-A SKEP-TEST -i skep0 -j ACCEPT",
                        "-A SKEP-TEST -o br-inside -j ACCEPT",
                        "-A SKEP-TEST -o skep-mesh -j ACCEPT");
        // A restarted engine finds the rules of the previous one.
        new Firewall(host, "skep_test", wanted::get).apply();
        assertThat(run("iptables", "-S")).containsOnlyOnce("-j SKEP-TEST").containsOnlyOnce("-i skep0 -j ACCEPT");
        firewall.remove();
        assertThat(run("iptables", "-S")).isEqualTo(before);
        assertThat(run("ip6tables", "-S")).doesNotContain("SKEP");
    }

    @Test
    void allowsBridgesInFirewallStartedLaterOrReloaded() throws IOException {
        Firewall firewall = new Firewall(host, "skep_test", FirewallTest::rules);
        firewall.apply();
        assertThat(reconcile(firewall)).isEmpty();
        run("nft", "flush", "ruleset");
        run("iptables", "-P", "FORWARD", "DROP");
        reconcile(firewall);
        String passing = run("iptables", "-S");
        assertThat(passing).contains("-A FORWARD -j SKEP-TEST\n", "-A SKEP-TEST -i skep0 -j ACCEPT");
        run("iptables", "-F", "FORWARD");
        reconcile(firewall);
        assertThat(run("iptables", "-S")).isEqualTo(passing);
        assertThat(reconcile(firewall)).isEmpty();
        firewall.remove();
        assertThat(run("iptables", "-S")).doesNotContain("SKEP");
    }

    @Test
    void allowsBridgesInLegacyIptables() throws IOException {
        Firewall firewall = new Firewall(host, "skep_test", FirewallTest::rules);
        firewall.apply();
        reconcile(firewall);
        run("iptables-legacy", "-P", "FORWARD", "DROP");
        reconcile(firewall);
        assertThat(run("iptables-legacy", "-S"))
                .contains("-A FORWARD -j SKEP-TEST\n", "-A SKEP-TEST -i skep0 -j ACCEPT");
        firewall.remove();
        assertThat(run("iptables-legacy", "-S")).doesNotContain("SKEP");
    }

    @Test
    void allowsBridgesInDefaultDropNftablesChains() throws IOException {
        run(
                "nft",
                "table inet theirs { chain forward { type filter hook forward priority 0; policy drop; ct state"
                        + " established accept; }; chain last { type filter hook forward priority 1; iifname \"eth0\" accept;"
                        + " counter reject; }; chain open { type filter hook forward priority 2; ct state invalid drop; }; }");
        String before = run("nft", "list", "table", "inet", "theirs");
        Firewall firewall = new Firewall(host, "skep_test", FirewallTest::rules);
        firewall.apply();
        String passing = run("nft", "list", "table", "inet", "theirs");
        for (String chain : List.of("forward", "last")) {
            assertThat(run("nft", "list", "chain", "inet", "theirs", chain)
                            .lines()
                            .map(String::strip))
                    .containsSubsequence(
                            "iifname \"skep0\" accept comment \"skep_test\"",
                            "oifname \"skep0\" accept comment \"skep_test\"",
                            "iifname \"br-inside\" accept comment \"skep_test\"",
                            "oifname \"br-inside\" accept comment \"skep_test\"",
                            "oifname \"skep-mesh\" accept comment \"skep_test\"");
        }
        assertThat(run("nft", "list", "chain", "inet", "theirs", "open")).doesNotContain("skep");
        assertThat(firewall.warning()).isEmpty();

        run("nft", "flush", "chain", "inet", "theirs", "forward");
        reconcile(firewall);
        assertThat(run("nft", "list", "chain", "inet", "theirs", "forward")).contains("iifname \"skep0\" accept");
        run("nft", "add", "rule", "inet", "theirs", "forward", "ct", "state", "established", "accept");
        reconcile(firewall);
        assertThat(run("nft", "list", "table", "inet", "theirs")).isEqualTo(passing);
        firewall.remove();
        assertThat(run("nft", "list", "table", "inet", "theirs")).isEqualTo(before);
    }

    @Test
    void warnsAboutFirewallThatRejectsForeignRules() throws IOException {
        Process owner = host.run(() -> new ProcessBuilder("nft", "-i").start());
        try (Writer rules = owner.outputWriter(StandardCharsets.UTF_8)) {
            rules.write("""
                    add table inet theirs { flags owner; }
                    add chain inet theirs forward { type filter hook forward priority 0; policy drop; }
                    """);
            rules.flush();
            while (!run("nft", "list", "chains").contains("policy drop")) {
                Thread.onSpinWait();
            }
            Firewall firewall = new Firewall(host, "skep_test", FirewallTest::rules);
            firewall.apply();
            assertThat(firewall.warning())
                    .startsWith("the host firewall blocks container traffic in nftables chain inet theirs forward")
                    .contains("allow the interfaces skep0, br-inside, skep-mesh there");
            owner.destroy();
            while (run("nft", "list", "chains").contains("policy drop")) {
                Thread.onSpinWait();
            }
            reconcile(firewall);
            assertThat(firewall.warning()).isEmpty();
            firewall.remove();
        } finally {
            owner.destroyForcibly();
        }
    }

    @Test
    void reportsNftErrors() {
        assertThatThrownBy(() -> new Firewall.Bridge("a b", List.of(), false, true, true))
                .hasMessage("invalid bridge name \"a b\": expected 1 to 15 letters, digits or characters from _.:@+-");
        Firewall firewall = new Firewall(host, "a b", () -> new Firewall.Rules(List.of(), List.of(), List.of()));
        assertThatThrownBy(firewall::apply).hasMessageContaining("nft failed:");
    }
}
