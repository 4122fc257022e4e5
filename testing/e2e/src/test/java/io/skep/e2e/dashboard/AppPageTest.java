package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.SocketApi;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The list of apps, the tabs of an app's page and the URLs of earlier releases, in a real browser. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class AppPageTest {
    private static final String WIKI = """
            services:
              web:
                image: bb:1.2
                command: [sh, -c, "echo serving; exec httpd -f -p 80"]
                stop_grace_period: 0s
                deploy:
                  labels: {io.skep.proxy.host: wiki.home, io.skep.proxy.port: "80"}
              db:
                image: bb:1
                command: [sh, -c, "echo stored | tee /data/pages; exec sleep 1d"]
                stop_grace_period: 0s
                volumes: ["data:/data"]
            volumes:
              data:
            """;

    private final Lab lab = new Lab("appg");

    private LabHost manager;
    private Process server;
    private Browser browser;
    private PageAudit audit;

    @BeforeAll
    void start() throws IOException {
        manager = lab.add(1);
        LabHost laptop = lab.add(2);
        manager.startWithContainers();
        manager.load(lab.image());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        send("POST", "/skep/volume-policy", "{'Policy': 'pinned'}");
        manager.skep("proxy", "up", "--lan-domain=home").expect();
        List.of("bb:1.2", "bb:1.3")
                .forEach(tag -> manager.docker("tag", "bb:1", tag).expect());
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--stop-grace-period=0s",
                        "--name=clock",
                        "bb:1",
                        "sleep",
                        "1d")
                .expect();
        Path file = Files.writeString(lab.state().resolve("wiki.yaml"), WIKI);
        manager.skep("stack", "deploy", "--resolve-image=never", "-c", file.toString(), "wiki")
                .expect();
        manager.skep("access", "grant", "socket:anna", "operator", "--stack=wiki", "--allow=name:wiki.home")
                .expect();
        Shell.run(
                        "docker",
                        "-H",
                        "unix://" + manager.directory().resolve("data/sockets/anna/docker.sock"),
                        "service",
                        "update",
                        "--no-resolve-image",
                        "--image=bb:1.3",
                        "wiki_web")
                .expect();
        send(
                "POST",
                "/skep/backup",
                "{'IntervalSeconds': 0, 'Repository': {'Location': '"
                        + lab.state().resolve("repository") + "', 'Password': 'x'}}");
        manager.skep("backup", "run", "wiki_data").expect();

        server = new ProcessBuilder(
                        "nsenter",
                        "--net=/run/netns/" + laptop.name(),
                        System.getProperty("skep.home") + "/bin/skep",
                        "dashboard",
                        "-H",
                        manager.socket())
                .redirectErrorStream(true)
                .start();
        browser = new Browser(laptop, Files.createDirectories(lab.state().resolve("browser")));
        audit = new PageAudit(browser);
        browser.open(Objects.requireNonNull(server.inputReader().readLine()));
        browser.awaitTextIn("h1", "Apps");
    }

    @AfterEach
    void findsNoProblems() {
        assertThat(audit.takeProblems()).isEmpty();
    }

    @AfterAll
    void close() throws InterruptedException {
        try (lab) {
            if (server != null) {
                server.destroy();
                server.waitFor();
            }
            if (browser != null) {
                browser.close();
            }
        }
    }

    @Test
    void listsEachAppWithItsVerdicts() {
        visit("");
        browser.awaitTextIn(
                "[aria-label=Apps]",
                "clock running, not checked not published no local data not needed bb:1 Newer: not checked",
                "wiki answering wiki.home anyone on the LAN backup only",
                " ago bb:1.3 Newer: not checked");
        assertThat(browser.text("a[href='https://wiki.home']")).contains("wiki.home");
        assertThat(browser.text("#sidebar nav")).isEqualTo("Apps Cluster Storage Network Settings");
        audit.check("apps");

        browser.fill("Search apps", "wiki.home");
        Await.untilEquals("the search finds the app", LabSwarm.SOON, "wiki", () -> browser.text("[data-app]"));
        browser.fill("Search apps", "");
        browser.press("wiki");
        browser.awaitText("Reachable by anyone on the LAN", "wiki_db running", "in 30 days", "Last change");
        audit.check("app");
    }

    @Test
    void historyNamesTheAuthorAndTheVersions() {
        openTab("History");
        browser.awaitTextIn("[aria-label=Deployments]", "2 (current) web: image 1.2 → 1.3", "socket:anna", "db: added");
        audit.check("app-history");
    }

    @Test
    void showsTheLogsOfAllServicesAndOpensAShell() {
        openTab("Logs");
        browser.awaitTextIn(".log", "serving", "stored");
        browser.press("Shell");
        browser.press("wiki_db.1");
        browser.awaitTextIn(".screen", "#");
        browser.type("cat /data/pages\n");
        browser.awaitTextIn(".screen", "stored");
        audit.check("app-shell");
    }

    @Test
    void showsNamesDataAndFiles() {
        openTab("Names");
        browser.awaitText("wiki.home", "Anyone on the LAN");
        audit.check("app-names");
        browser.press("Data");
        browser.awaitText("backup only", "wiki_data /data current", "volume wiki_data backed up");
        audit.check("app-data");
        browser.press("Files of wiki_data");
        browser.awaitText("pages");
    }

    @Test
    void usageCoversOnlyTheAppsServices() {
        String path = "/skep/usage/history?kind=service&range=1h";
        Await.untilMatches(
                "the node has recorded a sample",
                Duration.ofMinutes(3),
                () -> send("GET", path, ""),
                usage -> List.of("clock", "wiki_db", "wiki_web").stream().allMatch(usage::contains));
        assertThat(send("GET", path + "&stack=wiki", ""))
                .contains("wiki_db", "wiki_web")
                .doesNotContain("clock");

        openTab("Usage");
        browser.awaitTextIn(".charts", "CPU", "Memory", "Disk");
        audit.check("app-usage");
    }

    @ParameterizedTest
    @CsvSource({
        "stacks, Apps", "stack/wiki, wiki", "app/clock, clock", "app/gone, App not found",
                "app/service:clock/history, clock",
        "logs/wiki, Logs of wiki", "findings, Findings", "availability/wiki, wiki", "nodes, Nodes",
                "services, Services",
        "usage, Usage history", "jobs, Jobs", "volumes, Volumes", "volume/wiki_data, wiki_data", "https, HTTPS",
        "registry, Registry", "resources, Resources", "updates, Updates", "notifications, Notifications",
                "users, Users",
        "events, Events", "nothing, Page not found"
    })
    void aBookmarkOpensItsPage(String location, String title) {
        visit(location);
        Await.untilEquals("the page has loaded", LabSwarm.SOON, title, () -> browser.text("h1, .page > [aria-busy]"));
    }

    private void openTab(String label) {
        visit("app/wiki");
        browser.awaitText("Summary");
        browser.press(label);
    }

    private void visit(String location) {
        browser.run("location.hash = arguments[0]", "#/" + location);
        browser.awaitFrame();
    }

    private String send(String method, String path, String json) {
        try {
            SocketApi.Response response =
                    manager.api().send(method, path, json.replace('\'', '"'), Shell.COMMAND_TIMEOUT);
            assertThat(response.status()).as(response.body()).isEqualTo(200);
            return response.body();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
