package io.skep.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.config.ListenHost;
import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the firewall checks against real firewalls, each in its own network namespace. */
@Timeout(120)
@Tag("privileged")
final class FirewallFindingsTest {
    @TempDir
    private Path directory;

    private NetworkNamespace host;

    @BeforeEach
    void create() throws IOException {
        host = NetworkNamespace.create(directory.resolve("host"));
    }

    @AfterEach
    void delete() throws IOException {
        NetworkNamespace.delete(directory.resolve("host"));
    }

    private List<Finding> findings() {
        try {
            return host.run(() -> FirewallFindings.ofRules(
                    List.of(new ListenHost.Tcp("0.0.0.0", 2376), new ListenHost.Tcp("127.0.0.1", 2375))));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private List<String> blocked() {
        return findings().stream()
                .filter(finding -> finding.severity() != Severity.NOTICE)
                .map(finding -> finding.message().replaceAll("this host blocks |, so .*", ""))
                .toList();
    }

    /** Returns the commands that the findings print for one kind of firewall. */
    private String commands(String program) {
        return String.join(
                "\n",
                findings().stream()
                        .flatMap(finding -> DoctorFindings.fix(finding).lines())
                        .map(String::strip)
                        .filter(line -> line.startsWith(program + " "))
                        .toList());
    }

    private void sh(String script) throws IOException {
        var _ = NamespaceCommands.run(host, script, "unshare", "--mount", "sh", "-e");
    }

    private void ufw(String script) throws IOException {
        sh("mount --bind " + directory.resolve("ufw") + " /etc/ufw\n" + script);
    }

    @Test
    void ufwIsReadAndThePrintedCommandsOpenIt() throws IOException {
        assertThat(blocked()).isEmpty();
        sh("cp -a /etc/ufw " + directory.resolve("ufw"));
        ufw("ufw --force enable; ufw allow from 192.168.1.0/24 to any port 2370:2375,2377 proto tcp");
        assertThat(blocked()).containsExactly("2376/tcp", "7946/tcp, 7946/udp, 4789/udp");
        ufw(commands("ufw"));
        assertThat(blocked()).isEmpty();
    }

    @Test
    void nftablesAreReadAndThePrintedCommandsOpenThem() throws IOException {
        // The structure of firewalld's table.
        sh("""
                nft -f - <<END
                table inet filter {
                 chain public {
                  tcp dport { 22, 7000-8000 } ct state new,untracked accept
                  meta l4proto { icmp, ipv6-icmp } accept
                  ip6 daddr fe80::/64 accept
                  reject with icmpx admin-prohibited
                 }
                 chain zones { iifname "eth0" goto public; goto public; }
                 chain input {
                  type filter hook input priority 10; policy accept;
                  ct state vmap { established : accept, related : accept, invalid : drop }
                  ct status dnat accept
                  iifname "lo" accept
                  jump zones
                 }
                }
                END
                """);
        assertThat(blocked()).containsExactly("2376/tcp", "2377/tcp, 7946/udp, 4789/udp");
        sh(commands("nft"));
        assertThat(blocked()).isEmpty();
        sh("nft insert rule inet filter input udp dport 4789 counter drop");
        assertThat(blocked()).containsExactly("4789/udp");
        sh("nft insert rule inet filter input ip saddr 192.168.1.0/24 accept");
        assertThat(blocked()).isEmpty();
    }
}
