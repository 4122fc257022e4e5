package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.NotificationServers;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Docker Compose runs projects on a worker, and an administrator looks after them through the manager. */
@Order(SharedHosts.ORDER)
class ProjectsTest {
    private static final String SHOP = """
            x-common: &common {image: "bb:1", restart: unless-stopped, stop_signal: SIGKILL}
            services:
              web:
                <<: *common
                command: sh -c 'mkdir -p /www; echo $$GREETING | tee /www/index.html; exec httpd -f -h /www'
                environment: [GREETING=%s]
                labels: {io.skep.proxy.host: shop.home, io.skep.proxy.port: "80"}
                depends_on: [db]
              db:
                <<: *common
                command: sleep 1d
                healthcheck: {test: "[ ! -e /sick ]", interval: 1s, retries: 1}
            """;

    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    @Test
    void watchesNamesAndControlsAProject() throws IOException {
        ProxyLab cluster = new ProxyLab(shared.managerAndWorker());
        LabHost manager = cluster.manager();
        LabHost worker = shared.lab().host(2);
        compose(SHOP.formatted("first"), "up", "--detach", "--wait");
        awaitState("shop", "(answering|running, not checked)");
        assertThat(manager.skep("stack", "ls").expect()).doesNotContain("shop");
        assertThat(manager.docker("service", "ls", "--quiet").expect()).isEmpty();

        Await.untilPrints(() -> manager.skep("why", "shop"), "not approved");
        manager.skep("app", "policy", worker.name(), "approved").expect();
        cluster.awaitResponse(manager.address(), "https://shop.home", "first");

        compose(SHOP.formatted("second"), "up", "--detach", "--wait");
        cluster.awaitResponse(manager.address(), "https://shop.home", "second");
        cluster.awaitResponse(worker.address(), "https://shop.home", "second");
        assertThat(manager.skep("app", "logs", "shop", "web").expect()).containsSubsequence("first", "second");

        Shell.Result exec = SkepCli.runProcess(
                Shell.COMMAND_TIMEOUT,
                Map.of("DOCKER_HOST", manager.socket()),
                List.of("app", "exec", "-T", "shop", "db", "sh", "-c", "touch /sick; echo inside; exit 3"));
        assertThat(exec.out()).isEqualTo("inside\n");
        assertThat(exec.status()).isEqualTo(3);
        Await.untilContains(() -> manager.skep("status").out(), "db fails its health check");
        assertThat(manager.skep("why", "shop").out()).contains("skep app restart");

        manager.skep("app", "stop", "shop").expect();
        assertThat(worker.docker("ps", "--quiet").expect()).isEmpty();
        awaitState("shop", "stopped");
        assertThat(problems()).isEmpty();
        manager.skep("app", "start", "shop", "web").expect();
        assertThat(worker.docker("ps", "--format={{.Names}}").lines())
                .containsExactlyInAnyOrder("shop-web-1", "shop-db-1");
        cluster.awaitResponse(manager.address(), "https://shop.home", "second");

        compose(SHOP.formatted("second"), "down");
        Await.untilEquals(
                "no app is left",
                Shell.COMMAND_TIMEOUT,
                false,
                () -> manager.skep("app", "ls").expect().contains("shop"));
        assertThat(problems()).isEmpty();
        assertThat(manager.skep("app", "logs", "shop").expect()).containsSubsequence("first", "second");
    }

    @Test
    void reportsACrashLoopAsAProblemUnlessTheNodeIsQuiet() {
        shared.managerAndWorker();
        LabHost manager = shared.lab().host(1);
        LabHost worker = shared.lab().host(2);
        worker.docker("run", "--detach", "--name=helper", "--stop-signal=KILL", "bb:1", "sleep", "1d")
                .expect();
        worker.docker(
                        "run",
                        "--detach",
                        "--name=broken",
                        "--restart=always",
                        "bb:1",
                        "sh",
                        "-c",
                        "echo disk full; exit 7")
                .expect();
        Await.untilContains(this::problems, "keeps failing: exit code 7");
        assertThat(manager.skep("app", "ls").expect()).contains("broken").doesNotContain("helper");
        assertThat(manager.skep("why", "broken").out()).contains("disk full");
        assertThat(manager.skep("status").status()).isNotZero();

        manager.skep("app", "policy", worker.name(), "quiet").expect();
        Await.untilSucceeds(() -> manager.skep("status"));
        assertThat(manager.skep("app", "ls").expect()).contains("keeps failing");
    }

