package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Logs in to the dashboard behind the proxy, with Chromium's virtual authenticator. */
public final class PasskeyLogin {
    static final String ORIGIN = "https://skep.home";

    /** The number of the host, without an engine, that {@link #check} adds for the browser. */
    static final int BROWSER_HOST = 9;

    private PasskeyLogin() {}

    /**
     * Follows a viewer from the invitation to the revocation.
     *
     * @param address of the node whose proxy the browser uses
     * @param name a name that the proxy serves
     */
    public static void check(ProxyLab cluster, String address, String name) throws IOException, InterruptedException {
        LabHost manager = cluster.manager();
        cluster.lab().add(BROWSER_HOST);
        manager.skep("dashboard", "up", "skep.home").expect();
        assertThat(manager.exec("ss", "-Hltn", "sport = :2378").expect()).isNotEmpty();
        // The certificate is served at once, but a worker's HAProxy may not have checked the dashboard's health yet.
        cluster.curl(address, ORIGIN).expect();
        try (Browser browser = browser(cluster, address)) {
            cluster.awaitResponse(address, ORIGIN + "/login.html", "<title>Log in");
            accept(browser, invite(manager, "anna", "--role=viewer", "--all-apps"), "as dashboard:anna (viewer)");
            submit(browser, "Log out");
            browser.awaitText("Log in to Skep");
            submit(browser, "Log in with a passkey");
            browser.awaitTextIn("a[href='https://" + name + "']", name);
            assertThat(browser.run("return (await fetch('api/v1.44/swarm')).text()"))
                    .asString()
                    .contains("it requires the admin role");

            manager.skep("dashboard", "revoke", "anna").expect();
            browser.awaitText("Log in to Skep");
            assertThat(browser.errors()).isEmpty();
        }
    }

    static Browser browser(ProxyLab cluster, String address) throws IOException {
        return browser(cluster.lab().host(BROWSER_HOST), cluster.lab().state(), address);
    }

    /** Chromium has no flag that adds a root certificate; curl verifies the chain. */
    static Browser browser(LabHost host, Path directory, String address) throws IOException {
        Browser browser = new Browser(
                host,
                Files.createTempDirectory(directory, "browser"),
                "--host-resolver-rules=MAP *.home " + address + ", MAP * ~NOTFOUND",
                "--no-proxy-server",
                "--ignore-certificate-errors");
        browser.addAuthenticator();
        return browser;
    }

    /** Returns the link of a new invitation. */
    static String invite(LabHost manager, String... arguments) {
        String[] command =
                Stream.concat(Stream.of("user", "invite"), Stream.of(arguments)).toArray(String[]::new);
        return manager.skep(command).expect().lines().findFirst().orElseThrow();
    }

    static void accept(Browser browser, String link, String expectedText) {
        browser.open(link);
        submit(browser, "Create a passkey");
        browser.awaitText(expectedText);
    }

    /** Presses a button that loads another page, which would interrupt the script of {@link Browser#press}. */
    static void submit(Browser browser, String button) {
        browser.focus(button);
        browser.type("\n");
    }
}
