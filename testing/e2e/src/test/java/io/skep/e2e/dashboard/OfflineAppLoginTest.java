package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Chromium outside the LAN logs in to an app with a service worker, a manifest and a second name for its API. */
class OfflineAppLoginTest {
    private static final String NOTES = "https://notes.home";
    private static final String WORKS = "own: anna; second: anna";
    private static final String OUTSIDE = "203.0.113.9";
    /** Longer than a busy machine takes from the login to the first request of the app. */
    private static final Duration SESSION = Duration.ofSeconds(40);

    private final Lab lab = new Lab("offapp");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void useExtendsTheSessionAndANewLoginPassesTheServiceWorker() throws Exception {
        ProxyLab cluster = start();
        LabHost manager = cluster.manager();
        try (Browser browser = PasskeyLogin.browser(cluster, manager.address())) {
            String invitation =
                    PasskeyLogin.invite(manager, "anna", "--role=admin", "--session=" + SESSION.toSeconds() + "s");
            PasskeyLogin.accept(browser, invitation, "Logged in as anna");
            Instant firstExpiry = Instant.now().plus(SESSION);
            assertThat(fetch(browser, "/api/v1.44/services")).contains("only clients on its LAN");

            String link = NOTES + "/note?q=" + "a%20".repeat(1200) + "#invitation=of-the-app";
            browser.open(link);
            browser.awaitText("at " + link + ";", WORKS);
            assertThat(browser.manifest()).contains("Offline notes");
            awaitAppsWorker(browser);
            Await.untilEquals("the session outlasts its lifetime", SESSION.multipliedBy(3), true, () -> {
                boolean outlasted = Instant.now().isAfter(firstExpiry);
                assertThat(fetch(browser, "/user")).isEqualTo("anna");
                return outlasted;
            });

            Await.untilPrints(() -> manager.skep("dashboard", "ls", "--format=json"), "\"Sessions\":[]");
            browser.open(NOTES + "/later#/page");
            browser.awaitText("Log in to notes.home");
            PasskeyLogin.submit(browser, "Log in with a passkey");
            browser.awaitText("at " + NOTES + "/later#/page;", WORKS);
            awaitAppsWorker(browser);

            browser.open(PasskeyLogin.ORIGIN);
            PasskeyLogin.submit(browser, "Log out");
            PasskeyLogin.submit(browser, "Log in with a passkey");
            browser.awaitText("Logged in as anna");
            browser.open(NOTES);
            browser.awaitText(WORKS);
            awaitAppsWorker(browser);
            browser.open(NOTES + "/cached");
            browser.awaitText("from the cache", WORKS);
            assertThat(manager.docker("node", "inspect", "self").expect()).doesNotContain("LoginUses");
        }
        aNewNameIsAnnounced(manager);
    }

    private ProxyLab start() {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        cluster.createScript(
                List.of("/app/offline-app.mjs"),
                "notes",
                "notes.home,api.home",
                "--label=io.skep.proxy.login=all",
                "--label=io.skep.proxy.login-exempt=lan",
                "--label=io.skep.proxy.access=public");
        LabHost client = lab.add(PasskeyLogin.BROWSER_HOST);
        Shell.run("ip", "-n", client.name(), "address", "add", OUTSIDE, "dev", "eth0")
                .expect();
        Shell.run("ip", "-n", client.name(), "route", "add", manager.address(), "dev", "eth0", "src", OUTSIDE)
                .expect();
        manager.exec("ip", "route", "add", OUTSIDE, "via", client.address()).expect();
        manager.skep("dashboard", "up", "skep.home", "--public-login", "--yes").expect();
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        cluster.awaitResponse(manager.address(), "https://api.home", "<title>Notes");
        return cluster;
    }

    private static void aNewNameIsAnnounced(LabHost manager) {
        String skep = "DOCKER_HOST=" + manager.socket() + " " + System.getProperty("skep.home")
                + "/bin/skep dashboard up other.home";
        assertThat(Shell.run("sh", "-c", "echo n | script -qec \"$0\" /dev/null", skep)
                        .out())
                .contains("do not work at other.home", "anna", "Continue?", "nothing was changed");
        assertThat(manager.skep("dashboard", "up", "Skep.home").err()).doesNotContain("passkeys");
        manager.skep("dashboard", "down").expect();
        Shell.Result script = manager.skep("dashboard", "up", "other.home");
        assertThat(script.expect()).contains("https://other.home");
        assertThat(script.err()).contains("for skep.home do not work");
    }

    private static void awaitAppsWorker(Browser browser) {
        Await.untilContains(() -> fetch(browser, "/worker-name"), "the app");
    }

    private static String fetch(Browser browser, String path) {
        return String.valueOf(browser.run("return (await fetch(arguments[0])).text()", path));
    }
}