    @Test
    void givesANameAndALoginWithoutARecreation() throws IOException {
        ProxyLab cluster = new ProxyLab(shared.managerAndWorker());
        LabHost manager = cluster.manager();
        LabHost worker = shared.lab().host(2);
        compose(SHOP.formatted("first").replaceAll(" +labels:.*\n", ""), "up", "--detach", "--wait");
        String containers = worker.docker("ps", "--quiet").expect();
        awaitState("shop", "(answering|running, not checked)");
        String[] name = {"app", "name", "shop", "web", "till.home", "--port=80"};
        assertThat(manager.skep(name).expectFailure()).contains("skep app policy");
        manager.skep("app", "policy", worker.name(), "approved").expect();
        assertThat(manager.skep(name).expect()).contains("https://till.home");
        cluster.awaitResponse(manager.address(), "https://till.home", "first");
        assertThat(manager.skep("proxy", "route", "add", "till.home", "http://192.0.2.1")
                        .expectFailure())
                .contains("shop");

        manager.skep("dashboard", "up", "skep.home").expect();
        manager.skep("app", "name", "shop", "web", "till.home", "--login=all").expect();
        for (LabHost node : List.of(manager, worker)) {
            assertThat(cluster.curl(node.address(), "https://till.home", "--include")
                            .expect())
                    .doesNotContain("first")
                    .containsPattern("^HTTP/\\S+ (30.|401|503)");
        }
        String token =
                manager.skep("user", "token", "anna", "till.home").lines().getFirst();
        for (LabHost node : List.of(manager, worker)) {
            cluster.awaitResponse(node.address(), "https://till.home", "first", "--header", token);
        }

        manager.skep("app", "name", "shop", "web", "--reset").expect();
        assertThat(manager.skep("app", "ls").expect()).doesNotContain("till.home");
        assertThat(worker.docker("ps", "--quiet").expect()).isEqualTo(containers);
    }

    @Test
    void notifiesOfAHangButNotOfPlannedChanges() throws Exception {
        ProxyLab cluster = new ProxyLab(shared.managerAndWorker());
        LabHost manager = cluster.manager();
        LabHost worker = shared.lab().host(2);
        try (NotificationServers servers =
                new NotificationServers(shared.lab().state(), shared.lab().gateway())) {
            Supplier<List<String>> titles = () -> servers.ntfyMessages().stream()
                    .filter(message -> message.toString().contains("shop"))
                    .map(NotificationServers.Received::title)
                    .toList();
            manager.skep(servers.addNtfy("--delay=1s")).expect();
            manager.skep("app", "policy", worker.name(), "approved").expect();
            compose(SHOP.formatted("first"), "up", "--detach", "--wait");
            cluster.awaitResponse(manager.address(), "https://shop.home", "first");
            compose(SHOP.formatted("first"), "stop");
            awaitState("shop", "stopped");
            compose(SHOP.formatted("second"), "up", "--detach", "--wait");
            cluster.awaitResponse(manager.address(), "https://shop.home", "second");

            // Its port stays open and it has no health check, so only the probe can tell.
            worker.docker("kill", "--signal=STOP", "shop-web-1").expect();
            Await.untilMatches("the hang is sent", Duration.ofMinutes(3), titles, sent -> !sent.isEmpty());
            assertThat(problems()).contains("at shop.home");
            Await.untilPrints(() -> manager.skep("status", "history", "shop"), "at shop.home");

            worker.docker("kill", "--signal=CONT", "shop-web-1").expect();
            Await.untilContains(() -> titles.get().toString(), "Resolved");
            assertThat(titles.get())
                    .satisfiesExactly(
                            title -> assertThat(title).startsWith("project ").contains("at shop.home"),
                            title -> assertThat(title).startsWith("Resolved: project "));
        }
    }

    /** Returns the lines of the status that are about projects. */
    private String problems() {
        return shared.lab()
                .host(1)
                .skep("status")
                .out()
                .lines()
                .filter(line -> line.contains("project "))
                .collect(Collectors.joining("\n"));
    }

    private void awaitState(String project, String state) {
        Pattern row = Pattern.compile("(?m)^" + project + " +project +\\S+ +bb:1 +none +one copy +" + state + "\\b");
        Await.untilMatches(
                project + " is " + state,
                Shell.COMMAND_TIMEOUT,
                () -> shared.lab().host(1).skep("app", "ls").expect(),
                table -> row.matcher(table).find());
    }

    private void compose(String yaml, String... arguments) throws IOException {
        Path file = Files.writeString(shared.lab().state().resolve("compose.yaml"), yaml);
        List<String> command = new ArrayList<>(
                List.of(ComposeLab.composeProgram().toString(), "--project-name=shop", "--file=" + file));
        command.addAll(List.of(arguments));
        Shell.run(
                        Shell.COMMAND_TIMEOUT,
                        Map.of("DOCKER_HOST", shared.lab().host(2).socket()),
                        command)
                .expect();
    }
}
