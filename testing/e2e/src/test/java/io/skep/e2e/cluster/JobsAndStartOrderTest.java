package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests start order and schedules on three managers. Containers append what they do to files that all hosts share. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class JobsAndStartOrderTest {
    /** The database is on the host that returns last. Each tier says that it is up a second before it is healthy. */
    private static final String SHOP = """
            version: "3.8"
            x-tier: &tier
              image: bb:1
              networks: [host]
              volumes: ["FOLDER:/shared"]
              stop_grace_period: 0s
              healthcheck: {test: [CMD, test, -e, /healthy], interval: 200ms, start_period: 5m}
              command:
                - sh
                - -c
                - echo $$TIER starts >>/shared/order; sleep 1; echo $$TIER up >>/shared/order; touch /healthy; sleep 3600
            services:
              web:
                <<: *tier
                environment: [TIER=web]
                deploy:
                  labels: {io.skep.depends-on: "shop_app:service_healthy"}
                  placement: {constraints: [node.hostname==jobs1]}
                  restart_policy: {delay: 100ms}
              app:
                <<: *tier
                environment: [TIER=app]
                deploy:
                  labels: {io.skep.depends-on: "shop_db:service_healthy,shop_migrate:service_completed_successfully"}
                  placement: {constraints: [node.hostname==jobs2]}
                  restart_policy: {delay: 100ms}
              migrate:
                image: bb:1
                networks: [host]
                volumes: ["FOLDER:/shared"]
                command: [sh, -c, echo migrated >>/shared/order]
                deploy:
                  mode: replicated-job
                  labels: {io.skep.depends-on: "shop_db:service_healthy"}
              db:
                <<: *tier
                environment: [TIER=db]
                deploy:
                  placement: {constraints: [node.hostname==jobs3]}
                  restart_policy: {delay: 100ms}
            networks:
              host: {external: true, name: host}
            """;

    private static final String NIGHTLY = """
            version: "3.8"
            services:
              report:
                image: bb:1
                networks: [host]
                command: [sh, -c, "echo no disk >&2; exit 3"]
                deploy:
                  mode: replicated-job
                  restart_policy: {condition: none}
                  labels: {io.skep.schedule: "0 3 29 2 *", io.skep.schedule.timezone: Asia/Tokyo}
            networks:
              host: {external: true, name: host}
            """;

    private final Lab lab = new Lab("jobs");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost first = lab.add(1, "--disk", "512m");
    private final LabHost second = lab.add(2, "--disk", "512m");
    private final LabHost third = lab.add(3, "--disk", "512m");
    private final Path shared = lab.state().resolve("shared");

    @BeforeAll
    void form() throws IOException {
        Files.createDirectories(shared);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(image);
        });
        // A long period keeps a host that is off, or short of CPU, from counting as down.
        swarm.init(first, "--dispatcher-heartbeat", "30s");
        swarm.join(second, "manager");
        swarm.join(third, "manager");
        swarm.assertAllReady(first);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private List<String> lines(String file) {
        return Shell.run("cat", shared.resolve(file).toString()).out().lines().toList();
    }

    private String stackFile(String text) throws IOException {
        return Files.writeString(shared.resolve("stack.yaml"), text.replace("FOLDER", shared.toString()))
                .toString();
    }

    private static List<JsonView> runs(LabHost via, String job) {
        String socket = via.socket().substring("unix://".length());
        String json = Shell.run("curl", "-sS", "--unix-socket", socket, "http://skep/skep/jobs/" + job)
                .expect();
        try {
            return JsonView.read(json.getBytes(StandardCharsets.UTF_8)).list("Runs");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void awaitTiers(String... expected) {
        Await.until(
                "the last tier is up",
                LabSwarm.SOON,
                () -> lines("order").size() >= expected.length,
                () -> lines("order")
                        + first.docker("stack", "ps", "--no-trunc", "shop").out());
        assertThat(lines("order")).containsExactly(expected);
    }

    @Test
    @Order(1)
    void deployingAScheduledJobNeitherWaitsNorFires() throws IOException {
        for (int i = 0; i < 2; i++) {
            first.docker(
                            "stack",
                            "deploy",
                            "--detach=false",
                            "--resolve-image=never",
                            "-c",
                            stackFile(NIGHTLY),
                            "nightly")
                    .expect();
        }
        first.docker("service", "update", "--force", "--no-resolve-image", "nightly_report")
                .expect();
        assertThat(first.docker("service", "ps", "-q", "nightly_report").expect())
                .isEmpty();

        assertThat(second.skep("job", "run", "nightly_report").expectFailure())
                .contains("no disk", "run 1 of job nightly_report failed: task: non-zero exit (3)");
    }

    @Test
    @Order(2)
    void threeTiersStartInOrderAlsoAfterAPowerCut() throws IOException {
        first.docker("stack", "deploy", "--resolve-image=never", "-c", stackFile(SHOP), "shop")
                .expect();
        awaitTiers("db starts", "db up", "migrated", "app starts", "app up", "web starts", "web up");
        swarm.awaitRunning(first, "shop_web", 1);

        lab.losePower(lab.hosts());
        Files.delete(shared.resolve("order"));
        List.of(first, second).parallelStream().forEach(JobsAndStartOrderTest::boot);
        Await.untilPrints(
                () -> first.docker("stack", "ps", "--no-trunc", "shop"),
                "waiting for service shop_db to become healthy");
        assertThat(swarm.runningTasks(first, "shop_db")).as("the stored status").hasSize(1);
        assertThat(first.skep("why", "shop_app").out()).contains("its node has not confirmed yet that it still runs");

        boot(third);
        awaitTiers("db starts", "db up", "app starts", "app up", "web starts", "web up");
    }

    private static void boot(LabHost host) {
        host.powerOn();
        host.restart();
    }

    @Test
    @Order(3)
    void eachScheduledTimeFiresOnceAcrossALeaderChange() {
        LabHost leader = swarm.leader(first);
        LabHost other = swarm.otherManager(leader);
        other.docker(
                        "service",
                        "create",
                        "--name",
                        "tick",
                        "--mode",
                        "replicated-job",
                        "--no-resolve-image",
                        "--network",
                        "host",
                        "--constraint",
                        "node.hostname==" + other.name(),
                        "--mount",
                        "type=bind,src=" + shared + ",dst=/shared",
                        "--env",
                        "TASK={{.Task.ID}}",
                        "--label",
                        "io.skep.schedule=*/3 * * * * *",
                        "--label",
                        "io.skep.schedule.history=100",
                        "bb:1",
                        "sh",
                        "-c",
                        "echo $TASK >>/shared/ticks")
                .expect();
        awaitSucceeded(other, 1);

        leader.kill();
        awaitSucceeded(other, succeeded(other).size() + 3);

        List<JsonView> runs = succeeded(other);
        assertThat(runs)
                .extracting(run -> Instant.parse(run.text("ScheduledAt")).getEpochSecond())
                .doesNotHaveDuplicates()
                .allMatch(time -> time % 3 == 0);
        assertThat(lines("ticks"))
                .startsWith(runs.stream()
                        .map(run -> run.list("Tasks").getFirst().text("ID"))
                        .toArray(String[]::new));
    }

    /** Returns the runs that have succeeded, oldest first. */
    private static List<JsonView> succeeded(LabHost via) {
        return runs(via, "tick").reversed().stream()
                .filter(run -> run.text("State").equals("succeeded"))
                .toList();
    }

    private static void awaitSucceeded(LabHost via, int count) {
        Await.until(
                count + " runs have succeeded",
                LabSwarm.SOON,
                () -> succeeded(via).size() >= count,
                () -> runs(via, "tick").toString());
    }
}
