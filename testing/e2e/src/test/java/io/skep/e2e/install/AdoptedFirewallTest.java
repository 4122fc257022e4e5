package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** With ufw and fail2ban, the same clients reach the same ports under Docker and under Skep. */
@Tag("privileged")
@Tag("slow")
@ExtendWith(FailureDiagnostics.class)
final class AdoptedFirewallTest {
    private static final String FILES = System.getProperty("skep.home") + "/testing/e2e/src/test/data/server";

    /** {@code data/server/firewall} describes the clients and the ports. */
    private static final String OPEN = """
            192.168.77.8 reaches 8080 as 192.168.77.8
            192.168.77.8 reaches 8081 as 192.168.77.8
            192.168.77.8 reaches 8082 as 192.168.77.8
            192.168.77.8 reaches 8083 as 192.168.77.8
            192.168.77.8 reaches 8085 as 192.168.77.8
            198.51.100.8 reaches 8080 as 198.51.100.8
            198.51.100.8 reaches 8082 as 198.51.100.8
            198.51.100.8 reaches 8085 as 198.51.100.8
            2001:db8::8 reaches 8080 as 2001:db8::8""";

    @Test
    void whatWasClosedStaysClosed() throws IOException {
        try (ComposeServer server = new ComposeServer("srvf")) {
            DebianHost host = server.host;
            Shell.run("cp", "-r", FILES, host.directory().toString()).expect();
            Shell.run("cp", server.lab.image().toString(), host.directory() + "/image.tar")
                    .expect();
            host.shell("""
                    server/use-docker %s 28
                    systemctl start docker.service
                    usermod --append --groups docker pi
                    server/firewall start image.tar
                    server/firewall connect
                    """.formatted(System.getProperty("skep.newer.docker"))).expect();
            awaitSamePorts(host, "under Docker");
            host.shell("iptables-save >saved; ip6tables-save >saved6").expect();

            server.installClient();
            server.type(ComposeServer.ADOPT);
            awaitSamePorts(host, "after the adoption");
            assertThat(server.type(ComposeServer.ADOPT + " --project shop").replaceAll("\\s+", " "))
                    .contains("relays the IPv6 clients of shop-admin-1, so");
            awaitSamePorts(host, "as a stack");

            // The reload flushes DOCKER-USER, as it does under Docker.
            host.shell("ufw reload; systemctl restart fail2ban.service").expect();
            awaitSamePorts(host, "after a reload");

            host.reboot();
            host.shell("server/firewall connect").expect();
            awaitSamePorts(host, "after a boot");

            host.shell("iptables-restore <saved; ip6tables-restore <saved6").expect();
            awaitSamePorts(host, "with the ruleset that was saved under Docker");
        }
    }

    private static void awaitSamePorts(DebianHost host, String when) {
        Await.untilEquals(
                "only the allowed clients are served " + when,
                Shell.COMMAND_TIMEOUT,
                OPEN,
                () -> host.shell("server/firewall probe").out().strip());
    }
}
