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
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Stops and starts the containers of a stack with the docker CLI, as backup and restore scripts do. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DockerStopTest {
    /** Like many applications, it reads its data when it starts, and writes it back when it stops. */
    private static final String HEAD = """
    x-app: &app
      image: bb:1
      command:
        - sh
        - -c
        - mkdir -p /www; cat /data/rows /run/secrets/* >/www/index.html;
          trap 'head -1 /www/index.html >/data/rows; exit 0' TERM; httpd -p 80 -h /www; while sleep 0.1; do :; done
      deploy: {placement: {constraints: [node.role==worker]}, update_config: {monitor: 100ms}}
    secrets: {word: {file: ./word}}
    volumes: {db: {}, other: {}}
    services:
    """;

    private final Lab lab = new Lab("dstop");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabSwarm swarm = new LabSwarm(lab);

    @BeforeAll
    void start() {
        for (LabHost host : lab.hosts()) {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(lab.image());
        }
        swarm.init(manager);
        manager.acceptMissingSafeguards();
        swarm.join(worker, "worker");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void aContainerWithDataStaysStoppedUntilItIsStarted() throws IOException {
        Path file = project("shop", """
      db:
        <<: *app
        container_name: ledger
        restart: unless-stopped
        ports: ['8080:80']
        volumes: ['db:/data']
        secrets: [word]
        healthcheck: {test: 'wget -qO- 127.0.0.1', interval: 500ms, retries: 20}
        deploy: {placement: {constraints: [node.role==worker]}, labels: {io.skep.backup.command: 'true'}}
      web: {<<: *app, restart: always}
    """);
        compose(file, "up --wait").expect();
        String id = container("shop_db");

        worker.docker("stop", id).expect();
        awaitStopped("shop_db");
        assertThat(skep("status --all").expect()).contains("stays stopped", "skep start shop_db");
        assertThat(skep("service ls").expect()).containsPattern("shop_db .* stopped");
        manager.skep("net", "check").expect();
        assertThat(compose(file, "ps -a db").expect()).contains("Exited (0)");
        writeRows("shop_db", "restored");
        Path password = Files.writeString(lab.state().resolve("password"), "a password for the repository");
        skep("backup configure --repository " + lab.state().resolve("backups") + " --password-file " + password)
                .expect();
        assertThat(skep("backup run shop_db").expect()).contains("volume shop_db: snapshot");
        // Without data, a task is replaced as in Swarm, and so its name stops nothing.
        assertThat(worker.docker("stop", "shop-web-1").expectFailure()).contains("No such container");
        String web = container("shop_web");
        worker.docker("stop", web).expect();
        awaitOther("shop_web", web);
        assertThat(container("shop_db")).isEmpty();
        worker.docker("start", id).expect();
        assertThat(worker.docker("exec", id, "cat", "/data/rows").expect()).isEqualTo("restored");
        awaitServes("8080", "restored");

        // By Compose's names, through the manager and on the worker.
        manager.docker("stop", "ledger").expect();
        writeRows("shop_db", "again");
        assertThat(worker.docker("inspect", "-f", "{{.State.Status}}", "ledger").expect())
                .isEqualTo("exited");
        manager.docker("start", "shop-db-1").expect();
        awaitServes("8080", "again");
        worker.docker("kill", "shop-db-1").expect();
        awaitStopped("shop_db");
        worker.docker("restart", "ledger").expect();
        awaitServes("8080", "again");
        assertThat(manager.docker("service", "ps", "-q", "shop_db").lines()).hasSize(1);
        Await.untilMatches("the service runs", LabSwarm.SOON, () -> isStopped("shop_db"), stopped -> !stopped);

        // A signal that ends nothing does not make a later crash a stop.
        worker.docker("kill", "--signal=WINCH", id).expect();
        worker.docker("exec", "--detach", id, "/bin/busybox", "kill", "1").expect();
        String second = awaitOther("shop_db", id);

        worker.docker("stop", second).expect();
        awaitStopped("shop_db");
        compose(file, "up --wait").expect();
        String third = awaitOther("shop_db", second);
        assertThat(worker.docker("start", second).expectFailure()).contains("its task has ended");

        worker.docker("rm", "--force", third).expect();
        awaitStopped("shop_db");
        skep("start shop_db").expect();
        awaitServes("8080", "again");
        compose(file, "down").expect();
    }

    @Test
    void aRebootStartsOnlyWhatRestartsAlways() throws IOException {
        Path file = project("boot", """
      kept: {<<: *app, restart: unless-stopped, ports: ['8081:80'], volumes: ['db:/data'], secrets: [word]}
      back: {<<: *app, restart: always, volumes: ['other:/data']}
    """);
        compose(file, "up --wait").expect();
        String kept = container("boot_kept");
        String back = container("boot_back");
        worker.docker("stop", kept, back).expect();
        awaitStopped("boot_kept");
        awaitStopped("boot_back");
        writeRows("boot_db", "restored");

        worker.powerOff();
        Await.untilPrints(() -> manager.docker("node", "ls"), "Down");
        worker.powerOn();
        worker.restart();
        awaitOther("boot_back", back);
        assertThat(container("boot_kept")).isEmpty();

        Await.untilSucceeds(() -> worker.docker("start", "boot-kept-1"));
        assertThat(container("boot_kept")).isEqualTo(kept);
        awaitServes("8081", "restored");
        Await.untilMatches(
                "the status is clear",
                LabSwarm.SOON,
                () -> skep("status").out(),
                text -> !text.contains("service boot_"));
        compose(file, "down").expect();
    }

    @Test
    void aStackFromStackDeployBehavesAsInSwarm() throws IOException {
        Path file = project("swarm", "  db: {<<: *app, restart: unless-stopped, volumes: ['db:/data']}");
        skep("stack deploy --resolve-image never -c " + file).expect();
        String id = container("swarm_db");

        worker.docker("stop", id).expect();
        awaitOther("swarm_db", id);
        compose(file, "down").expect();
    }

    private Path project(String name, String services) throws IOException {
        Path directory = Files.createDirectories(lab.state().resolve(name));
        Files.writeString(directory.resolve("word"), "opened");
        return Files.writeString(directory.resolve("compose.yaml"), HEAD + services);
    }

    /** Returns the ID of a service's running container, or an empty string. */
    private String container(String service) {
        return worker.docker("ps", "-q", "-f", "label=com.docker.swarm.service.name=" + service)
                .expect();
    }

    private String awaitOther(String service, String id) {
        return Await.untilMatches(
                "a new container of " + service,
                LabSwarm.SOON,
                () -> container(service),
                other -> !other.isEmpty() && !other.equals(id));
    }

    private boolean isStopped(String service) {
        return skep("why " + service).out().contains("skep start " + service);
    }

    private void awaitStopped(String service) {
        Await.untilEquals(service + " is stopped", LabSwarm.SOON, true, () -> isStopped(service));
    }

    private void writeRows(String volume, String rows) {
        worker.docker(
                        "run",
                        "--rm",
                        "--network=none",
                        "-v",
                        volume + ":/data",
                        "bb:1",
                        "sh",
                        "-c",
                        "echo " + rows + " >/data/rows")
                .expect();
    }

    /** Asks through the routing mesh, for the data and the secret. */
    private void awaitServes(String port, String rows) {
        manager.awaitPage(port, rows + "\nopened");
    }

    private Shell.Result compose(Path file, String line) {
        return skep("compose -f " + file + " " + line);
    }

    private Shell.Result skep(String line) {
        return manager.skep(line.split(" ", -1));
    }
}
