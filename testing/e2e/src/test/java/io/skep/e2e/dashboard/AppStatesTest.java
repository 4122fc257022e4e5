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
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/** Takes a stack and a project on a single server through their states, in the terminal and in a browser. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class AppStatesTest {
    private static final Duration PROBES = Duration.ofMinutes(3);
    private static final String GLOBAL_ADDRESS = "2001:db8::5";

    /** Logs each request's user agent, and hangs while the file /hang exists. */
    private static final String SERVER = """
            cat >/respond <<'END'
            while read -r line && [ ${#line} -gt 1 ]; do case $line in User-Agent*) echo "$line" >/proc/1/fd/1; esac; done
            while [ -e /hang ]; do sleep 1; done
            printf 'HTTP/1.0 200 OK\\r\\n\\r\\nhello'
            END
            echo listening; exec nc -ll -p 80 -e sh /respond
            """;

    private static final String SHOP = """
            services:
              db:
                image: bb:1
                command: [sleep, 1d]
                stop_signal: KILL
                healthcheck: {test: [CMD, test, -e, /ready], interval: 1s, retries: 600}
                volumes: ["rows:/rows"]
              web:
                image: bb:1
                command: [sh, /server]
                stop_signal: KILL
                ports: ["8080:80"]
                volumes: ["./server:/server:ro"]
                depends_on: {db: {condition: service_healthy}}
            volumes: {rows: {}}
            """;

    private final Lab lab = new Lab("states");
    private final LabHost host = new ProxyLab(lab, 1).manager();
    private final LabHost laptop = lab.add(2);
    private Process server;
    private Browser browser;
    private PageAudit audit;

    @BeforeAll
    void start() throws IOException {
        host.acceptMissingSafeguards();
        host.exec("ip", "address", "add", GLOBAL_ADDRESS + "/64", "dev", "eth0", "nodad")
                .expect();
        server = new ProcessBuilder(
                        "nsenter",
                        "--net=/run/netns/" + laptop.name(),
                        System.getProperty("skep.home") + "/bin/skep",
                        "dashboard",
                        "-H",
                        host.socket())
                .redirectErrorStream(true)
                .start();
        browser = new Browser(laptop, Files.createDirectories(lab.state().resolve("browser")));
        audit = new PageAudit(browser);
        browser.open(Objects.requireNonNull(server.inputReader().readLine()));
    }

    @AfterAll
    void close() throws InterruptedException {
        try (lab) {
            server.destroy();
            browser.close();
        }
    }

    @Test
    @Order(1)
    void aFirstDeploymentIsStartingAndHasNoFinding() throws IOException {
        Path directory = Files.createDirectories(lab.state().resolve("shop"));
        Files.writeString(directory.resolve("server"), SERVER);
        Path file = Files.writeString(directory.resolve("compose.yaml"), SHOP);
        CompletableFuture<String> up = CompletableFuture.supplyAsync(() ->
                host.skep("compose", "-f", file.toString(), "up", "--detach").expect());
        Await.untilContains(() -> host.skep("status").expect(), "Apps       1 starting");
        show("app/shop", "starting");
        audit.check("starting");

        Await.untilSucceeds(() -> host.docker("exec", container("shop_db"), "touch", "/ready"));
        Await.untilContains(() -> host.skep("status").expect(), "Apps       1 not checked");
        var _ = up.join();
        assertThat(history("shop")).containsPattern("running, not checked +- +0 ");
    }

    @Test
    @Order(2)
    void oneButtonStartsTheChecksOfAStackOrAProject() {
        host.docker(
                        "run",
                        "-d",
                        "--name=clock",
                        "--restart=always",
                        "--stop-signal=KILL",
                        "-p",
                        "8081:80",
                        "bb:1",
                        "sh",
                        "-c",
                        SERVER)
                .expect();
        String task = container("shop_web");
        show("app/shop", "running, not checked");
        audit.check("unchecked");
        check("Check port 8080");
        audit.check("answering");
        assertThat(container("shop_web")).isEqualTo(task);

        browser.press("Logs");
        browser.awaitText("Skep-Probe");
        browser.focus("Hide probes");
        browser.type(" ");
        Await.untilMatches(
                "the probes are hidden",
                PROBES,
                () -> browser.text(".log"),
                log -> log.contains("listening") && !log.contains("Skep-Probe"));
        audit.check("logs-without-probes");

        browser.press("Apps");
        browser.press("clock");
        browser.awaitTextIn(".page-header", "running, not checked");
        audit.check("project-unchecked");
        check("Check port 8081");
    }

    @Test
    @Order(3)
    void aHangIsOneIncident() {
        List<String> containers = List.of(container("shop_web"), "clock");
        containers.forEach(id -> host.docker("exec", id, "touch", "/hang").expect());
        awaitStatus("Apps       2 failing");
        assertThat(host.skep("status").out()).contains("does not respond on its published port 80/tcp");
        browser.awaitTextIn(".page-header", "failing");
        audit.check("project-failing");

        containers.forEach(id -> host.docker("exec", id, "rm", "/hang").expect());
        awaitStatus("2 failing (2 recovering)");
        show("app/shop", "failing");
        browser.awaitText("It runs again");
        audit.check("recovering");
        awaitStatus("Apps       2 answering");
        assertThat(history("shop") + history("clock")).containsPattern("(?s)(answering +[0-9.]+% +1 .*){2}");
    }

    @Test
    @Order(4)
    void aCrashLoopIsOneIncidentAndShowsItsLastLines() {
        host.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--name=crash",
                        "--restart-delay=2s",
                        "--mount=src=notes,dst=/notes",
                        "bb:1",
                        "sh",
                        "-c",
                        "sleep 2; echo '<b>no database'; exit 1")
                .expect();
        awaitStatus("  | <b>no database");
        browser.press("Apps");
        browser.awaitTextIn(".evidence", "<b>no database", "All logs");
        audit.check("apps");
        Await.untilMatches(
                "several crashes",
                PROBES,
                () -> host.docker("service", "ps", "crash").expect(),
                text -> text.split(" Failed ", -1).length > 4);
        assertThat(history("crash")).containsPattern("failing +- +1 |failing +0.00% +1 ");
        browser.press("Availability");
        browser.awaitText("Incidents", "crash");
        audit.check("availability");

        host.skep("stop", "crash").expect();
        show("app/crash", "stopped");
        audit.check("stopped");
    }

    @Test
    @Order(5)
    void aSingleServerHasOneNextStep() {
        assertThat(host.skep("status", "--all").expect())
                .containsOnlyOnce("NOTICE")
                .contains("no backup has all the data of crash, shop", "skep backup configure")
                .doesNotContain("one copy", "second node");
        browser.press("Apps");
        browser.awaitText("Set up backups");
        audit.check("next-step");
        assertThat(audit.takeProblems()).isEmpty();
    }

    @Test
    @Order(6)
    void theExposureListsPlainContainersAndIpv6() {
        host.docker(
                        "run",
                        "-d",
                        "--name=plain",
                        "--stop-signal=KILL",
                        "-p",
                        "8090:80",
                        "-p",
                        "127.0.0.1:8091:80",
                        "bb:1",
                        "httpd",
                        "-f")
                .expect();
        host.skep("app", "policy", host.name(), "quiet").expect();
        assertThat(Await.untilPrints(() -> host.skep("proxy", "status"), "/plain", GLOBAL_ADDRESS))
                .containsPattern("shop_web +port 8080/tcp .*also over IPv6")
                .containsPattern("/clock +host port 8081/tcp .*also over IPv6")
                .containsPattern("/plain +host port 8090/tcp .*also over IPv6")
                .doesNotContainPattern("8091.*IPv6");
        host.docker("rm", "--force", "plain").expect();
        Await.untilMatches(
                "it is gone", PROBES, () -> host.skep("proxy", "status").expect(), text -> !text.contains("/plain"));
    }

    @Test
    @Order(7)
    void aFrozenLoginAndABlockedDnsAreNamed() {
        host.skep("dashboard", "up", "skep.home").expect();
        String frozen = dashboardProcess();
        host.exec("kill", "-STOP", frozen).expect();
        host.exec(
                        "nft",
                        "table inet wall { chain input { type filter hook input priority 0; iif lo accept; udp dport 53 drop; }; }")
                .expect();

        awaitStatus("firewall blocks port 53/udp");
        Await.untilSucceeds(() ->
                Shell.run("grep", "-q", "so nobody could log in", host.log().toString()));
        Await.untilMatches(
                "a new process", PROBES, this::dashboardProcess, pid -> !pid.isEmpty() && !pid.equals(frozen));
        host.exec("nft", "delete table inet wall").expect();
        Await.untilSucceeds(() -> host.skep("status"));
    }

    private String dashboardProcess() {
        return host.exec("pgrep", "-f", "HostedDashboardMai[n]").out().strip();
    }

    private void check(String button) {
        browser.press(button);
        browser.awaitTextIn("dialog", "Nothing restarts");
        browser.press(button);
        String dialog = Await.untilMatches(
                "it is done", PROBES, () -> browser.text("dialog"), text -> text.isEmpty() || text.contains("Done"));
        if (!dialog.isEmpty()) {
            browser.press("Close");
        }
        browser.awaitTextIn(".page-header", "answering");
    }

    private void show(String route, String state) {
        browser.run("location.hash = arguments[0]", "#/" + route);
        browser.awaitTextIn(".page-header", route.substring(route.indexOf('/') + 1), state);
    }

    private void awaitStatus(String text) {
        Await.untilMatches(text, PROBES, () -> host.skep("status").out(), status -> status.contains(text));
    }

    private String history(String app) {
        return host.skep("status", "history", app).expect();
    }

    private String container(String service) {
        return host.docker("ps", "-qf", "label=com.docker.swarm.service.name=" + service)
                .expect();
    }
}
