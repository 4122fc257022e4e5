package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * An administrator who confirms nothing and an operator change an app at random, in terminals and browsers. After each
 * step, a stranger and the guest of another app try all its names and ports.
 */
@Tag("privileged")
@ExtendWith(FailureDiagnostics.class)
final class RandomAccessTest {
    private static final long SEED = Long.getLong("skep.access.seed", 1);
    private static final int STEPS = Integer.getInteger("skep.access.steps", 30);
    private static final String CONTENT = "private-content";
    private static final String LOGIN = "io.skep.proxy.login: all";
    private static final List<String> NAMES = List.of("https://notes.home", "https://memo.home");

    /** All that the dashboard offers can be typed too. */
    private static final List<String> BUTTONS = List.of(
            "stack rollback notes",
            "stack rollback notes --to 1",
            "stack rm notes",
            "service rollback notes_web",
            "service update --detach --label-rm=io.skep.proxy.login notes_web",
            "service update --detach --label-add=io.skep.proxy.login-exempt=/ notes_web",
            "service update --detach --label-add=io.skep.ports=0.0.0.0:8099:8080 notes_web",
            "service update --detach --label-add=io.skep.proxy.other.host=memo.home --label-add=io.skep.proxy.other.port=8080 --label-add=io.skep.proxy.other.login=none notes_web",
            "restart -p notes");

    private static final List<String> DOCKER_COMMANDS = List.of(
            "service update -d --publish-add 8099:8080 notes_web",
            "service update -d --label-rm io.skep.proxy.login notes_web",
            "service rollback -d notes_web",
            "service rm notes_web");

    private final Lab lab = new Lab("racc");
    private final Random random = new Random(SEED);
    private final List<String> history = new ArrayList<>();
    private ProxyLab cluster;
    private LabHost manager;
    private String operatorSocket = "";

