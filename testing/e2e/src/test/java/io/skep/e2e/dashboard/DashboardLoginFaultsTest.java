package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** The dashboard behind the proxy on three managers, in Chromium, through failures of its process and of managers. */
@EnabledIfSystemProperty(named = "skep.proxy.faults", matches = "true", disabledReason = "runs in bin/test --long")
class DashboardLoginFaultsTest {
    private static final Pattern PID = Pattern.compile("pid=(\\d+)");
    private static final String STATUS =
            "return fetch('api/v1.44/skep/status').then((response) => `HTTP ${response.status}`, String)";
    private static final String OPEN_SHELL = """
            const { post, openTerminal } = await import('./lib/api.js');
            const exec = { Cmd: ['/bin/busybox', 'sh'], Tty: true, AttachStdin: true, AttachStdout: true };
            const socket = openTerminal((await post('containers/photos.1/exec', exec)).Id);
            const output = document.body.appendChild(document.createElement('pre'));
            socket.onopen = () => socket.send('echo result $((6 * 7))\\n');
            socket.onmessage = ({ data }) => output.append(new TextDecoder().decode(data));
            socket.onclose = () => output.append(' shell closed');
            """;

    private final Lab lab = new Lab("passkey");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void loginsSurviveFailuresAndEndWhenRevoked() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 3);
        LabHost manager = cluster.manager();
        cluster.createApp("photos", "photos.home,photos.example.org", "--constraint=node.hostname==" + manager.name());
        assertThat(listener(manager)).isEmpty();
        manager.skep("dashboard", "up", "skep.home").expect();
        managers().forEach(host -> assertThat(listener(host)).as(host.name()).isNotEmpty());
        PasskeyLogin.check(cluster, manager.address(), "photos.home");
        assertThat(managers().stream()
                        .map(host -> host.skep("access", "log").expect())
                        .collect(Collectors.joining()))
                .contains(
                        "dashboard:anna",
                        lab.host(PasskeyLogin.BROWSER_HOST).address(),
                        "/login/register",
                        "/login/passkey",
                        "/login/logout",
                        "invite anna --role viewer");

        try (Browser browser = PasskeyLogin.browser(cluster, manager.address())) {
            pagesAreAccessible(manager, browser);
            deploysAStack(manager, browser);
            siblingSiteCannotUseTheSession(cluster, browser);
            revocationClosesAShell(manager, browser);
            PasskeyLogin.accept(
                    browser, PasskeyLogin.invite(manager, "carl", "--role=viewer", "--all-apps"), "dashboard:carl");
            sessionSurvivesFailures(browser);
        }
        Await.untilPrints(
                () -> cluster.curl(
                        manager.address(),
                        PasskeyLogin.ORIGIN + "/login/challenge",
                        "-d{}",
                        "-HOrigin: " + PasskeyLogin.ORIGIN),
                "too many login attempts");

        manager.restart();
        Await.untilPrints(() -> manager.skep("dashboard", "down"), "no longer serve");
        managers()
                .forEach(host -> Await.untilEquals("the process has exited", LabSwarm.SOON, "", () -> listener(host)));
    }

    private static void pagesAreAccessible(LabHost manager, Browser browser) throws IOException {
        PageAudit audit = new PageAudit(browser);
        String link = PasskeyLogin.invite(manager, "ben", "--role=admin");
        browser.open(link);
        browser.awaitText("Welcome, ben");
        audit.check("invitation");
        PasskeyLogin.submit(browser, "Create a passkey");
        browser.awaitText("as dashboard:ben (admin)", "photos.home");
        audit.check("hosted-overview");
        browser.press("Network");
        browser.awaitText("photos.example.org", "LAN only", "private CA");
        assertThat(browser.text("tbody .error"))
                .as("why the public name has no certificate")
                .isNotEmpty();
        audit.check("https");
        browser.open(link);
        browser.awaitText("This invitation has expired, or was used");
        audit.check("used-invitation");
        assertThat(audit.takeProblems()).isEmpty();
    }

    private static void deploysAStack(LabHost manager, Browser browser) {
        browser.run("""
                const { compose } = await import('./lib/api.js');
                const stack = { Name: 'shop', Text: `services: {web: {image: 'localhost:1/bb:1', deploy: {replicas: 0}}} #${'-'.repeat(50000)}` };
                await compose('deploy', { ...stack, Fingerprint: (await compose('plan', stack)).Fingerprint });
                """);
        assertThat(manager.docker("service", "ls").expect()).contains("shop_web");
    }

    private static void siblingSiteCannotUseTheSession(ProxyLab cluster, Browser browser) {
        cluster.createApp("sibling", "app.skep.home");
        cluster.awaitResponse(cluster.manager().address(), "https://app.skep.home", "app: sibling");
        browser.open("https://app.skep.home");
        assertThat(browser.text("body")).contains("app: sibling").doesNotContain("__Host-");
        browser.run(
                "document.body.appendChild(Object.assign(document.createElement('form'), { method: 'POST', action: arguments[0] })).submit()",
                PasskeyLogin.ORIGIN + "/login/logout");
        browser.awaitText("accepts no requests from other sites");
    }

    private static void revocationClosesAShell(LabHost manager, Browser browser) {
        // This page polls nothing, so it stays open without a session.
        browser.open(PasskeyLogin.ORIGIN + "/login.html");
        browser.run(OPEN_SHELL);
        browser.awaitText("result 42");
        assertThat(browser.text("pre")).doesNotContain("shell closed");
        manager.skep("dashboard", "revoke", "ben").expect();
        browser.awaitText("shell closed");
        browser.press("Log in with a passkey");
        browser.awaitText("This passkey is unknown or was revoked");
        browser.open("about:blank");
    }

    /** Ends without a quorum. */
    private void sessionSurvivesFailures(Browser browser) {
        for (LabHost host : managers()) {
            String pid = listener(host);
            host.exec("kill", "-KILL", pid).expect();
            Await.until(
                    "the process is replaced",
                    LabSwarm.SOON,
                    () -> !List.of("", pid).contains(listener(host)),
                    host::diagnostics);
        }
        awaitStatus(browser);
        lab.host(1).kill();
        Await.untilEquals("the process exits with its daemon", LabSwarm.SOON, "", () -> listener(lab.host(1)));
        awaitStatus(browser);
        lab.host(2).kill();
        awaitStatus(browser);
    }

    private List<LabHost> managers() {
        return List.of(lab.host(1), lab.host(2), lab.host(3));
    }

    private static void awaitStatus(Browser browser) {
        Await.untilEquals("the session works", LabSwarm.SOON, "HTTP 200", () -> String.valueOf(browser.run(STATUS)));
    }

    private static Shell.Result sockets(LabHost host) {
        return host.exec("ss", "-Hltnp", "sport = :2378");
    }

    /** Returns the ID of a host's dashboard process, or the empty string. */
    private static String listener(LabHost host) {
        Matcher pid = PID.matcher(sockets(host).expect());
        return pid.find() ? pid.group(1) : "";
    }
}
