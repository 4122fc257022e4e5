package io.skep.e2e.storage;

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
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Follows the guide to protection on two nodes, each with its own {@link #projects}. The app starts on the worker. */
@Tag("privileged")
class ProtectCommandsTest {
    private static final String PROJECT = """
            name: shop
            x-common: &common
              image: localhost/bb:1
              pull_policy: never
              stop_grace_period: 100ms
              command: sleep 3600
            services:
              db:
                <<: *common
                volumes: ["./db:/db"]
                deploy: {update_config: {monitor: 1s}}
              dump:
                <<: *common
                command: touch /dumps/last
                volumes: ["./dumps:/dumps"]
                deploy: {mode: replicated-job}
              web:
                <<: *common
                volumes: ["./uploads:/uploads", "./cache:/cache", "PROJECTS/films:/films:ro", "/index", "./conf:/conf:ro"]
                environment: {PASSWORD: "${PASSWORD:?}"}
                deploy: {update_config: {monitor: 1s}, labels: {io.skep.backup.disposable: /cache}}
            """;

    private final Lab lab = new Lab("protect");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1, "--disk", "4G");
    private final LabHost home = lab.add(2, "--disk", "4G");
    private final Path projects = lab.state().resolve("projects");

    @BeforeEach
    void deploy() throws IOException {
        Files.createDirectories(projects);
        Path image = lab.state().resolve("image.tar");
        lab.hosts("image", image.toString(), "localhost/bb:1");
        lab.hosts().parallelStream().forEach(host -> {
            boot(host);
            host.load(image);
        });
        swarm.init(manager);
        manager.acceptMissingSafeguards();
        swarm.join(home, "worker");
        swarm.assertAllReady(manager);
        Path file = Files.writeString(
                lab.state().resolve("compose.yaml"), PROJECT.replace("PROJECTS", projects.toString()));
        shell(home, "mkdir -p films shop/db; echo film >films/one; echo 17 >shop/db/PG_VERSION; cp " + file + " shop");
        shell(home, "cd shop; echo PASSWORD=secret >.env; mkdir conf; echo setting >conf/one");
        inProject("compose up -d");
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void coversAllDataThroughAConversionAFailoverAndTheWayBack() {
        assertThat(protect("--dry-run").expect())
                .containsPattern("shop/uploads +periodic +" + home.name() + " +" + manager.name())
                .contains(
                        "   METHOD   ",
                        "shop/dumps",
                        "cache of shop_web: it is disposable",
                        "is needed for the quorum",
                        "do not pause it");
        assertThat(protect("--convert", projects + "/shop/db").expectFailure()).contains("would not be synchronous");
        assertThat(manager.skep("volume", "ls").expect()).doesNotContain("periodic");

        shell(
                home,
                "echo 'x-skep-protect: {method: periodic, every: 5m}' >>shop/compose.yaml; sed -i 's#./db:/db\"#&, ./later:/later#' shop/compose.yaml");
        inProject("compose up -d");
        assertThat(inProject("app protect -y --convert ./db")).contains("shop/later", "5 minutes", "no longer live");
        String converted = container(home, "db");
        inTask(home, "db", "echo row >/db/row; echo later >/later/file");
        inProject("compose up -d");
        assertThat(container(home, "db")).isEqualTo(converted);
        inProject("compose down --volumes");
        inProject("compose up -d");
        inTask(home, "web", "echo photo >/uploads/one; echo index >/index/one");
        protect().expect();
        manager.skep("volume", "replicate", "--stack", "shop", "--now").expect();
        assertThat(manager.skep("volume", "ls").expect()).containsPattern("periodic +" + manager.name() + " +copied 2");

        shell(
                manager,
                "mkdir -p shop; echo OWN=1 >shop/.env; touch -d yesterday shop/.env; test ! -e shop/compose.yaml");
        lab.losePower(List.of(home));
        Await.untilContains(() -> swarm.node(manager, home), "Down");
        assertThat(manager.skep("app", "failover", "shop", "-y").expectFailure())
                .contains("--node-is-off");
        manager.skep("app", "failover", "shop", "-y", "--node-is-off").expect();
        assertData(manager);
        assertComposeWorksOnTheStandby();

        home.powerOn();
        boot(home);
        swarm.assertAllReady(manager);
        manager.skep("app", "failback", "shop").expect();
        protect("--off").expect();
        inProject("compose up -d");
        assertData(home);
        assertThat(shell(home, "ls shop/db")).isEqualTo("PG_VERSION");
        assertThat(manager.skep("status", "--all").expect()).contains("it was converted to volume");
        assertThat(manager.skep("volume", "ls").expect()).doesNotContain("periodic");
    }

    private void assertComposeWorksOnTheStandby() {
        Await.untilSucceeds(() -> manager.exec("test", "-e", projects + "/shop/compose.yaml"));
        assertThat(shell(manager, "cd shop; cat .env .env.replaced-*; stat -c %a .env compose.yaml"))
                .isEqualTo("PASSWORD=secret\nOWN=1\n600\n600");
        String db = container(manager, "db");
        String web = container(manager, "web");
        assertThat(inProject(manager, "compose ps")).contains("web", "db");
        inTask(manager, "web", "echo served >/proc/1/fd/1");
        Await.untilContains(() -> inProject(manager, "compose logs web"), "served");
        assertThat(inProject(manager, "compose up -d 2>&1 || echo refused"))
                .contains("this node lacks conf/", "refused");
        inProject(manager, "compose cp web:/conf conf");
        inProject(manager, "compose up -d");
        assertThat(container(manager, "db")).isEqualTo(db);
        assertThat(container(manager, "web")).isEqualTo(web);
        assertData(manager);
    }

    private void assertData(LabHost host) {
        assertThat(inTask(host, "db", "cat /db/PG_VERSION /db/row /later/file")).isEqualTo("17\nrow\nlater");
        assertThat(inTask(host, "web", "cat /uploads/one /index/one /films/one"))
                .isEqualTo("photo\nindex\nfilm");
        assertThat(shell(host, "ls shop/dumps")).isEqualTo("last");
    }

    private void boot(LabHost host) {
        shell(
                host,
                "mkdir -p %1$s; mount --bind %1$s $PWD"
                        .formatted(host.directory().resolve("data/projects")));
        host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
    }

    private String inProject(String command) {
        return inProject(home, command);
    }

    private String inProject(LabHost host, String command) {
        return shell(
                host,
                "cd shop; DOCKER_HOST=" + manager.socket() + " " + System.getProperty("skep.home") + "/bin/skep "
                        + command);
    }

    private Shell.Result protect(String... options) {
        return manager.skep(Stream.concat(Stream.of("app", "protect", "shop", "-y"), Stream.of(options))
                .toArray(String[]::new));
    }

    private String container(LabHost host, String service) {
        return host.docker("ps", "-q", "--filter", "name=shop_" + service).expect();
    }

    private String inTask(LabHost host, String service, String script) {
        return host.docker("exec", container(host, service), "sh", "-ec", script)
                .expect();
    }

    private String shell(LabHost host, String script) {
        return host.exec("sh", "-ec", "cd " + projects + "; " + script).expect();
    }
}
