package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.NotificationServers;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * An owner runs a real app, ntfy, with only a browser and its keyboard: from pasting its file to rolling back a bad
 * update. A viewer and another stack's operator then try the same.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class OwnerPathTest {
    private static final String COMPOSE = """
            # Push messages for the house.
            services:
              ntfy:
                image: localhost/ntfy:${VERSION}
                command: ntfy serve
                restart: unless-stopped
                environment:
                  NTFY_CACHE_FILE: /var/cache/ntfy/cache.db
                  NTFY_SMTP_SENDER_PASS: ${MAIL_PASSWORD}
                volumes:
                  - ./data:/var/cache/ntfy
                ports:
                  - 8080:80
                stop_grace_period: 1s
            """;
    private static final String SECRET = "hunter2";
    private static final String VARIABLES = "VERSION=1.2\nMAIL_PASSWORD=" + SECRET + "\n";
    private static final String BAD_RELEASE = """
            #!/bin/sh
            printf '\\033[1;31mcannot open\\033[0m the message cache\\n'
            exit 3
            """;

    /** Keeps the requests that change the cluster, so that other users can repeat them. */
    private static final String RECORD = """
            const send = window.fetch;
            window.fetch = (url, { method, body, ...rest }) => {
              if (method !== 'GET' && !/(fixes|preview|plan|open)$/.test(url)) {
                sessionStorage.requests = JSON.stringify([...JSON.parse(sessionStorage.requests ?? '[]'), { url, method, body }]);
              }
              return send(url, { method, body, ...rest });
            };""";

    /** A command is confirmed with its present plan, so that only the user's permissions can stop it. */
    private static final String REPEAT = """
            const send = async (url, method, body) => (await fetch(url, { method, body, headers: { 'Content-Type': 'application/json' } })).text();
            const responses = [];
            for (let { url, method, body } of JSON.parse(arguments[0])) {
              if (url.endsWith('commands/run')) {
                const request = JSON.parse(body);
                const preview = await send(url.replace(/run$/, 'preview'), method, JSON.stringify({ Commands: request.Commands }));
                body = JSON.stringify({ ...request, Fingerprint: preview.match(/"Fingerprint":"([^"]*)"/)[1] });
              }
              responses.push(`${url} ${await send(url, method, body)}`);
            }
            return responses;""";

    private static final String READ_FILES = """
            const { compose } = await import('/lib/api.js');
            const { Source } = await compose('open', { Name: arguments[0] });
            return Source.Project.Files.map((file) => atob(file.Content)).join();""";

    private final Lab lab = new Lab("path");
    private final List<AutoCloseable> started = new ArrayList<>();
    private ProxyLab cluster;
    private LabHost manager;
    private NotificationServers notifications;
    private Browser owner;
    private Browser viewer;
    private Browser operator;

    private final List<String> problems = new ArrayList<>();
    private PageAudit.Screen screen = PageAudit.DESKTOP;
    private String app = "";

    @BeforeAll
    void start() throws IOException, InterruptedException {
        cluster = new ProxyLab(lab, 1);
        manager = cluster.manager();
        lab.add(PasskeyLogin.BROWSER_HOST);
        manager.skep("dashboard", "up", "skep.home").expect();
        Path bad = Files.writeString(lab.state().resolve("ntfy"), BAD_RELEASE);
        Files.setPosixFilePermissions(bad, PosixFilePermissions.fromString("rwxr-xr-x"));
        load("ntfy:1.2", NotificationServers.ntfy());
        load("ntfy:1.3", bad.toString());
        cluster.createApp("shop_web", "shop.home", "--label=com.docker.stack.namespace=shop");
        notifications = new NotificationServers(lab.state(), lab.gateway());
        started.add(notifications);
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        owner = logIn("anna", "--role=admin");
        viewer = logIn("ben", "--role=viewer", "--all-apps");
        operator = logIn("carl", "--role=operator", "--stack=shop");
    }

    @AfterEach
    void reset() {
        manager.skep("notify", "rm", "phone");
        manager.skep("backup", "configure", "--disable");
        List<String> found = List.copyOf(problems);
        problems.clear();
        assertThat(found).isEmpty();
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
    void onADesktop() throws IOException {
        walk(PageAudit.DESKTOP, "alerts", () -> {
            owner.press("Edit");
            owner.press("Show variables");
            assertThat(owner.run("return document.querySelector('textarea').value"))
                    .isEqualTo(COMPOSE);
            owner.fill("Variables (.env)", VARIABLES.replace("1.2", "1.3"));
            owner.press("Preview changes");
            owner.awaitTextIn(".changes", "localhost/ntfy:1.3");
            audit(owner, "edit");
            owner.press("Deploy");
            owner.awaitTextIn(".pair .badge", "failed");
        });
    }

    @Test
    void onAPhone() throws IOException {
        walk(PageAudit.PHONE, "doorbell", () -> {
            owner.press("Update");
            owner.fill("Image", "localhost/ntfy:1.3");
            owner.awaitTextIn("dialog", "- Image: localhost/ntfy:1.2 + Image: localhost/ntfy:1.3");
            owner.press("Update");
            owner.awaitTextIn("dialog", "exit (3)");
            audit(owner, "update");
        });
    }

    private void walk(PageAudit.Screen size, String name, Runnable badUpdate) throws IOException {
        screen = size;
        app = name;
        openAsOwner(PasskeyLogin.ORIGIN);
        owner.run("sessionStorage.clear()");
        paste();
        addNameAndLogin();
        storeMessage();
        setUpBackup();
        addChannel();
        press("Apps", app);
        badUpdate.run();
        followNotification();
        readLogs();
        rollBack();
        String requests = String.valueOf(owner.run("return sessionStorage.requests"));
        visitTabs();

        String before = specAndContainers();
        tryAsViewer();
        trySettingsAndRequests(viewer, requests);
        tryAsOperator();
        trySettingsAndRequests(operator, requests);
        assertThat(specAndContainers()).isEqualTo(before);
    }

    private void paste() {
        enterFiles(owner);
        owner.awaitTextIn(".changes", "create service " + app + "_ntfy");
        assertThat(owner.text(".changes")).doesNotContain(SECRET);
        audit(owner, "paste");
        owner.press("Deploy");
        owner.awaitText("1 of 1 task running", "succeeded");
    }

    private void enterFiles(Browser user) {
        user.press("Deploy an app");
        user.fill("Stack name", app);
        user.fill("Compose file", COMPOSE);
        user.fill("Variables (.env)", VARIABLES);
        user.press("Preview changes");
    }

    private void addNameAndLogin() {
        press("Names", "Add a name");
        owner.fill("Name", app + ".home");
        tick("Require a login");
        owner.fill("Users", "anna");
        owner.awaitTextIn("dialog", address() + ": closed →", "anna", "A published port is closed");
        audit(owner, "name");
        confirm("Add a name");
        cluster.awaitResponse(manager.address(), address(), "401 Unauthorized");
    }

    private void storeMessage() {
        openApp("/v1/health", "\"healthy\":true");
        assertThat(owner.run("return (await fetch('/door', { method: 'POST', body: 'a parcel' })).status"))
                .hasToString("200");
        openAsOwner(PasskeyLogin.ORIGIN);
    }

    private void setUpBackup() {
        press("Storage", "Backups", "Set up backups");
        owner.fill("Repository", lab.state().resolve("backups").toString());
        owner.fill("Password", "two words");
        owner.fill("Repeat the password", "two words");
        audit(owner, "backup-form");
        confirm("Save");
        press("Apps", app, "Data", "Back up");
        confirm("Back up");
        owner.awaitTextIn(".properties", " ago");
    }

    private void addChannel() throws IOException {
        press("Settings", "Notifications", "Add a channel");
        owner.fill("Name", "phone");
        owner.fill("URL", notifications.ntfyUrl());
        owner.fill("Token", notifications.createNtfyToken());
        owner.fill("Delay in seconds", "0");
        tick("More settings");
        owner.fill("CA certificate", Files.readString(notifications.certificateFile()));
        audit(owner, "channel-form");
        owner.press("Save and test");
        owner.awaitText("Sent a test message to phone");
    }

    private void followNotification() {
        Await.until(
                "a notification of the failure",
                LabSwarm.SOON,
                () -> notifications.ntfyLink(app, "exit (3)").isPresent(),
                () -> notifications.ntfyMessages().toString());
        openAsOwner(notifications.ntfyLink(app, "exit (3)").orElseThrow());
        owner.awaitTextIn("h1", app);
        owner.awaitText("Needs attention", "1.2 → 1.3", "anna");
        audit(owner, "broken");
    }

    private void readLogs() {
        owner.press("Logs");
        owner.awaitTextIn(".log .red", "cannot open");
        owner.awaitTextIn(".log", "Listening on");
        audit(owner, "logs");
        owner.fill("Search logs", "open the");
        owner.awaitTextIn("mark", "open the");
        owner.saveDownloadsIn(lab.state());
        owner.press("Download");
        String file = lab.state().resolve(app + ".log").toString();
        assertThat(Await.untilPrints(() -> Shell.run("cat", file), " cannot open the message cache"))
                .doesNotContain("Listening on");
    }

    private void rollBack() {
        // Until the leader has judged the deployment, the dialog offers to cancel it instead.
        Await.untilPrints(() -> manager.skep("stack", "history", app), "failed");
        owner.press("Roll back");
        owner.awaitTextIn("dialog", "Returns " + app + " to deployment", "1.3 → 1.2");
        audit(owner, "rollback");
        confirm("Roll back");
        openApp("/v1/health", "\"healthy\":true");
        assertThat(owner.run("return (await fetch('/door/json?poll=1')).text()"))
                .asString()
                .contains("a parcel");
        assertThat(cluster.curl(manager.address(), address()).expect()).contains("401 Unauthorized");
        openAsOwner(PasskeyLogin.ORIGIN);
    }

    private void visitTabs() {
        owner.press(app);
        visit("Overview", "Reachable by");
        visit("Shell", app + "_ntfy.1");
        visit("Usage", "peak");
        assertThat(owner.text(".scale")).contains("core", "MiB");
        visit("Data", "/var/cache/ntfy");
        visit("Names", "with a login");
        visit("History", "1.3 → 1.2");
        visit("Apps", app + " answering " + app + ".home");
        owner.open("about:blank");
    }

    private void visit(String link, String text) {
        owner.press(link);
        owner.awaitText(text);
        audit(owner, link.toLowerCase(Locale.ROOT));
    }

    private void tryAsViewer() {
        open(viewer, PasskeyLogin.ORIGIN);
        awaitDenied("Deploy an app");
        viewer.press(app);
        awaitDenied("Edit", "Stop", "Restart", "Update", "Roll back", "Remove");
        viewer.press("Names");
        awaitDenied("Add a name", "Change access", "Remove name");
        viewer.press("Data");
        awaitDenied("Back up", "Restore", "Protect");
        audit(viewer, "viewer");
        viewer.open(PasskeyLogin.ORIGIN + "/#/deploy/" + app);
        viewer.awaitText("Edit " + app, "denied");
        assertThat(viewer.run("return document.querySelector('textarea')")).isNull();
        assertThat(viewer.run(READ_FILES, app))
                .asString()
                .as("generated from what a viewer sees")
                .contains("ntfy:1.2")
                .doesNotContain("# Push messages", SECRET);

        viewer.open(address());
        viewer.awaitText("No access to " + app + ".home", "logged in as ben");
        audit(viewer, "refused");
        viewer.open(address() + "/.skep-login?code=expired");
        viewer.awaitText("The login did not finish");
        audit(viewer, "expired");
    }

    private void awaitDenied(String... buttons) {
        viewer.awaitTextIn("button[aria-disabled=true][title*=denied]", buttons);
    }

    private void tryAsOperator() {
        open(operator, PasskeyLogin.ORIGIN + "/#/app/" + app);
        operator.awaitText("App not found");
        operator.press("Apps");
        operator.awaitTextIn("[data-app]", "shop");
        assertThat(operator.text("main")).doesNotContain(app);
        enterFiles(operator);
        operator.awaitText("denied");
        assertThat(operator.text("button[aria-disabled=true]")).contains("Deploy");
        audit(operator, "operator");
        operator.press("Discard edits");
    }

    private void trySettingsAndRequests(Browser user, String requests) {
        user.open(PasskeyLogin.ORIGIN + "/#/backups");
        user.awaitText("Only administrators see the backup settings");
        List.of("Settings", "Notifications").forEach(user::press);
        user.awaitText("Only administrators see the notification channels");
        assertThat(requests)
                .contains("compose/deploy", "--deploy", "skep/backup", "skep/notifications/phone", "rollback");
        assertThat((List<?>) Objects.requireNonNull(user.run(REPEAT, requests)))
                .allSatisfy(response -> assertThat(response)
                        .asString()
                        .containsPattern("access denied|no such service|(service|stack) \\w+ not found")
                        .doesNotContain(SECRET));
        user.open("about:blank");
    }

    private String specAndContainers() {
        return manager.docker("service", "inspect", "--format={{json .Spec}}", app + "_ntfy")
                        .expect()
                + manager.docker("ps", "-q", "--filter=name=" + app).expect();
    }

    private String address() {
        return "https://" + app + ".home";
    }

    private void openApp(String path, String text) {
        owner.open(address() + path);
        owner.awaitText(text);
    }

    private void openAsOwner(String url) {
        open(owner, url);
        owner.run(RECORD);
    }

    /** Reloads the page, even if only the fragment differs. */
    private void open(Browser user, String url) {
        user.open("about:blank");
        user.emulate(screen.width(), screen.height(), "light");
        user.open(url);
    }

    private void press(String... controls) {
        List.of(controls).forEach(owner::press);
    }

    private void tick(String checkbox) {
        owner.focus(checkbox);
        owner.type(" ");
    }

    private void confirm(String button) {
        owner.press(button);
        owner.awaitTextIn("dialog", "Done.");
        owner.press("Close");
    }

    private void audit(Browser user, String page) {
        try {
            PageAudit audit = new PageAudit(user);
            audit.check("path-" + page, screen);
            problems.addAll(audit.takeProblems());
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private Browser logIn(String... invitation) throws IOException {
        Browser browser = PasskeyLogin.browser(cluster, manager.address());
        started.add(browser);
        PasskeyLogin.accept(browser, PasskeyLogin.invite(manager, invitation), "dashboard:" + invitation[0]);
        browser.open("about:blank");
        return browser;
    }

    private void load(String image, String program) {
        manager.load(lab.image(image, List.of(program)));
        manager.docker("tag", image, "localhost/" + image).expect();
    }
}
