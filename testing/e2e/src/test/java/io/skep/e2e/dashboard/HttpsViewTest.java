package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.AcmeLab;
import io.skep.e2e.proxy.ProxyLab;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** An owner's path from an invitation on a new device to the HTTPS view, in Chromium. */
class HttpsViewTest {
    private final Lab lab = new Lab("hview");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void managesNamesAndShowsTheirRequests() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 1, "--metrics-addr=127.0.0.1:9323", "--metrics-containers");
        LabHost manager = cluster.manager();
        String address = manager.address();
        try (AcmeLab acme = new AcmeLab(lab, address, Duration.ofDays(90));
                Browser browser = PasskeyLogin.browser(cluster, address)) {
            acme.enable(manager);
            cluster.createApp(
                    "shop", "closed.example.test,shop.home", "--replicas=0", "--label=io.skep.proxy.path=/api");
            manager.docker(
                            "service",
                            "create",
                            "-d",
                            "--no-resolve-image",
                            "--name=photos",
                            "bb:1",
                            "httpd",
                            "-f",
                            "-p8080")
                    .expect();
            manager.skep("dashboard", "up", "skep.home").expect();
            cluster.awaitResponse(address, PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
            cluster.curl(address, "https://shop.home/api/[1-3]", "--parallel").expect();

            PageAudit audit = new PageAudit(browser);
            String root = Files.readString(cluster.rootCertificate());
            String fingerprint = Shell.run(
                            "openssl",
                            "x509",
                            "-noout",
                            "-fingerprint",
                            "-sha256",
                            "-in",
                            cluster.rootCertificate().toString())
                    .expect()
                    .strip();
            String invitation =
                    manager.skep("user", "invite", "anna", "--role=admin").expect();
            String page = "http://skep.home/.well-known/skep/ca";
            assertThat(invitation).contains(page + "\n", fingerprint.substring(fingerprint.indexOf('=') + 1));
            browser.open(page);
            assertThat(browser.run("return (await fetch(document.querySelector('a').href)).text()"))
                    .asString()
                    .isEqualToIgnoringNewLines(root);
            audit.check("root");

            Await.untilPrints(
                    () -> manager.exec("curl", "-sS", "--noproxy", "*", "127.0.0.1:9323/metrics"),
                    "host=\"shop.home\",path=\"/api\"} 3.0",
                    "host=\"shop.home\",path=\"/api\",code=\"5xx\"} 3.0",
                    "host=\"shop.home\",path=\"/api\",code=\"4xx\"} 0.0",
                    "host=\"closed.example.test\"} 1.0",
                    "skep_proxy_certificate_expiry_timestamp_seconds{host=\"skep.home\"}");
            PasskeyLogin.accept(browser, invitation.lines().findFirst().orElseThrow(), "dashboard:anna");
            browser.press("Network");
            browser.awaitText("port 80 unreachable", "Server errors (5xx)");
            audit.check("https");

            long orders = acme.orders();
            browser.press("Retry");
            browser.press("Retry");
            browser.awaitText("Ordering a certificate for closed.example.test");
            Await.untilMatches("another order", Duration.ofMinutes(1), acme::orders, count -> count > orders);

            browser.press("Add a name");
            browser.fill("Name", "Photos.home");
            browser.fill("HTTP port in the container", "8080");
            browser.awaitText("https://photos.home: closed → anyone on the LAN");
            audit.check("https-add");
            browser.press("Add a name");
            browser.press("Close");
            browser.awaitTextIn("a[href='https://photos.home']", "photos.home");

            Path downloads = Files.createDirectory(lab.state().resolve("downloads"));
            browser.saveDownloadsIn(downloads);
            browser.press("Download root");
            Await.untilPrints(
                    () -> Shell.run("cat", downloads.resolve("skep-home.crt").toString()), root.strip());

            browser.run("document.querySelector('td a[href*=\"shop.home\"]').click()");
            browser.awaitText("All names");
            browser.awaitTextIn("figcaption", "Requests 3", "(4xx) 0", "(5xx) 3");
            audit.check("https-route");
            assertThat(audit.takeProblems()).isEmpty();
            cluster.awaitResponse(address, "https://photos.home", "The requested URL was not found");
        }
    }
}
