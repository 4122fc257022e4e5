package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.install.EarlierRelease;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Upgrades a manager whose users the last release has stored, and manages them with the CLI and the dashboard. */
class UsersUpgradeTest {
    private static final EarlierRelease RELEASE = EarlierRelease.LAST;
    private static final String NOTES = "https://notes.home";

    private final Lab lab = new Lab("users");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void everyCredentialKeepsItsRoleUntilTheUserGetsOne() throws Exception {
        LabHost manager = lab.add(1);
        manager.startRelease(RELEASE.skepd());
        manager.load(lab.image());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        ProxyLab cluster = new ProxyLab(swarm);
        cluster.createApp("notes", "notes.home", "--label=io.skep.proxy.login=all");
        lab.add(PasskeyLogin.BROWSER_HOST);
        skep("dashboard up skep.home").expect();
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        try (Browser owner = PasskeyLogin.browser(cluster, manager.address());
                Browser ben = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(owner, PasskeyLogin.invite(manager, "zoe", "--role=admin"), "as dashboard:zoe");
            PasskeyLogin.accept(ben, PasskeyLogin.invite(manager, "ben", "--role=viewer"), "as dashboard:ben (viewer)");
            skep("user invite carla --role=guest").expect();
            String file = """
                    {"User": "ben", "Role": "operator", "Stacks": ["blog"], "Fingerprint": "%s"}""".formatted("a".repeat(64));
            assertThat(manager.api()
                            .send("POST", "/skep/users", file, LabSwarm.SOON)
                            .status())
                    .isEqualTo(200);
            String token = "-H" + skep("user token dora notes.home").lines().getFirst();
            String before = rights();
            assertThat(before).containsPattern("ben +certificate +operator +blog");

            manager.stop();
            manager.startRelease(EngineKind.skepd());
            Await.untilSucceeds(() -> skep("user ls"));
            assertThat(rights()).isEqualTo(before);
            cluster.awaitResponse(manager.address(), NOTES, "remote-user: dora", token);
            // HAProxy can retry a first request until the dashboard listens, and mark it down meanwhile.
            // A second request passes only once the health check has.
            for (int request = 0; request < 2; request++) {
                cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
            }
            ben.open(PasskeyLogin.ORIGIN);
            ben.awaitText("as dashboard:ben (viewer)");

            newCredentialsInherit();
            giveBenOneRole(owner);
            ben.open(PasskeyLogin.ORIGIN);
            ben.awaitText("Logged in as ben");
            assertThat(skep("access ls").expect()).doesNotContain("ben");
            Await.untilMatches(
                    "the token's use is listed",
                    Duration.ofMinutes(2),
                    () -> skep("user ls").lines(),
                    lines -> lines.stream().anyMatch(line -> line.matches(".* dora +token .* ago")));
        }
    }

    private Shell.Result skep(String arguments) {
        return lab.host(1).skep(arguments.split(" ", -1));
    }

    /** Leaves out how long ago a credential was used. */
    private String rights() {
        return RELEASE.skep(lab.host(1), "user", "ls").expect().replaceAll("(?m) {2,}(\\w+ )+ago$", " used")
                + skep("access ls").expect();
    }

    private void newCredentialsInherit() {
        assertThat(skep("user ls").err()).contains("credentials of ben have different roles");
        assertThat(skep("user invite ben").expectFailure()).contains("skep user role ben");
        assertThat(skep("user invite carla").expect()).contains("carla as guest");
        assertThat(skep("user invite dora --all-apps").expect()).contains("dora as guest");
        assertThat(skep("user invite zoe").expect()).contains("zoe as admin");
    }

    /** Ben has the first row, and the dialog starts with the weakest role. */
    private void giveBenOneRole(Browser owner) throws IOException {
        owner.open(PasskeyLogin.ORIGIN);
        PageAudit audit = new PageAudit(owner);
        owner.press("Settings");
        owner.press("Users");
        owner.awaitText("operator of blog and");
        owner.press("Change role");
        owner.fill("Apps", "all");
        owner.awaitCommand("skep user role ben guest");
        owner.press("Change role");
        owner.awaitText("ben is now guest.", "passkey as guest");
        owner.press("Add passkey");
        owner.fill("Device", "tablet");
        owner.press("Add passkey");
        owner.awaitText("Invitation for ben", "tablet invitation as guest");
        owner.emulate(360, 740, "light");
        audit.check("people");
        assertThat(audit.takeProblems()).isEmpty();
    }
}
