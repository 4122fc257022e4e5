package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Each client tries to remove an app's login, and curl judges the result. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class WideningAccessTest {
    private static final String LOGIN = "io.skep.proxy.login: all";
    private static final String SERVER = "echo hello >/index.html; exec httpd -f -p 8080 -h /";
    private static final String CLOSED = "401 Unauthorized";

    private final Lab lab = new Lab("widen");
    private ProxyLab cluster;
    private LabHost manager;

    @BeforeAll
    void start() {
        cluster = new ProxyLab(lab, 1);
        manager = cluster.manager();
        manager.skep("dashboard", "up", "skep.home").expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void aTerminalAsksAndAScriptNeedsAnOption() throws IOException {
        deploy(write("notes", SERVER, "")).expect();
        deploy(write("notes", SERVER, LOGIN)).expect();
        Path file = write("notes", SERVER, "io.skep.login: all");
        Shell.Result diff = manager.skep("stack", "diff", "--resolve-image=never", "-c", file.toString());
        assertThat(diff.expect()).contains("~ Access to https://notes.home: all users on the LAN -> anyone on the LAN");
        assertThat(diff.err()).contains(opens("notes"));

        for (String command :
                List.of("stack rollback notes", "service rollback notes_web", "compose -f " + file + " up -d")) {
            assertDeclined(command, opens("notes"));
        }
        await("notes", CLOSED);
        assertThat(onTerminal("y", "stack rollback notes").expect()).containsOnlyOnce(opens("notes"));
        await("notes", "hello");
        assertThat(manager.skep("stack", "history", "notes").expect())
                .contains(
                        "Deployment 2: https://notes.home of notes_web: anyone on the LAN -> all users on the LAN",
                        "Deployment 3: WARNING: " + opens("notes"));

        addLogin("notes_web");
        assertThat(onTerminal("n", "service update --yes --label-rm io.skep.proxy.login notes_web")
                        .expect())
                .containsOnlyOnce(opens("notes"))
                .doesNotContain("Continue?");
        addLogin("notes_web");
        Shell.Result docker = manager.docker("service", "rollback", "-d", "notes_web");
        assertThat(docker.expect() + docker.err()).contains(opens("notes"));
        addLogin("notes_web");
        assertThat(deploy(file).expectFailure()).contains(opens("notes"), "use --yes");
        manager.skep("stack", "rm", "notes").expect();
        assertThat(deploy(file).expectFailure()).contains(opens("notes"), "use --yes");
        Shell.Result script = manager.skep("stack", "deploy", "--yes", "--resolve-image=never", "-c", file.toString());
        assertThat(script.expect())
                .contains("did you mean io.skep.proxy.login?", "despite the label io.skep.login")
                .doesNotContain(opens("notes"));
        assertThat(script.err()).contains(opens("notes"));
    }

    @Test
    void aFailedUpdateKeepsItsLoginUntilTheDashboardRemovesIt() throws Exception {
        deploy(write("wiki", SERVER, "")).expect();
        Shell.Result failed = deploy(write("wiki", "exit 1", LOGIN));
        assertThat(failed.expectFailure() + failed.out())
                .contains("it runs the previous version", "the rollback keeps https://wiki.home restricted");
        await("wiki", CLOSED);

        manager.docker("service", "update", "-d", "--label-rm=io.skep.proxy.login", "wiki_web")
                .expect();
        addLogin("wiki_web");
        lab.add(PasskeyLogin.BROWSER_HOST);
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        try (Browser browser = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(browser, PasskeyLogin.invite(manager, "ben", "--role=admin"), "as dashboard:ben");
            browser.press("Cluster");
            browser.press("Services");
            browser.press("wiki_web");
            browser.press("Roll back");
            browser.press("Roll back");
            browser.awaitText(opens("wiki"));
            browser.type(Browser.ESCAPE);
            browser.awaitText("access stays as it is");
            await("wiki", CLOSED);
            browser.press("Roll back");
            browser.awaitText(opens("wiki"));
            browser.run("document.querySelector('[aria-labelledby=widening-title] .primary').click()");
            await("wiki", "hello");
        }
    }

    @Test
    void aCommitWaitsForTheOwner() throws IOException {
        manager.skep("stack", "follow", "blog", "file://" + commit(LOGIN)).expect();
        commit("");
        assertThat(manager.skep("stack", "sync", "blog").expectFailure()).contains(opens("blog"));
        assertThat(manager.skep("status").out()).contains("waits, because it would widen access");
        await("blog", CLOSED);
        manager.skep("stack", "sync", "--force", "blog").expect();
        await("blog", "hello");
    }

    @Test
    void removalsAndSettingsAreAnnounced() throws IOException {
        Path file = write("shop", SERVER, "");
        Files.writeString(
                file,
                service("admin", "shop", SERVER, LOGIN + ", io.skep.proxy.path: /admin") + "    depends_on: [web]\n",
                StandardOpenOption.APPEND);
        deploy(file).expect();
        assertDeclined("service rm shop_admin", "https://shop.home/admin opens to anyone");
        assertDeclined("proxy up --lan-subnet 203.0.113.0/24", "https://shop.home opens to anyone in 203.0.113.0/24");
        assertDeclined("dashboard up skep.home --public", "https://skep.home opens to all users on the internet");
        assertDeclined("dashboard up skep.home --public-login", "the login page of skep.home opens to the internet");
        assertThat(onTerminal("n", "compose -f " + file + " down").expect()).doesNotContain("opens to");
        deploy(file).expect();
        assertThat(onTerminal("n", "stack rm shop").expect()).doesNotContain("opens to");

        String device = "http://" + manager.address() + ":8099";
        manager.skep("proxy", "route", "add", "nas.home", device, "--login=all").expect();
        assertThat(manager.skep("proxy", "route", "add", "nas.home", device).expectFailure())
                .contains(opens("nas"), "use --yes");
        manager.skep("proxy", "route", "add", "--yes", "nas.home", device).expect();
    }

    private static String opens(String name) {
        return "https://" + name + ".home opens to anyone on the LAN";
    }

    private void assertDeclined(String command, String warning) {
        Shell.Result result = onTerminal("n", command);
        assertThat(result.out()).as(command).containsSubsequence(warning, "Continue?", "not confirmed");
        assertThat(result.status()).isEqualTo(1);
    }

    private Shell.Result onTerminal(String answer, String command) {
        return Shell.run(
                Shell.COMMAND_TIMEOUT,
                Map.of("DOCKER_HOST", manager.socket(), "TERM", "dumb"),
                List.of(
                        "sh",
                        "-c",
                        "echo $0 | script -qec \"$1\" /dev/null",
                        answer,
                        System.getProperty("skep.home") + "/bin/skep " + command));
    }

    private void addLogin(String service) {
        manager.skep("service", "update", "--label-add=io.skep.proxy.login=all", service)
                .expect();
    }

    private void await(String name, String response) {
        cluster.awaitResponse(manager.address(), "https://" + name + ".home", response);
    }

    private Shell.Result deploy(Path file) {
        return manager.skep("stack", "deploy", "--resolve-image=never", "-c", file.toString());
    }

    private Path commit(String labels) throws IOException {
        Path directory = write("blog", SERVER, labels).resolveSibling("");
        String script = "git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm change";
        Shell.run("env", "--chdir", directory.toString(), "sh", "-ec", script).expect();
        return directory;
    }

    private Path write(String stack, String command, String labels) throws IOException {
        Path directory = Files.createDirectories(lab.state().resolve(stack));
        return Files.writeString(
                directory.resolve("compose.yaml"), "services:\n" + service("web", stack, command, labels));
    }

    private static String service(String name, String host, String command, String labels) {
        return """
                %s:
                  image: bb:1
                  command: [sh, -c, "%s"]
                  stop_grace_period: 100ms
                  ulimits: {nproc: 2000, nofile: 2000}
                  deploy:
                    update_config: {monitor: 1s}
                    labels: {io.skep.proxy.host: %s.home, io.skep.proxy.port: 8080, %s}
                """.formatted(name, command, host, labels).indent(2);
    }
}
