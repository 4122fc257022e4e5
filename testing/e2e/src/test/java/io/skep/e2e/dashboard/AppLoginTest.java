package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The login in front of apps, with HAProxy and Chromium. {@code LoginRendererTest} has more malformed requests. */
@Order(SharedHosts.ORDER)
class AppLoginTest {
    private static final String PHOTOS = "https://photos.apps.home";
    private static final String NOTES = "https://notes.apps.home";
    private static final String UNAUTHORIZED = "401 Unauthorized";
    private static final String OPEN_SOCKET = """
            window.socket = new WebSocket('wss://photos.apps.home');
            socket.onopen = () => socket.send('socket echoes');
            socket.onmessage = ({ data }) => document.body.append(data);
            socket.onclose = () => document.body.append(' socket closed');
            """;

    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    private static ProxyLab withApps(ProxyLab cluster) {
        LabHost manager = cluster.manager();
        cluster.createApp(
                "photos",
                "photos.apps.home,notes.apps.home",
                "--constraint=node.hostname==" + manager.name(),
                "--label=io.skep.proxy.login=all",
                "--label=io.skep.proxy.admin.path=/admin",
                "--label=io.skep.proxy.admin.login=ben",
                "--label=io.skep.proxy.open.host=open.apps.home",
                "--label=io.skep.proxy.open.login=none");
        cluster.lab().add(PasskeyLogin.BROWSER_HOST);
        manager.skep("dashboard", "up", "skep.home").expect();
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        cluster.awaitResponse(manager.address(), "https://open.apps.home", "app: photos");
        return cluster;
    }

    private static String get(ProxyLab cluster, String url, String... options) {
        return cluster.curl(cluster.manager().address(), url, options).expect();
    }

    private static String token(ProxyLab cluster, String user) {
        return "-H"
                + cluster.manager()
                        .skep("user", "token", user, "photos.apps.home")
                        .expect()
                        .lines()
                        .findFirst()
                        .orElseThrow();
    }

    @Test
    void admitsAGuestUntilSheIsRevoked() throws Exception {
        ProxyLab cluster = withApps(new ProxyLab(shared.manager()));
        LabHost manager = cluster.manager();
        try (Browser owner = PasskeyLogin.browser(cluster, manager.address());
                Browser guest = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(owner, PasskeyLogin.invite(manager, "ben", "--role=admin"), "as dashboard:ben");
            PasskeyLogin.accept(guest, inviteAnna(owner), "Logged in as anna");
            manager.skep("proxy", "route", "add", "nas.home", "http://" + manager.address() + ":8099", "--login=all")
                    .expect();
            guestHasOnlyHerApps(guest);

            guest.open(PHOTOS + "/album?q=a%20b&c=d+e");
            guest.awaitText("Log in to photos.apps.home");
            PasskeyLogin.submit(guest, "Log in with a passkey");
            guest.awaitText("path: /album?q=a%20b&c=d+e", "remote-user: anna");
            assertThat(guest.text("body")).doesNotContain("cookie", "code=");
            String cookie = "-HCookie: a=1; " + guest.cookie("__Host-skep-app") + "; b=2";
            String token = token(cluster, "anna");
            String password = token.replace("-HSkep-Token: ", "-uanna:");
            for (String credential : List.of(cookie, token, password)) {
                opensOnlyItsRoute(cluster, credential);
            }
            guest.open("https://nas.home");
            guest.awaitText("No access to nas.home");
            assertThat(get(cluster, PHOTOS, token, "-uanna:of-the-app")).contains("authorization: Basic");
            assertThat(get(cluster, PHOTOS, cookie)).containsPattern("(?m)^cookie: a=1; b=2$");
            assertThat(get(cluster, "https://open.apps.home", "-HRemote-User: ben"))
                    .contains("app: photos")
                    .doesNotContain("remote-user");
            assertThat(get(
                            cluster,
                            PHOTOS,
                            "--http1.1",
                            "-HConnection: Upgrade",
                            "-HUpgrade: websocket",
                            "-HSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="))
                    .contains(UNAUTHORIZED);

            // A sibling needs no second login, but its WebSocket cannot use the first name's cookie.
            guest.open(NOTES);
            guest.awaitText("host: notes.apps.home", "remote-user: anna");
            guest.run(OPEN_SOCKET);
            guest.awaitText("socket closed");
            assertThat(guest.text("body")).doesNotContain("socket echoes");

            guest.open(PHOTOS);
            guest.run(OPEN_SOCKET);
            guest.awaitText("socket echoes");
            // This reloads HAProxy, and leaves the socket in the replaced process.
            manager.skep("dashboard", "up", "skep.home", "--public-login", "--yes")
                    .expect();
            String other = token(cluster, "carl");
            manager.skep("user", "rm", "carl").expect();
            assertThat(get(cluster, PHOTOS, other)).contains(UNAUTHORIZED);
            guest.run("socket.send(' still open')");
            guest.awaitText("still open");

            owner.press("Revoke");
            owner.awaitCommand("skep user rm anna");
            owner.press("Revoke");
            owner.awaitText("Revoked anna.");
            assertThat(get(cluster, PHOTOS, cookie)).contains(UNAUTHORIZED);
            assertThat(get(cluster, PHOTOS, token)).contains(UNAUTHORIZED);
            assertThat(get(cluster, PHOTOS, password)).contains(UNAUTHORIZED);
            guest.awaitText("socket closed");
        }
    }

