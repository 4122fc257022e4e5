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
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Tests {@code skep compose run}, {@code exec} and {@code logs}, and the names of containers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ComposeRunTest {
    private static final String COMPOSE = """
            x-app: &app {image: 'bb:1', pull_policy: never, init: true}
            services:
              web:
                <<: *app
                image: bb:${TAG:-1}
                command: sh -c 'echo serving $$COLOUR; exec httpd -f -h /data'
                environment: {COLOUR: '${COLOUR:-red}'}
                volumes: ['data:/data', './motd:/motd:ro']
                secrets: [token]
                ports: ['8080:80']
                depends_on: {db: {condition: service_healthy}}
              db:
                <<: *app
                container_name: ledger
                command: sh -c 'echo row >/rows/all; exec httpd -f -h /rows'
                environment: [PGDATA=/rows]
                volumes: ['rows:/rows']
                healthcheck: {test: 'wget -qO- shop-db-1/all', interval: 1s, retries: 99}
                deploy: {placement: {constraints: [node.role==worker]}}
              tool: {<<: *app, profiles: [tools], volumes: ['notes:/notes']}
              slow: {<<: *app, profiles: [slow], command: sleep 999, healthcheck: {test: 'false', interval: 1h}}
              built: {build: ./built, profiles: [built]}
              once: {<<: *app, profiles: [once], command: 'echo ${WORD:-first}', restart: 'no'}
            volumes: {data: , rows: , notes: }
            secrets: {token: {file: token}}
            """;

    private final Lab lab = new Lab("oneoff");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path project = lab.state().resolve("shop");

    @BeforeAll
    void runBeforeTheFirstUp() throws IOException {
        for (LabHost host : lab.hosts()) {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(lab.image());
        }
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        Files.writeString(Files.createDirectory(project).resolve("compose.yaml"), COMPOSE);
        assertThat(sh("echo old | tee motd >token; skep compose run --rm web wget -qO /data/first db/all")
                        .expect())
                .isEmpty();
        assertThat(manager.docker("service", "ps", "-q", "shop_web").expect()).isEmpty();
        compose("up", "--wait").expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void runsTheEditedFilesBesideTheUnchangedService() {
        String tasks =
                manager.docker("service", "ps", "-q", "shop_web", "shop_db").expect();
        Shell.Result run = sh("""
                echo new | tee motd >token
                echo SIZE=large >more.env
                TAG=2 COLOUR=blue skep compose run --rm --rm -T --env-from-file more.env web \\
                    sh -c 'echo $COLOUR $SIZE $(cat /motd /run/secrets/token) | tee /data/second; exit 7'
                """);
        assertThat(run.out()).as(run.err()).isEqualTo("blue large new new\n");
        assertThat(run.status()).isEqualTo(7);
        Shell.Result deployed = sh("skep run web cat /motd /run/secrets/token /data/second");
        assertThat(deployed.lines()).containsExactly("old", "old", "blue large new new");
        assertThat(deployed.err()).contains("files differ from the deployed shop_web");
        assertThat(manager.docker("service", "ps", "-q", "shop_web", "shop_db").expect())
                .isEqualTo(tasks);
        sh("echo old >motd").expect();
        compose("up", "--wait").expect();
        assertThat(manager.docker("exec", "shop_web.1", "cat", "/run/secrets/token")
                        .expect())
                .isEqualTo("new");
    }

    @Test
    void scriptsFindAndJoinTheProjectAsUnderCompose() {
        assertThat(manager.docker(
                                        "ps",
                                        "--format={{.Names}}",
                                        "--filter=label=com.docker.compose.project=shop",
                                        "--filter=label=com.docker.compose.service=web")
                                .expect()
                        + worker.docker(
                                        "ps",
                                        "--format={{.Names}}",
                                        "--filter=label=com.docker.compose.project=shop",
                                        "--filter=label=com.docker.compose.service=web")
                                .expect())
                .startsWith("shop_web.1.");
        assertThat(manager.docker("run", "--rm", "--network=shop_default", "bb:1", "wget", "-qO-", "db/all")
                        .expect())
                .isEqualTo("row");
    }

    @Test
    void commandsSeeTheProjectsVariablesAndHearOfItsEdits() throws IOException {
        Files.writeString(Files.createDirectory(project.resolve("site")).resolve("compose.yaml"), """
                services:
                  web:
                    image: bb:1
                    pull_policy: never
                    init: true
                    command: sleep 9999
                    volumes: ['./conf:/conf:ro', './motd:/motd:ro', 'data:/data']
                    secrets: [blank]
                  other: {image: 'bb:1', env_file: missing.env}
                volumes: {data: {}}
                secrets: {blank: {file: blank}}
                """);
        Shell.Result first = sh("""
                cd site; mkdir conf; touch blank; echo old | tee conf/a >motd; echo PW=hunter2 >.env
                skep compose run -e PW web sh -c 'echo $PW $(wc -c </run/secrets/blank)'
                skep compose up -d web
                skep compose exec -e PW web sh -c 'echo $PW'
                """);
        assertThat(first.lines()).as(first.err()).containsExactly("hunter2 0", "hunter2");
        assertThat(first.err()).doesNotContain("not pinned", "older copy");

        Shell.Result edited = sh("cd site; echo new | tee conf/a >motd; skep compose exec web cat /conf/a");
        assertThat(edited.expect()).isEqualTo("old");
        assertThat(edited.err())
                .containsPattern("older copy of (./)?conf, (./)?motd")
                .contains("skep compose restart web");
        Shell.Result restarted = sh("cd site; skep compose restart web; skep compose exec web cat /conf/a /motd");
        assertThat(restarted.lines()).as(restarted.err()).containsExactly("new", "new");
        assertThat(restarted.err()).doesNotContain("older copy");
        manager.skep("stack", "rm", "site").expect();
    }

    @Test
    void buildsAnImageThatIsMissingOrAskedFor() {
        Shell.Result runs = sh("""
                mkdir built
                for flag in --rm --no-deps --build; do
                    printf 'FROM bb:1\\nENV FLAG=%s' $flag >built/Dockerfile
                    skep compose run $flag built sh -c 'echo $FLAG'
                done
                """);
        assertThat(runs.lines()).containsExactly("--rm", "--rm", "--build");
    }

    @Test
    void aDatabaseClientIsNoSecondWriter() {
        Shell.Result run = sh("skep compose run --rm db sh -c 'wget -qO- db/all; touch /rows/more'");
        assertThat(run.out()).as(run.err()).isEqualTo("row\n");
        assertThat(run.err()).contains("/rows is read-only for this command", "Read-only file system");
        assertThat(run.status()).isEqualTo(1);
    }

    @Test
    void resolvesContainerNames() {
        assertThat(sh("skep exec -t shop-web-1 wget -qO- shop-db-1/all ledger/all shop-web-1/first | gzip | gunzip")
                        .expect())
                .isEqualTo("row\nrow\nrow");
        assertThat(manager.skep("why", "shop-db-1").expect()).startsWith("shop_db");
        assertThat(manager.skep("logs", compose("ps", "-q", "web").expect()).expect())
                .contains("serving red");
        assertThat(manager.skep("exec", "shop-web-2", "true").expectFailure()).contains("no such service");
    }

    @Test
    void entersAContainerThatIsNotHealthyYet() {
        assertThat(compose("exec", "slow", "true").expectFailure()).contains("is not running");
        compose("up", "-d", "slow").expect();
        assertThat(sh("cd /; echo in | skep compose -p shop exec -T -u33 slow sh -c 'cat; id -u'")
                        .lines())
                .containsExactly("in", "33");
        compose("down", "slow").expect();
    }

    @Test
    void printsTheLogsOfThePresentContainers() {
        compose("up", "-d", "once").expect();
        assertThat(compose("logs", "-f", "once").expect()).isEqualTo("once-1  | first");
        sh("WORD=second skep compose up -d once").expect();
        assertThat(compose("logs", "-f", "--no-log-prefix", "once").expect()).isEqualTo("second");
        assertThat(compose("logs", "wbe").expectFailure()).contains("no such service");
    }

    @Test
    void leavesADetachedContainerRunning() {
        String[] run = {
            "run",
            "-d",
            "--name=side",
            "-p8081:80",
            "-p127.0.0.1:8082:80",
            "-v",
            "rows:/rows:ro",
            "tool",
            "httpd",
            "-fvv",
            "-h/rows"
        };
        String id = compose(run).expect();
        for (String address : List.of(worker.address() + ":8081", "127.0.0.1:8082")) {
            Await.untilPrints(() -> worker.exec("curl", "-fsS", "--noproxy", "*", address + "/all"), "row");
        }
        assertThat(manager.docker("exec", "side", "cat", "/rows/all").expect()).contains("row");
        assertThat(manager.docker("exec", "shop_web.1", "wget", "-qO-", "side/all")
                        .expect())
                .isEqualTo("row");
        assertThat(compose(run).expectFailure()).contains("the name side is in use");
        assertThat(compose("run", "--no-deps", "--service-ports", "web").expectFailure())
                .contains("port 8080 is already allocated");
        manager.skep("stop", "side").expect();
        assertThat(manager.skep("logs", id).err()).contains("url:/all");
        compose("down", "-v", "tool").expect();
        Await.untilPrintsOnly(() -> worker.docker("ps", "-aq", "--filter=id=" + id), "");
        assertThat(sh("skep compose run tool touch /notes/new; skep run tool ls /notes")
                        .expect())
                .isEqualTo("new");
    }

    @Test
    void runsAnImageOnAServicesVolume() {
        assertThat(sh("skep run --rm -v shop_rows:/from:ro bb:2 tar -C /from -c all | tar -xO")
                        .expect())
                .isEqualTo("row");
        assertThat(sh("skep run -v shop_rows:/from -v $PWD:/to bb:2 true").expectFailure())
                .contains("is not a node", "skep volume export");
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--name=local",
                        "--replicas=0",
                        "--mount=src=local,dst=/data",
                        "bb:1")
                .expect();
        String skep = "cd " + project + "; " + System.getProperty("skep.home") + "/bin/skep -H " + manager.socket();
        manager.exec("sh", "-c", skep + " run -v local:/from -v ./backup:/to bb:2 tar -cf /to/data.tar /from")
                .expect();
        assertThat(project.resolve("backup/data.tar")).isNotEmptyFile();
        assertThat(manager.exec("sh", "-c", skep + " run -v shop_rows:/from -v .:/to bb:2 true")
                        .expectFailure())
                .contains(worker.name(), "ties the command to this node");
    }

    private Shell.Result compose(String... arguments) {
        return manager.skep(Stream.concat(Stream.of("compose", "-f", project + "/compose.yaml"), Stream.of(arguments))
                .toArray(String[]::new));
    }

    /** A command in a container gets the standard streams of a process. */
    private Shell.Result sh(String script) {
        return Shell.run(
                Duration.ofMinutes(2),
                Map.of(
                        "DOCKER_HOST",
                        manager.socket(),
                        "PATH",
                        System.getProperty("skep.home") + "/bin:" + System.getenv("PATH")),
                List.of("env", "-C", project.toString(), "bash", "-o", "pipefail", "-ec", script));
    }
}
