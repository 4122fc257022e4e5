package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Acts on apps in the hosted dashboard. Each test has an app of its own. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class AppActionsTest {
    private static final String STACK = """
            services:
              db:
                image: localhost/bb:1
                command: sleep 1d
                stop_grace_period: 100ms
                environment: [VERSION=NUMBER]
                volumes: ["data:/data"]
                deploy: {update_config: {monitor: 1s}, rollback_config: {monitor: 1s}}
            volumes:
              data:
            """;

    private final Lab lab = new Lab("actions");
    private ProxyLab cluster;
    private LabHost manager;
    private Browser browser;
    private PageAudit audit;

    @BeforeAll
    void logIn() throws IOException {
        cluster = new ProxyLab(lab, 1);
        manager = cluster.manager();
        manager.docker("tag", "bb:1", "localhost/bb:1").expect();
        manager.docker("tag", "bb:1", "localhost/bb:2").expect();
        skep("volume policy pinned");
        skep("dashboard up skep.home");
        lab.add(PasskeyLogin.BROWSER_HOST);
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        browser = PasskeyLogin.browser(cluster, manager.address());
        audit = new PageAudit(browser);
        PasskeyLogin.accept(browser, PasskeyLogin.invite(manager, "owner", "--role=admin"), "dashboard:owner");
    }

    @AfterEach
    void checkPage() {
        browser.type(Browser.ESCAPE);
        assertThat(browser.errors()).isEmpty();
        assertThat(audit.takeProblems()).isEmpty();
    }

    @AfterAll
    void close() throws InterruptedException {
        try (lab) {
            if (browser != null) {
                browser.close();
            }
        }
    }

    @Test
    void stopsStartsAndRestarts() throws IOException {
        deploy("shop", 1);
        open("app/shop");
        browser.press("Stop");
        awaitPreview("stop -p shop", "shop_db");
        confirm("Stop", "shop_db: stopped");
        assertThat(container(manager, "shop")).isEmpty();

        browser.press("Start");
        confirm("Start", "1/1 running");
        String started = container(manager, "shop");
        browser.press("Restart");
        confirm("Restart", "1/1 running");
        assertThat(container(manager, "shop")).isNotEmpty().isNotEqualTo(started);
        String log = skep("access log --user=dashboard:owner");
        assertThat(log).contains("/stop", "/start", "/restart").doesNotContain("service-changes");
        assertThat(log.lines()).filteredOn(line -> line.contains("/stop")).allMatch(line -> line.contains("shop_db"));
    }

    @Test
    void rollsBackOnlyAsPreviewed() throws IOException {
        deploy("wiki", 1);
        inTask(manager, "wiki", "echo first >/data/rows");
        open("app/wiki");
        browser.press("Update");
        browser.fill("Image", "localhost/bb:2");
        browser.awaitTextIn("dialog", "localhost/bb:1 -> localhost/bb:2");
        confirm("Update", "1/1 running");

        browser.press("Roll back");
        awaitPreview("stack rollback wiki", "Would return to deployment 1", "the data stays");
        deploy("wiki", 2, "--safe");
        inTask(manager, "wiki", "echo second >/data/rows");
        browser.press("Roll back");
        browser.awaitTextIn("dialog", "the plan has changed", "Would return to deployment 2");

        browser.focus("Also restore the data");
        browser.type(" ");
        awaitPreview("stack rollback wiki --data", "Later writes to wiki_data");
        audit.check("action-rollback");
        confirm("Roll back", "is rolled back, with its data");
        assertThat(inTask(manager, "wiki", "echo $VERSION $(cat /data/rows)")).isEqualTo("1 first");
        assertThat(skep("stack history wiki")).containsPattern("dashboard:owner +rollback to 2, with data");
    }

    @Test
    void backsUpAndRestores() throws IOException {
        deploy("notes", 1);
        inTask(manager, "notes", "echo first >/data/rows");
        String settings = "{'IntervalSeconds': 0, 'Repository': {'Location': '"
                + lab.state().resolve("repository") + "', 'Password': 'x'}}";
        assertThat(manager.api()
                        .send("POST", "/skep/backup", settings.replace('\'', '"'), Shell.COMMAND_TIMEOUT)
                        .status())
                .isEqualTo(200);
        open("app/notes/data");
        browser.press("Restore");
        browser.awaitTextIn("dialog", "has no backup of volume notes_data");
        browser.press("Cancel");
        browser.press("Back up");
        awaitPreview("backup run notes_data", "volume notes_data");
        confirm("Back up", "snapshot");

        inTask(manager, "notes", "echo second >/data/rows");
        browser.press("Restore");
        browser.awaitTextIn("dialog", "notes_data loses the changes since the backup", "The tasks of notes_db restart");
        assertThat(inTask(manager, "notes", "cat /data/rows")).isEqualTo("second");
        confirm("Restore", "Restored volume notes_data");
        assertThat(inTask(manager, "notes", "cat /data/rows")).isEqualTo("first");
    }

    @Test
    void protectsAndFailsOver() throws IOException {
        LabHost worker = cluster.start(2);
        worker.docker("tag", "bb:1", "localhost/bb:1").expect();
        cluster.swarm().join(worker, "worker");
        try {
            skep("node pause " + manager.name());
            try {
                deploy("album", 1);
            } finally {
                skep("node resume " + manager.name());
            }
            inTask(worker, "album", "echo photo >/data/rows");
            open("app/album/data");
            browser.press("Protect");
            browser.focus("Method");
            browser.type(Browser.ARROW_DOWN.repeat(3));
            browser.awaitTextIn(
                    "dialog", "--method periodic", "album_data periodic " + worker.name() + " " + manager.name());
            audit.check("action-protect");
            confirm("Apply", "The protection of stack album is on");
        } finally {
            worker.powerOff();
            Await.untilContains(() -> cluster.swarm().node(manager, worker), "Down");
        }
        browser.press("Fail over");
        browser.focus("The lost node is switched off");
        browser.type(" ");
        awaitPreview("stack failover album --node-is-off", "The app loses what it wrote", "album_data");
        confirm("Fail over", "has failed over");
        assertThat(inTask(manager, "album", "cat /data/rows")).isEqualTo("photo");
        browser.awaitText("Fail back");
        // A new volume would wait for a node that may have a copy of it.
        skep("node rm --force " + worker.name());
    }

    @Test
    void appliesTheFixOfAFinding() {
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--name=hungry",
                        "--reserve-memory=9t",
                        "--update-monitor=1s",
                        "--stop-grace-period=0s",
                        "localhost/bb:1",
                        "sleep",
                        "1d")
                .expect();
        open("app/hungry");
        browser.press("Update hungry");
        browser.fill("Size", "16m");
        awaitPreview("service update --reserve-memory 16m hungry", "MemoryBytes");
        browser.press("Update");
        browser.awaitTextIn("dialog", "hungry: 1/1 running", "Done.");
        audit.check("action-progress");
    }

    @Test
    void commandsHaveOnlyTheRoleOfTheirUser() throws IOException, InterruptedException {
        deploy("blog", 1);
        String running = container(manager, "blog");
        try (Browser other = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(other, PasskeyLogin.invite(manager, "reader", "--role=viewer"), "dashboard:reader");
            assertThat(run(other, "stop -p blog")).contains("access denied");
            assertThat(run(other, "stack rollback blog")).contains("access denied");
            assertThat(run(other, "volume release blog_data")).contains("access denied");
            assertThat(skep("access log --user=dashboard:reader")).contains("/stop");

            PasskeyLogin.accept(
                    other,
                    PasskeyLogin.invite(manager, "stranger", "--role=operator", "--stack=other"),
                    "dashboard:stranger");
            assertThat(run(other, "stop -p blog")).contains("not deployed");
            assertThat(run(other, "stack rollback blog --to 1")).contains("access denied");
            assertThat(container(manager, "blog")).isEqualTo(running);

            PasskeyLogin.accept(
                    other,
                    PasskeyLogin.invite(manager, "author", "--role=operator", "--stack=blog"),
                    "dashboard:author");
            deploy("blog", 2);
            assertThat(run(other, "stack rollback blog")).isEqualTo("done");
            assertThat(inTask(manager, "blog", "echo $VERSION")).isEqualTo("1");
            assertThat(run(other, "stack protect blog")).contains("admin role");
        }
    }

    /** Sends what a button would, also if the page has disabled it. */
    private static String run(Browser user, String command) {
        return String.valueOf(user.run("""
                const commands = [arguments[0].split(' ')];
                const { previewCommands, runCommands } = await import(new URL('lib/commands.js', document.baseURI));
                return previewCommands(commands).then((plan) => runCommands(commands, plan.Fingerprint, () => {}))
                  .then(() => 'done', (error) => error.message);""", command));
    }

    private void open(String route) {
        browser.open(PasskeyLogin.ORIGIN + "/#/" + route);
        browser.awaitTextIn("h1", route.split("/", -1)[1]);
    }

    private void awaitPreview(String command, String... parts) {
        String plan = skep(command + " --dry-run");
        assertThat(plan).contains(parts);
        browser.awaitTextIn("dialog", "skep " + command, plan.replaceAll("\\s+", " "));
    }

    private void confirm(String button, String progress) {
        browser.press(button);
        browser.awaitTextIn("dialog", progress, "Done.");
        browser.press("Close");
    }

    private void deploy(String stack, int version, String... options) throws IOException {
        Path file = Files.writeString(
                lab.state().resolve(stack + ".yaml"), STACK.replace("NUMBER", String.valueOf(version)));
        skep("stack deploy --resolve-image=never -c " + file + " " + stack + " " + String.join(" ", options));
    }

    private String skep(String command) {
        return manager.skep(command.strip().split(" ", -1)).expect();
    }

    private static String container(LabHost host, String stack) {
        return host.docker("ps", "-q", "--filter", "name=" + stack + "_db").expect();
    }

    private static String inTask(LabHost host, String stack, String script) {
        return host.docker("exec", container(host, stack), "sh", "-ec", script).expect();
    }
}
