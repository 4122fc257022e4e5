package io.skep.e2e.dashboard;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.nayuki.qrcodegen.QrCode;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** One command takes a new server to its first administrator, who then invites a phone with QR codes. */
class FirstInvitationTest {
    private static final int QUIET_ZONE = 4;

    /** Returns the modules of a QR code as the page draws them, row by row. */
    private static final String MODULES = """
            const image = document.querySelector(`[aria-label='QR code of ${arguments[0]}']`);
            const centres = Array.from({ length: image.viewBox.baseVal.width }, (_, index) => index + 0.5);
            return centres.flatMap((y) => centres.map((x) => Number(image.firstChild.isPointInFill(new DOMPoint(x, y))))).join('');""";

    @Test
    void oneCommandLeadsToTheDashboard() throws IOException, InterruptedException {
        try (Lab lab = new Lab("invite")) {
            LabHost server = lab.add(1);
            LabHost phone = lab.add(2);
            server.startWithContainers();
            new LabSwarm(lab).init(server);
            assertThat(server.skep("dashboard", "up", "skep.home").err()).contains("needs the proxy");
            assertThat(up(server, "--invite=an na").err()).contains("invalid user name");
            assertThat(up(server, "--lan-domain=home").err()).contains("needs --invite");
            assertThat(server.skep("proxy", "status").expect()).contains("The proxy is off");

            String output = up(server, "--lan-domain=home", "--invite=anna").expect();
            assertThat(output).contains("http://skep.home/.well-known/skep/ca", "logs in anna as admin");
            Path root = Files.writeString(
                    lab.state().resolve("root.pem"), server.skep("proxy", "ca").expect());
            assertThat(phone.exec(
                                    "curl",
                                    "-sS",
                                    "--noproxy",
                                    "*",
                                    "--cacert",
                                    root.toString(),
                                    "--resolve",
                                    "skep.home:443:" + server.address(),
                                    PasskeyLogin.ORIGIN + "/login.html")
                            .expect())
                    .contains("<title>Log in");
            try (Browser browser = PasskeyLogin.browser(phone, lab.state(), server.address())) {
                String link = output.lines()
                        .filter(line -> line.startsWith(PasskeyLogin.ORIGIN))
                        .findFirst()
                        .orElseThrow();
                PasskeyLogin.accept(browser, link, "dashboard:anna (admin)");
                inviteWithQrCodes(browser);
            }

            assertThat(up(server, "--invite=ben").err()).contains("ben is guest, but --invite makes an administrator");
            Shell.Result outside = server.skep("dashboard", "up", "skep.lan", "--invite=anna", "--yes");
            assertThat(outside.err()).contains("nobody was invited", "--lan-domain lan");
            assertThat(outside.out()).doesNotContain("invitation=");
            assertThat(up(server, "--invite=anna", "--yes").expect()).contains("logs in anna as admin");
        }
    }

    private static Shell.Result up(LabHost server, String... options) {
        return server.skep(Stream.concat(Stream.of("dashboard", "up", "skep.home"), Stream.of(options))
                .toArray(String[]::new));
    }

    private static void inviteWithQrCodes(Browser browser) throws IOException {
        List.of("Settings", "Users", "Invite").forEach(browser::press);
        browser.fill("Name", "ben");
        browser.fill("Apps", "all");
        browser.press("Invite");
        browser.awaitText("Invitation for ben");
        Await.untilEquals(
                "both codes are drawn",
                LabSwarm.SOON,
                "2",
                () -> "" + browser.run("return document.querySelectorAll('.qr-code').length"));
        String link = browser.text(".invitation").replaceFirst(".*(https://\\S+#invitation=[\\w-]+).*", "$1");
        assertThat(browser.run(MODULES, "the invitation")).isEqualTo(modules(link));
        assertThat(browser.run(MODULES, "the root certificate"))
                .isEqualTo(modules("http://skep.home/.well-known/skep/ca"));
        PageAudit audit = new PageAudit(browser);
        audit.check("invitation");
        assertThat(audit.takeProblems()).isEmpty();
    }

    private static String modules(String text) {
        QrCode code = QrCode.encodeBinary(text.getBytes(UTF_8), QrCode.Ecc.MEDIUM);
        StringBuilder modules = new StringBuilder();
        for (int y = -QUIET_ZONE; y < code.size + QUIET_ZONE; y++) {
            for (int x = -QUIET_ZONE; x < code.size + QUIET_ZONE; x++) {
                modules.append(code.getModule(x, y) ? 1 : 0);
            }
        }
        return modules.toString();
    }
}
