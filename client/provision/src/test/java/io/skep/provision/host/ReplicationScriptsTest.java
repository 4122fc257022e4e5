package io.skep.provision.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.volume.ReplicaPorts;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the scripts for replicated volumes with the real apt and ufw, in namespaces with their own system files. */
@Tag("privileged")
final class ReplicationScriptsTest {
    /** apt has one local repository, and dpkg no packages. Changes to /etc last until the test ends. */
    private static final String HOST = """
            mkdir -p upper work lib/dpkg lib/apt/lists cache/apt/archives log/apt repository
            mount -t overlay -o lowerdir=/etc,upperdir=upper,workdir=work overlay /etc
            for name in lib cache log; do mount --bind $name /var/$name; done
            mount -t tmpfs tmpfs /run
            touch lib/dpkg/status
            [ -e prepared ] || rm -rf /etc/apt/sources.list.d /etc/apt/apt.conf.d /etc/modules-load.d
            touch prepared
            echo "deb [trusted=yes] file:$PWD/repository ./" >/etc/apt/sources.list
            export LC_ALL=C PATH=$PWD/bin:$PATH:/usr/sbin:/sbin
            """;

    /** Publishes a drbd-utils that recommends a mail server. Its program is in the test's directory. */
    private static final String PUBLISH = """
            for name in drbd-utils mailx; do
              mkdir -p $name/DEBIAN
              printf 'Package: %s\\nVersion: 1\\nArchitecture: all\\nMaintainer: Skep\\nRecommends: mailx\\nDescription: test\\n' \\
                $name >$name/DEBIAN/control
              [ $name = mailx ] || install -D /bin/true "$name$PWD/bin/drbdmeta"
              dpkg-deb --build $name repository/$name.deb >/dev/null
              { cat $name/DEBIAN/control; echo "Filename: ./$name.deb"; echo "Size: $(stat -c %s repository/$name.deb)"
                echo "SHA256: $(sha256sum <repository/$name.deb | cut -c -64)"; echo; } >>repository/Packages
            done
            apt-get update >/dev/null 2>&1
            """;

    /** Hides a drbd-utils that this machine may have. */
    private static final String OWN_DRBD = """
            command() { if [ "$2" = drbdmeta ]; then [ -e bin/drbdmeta ]; else which "$2"; fi; }
            """;

    @TempDir
    Path directory;

    @Test
    void installsDrbdUtilsAloneAndKeepsTheModuleUnloaded() throws IOException {
        sh(PUBLISH);
        assertThat(machine().replicationPackages()).containsExactly("drbd-utils");

        assertThat(run(LinuxScript.installReplicationPackages())).isEmpty();

        assertThat(sh("dpkg-query --show --showformat '${Package} '")).isEqualTo("drbd-utils");
        assertThat(Files.readAllLines(directory.resolve("upper/modules-load.d/drbd.conf")))
                .singleElement()
                .asString()
                .startsWith("#");
        assertThat(machine().replicationPackages()).isEmpty();
    }

    @Test
    void aPackageThatAptLacksIsNoChange() throws IOException {
        assertThat(machine().replicationPackages()).isEmpty();
        assertThat(run(LinuxScript.installReplicationPackages())).isEmpty();
    }

    @Test
    void aFailedInstallationIsOnlyAWarning() throws IOException {
        sh(PUBLISH + "rm repository/drbd-utils.deb");

        assertThat(run(LinuxScript.installReplicationPackages()))
                .contains("@skep-notice warning: failed to install drbd-utils");
    }

    @Test
    void ufwGetsTheRangeAndLosesOnlySkepsRule() throws IOException {
        FirewallRule ipv4 = new FirewallRule("192.168.1.0/24", FirewallRule.REPLICA_PORTS, "tcp");
        FirewallRule ipv6 = new FirewallRule("2001:db8::5", FirewallRule.REPLICA_PORTS, "tcp");
        FirewallRule lease = new FirewallRule("192.168.1.0/24", ReplicaPorts.LEASE, "udp");
        FirewallRule owners = new FirewallRule("192.168.2.7", FirewallRule.REPLICA_PORTS, "tcp");
        sh("ufw allow from 192.168.2.7 to any port 7800:7899 proto tcp");

        run(LinuxScript.openFirewall(machine(), "eth0", List.of(ipv4, ipv6, lease)));
        assertThat(machine().firewallRules()).containsExactlyInAnyOrder(ipv4, ipv6, lease, owners);

        run(LinuxScript.closeReplicaPorts("ufw"));
        assertThat(machine().firewallRules()).containsExactly(owners);
    }

    /** ufw counts as active; enabling it would take seconds in each new namespace. */
    private MachineFacts machine() throws IOException {
        String active =
                "ufw() { if [ $1 = status ]; then echo 'Status: active'; else env ufw \"$@\"; fi; }\nset -- ''\n";
        String output = sh(active + HostScripts.load("docker-facts", "replication-packages", "machine"));
        return new FactLines(output).machine(false, "x64", Instant.now());
    }

    private String run(LinuxScript script) throws IOException {
        StringBuilder text = new StringBuilder();
        script.variables(LinuxDaemon.SKEP).forEach((name, value) -> text.append(name + "='" + value + "'\n"));
        return sh(text + script.text());
    }

    private String sh(String script) throws IOException {
        Process process = new ProcessBuilder(
                        "unshare", "--mount", "--net", "timeout", "120", "sh", "-euc", HOST + OWN_DRBD + script)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.onExit().join().exitValue()).as(output).isZero();
        return output.strip();
    }
}