    private static String inviteAnna(Browser owner) throws IOException {
        PageAudit audit = new PageAudit(owner);
        owner.press("Settings");
        owner.press("Users");
        owner.press("Invite");
        owner.fill("Name", "anna");
        owner.fill("Apps", "photos");
        owner.awaitText("It applies to photos.");
        owner.press("Invite");
        owner.awaitText("Invitation for anna", "invitation as guest");
        owner.emulate(360, 740, "light");
        assertThat(
                        owner.run(
                                "return new Set([...document.querySelectorAll('#sidebar nav a')].map((link) => link.offsetTop)).size"))
                .as("rows of the menu")
                .hasToString("1");
        audit.check("users");
        assertThat(audit.takeProblems()).isEmpty();
        return owner.text(".command pre");
    }

    /** Ends logged out. */
    private static void guestHasOnlyHerApps(Browser guest) throws IOException {
        PageAudit audit = new PageAudit(guest);
        guest.open(PasskeyLogin.ORIGIN);
        guest.awaitText("Logged in as anna");
        assertThat(guest.text("li")).isEqualTo("notes.apps.home photos.apps.home");
        assertThat(guest.run("return (await fetch('api/v1.44/services')).text()"))
                .asString()
                .contains("guests have no access");
        audit.check("guest");
        assertThat(audit.takeProblems()).isEmpty();
        PasskeyLogin.submit(guest, "Log out");
        guest.awaitText("Log in to Skep");
    }

    private static void opensOnlyItsRoute(ProxyLab cluster, String credential) {
        assertThat(get(
                        cluster,
                        PHOTOS,
                        credential,
                        "-i",
                        "--http1.1",
                        "-HRemote-User: forged",
                        "-HRemote_User: forged",
                        "-HRemote-Email: forged",
                        "-HREMOTE-GROUPS: forged",
                        "-HRemote_Name: forged"))
                .contains("remote-user: anna", "cache-control: private")
                .doesNotContain("forged", "__Host-", "skep-token", "authorization");
        assertThat(get(cluster, NOTES, credential)).contains(UNAUTHORIZED);
        assertThat(get(cluster, PHOTOS + "/admin", credential)).contains("anna may not use");
        assertThat(get(cluster, PHOTOS + "/Admin", credential)).contains("400 Bad Request");
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.proxy.faults", matches = "true", disabledReason = "runs in bin/test --long")
    void needsNoQuorum() throws Exception {
        try (Lab lab = new Lab("applog")) {
            revokesAndLosesTheManagers(withApps(new ProxyLab(lab, 2)));
        }
    }

    private static void revokesAndLosesTheManagers(ProxyLab cluster) throws Exception {
        Lab lab = cluster.lab();
        LabHost manager = cluster.manager();
        String revoked = token(cluster, "carl");
        assertThat(cluster.curl(lab.host(2).address(), PHOTOS, revoked).expect())
                .contains("remote-user: carl");
        manager.skep("user", "rm", "carl").expect();
        assertThat(cluster.curl(lab.host(2).address(), PHOTOS, revoked).expect())
                .contains(UNAUTHORIZED);

        try (Browser browser = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(browser, PasskeyLogin.invite(manager, "anna", "--all-apps"), "Logged in as anna");
            String token = token(cluster, "anna");
            lab.host(2).kill();
            manager.docker("node", "ls").expectFailure();
            browser.open(PHOTOS);
            browser.awaitText("remote-user: anna");

            manager.kill();
            browser.open(PHOTOS + "/later");
            browser.awaitText("path: /later", "remote-user: anna");
            assertThat(get(cluster, PHOTOS, token)).contains("remote-user: anna");
            assertThat(get(cluster, PHOTOS)).contains(UNAUTHORIZED);
        }
    }
}
