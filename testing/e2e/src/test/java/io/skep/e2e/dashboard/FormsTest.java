package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import io.skep.http.JsonText;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The dashboard's forms for names, backups, notifications and git, in Chromium. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class FormsTest {
    private static final String CLUSTER_FILE = """
            backup: {repository: /mnt/declared}
            notifications: {phone: {type: ntfy, url-file: topic}}
            stacks: {blog: {url: "file:///srv/blog"}}
            """;
    private static final String APP = """
            services:
              web:
                image: bb:1
                command: [sh, -c, "echo ${TEXT:-hello} >/index.html; exec httpd -f -p 8080 -h /"]
                stop_grace_period: 100ms
                ports: ["PORT:8080"]
                ulimits: {nproc: 2000, nofile: 2000}
                deploy: {update_config: {monitor: 1s}}
            """;

    private final Lab lab = new Lab("forms");
    private ProxyLab cluster;
    private LabHost manager;
    private Browser browser;
    private PageAudit audit;

    @BeforeAll
    void start() throws IOException {
        cluster = new ProxyLab(lab, 1);
        manager = cluster.manager();
        manager.skep("dashboard", "up", "skep.home").expect();
        storeClusterFile();
        lab.add(PasskeyLogin.BROWSER_HOST);
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        browser = PasskeyLogin.browser(cluster, manager.address());
        audit = new PageAudit(browser);
        PasskeyLogin.accept(browser, PasskeyLogin.invite(manager, "anna", "--role=admin"), "dashboard:anna");
    }

    @AfterEach
    void checkPages() {
        assertThat(audit.takeProblems()).isEmpty();
    }

    @AfterAll
    void close() throws InterruptedException {
        try (lab) {
            browser.close();
        }
    }

    @Test
    void addsAndRemovesANameAndItsLogin() throws IOException {
        deploy("notes", 8081);
        open("app/notes/names");
        browser.press("Add a name");
        browser.fill("Name", "skep.home");
        browser.awaitTextIn("dialog .notice", "skep.home", "in use");
        browser.fill("Name", "notes.home");
        toggle(browser, "Require a login");
        browser.awaitText(
                "https://notes.home: closed → all users on the LAN",
                "port 8081/tcp: anyone who can reach a node → closed");
        audit.check("name-add");
        confirm(browser, "Add a name");
        assertThat(page("notes")).contains("401 Unauthorized");
        assertThat(manager.docker("service", "ls").expect()).doesNotContain("8081");
        browser.awaitText("with a login");
        audit.check("name-list");

        browser.press("Change access");
        toggle(browser, "Require a login");
        browser.awaitText("https://notes.home opens to anyone on the LAN");
        audit.check("name-widen");
        browser.press("Change access");
        browser.awaitText("This change widens access");
        assertThat(page("notes")).contains("401 Unauthorized");
        browser.type(Browser.TAB + "\n");
        browser.press("Close");
        cluster.awaitResponse(manager.address(), "https://notes.home", "hello");

        browser.press("Remove name");
        confirm(browser, "Remove name");
        browser.awaitText("No names yet");
        assertThat(manager.skep("stack", "history", "notes").expect()).contains("anna", "opens to anyone");
        assertAudited("/skep/stacks/{name}/updates");
    }

    @Test
    void anOperatorGetsOnlyGrantedNamesOfTheirOwnApp() throws Exception {
        deploy("shop", 8082);
        deploy("other", 8083);
        try (Browser operator = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(
                    operator,
                    PasskeyLogin.invite(manager, "ben", "--role=operator", "--stack=shop", "--allow=name:shop"),
                    "dashboard:ben");
            assertThat(fetch(operator, "services/other_web/name-change?host=shop.home"))
                    .contains("not found");
            assertThat(fetch(operator, "declared-settings"))
                    .contains("Sections")
                    .doesNotContain("phone", "blog", "backup");

            operator.open(PasskeyLogin.ORIGIN + "/#/backups");
            operator.awaitText("Only administrators");
            operator.open(PasskeyLogin.ORIGIN + "/#/app/shop/names");
            operator.press("Add a name");
            operator.fill("Name", "bank.home");
            operator.awaitTextIn("dialog .notice", "denied", "bank.home");
            operator.fill("Name", "shop.home");
            toggle(operator, "Require a login");
            operator.awaitText("https://shop.home: closed → all users on the LAN");
            assertThat(operator.text("dialog")).doesNotContain("can log in");
            confirm(operator, "Add a name");
            cluster.awaitResponse(manager.address(), "https://shop.home", "401 Unauthorized");
        }
    }

    @Test
    void setsUpRunsAndEndsBackups() {
        open("backups");
        browser.press("Set up backups");
        browser.fill("Repository", "relative");
        browser.fill("Password", "two words");
        browser.fill("Repeat the password", "two words");
        browser.awaitText("cluster.yaml sets backup: repository");
        browser.press("Save");
        browser.awaitText("Invalid repository");
        audit.check("backup-form");
        browser.fill("Repository", manager.directory().resolve("repository").toString());
        confirm(browser, "Save");

        browser.press("Change schedule");
        browser.fill("Start time in UTC", "4:30");
        browser.fill("Daily backups to keep", "2");
        browser.awaitText("deletes the other backups");
        audit.check("backup-schedule");
        browser.press("Save");
        browser.press("Back up");
        confirm(browser, "Back up");
        assertThat(manager.skep("backup", "status").expect())
                .contains("T04:30", "2 daily")
                .doesNotContain("failed", "running");
        assertThat(manager.skep("backup", "ls").expect()).containsPattern("Z +\\w{8} +state");
        browser.awaitText("Set in cluster.yaml");
        audit.check("backup-results");

        browser.press("Add a repository");
        browser.fill("Name", "offsite");
        browser.fill(
                "Repository", manager.directory().resolve("second-repository").toString());
        browser.fill("Password", "other words");
        browser.fill("Repeat the password", "other words");
        confirm(browser, "Save");
        browser.awaitText("offsite", "second-repository");
        audit.check("backup-repositories");
        assertThat(manager.skep("backup", "run", "--name=offsite").expect()).contains("state: snapshot");

        browser.press("Turn off");
        browser.press("Turn off");
        browser.awaitText("Nothing is backed up yet");
        assertAudited("/skep/backup");
    }

    @Test
    void aNotificationLeadsThroughTheLoginToItsApp() throws IOException {
        List<JsonView> messages = new CopyOnWriteArrayList<>();
        HttpServer ntfy = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral(lab.gateway()), 0), 0);
        ntfy.createContext("/", exchange -> {
            try (exchange) {
                messages.add(JsonView.read(exchange.getRequestBody().readAllBytes()));
                exchange.sendResponseHeaders(
                        "Bearer tk_1".equals(exchange.getRequestHeaders().getFirst("Authorization")) ? 200 : 401, -1);
            }
        });
        ntfy.start();
        try {
            addChannel("http://" + lab.gateway() + ":" + ntfy.getAddress().getPort() + "/topic");
            manager.docker(
                            "service",
                            "create",
                            "-d",
                            "--no-resolve-image",
                            "--name=wiki_web",
                            "--label=com.docker.stack.namespace=wiki",
                            "--restart-delay=100ms",
                            "--restart-max-attempts=3",
                            "bb:1",
                            "false")
                    .expect();
            String link = PasskeyLogin.ORIGIN + "/#/app/wiki";
            Await.untilContains(
                    () -> messages.stream()
                            .map(message -> message.text("click"))
                            .toList()
                            .toString(),
                    link);

            PasskeyLogin.submit(browser, "Log out");
            browser.awaitText("Log in to Skep");
            browser.emulate(390, 844, "dark");
            browser.open("data:text/html,<a href='" + link.replace("#", "%23") + "'>Open</a>");
            PasskeyLogin.submit(browser, "Open");
            browser.awaitText("Log in to Skep");
            PasskeyLogin.submit(browser, "Log in with a passkey");
            browser.awaitTextIn("h1", "wiki");

            open("notifications");
            browser.press("Remove");
            browser.press("Remove");
            browser.awaitText("Nobody is notified");
            assertAudited("/skep/notifications/{name}");
        } finally {
            ntfy.stop(0);
        }
    }

    private void addChannel(String url) {
        open("notifications");
        browser.press("Add a channel");
        browser.fill("Name", "tablet");
        browser.fill("URL", url);
        browser.fill("Delay in seconds", "0");
        browser.awaitText("applying that file with pruning removes it");
        browser.fill("Name", "phone");
        browser.press("Save and test");
        browser.awaitText("cluster.yaml sets phone", "its test failed", "HTTP status 401");
        audit.check("channel-form");
        browser.fill("Token", "tk_1");
        browser.press("Save and test");
        browser.awaitText("Sent a test message to phone", "Set in cluster.yaml");
        audit.check("channel-list");
    }

    @Test
    void deploysFromGit() throws IOException {
        Path repository = write("blog", 8084).resolveSibling("");
        Shell.run(
                        "env",
                        "--chdir",
                        repository.toString(),
                        "sh",
                        "-ec",
                        "git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm one")
                .expect();
        open("updates");
        browser.press("Deploy from git");
        browser.fill("Stack name", "blog");
        browser.fill("Repository URL", "file://" + repository + "-missing");
        browser.fill("Variables (.env)", "OTHER=1\nTEXT=from-git\n");
        browser.press("Save and deploy");
        browser.awaitText("cluster.yaml sets blog", "its state is \"unreachable\"");
        audit.check("git-form");
        browser.fill("Repository URL", "file://" + repository);
        confirm(browser, "Save and deploy");
        manager.awaitPage("8084", "from-git\n");

        open("app/blog/history");
        browser.press("Change source");
        browser.awaitText("replaces the stored credentials: env file");
        browser.fill("Variables (.env)", "TEXT=changed");
        toggle(browser, "Replace the stored credentials");
        confirm(browser, "Save and deploy");
        manager.awaitPage("8084", "changed\n");

        browser.press("Stop following");
        browser.press("Stop following");
        browser.awaitText("blog no longer follows");
        assertThat(manager.skep("stack", "following").expect()).doesNotContain("blog");
        assertAudited("/skep/followed-stacks/{name}");
    }

    private void open(String route) {
        browser.open(PasskeyLogin.ORIGIN + "/#/" + route);
    }

    private static void toggle(Browser user, String checkbox) {
        user.focus(checkbox);
        user.type(" ");
        user.awaitFrame();
    }

    private static void confirm(Browser user, String button) {
        user.press(button);
        user.press("Close");
    }

    private static String fetch(Browser user, String path) {
        return String.valueOf(user.run("return (await fetch('api/v1.44/skep/' + arguments[0])).text()", path));
    }

    private String page(String name) {
        return cluster.curl(manager.address(), "https://" + name + ".home").expect();
    }

    private void assertAudited(String route) {
        assertThat(manager.skep("access", "log").expect().lines())
                .anyMatch(line -> line.contains("anna") && line.contains(route));
    }

    private void deploy(String stack, int port) throws IOException {
        manager.skep(
                        "stack",
                        "deploy",
                        "--resolve-image=never",
                        "-c",
                        write(stack, port).toString())
                .expect();
    }

    private Path write(String stack, int port) throws IOException {
        return Files.writeString(
                Files.createDirectories(lab.state().resolve(stack)).resolve("compose.yaml"),
                APP.replace("PORT", Integer.toString(port)));
    }

    /** Stores it as {@code skep cluster apply} does, which needs hosts with ssh and systemd. */
    private void storeClusterFile() throws IOException {
        Path files = lab.state().resolve("owner-files");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(files))) {
            out.write(JsonText.compact(Map.of("cluster.yaml", CLUSTER_FILE)).getBytes(StandardCharsets.UTF_8));
        }
        Shell.run(
                        "curl",
                        "-fsS",
                        "--noproxy",
                        "*",
                        "--unix-socket",
                        manager.socket().replace("unix://", ""),
                        "-H",
                        "Content-Type: application/octet-stream",
                        "--data-binary",
                        "@" + files,
                        "http://localhost/skep/owner-files")
                .expect();
    }
}
