package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** {@code skep cluster} on networks in which not every address and port is reachable. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
final class ReachabilityFaultsTest {
    /** Runs a command of the unpacked archive as {@code pi}, on a host that has neither Java nor Docker. */
    private static String asUser(DebianHost laptop, String command) {
        return laptop.shell("runuser -u pi -- env -C ~pi SKEP_SUDO_PASSWORD=secret client/bin/" + command + " 2>&1")
                .expect();
    }

    private static void drop(DebianHost host, String packets) {
        host.shell("nft 'add table inet lab; add chain inet lab input { type filter hook input priority 0; };"
                        + " add rule inet lab input " + packets + " drop'")
                .expect();
    }

    @Test
    void rejectsAnAddressThatOnlyTheLaptopReaches() throws IOException {
        try (DebianLab lab = new DebianLab("rca")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            var hosts = lab.addBare(1, 2);
            DebianHost worker = hosts.getLast();
            String vpn = lab.net() + ".200";
            worker.shell("ip address add " + vpn + "/32 dev lo").expect();
            drop(worker, "ip saddr " + hosts.getFirst().address() + " ip daddr " + vpn);
            lab.shell("cp " + DebianLab.packages() + "/*.deb .").expect();
            String manager = "address: rca1, role: manager";
            laptop.write("", manager, "address: " + vpn);

            assertThat(laptop.run(1, "skep cluster plan"))
                    .contains(vpn + " is unreachable from rca1; set \"advertise: " + worker.address() + "\"");
            assertThat(laptop.apply(1, "")).contains("advertise", "nothing was changed");

            laptop.write("", manager, "address: " + vpn + ", advertise: " + worker.address());
            assertThat(laptop.run(0, "skep cluster plan")).doesNotContain("advertise\"");
        }
    }

    @Test
    void writesWorkingContextsBehindAJumpHostAndAFirewall() throws IOException {
        try (DebianLab lab = new DebianLab("rcj")) {
            var hosts = lab.addBare(1, 2, 3);
            DebianHost manager = hosts.get(0);
            DebianHost laptop = hosts.get(2);
            drop(manager, "ip saddr " + laptop.address());
            manager.shell("""
                    echo pi:secret | chpasswd
                    sed -i 's/NOPASSWD://; $a Defaults requiretty, timestamp_timeout=0' /etc/sudoers.d/pi
                    """).expect();
            lab.shell("cp " + DebianLab.packages() + "/{*.deb,skep-[ax]*64.tar.gz} .ssh/known_hosts "
                            + laptop.directory())
                    .expect();
            laptop.shell("""
                    mkdir ~pi/client
                    tar -C ~pi/client --strip-components=1 -xf skep-[ax]*64.tar.gz
                    cp *.deb ~pi
                    cp key ~pi/.ssh/id_ed25519
                    cp known_hosts ~pi/.ssh
                    printf 'Host inner\\n HostName %s\\n ProxyJump %s\\n' >~pi/.ssh/config
                    chown -R pi ~pi
                    rm /etc/sudoers.d/pi
                    """.formatted(manager.address(), hosts.get(1).address()))
                    .expect();

            asUser(laptop, "skep cluster init pi@inner");
            assertThat(asUser(laptop, "skep cluster apply"))
                    .contains("over ssh for inner", "add pi on inner to the group", "added pi to the group skep")
                    .endsWith("is ready: skep --context home status");

            assertThat(asUser(laptop, "skep cluster plan")).isEqualTo("No changes.");
            assertThat(asUser(laptop, "skep --context home status")).containsIgnoringCase("node");
            lab.shell("cp $(command -v " + lab.network().cli() + ") " + laptop.directory() + "/cli")
                    .expect();
            laptop.shell("cp cli ~pi/client/bin/docker").expect();
            assertThat(asUser(laptop, "docker --context home node ls")).contains(manager.name());

            manager.shell("nft delete table inet lab").expect();
            drop(manager, "tcp dport 2376");
            laptop.shell("sed -i /ProxyJump/d ~pi/.ssh/config; rm -r ~pi/.docker")
                    .expect();
            assertThat(asUser(laptop, "skep cluster apply")).contains("The docker context of inner uses ssh");
            assertThat(asUser(laptop, "skep cluster plan")).isEqualTo("No changes.");
            assertThat(asUser(laptop, "docker --context home node ls")).contains(manager.name());

            manager.shell("nft delete table inet lab").expect();
            asUser(laptop, "skep cluster apply");
            assertThat(asUser(laptop, "docker context ls")).contains("tcp://").doesNotContain("ssh://");
        }
    }

    @Test
    void reconnectsToAWindowsHostWhoseJoinDropsSsh() throws IOException {
        try (DebianLab lab = new DebianLab("rcw")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            lab.addBare(1);
            DebianHost windows = lab.addWithDocker(2).getFirst();
            WindowsHostTest.disguise(windows);
            // Passes the join request on, and then kills the sshd process of the connection.
            windows.shell("""
                    mv /windows/bin/docker /windows/docker
                    install /dev/stdin /windows/bin/docker <<'END'
                    #!/bin/bash
                    [[ $* == *dial-stdio ]] || exec /windows/docker "$@"
                    exec /windows/docker "$@" < <(/usr/bin/perl -e \\
                      'while (sysread STDIN, $_, 65536) { syswrite STDOUT, $_; kill KILL => @ARGV if /JoinToken/ }' $PPID)
                    END
                    """).expect();
            lab.shell("cp " + DebianLab.packages() + "/*.deb .").expect();
            laptop.write("", "address: rcw1, role: manager", "address: win@rcw2, engine: docker");

            assertThat(laptop.apply(0, "")).contains("rcw2: reconnecting").doesNotContain("uses ssh", "does not work");

            assertThat(laptop.nodes()).containsExactly("rcw1 Ready manager", "rcw2 Ready");
        }
    }
}
