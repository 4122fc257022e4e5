package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Tests {@code skep compose up}, {@code create} and {@code build}. Each test has its own project. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ComposeUpTest {
    private static final String DEFAULTS = """
            x-idle: &idle {image: "bb:1", init: true, command: sleep 9999, pull_policy: never}
            services:
            """;

    private final Lab lab = new Lab("composeup");
    private final LabHost node = lab.add(1);
    private String name = "";

    @BeforeAll
    void start() {
        node.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
        node.load(lab.image());
        new LabSwarm(lab).init(node);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void changesOnlyWhatItIsAskedTo() throws IOException {
        project("shop", """
                  web: {<<: *idle, depends_on: [db], environment: [MODE], volumes: [/cache], configs: [text]}
                  db: *idle
                  tool: {<<: *idle, profiles: [tools]}
                configs: {text: {content: hello}}
                """);
        assertThat(compose("up -d --dry-run").err()).contains("Would create service shop_web");
        assertThat(compose("up --no-deps web tool -d").expect()).isEmpty();
        assertThat(containers("db")).isEmpty();
        String web = containers("web");
        exec("web", "touch /cache/old");
        compose("up -d --remove-orphans web").expect();
        String all = containers("");
        assertThat(all).contains(web).hasLineCount(3);
        assertThat(node.skep("stack", "diff", "--project-directory=" + directory())
                        .expect())
                .contains("up to date");
        compose("up --wait").expect();
        assertThat(containers("")).isEqualTo(all);

        write(".env", "MODE=new");
        compose("up -d --no-recreate --scale web=2").expect();
        assertThat(containers("web")).contains(web).hasLineCount(2);
        String db = containers("db");
        compose("up -d").expect();
        assertThat(exec("web.1", "echo $MODE $(ls /cache)")).isEqualTo("new old");
        assertThat(compose("up -d -V web").err()).contains("is kept for 7 days");
        assertThat(exec("web.1", "ls /cache")).isEmpty();
        assertThat(containers("db")).isEqualTo(db);

        project("shop", "  db: *idle");
        assertThat(compose("up -d --force-recreate").err()).contains("shop_tool, shop_web", "--remove-orphans");
        assertThat(containers("db")).isNotEqualTo(db).hasLineCount(1);
    }

    @Test
    void startsCreatedAndExitedServices() throws IOException {
        project("jobs", """
                  web:
                    <<: *idle
                    init: false
                    stop_grace_period: 1h
                    volumes: [data:/data]
                    depends_on: {migrate: {condition: service_completed_successfully}}
                  migrate: {<<: *idle, command: "sh -c 'echo m >>/data/runs'", volumes: [data:/data]}
                  setup: {<<: *idle, command: "sh -c 'echo s >>/data/runs'", volumes: [data:/data]}
                volumes: {data: {}}
                """);
        Shell.Result created = compose("create");
        created.expect();
        assertThat(created.err()).containsPattern("without the key restart \\((web, setup|setup, web)\\)");
        assertThat(containers("")).isEmpty();
        compose("up --wait").expect();
        Shell.Result again = compose("up --wait");
        again.expect();
        assertThat(again.err()).doesNotContain("without the key restart");
        assertThat(exec("web", "sort /data/runs | xargs")).isEqualTo("m m s s");
        // As process 1, sleep ignores SIGTERM.
        compose("up -d -t 0 --force-recreate web").expect();
        assertThat(exec("web", "sort /data/runs | xargs")).isEqualTo("m m m s s");
        node.skep("stop", "-t", "0", "jobs_web").expect();
    }

    @Test
    void restartsTheDependentsThatAskForIt() throws IOException {
        project("pool", """
                  db: {<<: *idle, environment: [MODE], healthcheck: {test: "true", interval: 200ms}}
                  web: {<<: *idle, depends_on: {db: {condition: service_healthy, restart: true}}}
                  side: {<<: *idle, depends_on: [db]}
                """);
        assertThat(compose("up -d").err()).doesNotContain("has no effect");
        String web = containers("web");
        String side = containers("side");
        compose("up -d").expect();
        assertThat(containers("web")).isEqualTo(web);

        write(".env", "MODE=new");
        compose("up -d").expect();
        assertThat(containers("web")).isNotEqualTo(web).hasLineCount(1);
        assertThat(startOf("web")).isAfter(startOf("db"));
        assertThat(containers("side")).isEqualTo(side);
    }

    @Test
    void saysThatAnExitWithZeroEndsTheWait() throws IOException {
        project("brief", """
                  good: {<<: *idle, command: "true", restart: "no", healthcheck: {test: "false"}}
                """);
        Shell.Result good = compose("up --wait");
        good.expect();
        assertThat(good.err()).contains("the exit of brief_good with 0 counts as a success");
    }

    @Test
    void failsOnlyWhereComposeDoes() throws IOException {
        project("sick", """
                  db: {<<: *idle, healthcheck: {test: test -e /well, interval: 200ms, retries: 2}}
                  web: {<<: *idle, depends_on: {db: {condition: service_healthy}}}
                  crash: {<<: *idle, command: "sh -c 'echo no password; exit 3'", restart: "no", healthcheck: {test: "false"}}
                  typo: {<<: *idle, init: false, command: /missing}
                """);
        compose("up -d db crash").expect();
        assertThat(compose("up -d web").expectFailure()).contains("sick_db", "unhealthy");
        assertThat(compose("up --wait --wait-timeout 1 db").expectFailure())
                .contains("timed out", "although sick_db is unhealthy");
        exec("db", "touch /well");
        compose("up --wait --wait-timeout 60 web").expect();
        assertThat(compose("up --wait crash").expectFailure()).contains("no password");
        assertThat(compose("up -d typo").expectFailure()).contains("/missing");
    }

    @Test
    void needsNoEnvFileOfADependencyThatItLeavesOut() throws IOException {
        project("partial", """
                  web: {<<: *idle, depends_on: [db]}
                  db: {<<: *idle, env_file: db.env}
                """);
        assertThat(compose("up -d web").expectFailure()).contains("db.env");
        assertThat(compose("up -d --no-deps db").expectFailure()).contains("db.env");
        compose("up -d --no-deps web").expect();
        compose("run --rm -T --no-deps web true").expect();
        assertThat(containers("db")).isEmpty();
    }

    @Test
    void staysAttachedUntilAnExitOrASignal() throws IOException, InterruptedException {
        project("suite", """
                  db: {<<: *idle, command: "sh -c 'echo listening; exec sleep 9999'"}
                  tests: {<<: *idle, command: "sh -c 'echo failed; exit 7'", depends_on: [db]}
                """);
        Shell.Result tests = compose("up --exit-code-from tests");
        assertThat(tests.out())
                .as(tests.err())
                .containsPattern("db-1 +\\| listening")
                .containsPattern("tests-1 +\\| failed");
        assertThat(tests.status()).isEqualTo(7);
        assertThat(containers("")).isEmpty();
        assertThat(compose("up --no-deps --no-log-prefix tests").expect().lines())
                .containsExactlyInAnyOrder("failed", "tests-1 exited with code 7");

        Path log = directory().resolve("log");
        Process up = new ProcessBuilder(
                        System.getProperty("skep.home") + "/bin/skep", "-H", node.socket(), "compose", "up", "db")
                .directory(directory().toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            Await.untilContains(() -> node.exec("cat", log.toString()).expect(), "| listening");
            up.destroy();
            assertThat(up.waitFor(Shell.COMMAND_TIMEOUT)).isTrue();
            assertThat(up.exitValue()).as(Files.readString(log)).isEqualTo(130);
            assertThat(containers("")).isEmpty();
        } finally {
            up.destroyForcibly();
        }
    }

    @Test
    void buildsOnlyWhenAskedOrMissing() throws IOException {
        project("built", """
                  web: {build: ., init: true, command: sleep 9999}
                  named: {build: ., init: true, command: sleep 9999, image: "127.0.0.1:1/named"}
                """);
        write("Dockerfile", "FROM bb:1\nENV VERSION=1");
        assertThat(compose("up -d --no-build").expectFailure()).contains("has not been built");
        compose("up -d").expect();
        String first = containers("");
        write("Dockerfile", "FROM bb:1\nARG NEXT=3\nENV VERSION=$NEXT");
        compose("up -d").expect();
        assertThat(compose("build -q --build-arg NEXT=2").expect()).isEmpty();
        assertThat(containers("")).isEqualTo(first);
        compose("up -d").expect();
        assertThat(exec("web", "echo $VERSION") + exec("named", "echo $VERSION"))
                .isEqualTo("22");
        compose("up --safe --build").expect();
        assertThat(exec("web", "echo $VERSION")).isEqualTo("3");
        assertThat(node.skep("stack", "diff", "--build", "--project-directory=" + directory())
                        .expect())
                .contains("up to date");
        node.skep("stack", "rollback", "built").expect();
        String earlier = containers("");
        compose("up -d").expect();
        assertThat(containers("")).isEqualTo(earlier);
    }

    private void project(String project, String services) throws IOException {
        name = project;
        Files.createDirectories(directory());
        write("compose.yaml", DEFAULTS + services);
    }

    private Path directory() {
        return lab.state().resolve(name);
    }

    private void write(String file, String text) throws IOException {
        Files.writeString(directory().resolve(file), text);
    }

    private Shell.Result compose(String arguments) {
        return node.skep(("compose --project-directory=" + directory() + " " + arguments).split(" ", -1));
    }

    private String containers(String service) {
        return node.docker("ps", "-q", "--filter=name=^" + name + "_" + service).expect();
    }

    private Instant startOf(String service) {
        return Instant.parse(node.docker("inspect", "--format={{.State.StartedAt}}", containers(service))
                .expect());
    }

    private String exec(String service, String script) {
        return node.docker("exec", containers(service), "sh", "-c", script).expect();
    }
}
