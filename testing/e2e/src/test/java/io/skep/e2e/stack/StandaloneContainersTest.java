package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.PostgresFiles;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * An owner types {@code docker run} or {@code docker compose} on a node, with the names of a stack's data, or runs a
 * server on a stack's port.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class StandaloneContainersTest {
    private static final Path COMPOSE =
            Path.of(System.getProperty("skep.newer.docker", "")).resolveSibling("docker-compose/bin/docker-compose");

    private Lab lab;
    private LabHost manager;
    private LabHost worker;

    @BeforeAll
    void start() {
        lab = new Lab("salone");
        manager = lab.add(1);
        worker = lab.add(2);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(image);
        });
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        // As after an upgrade. The status then has a notice for as long as a project runs.
        manager.skep("app", "policy", worker.name(), "quiet").expect();
    }

    @AfterAll
    void stop() {
        lab.close();
    }

    @Test
    void anEmptyVolumeOnAnotherNodeNeverBecomesTheOwner() throws IOException {
        String file = project("notes", "placement: {constraints: [node.role==worker]}");
        deploy(file).expect();
        assertThat(manager.docker("run", "--rm", "-v", "notes_data:/from", "bb:1", "true")
                        .err())
                .contains("skep volume export notes_data DIR");
        Path copy = lab.state().resolve("copy");
        manager.skep("volume", "export", "notes_data", copy.toString()).expect();
        assertThat(copy.resolve("starts")).hasContent("start");

        manager.skep("stack", "rm", "notes").expect();
        manager.skep("volume", "rm", "notes_data").expect();
        assertThat(manager.docker("volume", "ls", "-q").lines()).doesNotContain("notes_data");
        deploy(file).expect();

        manager.docker("run", "--rm", "-v", "notes_data:/to", "bb:1", "touch", "/to/file")
                .expect();
        manager.skep("stack", "rm", "notes").expect();
        assertThat(manager.skep("volume", "rm", "notes_data").err())
                .contains("it is not empty", "skep volume export notes_data DIRECTORY");
        Path saved = lab.state().resolve("namesake");
        manager.skep("volume", "export", "notes_data", saved.toString()).expect();
        assertThat(saved.resolve("file")).exists();
        manager.skep("volume", "rm", "notes_data", "--node", manager.name()).expect();
    }

    @Test
    void aProjectOfDockerComposeIsReportedAndGetsNoSecondWriter() throws IOException {
        assumeTrue(Files.isExecutable(COMPOSE), "Compose is not installed");
        String file = project("shop", "replicas: 1");
        compose(file, "up", "-d").expect();
        Await.untilContains(() -> manager.skep("status").out(), "Docker Compose runs project shop, whose");
        assertThat(manager.skep("node", "preview-loss", worker.name()).out()).contains("shop", "Docker Compose");
        assertThat(deploy(file).expectFailure()).contains("two writers", "docker compose -p shop down");

        compose(file, "down").expect();
        awaitNoProject();
        deploy(file).expect();
        assertThat(worker.directory().resolve("data/engine/volumes/shop_data/_data/starts"))
                .hasContent("start\nstart");

        assertThat(compose(file, "up", "-d").expectFailure()).contains("use skep compose");
        manager.skep("stop", "shop_app").expect();
        assertThat(compose(file, "up", "-d").expectFailure()).contains("use skep compose");

        manager.skep("compose", "-f", file, "down").expect();
        compose(file, "up", "-d").expect();
        Await.untilContains(() -> manager.skep("status").out(), "Docker Compose runs project shop, whose");
        assertThat(manager.skep("start", "shop_app").expectFailure()).contains("two writers");
        compose(file, "down").expect();
    }

    @Test
    void dockerComposeFailsOnTheStackThatItsProjectHasBecome() throws IOException {
        assumeTrue(Files.isExecutable(COMPOSE), "Compose is not installed");
        Path directory = Files.createDirectory(lab.state().resolve("wiki"));
        String file = Files.writeString(directory.resolve("compose.yaml"), """
                x-app: &app {image: 'bb:1', pull_policy: never, command: sleep 1000, stop_signal: SIGKILL, network_mode: host}
                services:
                  app: {<<: *app, volumes: ["./pages:/pages"]}
                  cache: *app
                """).toString();
        Files.writeString(Files.createDirectory(directory.resolve("pages")).resolve("home"), "text");
        manager.exec(
                        System.getProperty("skep.home") + "/bin/skep",
                        "-H",
                        manager.socket(),
                        "compose",
                        "-f",
                        file,
                        "up",
                        "-d")
                .expect();

        for (String command :
                List.of("stop", "stop cache", "down", "down --remove-orphans", "kill", "restart", "ps", "ps --all")) {
            assertThat(compose(manager, file, command.split(" ", -1)).expectFailure())
                    .as(command)
                    .contains("stack wiki", "use skep compose");
        }
        assertThat(manager.docker("ps", "--format={{.Names}}", "--filter=label=com.docker.compose.project=wiki")
                        .lines())
                .isNotEmpty()
                .allMatch(name -> name.startsWith("wiki_"));
        assertThat(compose(manager, file, "run", "--rm", "-T", "app", "cat", "/pages/home")
                        .expect())
                .isEqualTo("text");
        compose(manager, file, "run", "--detach", "--name=helper", "cache").expect();
        assertThat(compose(manager, file, "exec", "-T", "cache", "echo", "inside")
                        .expect())
                .isEqualTo("inside");
        manager.docker("rm", "--force", "helper").expect();

        manager.skep("compose", "-f", file, "down").expect();
        compose(manager, file, "up", "-d").expect();
        compose(manager, file, "down").expect();
        compose(manager, file, "ps").expect();
        manager.skep("stack", "rm", "wiki").expect();
    }

    @Test
    void dockerComposeNamesAnInterface() throws IOException {
        assumeTrue(Files.isExecutable(COMPOSE), "Compose is not installed");
        String file = Files.writeString(lab.state().resolve("router.yaml"), """
                name: router
                services:
                  app: {image: 'bb:1', command: ls /sys/class/net, networks: {default: {interface_name: lan0}}}
                """).toString();
        assertThat(compose(file, "up", "--exit-code-from=app").expect())
                .contains("lan0")
                .doesNotContain("eth0");
        compose(file, "down").expect();
    }

    @Test
    void postgresqlOfAStackGetsNoSecondServer() throws IOException {
        assumeTrue(Files.isExecutable(COMPOSE), "Compose is not installed");
        worker.load(lab.image("pg:1", PostgresFiles.list()));
        String script = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/orders/app/database.sh")
                .toString();
        String file = Files.writeString(lab.state().resolve("ledger.yaml"), """
                name: ledger
                services:
                  db:
                    image: pg:1
                    command: sh /database.sh
                    restart: always
                    stop_signal: SIGINT
                    network_mode: none
                    volumes: ["data:/data", "%s:/database.sh:ro"]
                    deploy: {update_config: {monitor: 1s}, placement: {constraints: [node.role==worker]}}
                volumes:
                  data:
                """.formatted(
                                lab.state().resolve("database.sh")))
                .toString();
        Files.copy(Path.of(script), lab.state().resolve("database.sh"));
        compose(file, "up", "-d").expect();
        Await.untilSucceeds(() -> sql("ledger-db-1", "create table entries as select 1 as id"));
        // Only the process shows that this script starts a server.
        assertThat(compose(file, "up", "-d", "--scale", "db=2").expectFailure()).contains("a second server");
        worker.docker("rm", "ledger-db-2").expect();

        // Unlike down, this leaves a container that its restart policy starts after a boot.
        compose(file, "stop").expect();
        awaitNoProject();
        deploy(file).expect();
        Await.untilSucceeds(() -> sql(task(), "insert into entries values (2)"));
        assertThat(compose(file, "up", "-d").expectFailure()).contains("use skep compose");
        assertThat(worker.docker("restart", "ledger-db-1").expectFailure()).contains("use skep compose");
        assertThat(worker.docker("run", "--rm", "-v", "ledger_data:/db", "pg:1", "postgres", "-D", "/db/postgres")
                        .expectFailure())
                .contains("a second server", "skep compose exec");
        assertThat(tool("tar", "cvf", "/dev/null", "/data/postgres/PG_VERSION")).contains("PG_VERSION");
        assertThat(tool("psql", "-h", "127.0.0.1", "-U", "postgres", "-Atc", "select count(*) from entries"))
                .isEqualTo("2");

        manager.skep("stop", "ledger_db").expect();
        manager.stop();
        worker.powerOff();
        worker.powerOn();
        worker.restart();
        Await.untilPrints(
                () -> worker.docker("inspect", "-f", "{{.State.Status}} {{.State.Error}}", "ledger-db-1"),
                "exited cannot start");
        assertThat(compose(file, "up", "-d", "--force-recreate").expectFailure())
                .contains("use skep compose");
        manager.restart();
        Await.untilSucceeds(() -> manager.skep("start", "ledger_db"));
        Await.untilSucceeds(() -> sql(task(), "insert into entries values (3)"));
        compose(file, "down").expect();
        assertThat(sql(task(), "select count(*) from entries").expect()).isEqualTo("3");

        manager.skep("stack", "rm", "ledger").expect();
        compose(file, "up", "-d").expect();
        Await.untilPrintsOnly(() -> sql("ledger-db-1", "select count(*) from entries"), "3");
        compose(file, "down").expect();
    }

    private void awaitNoProject() {
        Await.untilMatches(
                "the notice ends",
                LabSwarm.SOON,
                () -> manager.skep("status").out(),
                text -> !text.contains("Docker Compose"));
    }

    private String task() {
        return worker.docker("ps", "-qf", "name=ledger_db").expect();
    }

    private Shell.Result sql(String container, String statement) {
        return worker.docker("exec", container, "psql", "-h", "127.0.0.1", "-U", "postgres", "-Atc", statement);
    }

    /** Runs a program from the database's image on the task's volume. */
    private String tool(String... command) {
        Stream<String> run = Stream.of(
                "run",
                "--rm",
                "--env=PGDATA=/data/postgres",
                "--volumes-from=" + task(),
                "--network=container:" + task(),
                "pg:1");
        return worker.docker(Stream.concat(run, Stream.of(command)).toArray(String[]::new))
                .expect();
    }

    @Test
    void upFailsWhileOtherProcessesHaveItsPortOnAllNodes() throws IOException {
        String file = Files.writeString(lab.state().resolve("site.yaml"), """
                name: site
                services:
                  web:
                    image: bb:1
                    command: sh -c 'echo stack >/www/index.html; exec httpd -f -h /www'
                    stop_signal: SIGKILL
                    ports: ["8080:80"]
                """).toString();
        for (LabHost host : lab.hosts()) {
            host.exec("sh", "-c", "busybox httpd -f -p 8080 >/dev/null 2>&1 & echo $! >/run/holder.pid")
                    .expect();
            Await.untilPrints(() -> host.exec("ss", "-ltn"), ":8080");
        }
        assertThat(manager.skep("compose", "-f", file, "up", "-d").expectFailure())
                .contains("no node can serve port 8080/tcp", "busybox");

        worker.exec("sh", "-c", "kill $(cat /run/holder.pid)").expect();
        Shell.Result again = manager.skep("compose", "-f", file, "up", "-d");
        assertThat(again.expect() + again.err()).contains("WARNING: node " + manager.name());
        worker.awaitPage("8080/", "stack\n");
        manager.exec("sh", "-c", "kill $(cat /run/holder.pid)").expect();
        manager.skep("stack", "rm", "site").expect();
    }

    private String project(String name, String deploy) throws IOException {
        return Files.writeString(lab.state().resolve(name + ".yaml"), """
                name: %s
                services:
                  app:
                    image: bb:1
                    command: sh -c 'echo start >>/data/starts; exec sleep 1000'
                    stop_signal: SIGKILL
                    network_mode: host
                    volumes: ["data:/data"]
                    deploy: {update_config: {monitor: 1s}, %s}
                volumes:
                  data:
                """.formatted(name, deploy))
                .toString();
    }

    private Shell.Result deploy(String file) {
        return manager.skep("stack", "deploy", "-c", file);
    }

    private Shell.Result compose(String file, String... arguments) {
        return compose(worker, file, arguments);
    }

    private static Shell.Result compose(LabHost host, String file, String... arguments) {
        return Shell.run(
                Shell.COMMAND_TIMEOUT,
                Map.of("DOCKER_HOST", host.socket()),
                Stream.concat(Stream.of(COMPOSE.toString(), "-f", file), Stream.of(arguments))
                        .toList());
    }
}
