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
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
                command: sh -ec 'until test -e /data/damaged; do /bin/sleep 1; done; echo the data is damaged; exit 1'
                stop_grace_period: 100ms
                environment: [VERSION=NUMBER]
                volumes: ["data:/data", "./uploads:/uploads"]
                deploy: {update_config: {monitor: 1s}, rollback_config: {monitor: 1s}}
            volumes:
              data:
            """;

    private static final String PROJECT = """
            services:
              db:
                image: localhost/bb:1
                command: sh -ec 'until test -e /data/damaged; do /bin/sleep 1; done; echo the data is damaged; exit 1'
                stop_signal: SIGKILL
                restart: unless-stopped
                volumes: ["data:/data", "./uploads:/uploads"]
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
        awaitPlan("stop", "Stops shop_db.");
        browser.awaitCommand("skep stop -p shop");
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
        awaitPlan("update", "- Image: localhost/bb:1 + Image: localhost/bb:2");
        browser.press("Update");
        browser.awaitTextIn("dialog .steps", "Get the images", "done: Start the new version", "wiki_db: 1/1");
        finish("update-done");

        browser.press("Roll back");
        awaitPlan("rollback", "Returns wiki to deployment 1", "image 2 → 1", "The data stays");
        deploy("wiki", 2, "--safe");
        inTask(manager, "wiki", "echo second >/data/rows");
        browser.press("Roll back");
        awaitPlan("rollback-changed", "the plan has changed", "Returns wiki to deployment 2");

        browser.focus("Also restore the data");
        browser.type(" ");
        awaitPlan("rollback-data", "You lose what was written to", "“data”", "of wiki since the deployment of");
        browser.press("Roll back");
        browser.awaitTextIn("dialog .steps", "done: Restore the data", "done: Start the earlier version");
        finish("rollback-done");
        assertThat(inTask(manager, "wiki", "echo $VERSION $(cat /data/rows)")).isEqualTo("1 first");
        assertThat(skep("stack history wiki")).containsPattern("dashboard:owner +rollback to 2, with data");
    }

    @Test
    void backsUpAndRestores() throws IOException {
        deploy("notes", 1);
        inTask(manager, "notes", "echo first >/data/rows");
        configureBackups();
        open("app/notes/data");
        browser.press("Restore");
        choose("What to restore", "Only “data”");
        awaitPlan("restore-nothing", "has no backup of volume “data” of notes");
        browser.press("Cancel");
        browser.press("Back up");
        awaitPlan("backup", "Backs up to", "notes");
        browser.press("Back up");
        browser.awaitTextIn("dialog .steps", "done: “data” of notes");
        finish("backup-done");

        inTask(manager, "notes", "echo second >/data/rows");
        browser.press("Restore");
        choose("What to restore", "Only “data”");
        awaitPlan("restore-volume", "You lose what was written to “data” of notes", "The tasks of notes_db restart");
        assertThat(inTask(manager, "notes", "cat /data/rows")).isEqualTo("second");
        confirm("Restore", "Restore notes");
        assertThat(inTask(manager, "notes", "cat /data/rows")).isEqualTo("first");

        skep("backup run");
        deploy("notes", 2);
        inTask(manager, "notes", "echo third >/data/rows");
        browser.press("Restore");
        awaitPlan("restore-stack", "Returns notes to its backup of", "./uploads", "localhost/bb:1");
        browser.press("Restore");
        finish("restore-stack-done");
        assertThat(inTask(manager, "notes", "echo $VERSION $(cat /data/rows)")).isEqualTo("1 first");
    }

    @Test
    void backsUpAndRestoresAProject() throws IOException {
        configureBackups();
        composeUp(manager, "diary");
        inProject(manager, "diary", "echo first | tee /data/rows >/uploads/rows");
        openProject("diary");
        browser.press("Back up");
        awaitPlan("project-backup", "Backs up to", "diary");
        confirm("Back up", "diary");
        browser.awaitTextIn(".properties", "backup only", " ago");
        browser.awaitTextIn("[aria-label='Volumes and host paths']", "./uploads", "Exclude");
        assertThat(skep("volume ls")).containsPattern("(?m)^diary_data .* 20\\d\\d-");
        audit.check("project-data");

        inProject(manager, "diary", "echo second | tee /data/rows >/uploads/rows");
        browser.press("Restore");
        awaitPlan("project-restore", "You lose what was written to", "“data”", "“./uploads”", "Returns diary on");
        browser.press("Restore");
        browser.awaitTextIn("dialog", "under names that end in .replaced-");
        finish("project-restore-done");
        assertThat(inProject(manager, "diary", "echo $(cat /data/rows /uploads/rows)"))
                .isEqualTo("first first");

        String uploads = lab.state().resolve("diary/uploads").toString();
        browser.open(PasskeyLogin.ORIGIN + "/#/backups");
        browser.press("Exclude a path");
        browser.fill("Host path, or VOLUME/PATH", uploads);
        awaitPlan("exclude", "the backups leave out " + uploads);
        confirm("Exclude a path", "");
        assertThat(skep("backup run diary") + skep("backup status")).contains("you have excluded it");
        browser.press("Include");
        awaitPlan("include", "the backups include " + uploads);
        confirm("Include", "");
        assertThat(skep("backup run diary") + skep("backup status")).doesNotContain("you have excluded it");
    }

    @Test
    void showsTheProgressOfAnyDeployment() throws IOException {
        Path file = Files.writeString(lab.state().resolve("slow.yaml"), """
                services:
                  db:
                    image: localhost/bb:1
                    command: sleep 1d
                    stop_grace_period: 100ms
                    healthcheck: {test: test -e /ready, interval: 1s, start_period: 5m}
                """);
        skep("stack deploy --detach --resolve-image=never -c " + file + " slow");
        open("app/slow");
        browser.awaitTextIn(
                ".deployment", "done: Get the images", "working: Start the new version", "working: slow_db");
        audit.check("deploying");
        Await.untilMatches(
                "its container", Shell.COMMAND_TIMEOUT, () -> container(manager, "slow"), id -> !id.isEmpty());
        inTask(manager, "slow", "touch /ready");
        browser.awaitTextIn(".pair .badge", "succeeded");
    }

    @Test
    void foldsAwayTheAdviceForATerminal() {
        browser.open(PasskeyLogin.ORIGIN + "/#/");
        Map.of(
                        "node oak is up; to lose nothing, run \"skep volume move data --to elm\"",
                        "node oak is up",
                        "without oak, it returns after \"skep app failover shop\"",
                        "without oak, it returns after a command",
                        "a failover needs that node switched off, and --node-is-off",
                        "a failover needs that node switched off",
                        "the changes stay (skep stack rollback shop undoes them); fix the cause",
                        "the changes stay; fix the cause",
                        "snapshot 8c1f341a lacks wiki:1@sha256:0123456789abcdef",
                        "the backup lacks wiki:1",
                        "skep.home is in use by my--app, in /srv/my_app",
                        "skep.home is in use by my--app, in /srv/my_app")
                .forEach((message, shown) ->
                        assertThat(browser.run("""
                        const { plainText } = await import(new URL('ui/messages.js', document.baseURI));
                        return plainText(arguments[0]);""", message)).isEqualTo(shown));
    }

    @Test
    void showsWhyAnUpdateFailed() throws IOException {
        deploy("forum", 1);
        String broken = manager.docker(
                        "run",
                        "-d",
                        "bb:1",
                        "sh",
                        "-c",
                        "rm /bin/sleep; printf '#!/bin/sh\\necho no such table; exit 3' >/bin/sleep; chmod +x /bin/sleep")
                .expect();
        manager.docker("wait", broken).expect();
        manager.docker("commit", broken, "localhost/bb:3").expect();
        open("app/forum");
        browser.press("Update");
        browser.fill("Image", "localhost/bb:3");
        awaitPlan("bad-update", "localhost/bb:3");
        browser.press("Update");
        browser.awaitTextIn("dialog .steps", "Start the new version");
        awaitPlan("bad-update-failed", "failed: Start the new version", "exit (3)", "no such table");
        browser.press("Back");
        browser.awaitTextIn("dialog", "Changes forum_db");
    }

    @Test
    void takesAStackAndAProjectThroughACrashARestoreAndAFailover() throws IOException {
        LabHost worker = cluster.start(2);
        worker.docker("tag", "bb:1", "localhost/bb:1").expect();
        cluster.swarm().join(worker, "worker");
        try {
            loseAndRegain(worker);
        } finally {
            // The other tests expect their tasks on the manager.
            if (worker.isRunning()) {
                worker.powerOff();
            }
            skep("node rm --force " + worker.name());
        }
    }

    private void loseAndRegain(LabHost worker) throws IOException {
        try {
            skep("node pause " + manager.name());
            try {
                deploy("album", 1);
            } finally {
                skep("node resume " + manager.name());
            }
            inTask(worker, "album", "echo photo >/data/rows");
            configureBackups();
            open("app/album/data");
            awaitFirstStart("stack");
            crashAndRestore("stack", () -> inTask(worker, "album", "touch /data/damaged"));
            browser.press("Protect");
            awaitPlan("protect", "A failover loses about the last 15 min", "Only when you start it");
            choose("Periodic copies", "Every 5 minutes");
            awaitPlan("protect-5m", "data", "Copied from " + worker.name() + " to " + manager.name() + " every 5 min");
            browser.press("Protect");
            browser.awaitTextIn("dialog", "If its node is lost, album can fail over");
            finish("protect-done");
            browser.press("Fail over");
            awaitPlan("failover-refused", "no node with its data is down");
            browser.press("Cancel");
            protectProject(worker);
        } finally {
            worker.powerOff();
            Await.untilContains(() -> cluster.swarm().node(manager, worker), "Down");
        }
        open("app/album/data");
        browser.press("Fail over");
        awaitPlan(
                "failover",
                "You lose what was written to",
                "“data”",
                "of album since the copy of",
                "Switch that node off");
        assertThat(browser.text("dialog button[aria-disabled=true]")).isEqualTo("Fail over");
        browser.focus("The lost node is switched off");
        browser.type(" ");
        browser.awaitCommand("skep app failover album --node-is-off");
        browser.focus("Fail over");
        awaitPlan("failover-confirmed", manager.name() + " takes over from " + worker.name());
        browser.press("Fail over");
        finish("failover-done");
        assertThat(inTask(manager, "album", "cat /data/rows")).isEqualTo("photo");
        failProjectOver(worker);

        worker.powerOn();
        worker.restart();
        List.of("ledger", "album")
                .forEach(app -> Await.untilSucceeds(() -> manager.skep("app", "failback", app, "--dry-run")));
        browser.press("Fail back");
        awaitPlan("project-failback", "Moves ledger and its data from " + manager.name() + " back to " + worker.name());
        browser.press("Fail back");
        finish("project-failback-done");
        assertThat(inProject(worker, "ledger", "echo $(cat /data/rows)")).isEqualTo("first second");
        move("project", "ledger");
        assertThat(inProject(manager, "ledger", "echo $(cat /data/rows)")).isEqualTo("first second");
        browser.press("Overview");
        browser.awaitText("2 incidents in");
        open("app/album/data");
        browser.press("Fail back");
        awaitPlan("failback", "Moves album and its data", "Nothing is lost");
        browser.press("Fail back");
        finish("failback-done");
        assertThat(inTask(worker, "album", "cat /data/rows")).isEqualTo("photo");
        move("stack", "album");
        assertThat(inTask(manager, "album", "cat /data/rows")).isEqualTo("photo");

        browser.press("Protect");
        choose("Method", "End the protection");
        awaitPlan("unprotect", "The data in the second copy of", "Ends the protection of album");
        confirm("Apply", "Protect album");
        skep("app protect ledger --off --yes");
        manager.docker("rm", "--force", "ledger-db-1").expect();
        skep("stack rm album --volumes --yes");
    }

    private void move(String kind, String app) {
        browser.press("Move");
        awaitPlan(kind + "-move", "Moves " + app + " to " + manager.name(), "./uploads");
        browser.press("Move");
        finish(kind + "-move-done");
    }

    private void awaitFirstStart(String kind) {
        browser.awaitTextIn(".page-header", "running, not checked");
        audit.check(kind + "-first-start");
    }

    /** Begins and ends on the app's tab "Data". */
    private void crashAndRestore(String kind, Runnable damage) {
        browser.press("Back up");
        awaitPlan(kind + "-backup-before-crash", "Backs up");
        browser.press("Back up");
        browser.awaitTextIn("dialog", "“./uploads” of", "has no files");
        finish(kind + "-backed-up");
        damage.run();
        browser.press("Overview");
        browser.awaitTextIn(".page-header", "failing");
        browser.awaitTextIn(".evidence", "the data is damaged");
        audit.check(kind + "-crashed");
        browser.press("Data");
        browser.press("Restore");
        if (kind.equals("stack")) {
            // Its button backs up only the volumes.
            choose("What to restore", "Only “data”");
        }
        awaitPlan(kind + "-restore-after-crash", "You lose what was written to", "“data”");
        browser.press("Restore");
        finish(kind + "-restored");
        browser.press("Overview");
        Await.untilMatches(
                "a stable run",
                Duration.ofMinutes(3),
                () -> browser.text(".page-header"),
                header -> header.contains("running, not checked"));
        browser.awaitText("1 incident in");
        audit.check(kind + "-recovered");
        browser.press("Data");
    }

    private void protectProject(LabHost worker) throws IOException {
        composeUp(worker, "ledger");
        inProject(worker, "ledger", "echo first >/data/rows");
        openProject("ledger");
        awaitFirstStart("project");
        browser.press("Approve");
        confirm("Approve", "Approve");
        crashAndRestore("project", () -> inProject(worker, "ledger", "touch /data/damaged"));
        browser.press("Protect");
        awaitPlan("project-protect", "A failover loses about", "containers and files", "you allow this project");
        browser.press("Protect");
        browser.awaitTextIn("dialog", "If its node is lost, ledger can fail over");
        finish("project-protect-done");
        browser.awaitTextIn(".properties", manager.name() + ", copied");
        audit.check("project-protected");
    }

    private void failProjectOver(LabHost worker) {
        openProject("ledger");
        browser.awaitTextIn(".page-header", "failing", "Fail over");
        assertThat(browser.text(".page-header")).doesNotContain("running");
        browser.press("Fail over");
        awaitPlan(
                "project-failover",
                "You lose what was written to “./uploads” and “data” of ledger",
                "takes over from " + worker.name());
        browser.focus("The lost node is switched off");
        browser.type(" ");
        browser.press("Fail over");
        finish("project-failover-done");
        assertThat(inProject(manager, "ledger", "cat /data/rows; echo second >>/data/rows"))
                .isEqualTo("first");
        browser.awaitTextIn(".page-header", "On " + manager.name());
        audit.check("project-failed-over");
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
        browser.fill("Size", "much");
        awaitPlan("fix-invalid", "much", "Correct that field");
        browser.fill("Size", "16m");
        awaitPlan("fix", "- Reserved memory: 9.0 TiB + Reserved memory: 16 MiB");
        browser.press("Update");
        browser.awaitTextIn("dialog", "hungry: 1/1 running", "Done.");
        audit.check("action-progress");
    }

    @Test
    void commandsHaveOnlyTheRoleOfTheirUser() throws IOException, InterruptedException {
        deploy("blog", 1);
        String running = container(manager, "blog");
        try (Browser other = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(
                    other, PasskeyLogin.invite(manager, "reader", "--role=viewer", "--all-apps"), "dashboard:reader");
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
            assertThat(run(other, "app protect blog")).contains("admin role");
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

    private void openProject(String name) {
        browser.open(PasskeyLogin.ORIGIN + "/#/");
        browser.press(name);
        browser.press("Data");
    }

    /** Also checks the dialog's look at both sizes, and that it has no volume's generated name. */
    private void awaitPlan(String step, String... texts) {
        browser.awaitTextIn("dialog", texts);
        audit.check("action-" + step);
        assertThat(browser.text("dialog")).doesNotContainPattern("[a-z]_(data|uploads)|bind-");
    }

    private void finish(String step) {
        awaitPlan(step, "Done.");
        browser.press("Close");
    }

    private void choose(String field, String option) {
        browser.focus(field);
        browser.type(Browser.ARROW_DOWN.repeat(((Number) Objects.requireNonNull(browser.run(
                        "return [...document.activeElement.options].findIndex(({ text }) => text === arguments[0])",
                        option)))
                .intValue()));
    }

    private void configureBackups() throws IOException {
        String settings = "{'IntervalSeconds': 0, 'Repository': {'Location': '"
                + lab.state().resolve("repository") + "', 'Password': 'x'}}";
        assertThat(manager.api()
                        .send("POST", "/skep/backup", settings.replace('\'', '"'), Shell.COMMAND_TIMEOUT)
                        .status())
                .isEqualTo(200);
    }

    private void composeUp(LabHost host, String project) throws IOException {
        Path directory = lab.state().resolve(project);
        Files.createDirectories(directory.resolve("uploads"));
        Path file = Files.writeString(directory.resolve("compose.yaml"), PROJECT);
        Path compose =
                Path.of(System.getProperty("skep.newer.docker"), "usr/libexec/docker/cli-plugins/docker-compose");
        Shell.run(
                        Shell.COMMAND_TIMEOUT,
                        Map.of("DOCKER_HOST", host.socket(), "DOCKER_CONFIG", lab.state() + "/docker-config"),
                        List.of(compose.toString(), "-f", file.toString(), "up", "-d"))
                .expect();
    }

    private static String inProject(LabHost host, String project, String script) {
        return host.docker("exec", project + "-db-1", "sh", "-ec", script).expect();
    }

    private void confirm(String button, String progress) {
        browser.press(button);
        browser.awaitTextIn("dialog", progress, "Done.");
        browser.press("Close");
    }

    private void deploy(String stack, int version, String... options) throws IOException {
        Path directory = lab.state().resolve(stack);
        Files.createDirectories(directory.resolve("uploads"));
        Path file =
                Files.writeString(directory.resolve("compose.yaml"), STACK.replace("NUMBER", String.valueOf(version)));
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
