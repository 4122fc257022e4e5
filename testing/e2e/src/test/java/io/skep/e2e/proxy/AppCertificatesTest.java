package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The proxy's names and certificates, as applications use them. */
class AppCertificatesTest {
    private final Lab lab = new Lab("apptls");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void appsFindEachOtherAndGetTheirKeys() throws IOException {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        for (String app : List.of("auth", "wiki")) {
            manager.docker("network", "create", "-doverlay", app).expect();
            cluster.createApp(
                    app,
                    "*." + app + ".home," + app + ".home," + app + ".example.test",
                    "--network=" + app,
                    "--user=1000",
                    "--label=io.skep.proxy.access=lan",
                    "--label=io.skep.tls.trust=true");
        }
        cluster.awaitResponse(manager.address(), "https://auth.home", "app: auth");
        cluster.awaitResponse(manager.address(), "https://wiki.home", "app: wiki");
        assertThat(exec("wiki", "/usr/bin/curl", "-sS", "https://auth.home").expect())
                .contains("app: auth");
        assertThat(exec("auth", "/node", "-e", "fetch('https://any.wiki.home').then((r) => r.text()).then(console.log)")
                        .expect())
                .contains("app: wiki");

        String answer = "wiki.example.test\nAddress: " + manager.address();
        assertThat(exec("auth", "/bin/busybox", "nslookup", "wiki.example.test.")
                        .out())
                .contains(answer);
        assertThat(Shell.run("busybox", "nslookup", "wiki.example.test.", manager.address())
                        .out())
                .contains(answer);

        try (AcmeLab acme = new AcmeLab(lab, manager.address(), Duration.ofDays(90))) {
            filesFollowTheCertificate(manager, acme);
            assertThat(cluster.curl(manager.address(), "http://wiki.example.test/.well-known/acme-challenge/of-certbot")
                            .expect())
                    .contains("app: wiki", "/of-certbot");
        }
    }

    private void filesFollowTheCertificate(LabHost manager, AcmeLab acme) throws IOException {
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--name=mail",
                        "--user=1000",
                        "--label=io.skep.tls.names=Mail.example.test, mqtt.home",
                        "--label=io.skep.tls.signal=SIGHUP",
                        "bb:1",
                        "sh",
                        "-c",
                        "trap 'cat /run/tls/mail.example.test/fullchain.pem' HUP; echo ready; while :; do sleep 1; done")
                .expect();
        Await.untilContains(() -> manager.skep("why", "mail").out(), "mail.example.test has no certificate yet");
        assertThat(manager.skep("proxy", "status").out()).contains("mail.example.test: it has no certificate");
        acme.enable(manager);
        Await.untilPrints(() -> manager.docker("service", "logs", "--raw", "mail"), "ready");
        String chain = acme.write("chain.pem", file("mail.example.test/fullchain.pem"));
        Shell.run(
                        "openssl",
                        "verify",
                        "-CAfile",
                        acme.file("root.crt"),
                        "-untrusted",
                        chain,
                        "-verify_hostname",
                        "mail.example.test",
                        chain)
                .expect();
        String key = file("mail.example.test/privkey.pem");
        assertThat(Shell.run("openssl", "pkey", "-pubout", "-in", acme.write("key.pem", key))
                        .expect())
                .isEqualTo(Shell.run("openssl", "x509", "-pubkey", "-noout", "-in", chain)
                        .expect());
        assertThat(file("mqtt.home/privkey.pem")).contains("PRIVATE KEY");

        manager.docker(
                        "secret",
                        "create",
                        "--label=io.skep.proxy.certificate=mail.example.test",
                        "tls",
                        acme.selfSigned("wide", "DNS:mail.example.test,DNS:bank.example.test"))
                .expect();
        Await.untilPrints(() -> Shell.run("cat", manager.log().toString()), "is also valid for bank.example.test");
        assertThat(file("mail.example.test/privkey.pem")).isEqualTo(key);

        manager.stop();
        manager.restart();
        String next = acme.selfSigned("next", "DNS:mail.example.test");
        Await.untilSucceeds(() -> manager.docker("node", "ls"));
        manager.skep("secret", "rotate", "tls", next).expect();
        assertThat(Await.untilPrints(
                        () -> manager.docker("service", "logs", "--raw", "mail"),
                        Files.readString(Path.of(acme.file("next.crt"))).strip()))
                .containsOnlyOnce("ready")
                .containsOnlyOnce("BEGIN CERTIFICATE");
    }

    private String file(String path) {
        return exec("mail", "cat", "/run/tls/" + path).expect();
    }

    private Shell.Result exec(String service, String... command) {
        String container = lab.host(1)
                .docker("ps", "-q", "-fname=" + service + ".1")
                .expect()
                .strip();
        return lab.host(1)
                .docker(Stream.concat(Stream.of("exec", container), Stream.of(command))
                        .toArray(String[]::new));
    }
}
