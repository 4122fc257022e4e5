package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Orders under the conditions of a home network, with Pebble and Knot. */
class CertificateOrdersTest {
    private static final String LAN_ONLY = "--label=io.skep.proxy.access=lan";

    private final Lab lab = new Lab("order");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void everyNameGetsItsCertificate() throws IOException {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        try (AcmeLab acme = new AcmeLab(lab, manager.address(), Duration.ofDays(90))) {
            // These records never appear.
            acme.enable(
                    manager, "--dns-provider=command", "--dns-command=/bin/true", "--dns-resolver=" + acme.address());
            cluster.createApp("stuck", "one.example.test,two.example.test", "--replicas=0", LAN_ONLY);
            Await.untilEquals("the orders", Duration.ofMinutes(1), 2L, acme::orders);
            cluster.createApp("shop", "shop.example.test", "--replicas=0", "--label=io.skep.proxy.access=public");
            acme.awaitTrusted(cluster, manager, "shop.example.test");
            assertThat(manager.skep("proxy", "status").out())
                    .containsPattern("one.example.test.*ordered")
                    .containsPattern("two.example.test.*ordered");

            manager.exec(
                            "nft",
                            "table ip lan { chain out { type filter hook output priority 0; ip daddr " + acme.address()
                                    + " th dport 53 drop; }; }")
                    .expect();
            manager.docker("secret", "create", "tsig", acme.write("tsig", AcmeLab.TSIG_SECRET))
                    .expect();
            String server = acme.address() + ":5353";
            acme.enable(
                    manager,
                    "--dns-provider=rfc2136",
                    "--dns-secret=tsig",
                    "--dns-server=" + server,
                    "--dns-resolver=" + server);
            cluster.createApp(
                    "aliases",
                    "alias.example.test,delegated.example.test,a.dynamic.example.test",
                    "--replicas=0",
                    LAN_ONLY);
            cluster.createApp(
                    "closed",
                    "closed.example.test,*.apps.example.test",
                    "--replicas=0",
                    "--label=io.skep.proxy.access=public");
            for (String name : List.of("one", "two", "alias", "a.dynamic", "any.apps", "closed")) {
                acme.awaitTrusted(cluster, manager, name + ".example.test");
            }
            assertThat(Shell.run("busybox", "nslookup", "any.apps.example.test.", manager.address())
                            .out())
                    .contains("any.apps.example.test\nAddress: " + manager.address());
            // Pebble has no recursive resolver here, and cannot follow a CNAME out of the zone. The serial counts the
            // addition and the removal.
            Await.untilMatches(
                    "two edits of other.test, and no record left",
                    Duration.ofMinutes(1),
                    () -> acme.zone().expect(),
                    zone -> zone.matches("(?s).*admin.other.test. [357] .*")
                            && zone.lines().noneMatch(line -> line.matches(".*challenge.*TXT.*")));
        }
    }
}
