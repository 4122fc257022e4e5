package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * The proxy's certificates, with Pebble and Knot. The services have no tasks: an error page needs a certificate too.
 */
@EnabledIfSystemProperty(
        named = "skep.proxy.faults",
        matches = "true",
        disabledReason = "bin/test --long proxy-faults runs it")
class CertificateFaultsTest {
    private static final Duration LIFETIME = Duration.ofDays(90);

    private final Lab lab = new Lab("certf");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void anOrderSurvivesItsLeaderAndARestore() throws IOException {
        ProxyLab cluster = new ProxyLab(lab, 3);
        try (AcmeLab acme = new AcmeLab(lab, cluster.manager().address(), LIFETIME)) {
            acme.enable(
                    cluster.manager(),
                    "--dns-provider=command",
                    "--dns-command=" + blockingHook(acme),
                    "--dns-resolver=" + acme.address());
            cluster.createApp("photos", "photos.example.test,photos.home", "--replicas=0");
            acme.awaitTrusted(cluster, lab.host(2), "photos.example.test");
            cluster.awaitResponse(lab.host(2).address(), "https://photos.home", "503");
            cluster.createApp("wiki", "wiki.example.test", "--replicas=0", "--label=io.skep.proxy.access=lan");
            Await.untilPrints(acme::zone, "_acme-challenge.wiki");

            // The backup has one certificate, and one order that the CA will have completed by the restore.
            String passphrase = "--passphrase-file=" + acme.write("passphrase", "correct horse battery staple");
            cluster.manager()
                    .skep("backup", "create", acme.file("backup.age"), passphrase)
                    .expect();
            LabHost leader = cluster.swarm().leader(cluster.manager());
            leader.kill();
            acme.write("proceed", "");

            acme.awaitTrusted(cluster, cluster.swarm().otherManager(leader), "wiki.example.test");
            assertThat(List.of(acme.orders(), acme.certificates())).containsOnly(2L);
            assertThat(acme.zone().expect()).doesNotContainPattern("_acme-challenge.* TXT ");
            assertThat(leader.exec("pgrep", "-f", "[A]cmeClientMain").out()).isEmpty();

            cluster.swarm().managers().forEach(LabHost::powerOff);
            LabHost restored = cluster.start(4);
            restored.skep(
                            "recover",
                            "--yes",
                            "--replace=" + leader.name(),
                            "--backup-file=" + acme.file("backup.age"),
                            passphrase,
                            "--advertise-addr",
                            restored.address())
                    .expect();
            acme.awaitTrusted(cluster, restored, "photos.example.test");
            acme.awaitTrusted(cluster, restored, "wiki.example.test");
            cluster.awaitResponse(restored.address(), "https://photos.home", "503");
            assertThat(List.of(acme.orders(), acme.certificates())).containsOnly(2L);
        }
    }

    /** Returns a DNS command that edits the zone, and then waits for the file {@code proceed}. */
    private static String blockingHook(AcmeLab acme) throws IOException {
        String hook = acme.write("hook", """
                #!/bin/sh
                knotc() { %s "$@"; }
                knotc zone-begin example.test
                case $1 in
                  present) knotc -- zone-set example.test "$2" 60 TXT "$3" ;;
                  cleanup) knotc -- zone-unset example.test "$2" TXT "$3" ;;
                esac
                knotc zone-commit example.test
                until [ -e %s ]; do sleep 1; done
                """.formatted(acme.knotc(), acme.file("proceed")));
        Shell.run("chmod", "+x", hook).expect();
        return hook;
    }

    @Test
    void renewsShortLivedCertificates() throws IOException {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        try (AcmeLab acme = new AcmeLab(lab, manager.address(), Duration.ofSeconds(75))) {
            acme.enable(manager);
            cluster.createApp("photos", "photos.example.test", "--replicas=0");
            acme.awaitTrusted(cluster, manager, "photos.example.test");

            Set<String> served = new HashSet<>();
            Await.untilEquals("the number of certificates served", Duration.ofMinutes(3), 2, () -> {
                served.add(cluster.curl(
                                manager.address(),
                                "https://photos.example.test",
                                "--cacert",
                                acme.file("root.crt"),
                                "-w%{certs}")
                        .expect());
                return served.size();
            });
            assertThat(acme.logged("renewalInfo")).isPositive();
            assertThat(acme.logged("is a replacement of")).isPositive();
        }
    }

    @Test
    void reportsFailuresAndRecovers() throws IOException {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        try (AcmeLab acme = new AcmeLab(lab, manager.address(), LIFETIME)) {
            cluster.createApp("shop", "closed.example.test,missing.example.test", "--replicas=0");
            Await.untilPrints(() -> lab.host(1).skep("proxy", "status"), "ACME is off");
            acme.enable(manager, "--email=first@example.test");
            Await.untilPrints(
                    () -> lab.host(1).skep("proxy", "status"),
                    "closed.example.test: failed to get a certificate: port 80 unreachable");
            Await.untilPrints(
                    () -> lab.host(1).skep("proxy", "status"),
                    "missing.example.test: failed to get a certificate: wrong DNS record");
            assertThat(manager.skep("why", "shop").out()).contains("port 80 unreachable", "wrong DNS record");
            manager.skep("proxy", "retry", "closed.example.test").expect();

            wildcardThroughDynamicUpdates(cluster, acme);
            ownCertificate(cluster, acme);
        }
    }

    private void wildcardThroughDynamicUpdates(ProxyLab cluster, AcmeLab acme) throws IOException {
        LabHost manager = cluster.manager();
        acme.enable(
                manager,
                "--email=second@example.test",
                "--wildcard=*.example.test",
                "--dns-provider=rfc2136",
                "--dns-secret=tsig",
                "--dns-server=" + acme.address(),
                "--dns-resolver=" + acme.address());
        Await.untilPrints(() -> lab.host(1).skep("proxy", "status"), "dns-secret does not exist");
        manager.docker("secret", "create", "tsig", acme.write("tsig", "hmac-sha256:skep:d3Jvbmc="))
                .expect();
        Await.untilPrints(() -> lab.host(1).skep("proxy", "status"), "rejected the update of zone example.test");
        manager.skep("secret", "rotate", "tsig", acme.write("tsig", AcmeLab.TSIG_SECRET))
                .expect();
        acme.awaitTrusted(cluster, manager, "closed.example.test");
        acme.awaitTrusted(cluster, manager, "missing.example.test");
        assertThat(acme.certificates()).isOne();
        assertThat(acme.zone().expect()).doesNotContainPattern("_acme-challenge.* TXT ");
    }

    private void ownCertificate(ProxyLab cluster, AcmeLab acme) throws IOException {
        LabHost manager = cluster.manager();
        String names = "DNS:closed.example.test,DNS:missing.example.test";
        String url = "https://closed.example.test";
        manager.docker(
                        "secret",
                        "create",
                        "--label=io.skep.proxy.certificate=closed.example.test",
                        "tls",
                        acme.selfSigned("first", names))
                .expect();
        cluster.awaitResponse(manager.address(), url, "503", "--cacert", acme.file("first.crt"));
        acme.awaitTrusted(cluster, manager, "missing.example.test");

        manager.skep("secret", "rotate", "tls", acme.file("first.crt")).expect();
        Await.untilPrints(() -> lab.host(1).skep("proxy", "status"), "invalid secret");
        cluster.curl(manager.address(), url, "--cacert", acme.file("first.crt")).expect();
        manager.skep("secret", "rotate", "tls", acme.selfSigned("second", names))
                .expect();
        cluster.awaitResponse(manager.address(), url, "503", "--cacert", acme.file("second.crt"));
    }
}
