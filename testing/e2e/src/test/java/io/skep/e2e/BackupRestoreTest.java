package io.skep.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;

/** One cluster loses its manager, and is restored from a backup on a new host. */
@ExtendWith(FailureDiagnostics.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class BackupRestoreTest {
    private final Lab lab = new Lab("backup", "10.62.77");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost first = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost second = lab.add(3);

    @BeforeAll
    void form() throws IOException {
        first.startWithContainers("--state-backup-interval", "1");
        worker.startWithContainers();
        second.startWithContainers();
        worker.load(lab.image());
        swarm.init(first);
        swarm.join(worker, "worker");
        first.docker("secret", "create", "token", file("token", "s3cr3t-value")).expect();
        first.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=web",
                        "--publish=8080:80",
                        "--secret=token",
                        "--constraint=node.role==worker",
                        "--stop-grace-period=0s",
                        "bb:1",
                        "httpd",
                        "-f",
                        "-h",
                        "/run/secrets")
                .expect();
        awaitServedThrough(first);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private String file(String name, String content) throws IOException {
        return Files.writeString(lab.state().resolve(name), content).toString();
    }

    private static void awaitServedThrough(LabHost host) {
        Await.untilEquals(
                "the task serves its secret through " + host.name(),
                LabSwarm.SOON,
                "s3cr3t-value",
                () -> Shell.run("curl", "-sm1", "--noproxy", "*", "http://" + host.address() + ":8080/token")
                        .out());
    }

    private static void assertFails(Shell.Result result, String message) {
        assertThat(result.status()).as(result.out()).isEqualTo(1);
        assertThat(result.err()).contains(message).hasLineCount(1);
    }

    @Test
    @Order(1)
    void aNewManagerTakesOverTheSurvivingWorker() throws IOException {
        String key = lab.state().resolve("key").toString();
        String otherKey = lab.state().resolve("other-key").toString();
        Path backup = lab.state().resolve("cluster.age");
        Shell.run("age-keygen", "-o", key).expect();
        Shell.run("age-keygen", "-o", otherKey).expect();
        String recipient = Shell.run("age-keygen", "-y", key).expect();
        first.skep("backup", "create", backup.toString(), "-r", recipient).expect();
        assertThat(first.skep("backup", "ls").expect()).containsPattern("/backups/\\w+/\\w+-v\\d+\\.age");
        List<String> containers = worker.docker("ps", "-q").lines();
        String tasks = first.docker("service", "ps", "-q", "web").expect();
        first.powerOff();

        byte[] bytes = Files.readAllBytes(backup);
        Path cut = Files.write(lab.state().resolve("cut.age"), Arrays.copyOf(bytes, bytes.length - 1));
        assertFails(second.skep("restore", cut.toString(), "-i", key), "truncated");
        assertFails(second.skep("restore", backup.toString(), "-i", otherKey), "wrong key");
        assertThat(second.skep("restore", backup.toString(), "-i", key, "--dry-run")
                        .expect())
                .contains("create service web", "for worker " + worker.name() + ", which keeps 1 task");
        assertThat(second.docker("info", "--format", "{{.Swarm.LocalNodeState}}")
                        .expect())
                .isEqualTo("inactive");

        second.skep("restore", backup.toString(), "-i", key).expect();

        awaitServedThrough(second);
        Await.until(
                "the worker has reconnected",
                LabSwarm.SOON,
                () -> swarm.node(second, worker).startsWith("Ready"),
                () -> swarm.nodes(second).toString());
        assertThat(worker.docker("ps", "-q").lines()).isEqualTo(containers);
        assertThat(second.docker("service", "ps", "-q", "web").expect()).isEqualTo(tasks);
        second.docker("node", "rm", first.name()).expect();
    }
}
