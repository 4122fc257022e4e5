package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/** Planned stops, outages and acknowledgements, on a single server that later gets two more managers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class AvailabilityTest {
    private final Lab lab = new Lab("avail");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost first = lab.add(1);
    private final LabHost second = lab.add(2);
    private final LabHost third = lab.add(3);

    @BeforeAll
    void start() {
        Stream.of(first, second, third).parallel().forEach(LabHost::startWithContainers);
        first.load(lab.image());
        second.load(lab.image());
        swarm.init(first);
        swarm.createService(
                first,
                "shop_app",
                "--label=com.docker.stack.namespace=shop",
                "--label=io.skep.backup=stop",
                "--stop-grace-period=2s",
                "--health-cmd=true",
                "--health-interval=2s",
                "--mount=src=shop_data,dst=/data,volume-label=io.skep.volume=pinned");
        swarm.awaitRunning(first, "shop_app", 1);
        swarm.join(second, "worker");
        first.skep("proxy", "up", "--lan-domain=home.arpa").expect();
        first.skep("proxy", "route", "add", "nas.home.arpa", "http://" + third.address() + ":8099")
                .expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(1)
    void plannedStopsAreNoticesAndNoIncidents() throws IOException {
        Path password = Files.writeString(lab.state().resolve("password"), "secret");
        first.skep(
                        "backup",
                        "configure",
                        "--every=0",
                        "--password-file=" + password,
                        "--repository=" + lab.state().resolve("repository"))
                .expect();
        for (String command :
                List.of("restart shop_app", "backup run shop_data", "volume move shop_data --to " + second.name())) {
            assertThat(serviceFindingsDuring(command))
                    .as(command)
                    .isNotEmpty()
                    .allMatch(line -> line.startsWith("NOTICE") && line.endsWith("[service_interrupted]"));
        }
        assertThat(history(first))
                .containsPattern("shop +stack +answering +\\S+ +0 ")
                .contains("stopped");
    }

    @Test
    @Order(2)
    void aDeviceHasAHistoryToo() {
        Await.untilMatches(
                "the device's outage",
                LabSwarm.SOON.multipliedBy(2),
                () -> first.skep("status", "history", "nas.home.arpa").expect(),
                text -> text.contains("device   failing") && text.contains("CAUSE"));
        assertThat(as(user("vera", "viewer", "shop"), "status history").expect())
                .contains("shop")
                .doesNotContain("nas");
    }

    @Test
    @Order(2)
    void anAcknowledgementObeysRolesAndEndsWithItsFinding() {
        String operator = user("otto", "operator", "shop");
        String viewer = user("vera", "viewer", "shop");
        String stranger = user("bert", "operator", "blog");
        constrain("add");
        Await.untilContains(() -> as(viewer, "status").out(), "CRITICAL", "[service_down]");

        assertThat(as(viewer, "status ack service_down").expectFailure()).contains("access denied");
        assertThat(as(stranger, "status ack service_down shop_app --for 1h").expectFailure())
                .contains("no finding");
        assertThat(as(operator, "status ack node_unavailable --for 1h " + second.name())
                        .expectFailure())
                .contains("operator scope");
        assertThat(as(operator, "status ack service_dwon").expectFailure()).contains("invalid finding code");
        assertThat(as(operator, "status ack service_down --for 0").expectFailure())
                .contains("expected 1s to 365d");
        assertThat(as(operator, "status ack service_down").expect())
                .isEqualTo("Acknowledged service_down for service shop_app until it changes.");
        assertThat(as(viewer, "status --all").out())
                .contains("ACKED     service shop_app")
                .doesNotContain("CRITICAL");
        assertThat(as(viewer, "status acks").expect()).contains("socket:otto");
        assertThat(as(stranger, "status acks").expect()).hasLineCount(1);
        assertThat(as(stranger, "status unack service_down").expectFailure()).contains("no acknowledgement");
        assertThat(first.skep("access", "log", "--user=socket:otto").expect())
                .containsPattern("acknowledgements.*service_down");

        Await.untilPrints(() -> as(viewer, "status history shop"), "shop_app cannot start");
        assertThat(as(stranger, "status history").expect()).hasLineCount(1);
        assertThat(as(stranger, "status history shop_app").expectFailure()).contains("not found");
        // The command adds the present state, which the recorder may not have sampled yet. The next test needs it
        // saved.
        String saved = first.directory().resolve("data/usage/availability").toString();
        Await.untilSucceeds(() -> Shell.run("zgrep", "-aq", "cannot start", saved));
        constrain("rm");
        Await.untilMatches(
                "the acknowledgement ends",
                LabSwarm.SOON,
                () -> as(viewer, "status acks").expect(),
                list -> !list.contains("service_down"));
    }

    @Test
    @Order(3)
    void theHistoryAdmitsAGapAndOutlivesItsManager() {
        first.kill();
        first.restart();
        Await.untilPrints(
                () -> first.skep("status", "history", "shop"), "the managers were off", "shop_app cannot start");

        first.docker("node", "promote", second.name()).expect();
        swarm.join(third, "manager");
        for (LabHost manager : List.of(second, third)) {
            Await.untilPrints(
                    () -> manager.skep("status", "history", "shop"), "the managers were off", "shop_app cannot start");
        }
        first.kill();
        Await.untilSucceeds(
                () -> second.docker("kill", second.docker("ps", "-q").expect()));
        Await.untilPrints(() -> third.skep("status", "history", "shop"), "shop_app cannot start", "shop_app failed");
        swarm.awaitRunning(third, "shop_app", 1);
        first.restart();
        Await.untilPrints(() -> first.skep("status", "history", "shop"), "shop_app failed");
    }

    @Test
    @Order(4)
    void theDashboardShowsIncidentsAndAcknowledges() throws Exception {
        constrain("add");
        LabHost laptop = lab.add(4);
        Process server = new ProcessBuilder(
                        "nsenter",
                        "--net=/run/netns/" + laptop.name(),
                        "env",
                        "DOCKER_HOST=" + first.socket(),
                        System.getProperty("skep.home") + "/bin/skep",
                        "dashboard")
                .redirectErrorStream(true)
                .start();
        try (Browser browser =
                new Browser(laptop, Files.createDirectories(lab.state().resolve("browser")))) {
            PageAudit audit = new PageAudit(browser);
            browser.open(Objects.requireNonNull(server.inputReader().readLine()));
            browser.awaitText("service_down");
            List.of("All findings", "Acknowledge").forEach(browser::press);
            browser.awaitCommand("skep status ack service_down shop_app");
            browser.press("Acknowledge");
            browser.awaitText("Acknowledged findings");
            audit.check("findings");
            browser.press("Undo");
            browser.awaitCommand("skep status unack service_down shop_app");
            browser.press("Undo");
            browser.awaitText("Nothing is acknowledged");

            List.of("Apps", "Availability").forEach(browser::press);
            browser.awaitText("The last 30 days");
            browser.press("shop");
            browser.awaitText("shop_app failed");
            audit.check("availability");
            assertThat(audit.takeProblems()).isEmpty();
        } finally {
            server.destroy();
            server.waitFor();
        }
    }

    @Test
    @Order(5)
    void nothingIsObservedWithoutAQuorum() {
        second.kill();
        third.kill();
        assertThat(Await.untilPrints(() -> first.skep("status", "history", "shop"), "stack   unobserved"))
                .contains("shop_app failed");
    }

    private Set<String> serviceFindingsDuring(String command) {
        Set<String> seen = new TreeSet<>();
        CompletableFuture<String> run = CompletableFuture.supplyAsync(
                () -> first.skep(command.split(" ", -1)).expect());
        Await.until(
                "the service is back",
                LabSwarm.SOON.multipliedBy(2),
                () -> {
                    boolean done = run.isDone();
                    String status = first.skep("status", "--all").out();
                    status.lines().filter(line -> line.contains("[service_")).forEach(seen::add);
                    return done && first.skep("status", "--format=json").out().matches("(?s).*\"Healthy\": ?1\\b.*");
                },
                seen::toString);
        var _ = run.join();
        return seen;
    }

    private void constrain(String change) {
        first.docker("service", "update", "--detach", "--constraint-" + change + "=node.hostname==none", "shop_app")
                .expect();
    }

    private static String history(LabHost manager) {
        return manager.skep("status", "history", "shop").expect();
    }

    private String user(String name, String role, String stack) {
        first.skep("access", "grant", "socket:" + name, role, "--stack", stack).expect();
        return "unix://" + first.directory().resolve("data/sockets/" + name + "/docker.sock");
    }

    private Shell.Result as(String socket, String command) {
        return first.skep((command + " --host " + socket).split(" ", -1));
    }
}
