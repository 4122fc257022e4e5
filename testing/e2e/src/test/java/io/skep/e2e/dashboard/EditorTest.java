package io.skep.e2e.dashboard;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabAddresses;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The editor of the hosted dashboard in Chromium: its colours, errors and drafts, and the apps that were removed. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class EditorTest {
    private static final String SECRET = "hunter2";
    private static final String VARIABLES = "PASSWORD=" + SECRET + "\n";
    private static final String COMPOSE = """
            # Notes of <b>the house</b>, with a comment that is much wider than the screen of a phone
            services:
              web:
                image: "bb:1"
                command: sleep 1d
                stop_grace_period: 0s
                init: false
                environment:
                  PASSWORD: ${PASSWORD}
                volumes:
                  - data:/data
            volumes:
              data: {}
            """;

    /** Returns the numbers of the lines of the first text area that a mark of an error covers. */
    private static final String MARKED_LINES = """
            const area = document.querySelector('textarea');
            const { lineHeight, paddingTop } = getComputedStyle(area);
            const top = area.getBoundingClientRect().top + parseFloat(paddingTop) - area.scrollTop;
            return [...area.parentElement.querySelectorAll('.line-mark.critical')]
              .map((mark) => Math.round((mark.getBoundingClientRect().top - top) / parseFloat(lineHeight)) + 1).join();""";

    /** Returns by how many pixels the coloured text is beside the text area's own. */
    private static final String COLOUR_OFFSET = """
            const area = document.querySelector('textarea');
            const left = area.getBoundingClientRect().left + area.clientLeft + parseFloat(getComputedStyle(area).paddingLeft);
            return Math.round(Math.abs(document.querySelector('.highlighted').getBoundingClientRect().left - left + area.scrollLeft));""";

    private static final String PLAN = """
            const [name, text] = arguments;
            const Edited = { ComposeFiles: ['compose.yaml'], Files: [{ Path: 'compose.yaml', Kind: 'compose', Content: btoa(text) }] };
            const { compose } = await import('/lib/api.js');
            return Promise.all(['check', 'plan', 'deploy']
              .map((operation) => compose(operation, { Name: name, Edited }).then(JSON.stringify, (error) => error.message)));""";

    private final Lab lab = new Lab("editor");
    private final List<AutoCloseable> started = new ArrayList<>();
    private ProxyLab cluster;
    private LabHost manager;
    private LabRegistry registry;
    private String denyingRegistry;
    private Browser owner;
    private PageAudit audit;

    @BeforeAll
    void start() throws IOException {
        lab.add(PasskeyLogin.BROWSER_HOST);
        registry = new LabRegistry(lab);
        started.add(registry);
        denyingRegistry = startDenyingRegistry();
        cluster = new ProxyLab(
                lab, 1, "--insecure-registry=" + registry.address(), "--insecure-registry=" + denyingRegistry);
        manager = cluster.manager();
        manager.skep("dashboard", "up", "skep.home").expect();
        owner = PasskeyLogin.browser(cluster, manager.address());
        started.add(owner);
        PasskeyLogin.accept(owner, PasskeyLogin.invite(manager, "anna", "--role=admin"), "dashboard:anna");
        audit = new PageAudit(owner);
    }

    /** Docker Hub denies a repository that does not exist, which a registry without a token server never does. */
    private String startDenyingRegistry() throws IOException {
        ServerSocket server = new ServerSocket(LabAddresses.allocatePort(), 0, InetAddress.getByName(lab.gateway()));
        started.add(server);
        Thread.ofVirtual().start(() -> {
            while (!server.isClosed()) {
                try (Socket client = server.accept()) {
                    // One read, because a client tries TLS first, whose greeting has no end of line.
                    byte[] request = new byte[8192];
                    int length = Math.max(0, client.getInputStream().read(request));
                    String status =
                            new String(request, 0, length, UTF_8).contains(" /v2/ ") ? "200 OK" : "403 Forbidden";
                    client.getOutputStream()
                            .write(("HTTP/1.1 " + status + "\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                                    .getBytes(UTF_8));
                } catch (IOException _) {
                    // The client has given up on TLS, or the test is over.
                }
            }
        });
        return lab.gateway() + ":" + server.getLocalPort();
    }

    @BeforeEach
    void startWithoutDrafts() {
        owner.run("sessionStorage.clear()");
        load("deploy");
    }

    @AfterEach
    void findsNoProblems() {
        assertThat(audit.takeProblems()).isEmpty();
    }

    @AfterAll
    void close() throws Exception {
        try (lab) {
            for (AutoCloseable each : started) {
                each.close();
            }
        }
    }

    @Test
    void highlightsYamlAndMarksErrorsAtTheirLines() {
        paste("colours", COMPOSE);
        owner.awaitTextIn(".highlighted .key", "services web image");
        assertThat(owner.text(".highlighted .comment")).startsWith("# Notes of <b>the house</b>");
        assertThat(owner.text(".highlighted .string")).isEqualTo("\"bb:1\"");
        assertThat(owner.run("return document.querySelector('.highlighted').textContent"))
                .isEqualTo(COMPOSE);
        audit.check("editor-highlighted");
        owner.emulate(PageAudit.PHONE.width(), PageAudit.PHONE.height(), "light");
        owner.run(
                "const area = document.querySelector('textarea'); area.setSelectionRange(30, 120); area.scrollLeft = 40");
        Await.untilEquals("the colours follow", LabSwarm.SOON, "0", () -> String.valueOf(owner.run(COLOUR_OFFSET)));
        audit.check("editor-selected", PageAudit.PHONE);

        owner.fill("Compose file", COMPOSE.replace("command", "comand").replace("false", "perhaps"));
        owner.awaitTextIn(".line-problems", "Line 5 services.web.comand", "Line 7 services.web.init");
        assertThat(owner.run(MARKED_LINES)).isEqualTo("5,7");
        audit.check("editor-errors");
        owner.press("Line 5");
        owner.type("#");
        Await.untilEquals("one error is left", LabSwarm.SOON, "7", () -> String.valueOf(owner.run(MARKED_LINES)));

        owner.fill("Compose file", "# A long file\n".repeat(60) + COMPOSE.replace("    init", "   init"));
        owner.press("Preview changes");
        owner.press("Go to the first error");
        owner.awaitTextIn(".line-problems", "Line 67 invalid YAML");
        owner.awaitFrame();
        assertThat(owner.run("return document.activeElement.scrollTop > 0")).isEqualTo(true);
        assertThat(owner.run(MARKED_LINES)).isEqualTo("67");
        audit.check("editor-scrolled");
    }

    @Test
    void aDraftSurvivesAReloadButNotTheLogin() {
        paste("draft", COMPOSE);
        load("deploy");
        owner.awaitText("Preview changes");
        assertThat(texts()).isEqualTo(COMPOSE);
        owner.awaitText("This draft is not deployed");
        audit.check("editor-draft");
        owner.press("Show variables");
        assertThat(texts()).isEqualTo(COMPOSE + VARIABLES);
        assertThat(owner.run("return localStorage.length")).hasToString("0");
        deploy("draft");
        assertThat(owner.run("return sessionStorage.length")).hasToString("0");

        owner.press("Edit");
        owner.fill("Compose file", COMPOSE + "# Mine\n");
        deployFromTerminal("draft", COMPOSE + "# Theirs\n");
        load("deploy/draft");
        owner.press("Preview changes");
        owner.awaitText("the stored files have changed since you opened them");
        assertThat(texts()).isEqualTo(COMPOSE + "# Mine\n");
        owner.press("Discard edits");
        load("deploy/draft");
        owner.awaitText("Preview changes");
        assertThat(texts()).isEqualTo(COMPOSE + "# Theirs\n");

        owner.fill("Compose file", COMPOSE);
        assertThat(owner.run("return sessionStorage.length")).hasToString("1");
        PasskeyLogin.submit(owner, "Log out");
        owner.awaitText("Log in to Skep");
        assertThat(owner.run("return sessionStorage.length")).hasToString("0");
        PasskeyLogin.submit(owner, "Log in with a passkey");
        owner.awaitText("dashboard:anna");
    }

    @Test
    void anImageThatNobodyHasIsAnError() {
        String missing = registry.address() + "/notes:1";
        paste("images", COMPOSE.replace("bb:1", missing));
        owner.press("Preview changes");
        owner.awaitText("compose.yaml:4");
        assertThat(owner.text(".notice.critical")).contains("the registry does not have " + missing);
        assertThat(owner.run(MARKED_LINES)).isEqualTo("4");
        assertThat(owner.text("button[aria-disabled=true]")).contains("Deploy");
        audit.check("editor-missing-image");

        String denied = denyingRegistry + "/notes:1";
        owner.fill("Compose file", COMPOSE.replace("bb:1", denied));
        owner.press("Preview changes");
        owner.awaitTextIn(".notice.critical", "pull access denied", "check the name");

        owner.fill("Compose file", COMPOSE.replace("bb:1", missing).replace("init: false", "pull_policy: never"));
        owner.press("Preview changes");
        owner.awaitTextIn(".changes", "create service images_web");

        manager.docker("tag", "bb:1", missing).expect();
        owner.fill("Compose file", COMPOSE.replace("bb:1", missing));
        deploy("images");
    }

    @Test
    void whoMayNotDeployIsDeniedBeforeTheFileIsParsed() throws IOException {
        String invalid = "services: [\n" + "# A line of a large file\n".repeat(36_000);
        Browser user = PasskeyLogin.browser(cluster, manager.address());
        started.add(user);
        PasskeyLogin.accept(user, PasskeyLogin.invite(manager, "ben", "--role=viewer", "--all-apps"), "dashboard:ben");
        assertThat((List<?>) user.run(PLAN, "large", invalid))
                .hasSize(3)
                .allSatisfy(response -> assertThat(response).asString().startsWith("access denied"));

        manager.skep("user", "role", "ben", "operator", "--stack=shop").expect();
        assertThat((List<?>) user.run(PLAN, "large", invalid))
                .allSatisfy(response -> assertThat(response).asString().startsWith("access denied"));
        assertThat((List<?>) user.run(PLAN, "shop", invalid))
                .allSatisfy(response -> assertThat(response).asString().contains("invalid YAML"));
    }

    @Test
    void anEditThatWasRolledBackCanBeContinued() {
        String good = "services: {web: {image: 'bb:1', command: sleep 1d, stop_grace_period: 0s}}";
        String bad = good.replace("sleep 1d", "sleep many");
        deployFromTerminal("typo", good);
        load("deploy/typo");
        owner.fill("Compose file", bad);
        owner.press("Preview changes");
        owner.awaitText("many");
        owner.press("Deploy");
        Await.untilPrints(() -> manager.skep("stack", "history", "typo"), "rolled back");

        load("deploy/typo");
        owner.press("Continue with its files");
        Await.untilEquals(
                "the edit is back",
                Shell.COMMAND_TIMEOUT,
                bad,
                () -> owner.run("return document.querySelector('textarea').value"));
        manager.skep("stack", "rm", "typo").expect();
    }

    @Test
    void aRemovedAppIsDeployedAgainOrItsDataDeleted() {
        paste("diary", COMPOSE.replace("sleep 1d", "httpd -f -h /data"));
        deploy("diary");
        manager.docker("exec", "diary_web.1", "sh", "-c", "echo row >/data/rows")
                .expect();
        manager.docker(
                        "service",
                        "update",
                        "--label-add=io.skep.proxy.host=diary.home",
                        "--label-add=io.skep.proxy.port=80",
                        "--label-add=io.skep.proxy.login=anna",
                        "--env-add=LATER=1",
                        "diary_web")
                .expect();
        remove("diary");
        audit.check("removed-apps");
        owner.press("Deploy again");
        owner.awaitText("Deploy diary again");
        deploy("diary");
        assertThat(manager.docker("exec", "diary_web.1", "sh", "-c", "echo $PASSWORD $LATER $(cat /data/rows)")
                        .expect())
                .isEqualTo(SECRET + " 1 row");
        assertThat(manager.skep("proxy", "status").expect())
                .containsPattern("https://diary.home +user anna on the LAN");

        remove("diary");
        owner.press("Deploy again");
        owner.fill("Compose file", COMPOSE + "# A draft\n");
        load("removed");
        owner.press("Delete data");
        owner.awaitTextIn("dialog", "“data” of diary is deleted for good", "It has no backup");
        audit.check("removed-apps-delete");
        assertThat(manager.docker("volume", "ls", "-q").lines()).contains("diary_data");
        owner.press("Delete data");
        owner.awaitText("No removed app has left data");
        assertThat(manager.docker("volume", "ls", "-q").lines()).doesNotContain("diary_data");
        Await.untilEquals(
                "the draft is deleted", LabSwarm.SOON, "0", () -> "" + owner.run("return sessionStorage.length"));
    }

    @Test
    void deletingTheDataKeepsADirectoryOfTheHost() throws IOException {
        Path photos = Files.createDirectory(lab.state().resolve("photos"));
        paste("album", COMPOSE.replace("- data:", "- " + photos + ":"));
        deploy("album");
        manager.docker("exec", "album_web.1", "sh", "-c", "echo row >/data/rows")
                .expect();
        remove("album");

        owner.press("Delete data");
        owner.awaitTextIn("dialog", "Forgets", "photos", "The files stay");
        audit.check("removed-apps-directory");
        owner.press("Delete data");
        owner.awaitText("No removed app has left data");
        assertThat(photos.resolve("rows")).hasContent("row");
    }

    private void remove(String stack) {
        owner.press("Remove");
        owner.awaitTextIn("dialog", "Named volumes are kept");
        owner.press("Remove");
        owner.press("1 removed app");
        owner.awaitTextIn("[aria-label='Removed apps']", stack);
    }

    /** Reloads the page, even if only the fragment differs. */
    private void load(String route) {
        owner.open("about:blank");
        owner.open(PasskeyLogin.ORIGIN + "/#/" + route);
    }

    private void paste(String stack, String compose) {
        owner.fill("Stack name", stack);
        owner.fill("Variables (.env)", VARIABLES);
        owner.fill("Compose file", compose);
    }

    private void deploy(String stack) {
        owner.press("Preview changes");
        owner.awaitTextIn(".changes", "create service " + stack + "_web");
        owner.press("Deploy");
        owner.awaitText("1 of 1 task running", "succeeded");
    }

    private void deployFromTerminal(String stack, String compose) {
        try {
            Path project = Files.createDirectory(lab.state().resolve(stack));
            Files.writeString(project.resolve(".env"), VARIABLES);
            Path file = Files.writeString(project.resolve("compose.yaml"), compose);
            manager.skep("stack", "deploy", "--resolve-image=never", "-c", file.toString())
                    .expect();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private String texts() {
        return String.valueOf(
                owner.run("return [...document.querySelectorAll('textarea')].map((area) => area.value).join('')"));
    }
}