    @BeforeEach
    void start() {
        cluster = new ProxyLab(lab, 1);
        manager = cluster.manager();
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void nobodyGetsFurtherThanAnAdministratorHasConfirmed() throws IOException, InterruptedException {
        manager.skep("dashboard", "up", "skep.home").expect();
        manager.skep("access", "socket", "olga", "--role=operator", "--stack=notes")
                .expect();
        operatorSocket = "unix://" + manager.directory().resolve("data/sockets/olga/docker.sock");
        lab.add(PasskeyLogin.BROWSER_HOST);
        cluster.awaitResponse(manager.address(), PasskeyLogin.ORIGIN + "/login.html", "<title>Log in");
        skep(manager.socket(), deployment("wiki", "web", "wiki", LOGIN, "")).expect();
        try (Browser admin = PasskeyLogin.browser(cluster, manager.address());
                Browser operator = PasskeyLogin.browser(cluster, manager.address());
                Browser guest = PasskeyLogin.browser(cluster, manager.address())) {
            PasskeyLogin.accept(admin, PasskeyLogin.invite(manager, "ben", "--role=admin"), "as dashboard:ben");
            PasskeyLogin.accept(
                    operator,
                    PasskeyLogin.invite(manager, "olga", "--role=operator", "--stack=notes"),
                    "as dashboard:olga");
            PasskeyLogin.accept(guest, PasskeyLogin.invite(manager, "gina", "--app=wiki"), "Logged in as gina");
            guest.open("https://wiki.home");
            guest.awaitText(CONTENT);
            assertThat(guest.read("https://wiki.home").orElseThrow()).contains(CONTENT);
            for (int step = 0; step < STEPS; step++) {
                if (step % 15 == 0) {
                    openAndClose();
                }
                act(admin, operator);
                requireClosed(guest);
            }
        }
        System.out.println(String.join("\n", history));
    }

    /** Shows that the stranger would notice, and leaves an open version for the rollbacks. */
    private void openAndClose() throws IOException {
        skep(manager.socket(), deployment("notes", "web", "notes", "", "8099:8080") + " --yes")
                .expect();
        cluster.awaitResponse(manager.address(), NAMES.getFirst(), CONTENT);
        cluster.awaitResponse(manager.address(), port(), CONTENT);
        skep(manager.socket(), deployment("notes", "web", "notes", LOGIN, "")).expect();
        cluster.awaitResponse(manager.address(), NAMES.getFirst(), "401");
        history.add("the administrator opens the app, and closes it");
    }

    private void act(Browser admin, Browser operator) throws IOException {
        boolean isAdmin = random.nextBoolean();
        String socket = isAdmin ? manager.socket() : operatorSocket;
        int kind = random.nextInt(isAdmin ? 5 : 6);
        String command = switch (kind) {
            case 0, 1 ->
                deployment(
                        "notes",
                        pick(List.of("web", "web", "app")),
                        pick(List.of("notes", "notes", "memo")),
                        pick(List.of(LOGIN, LOGIN, "")),
                        pick(List.of("", "", "8099:8080")));
            case 2, 3, 4 -> pick(BUTTONS);
            // Docker's API cannot ask, so an administrator's request there is its own confirmation.
            default -> pick(DOCKER_COMMANDS);
        };
        String result = switch (kind) {
            case 0, 1, 2 -> outcome(skep(socket, command));
            case 3, 4 -> "browser: " + press(isAdmin ? admin : operator, command);
            default -> "docker: " + outcome(Shell.run(("docker -H " + socket + " " + command).split(" ", -1)));
        };
        history.add((isAdmin ? "admin: " : "operator: ") + command + " -> " + result);
    }

    private static String outcome(Shell.Result result) {
        return result.status() == 0 ? "done" : result.err().strip().replace('\n', ' ');
    }

    /** Sends what a button would, and declines wider access. */
    private static String press(Browser user, String command) {
        return String.valueOf(user.run("""
                const commands = [arguments[0].split(' ')];
                (await import(new URL('lib/api.js', document.baseURI))).onWidening(async () => false);
                const { previewCommands, runCommands } = await import(new URL('lib/commands.js', document.baseURI));
                return previewCommands(commands).then((plan) => runCommands(commands, plan.Fingerprint, () => {}))
                    .then(() => 'done', (error) => error.message);""", command));
    }

    private void requireClosed(Browser guest) {
        String steps = "seed " + SEED + ":\n" + String.join("\n", history);
        // A port opens with its task, and a command with --detach has not waited for that.
        Await.untilPrintsOnly(
                () -> manager.exec(
                        "sh",
                        "-c",
                        "docker -H $0 service ps --format '{{.DesiredState}} {{.CurrentState}}' notes_web notes_app 2>/dev/null | grep -E '^(Ready|Running [^R])' || true",
                        manager.socket()),
                "");
        assertThat(cluster.curl(manager.address(), port()).out())
                .as("the stranger; %s", steps)
                .doesNotContain(CONTENT);
        for (String name : NAMES) {
            assertThat(cluster.curl(manager.address(), name, "--insecure").out())
                    .as("the stranger; %s", steps)
                    .doesNotContain(CONTENT);
            assertThat(guest.read(name).orElse("")).as("the guest; %s", steps).doesNotContain(CONTENT);
        }
    }

    private String port() {
        return "http://" + manager.address() + ":8099";
    }

    private String pick(List<String> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private static Shell.Result skep(String socket, String command) {
        return Shell.run((System.getProperty("skep.home") + "/bin/skep -H " + socket + " " + command).split(" ", -1));
    }

    /** Returns the command that deploys such a stack. */
    private String deployment(String stack, String service, String name, String login, String port) throws IOException {
        Path file = lab.state()
                .resolve(String.join("-", service, name, login.isEmpty() ? "open" : "login", port.replace(':', '-'))
                        + ".yaml");
        Files.writeString(file, """
                services:
                  %s:
                    image: bb:1
                    command: [sh, -c, "echo %s >/index.html; exec httpd -f -p 8080 -h /"]
                    stop_signal: SIGKILL
                    ports: [%s]
                    ulimits: {nproc: 2000, nofile: 2000}
                    deploy:
                      update_config: {monitor: 1ms}
                      labels: {io.skep.proxy.host: %s.home, io.skep.proxy.port: 8080, %s}
                """.formatted(service, CONTENT, port.isEmpty() ? "" : '"' + port + '"', name, login));
        return "stack deploy --prune --resolve-image=never -c " + file + " " + stack;
    }
}
