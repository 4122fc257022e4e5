package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SqliteWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Tests that ordinary commands lose no acknowledged row: a scale-up, the drain of a full disk, and a restore of the
 * cluster state from before that drain. {@code -Dskep.apps=all} adds PostgreSQL and Redis.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class VolumeSafetyTest {

    private static final Duration IMAGE_TIMEOUT = Duration.ofMinutes(10);

    private final Lab lab = new Lab("safe");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost first = lab.add(2, "--disk", "256m");
    private final LabHost second = lab.add(3);
    private final SqliteWriter writer = new SqliteWriter(lab, "db");
    private final String key = lab.state().resolve("key").toString();
    private final String backup = lab.state().resolve("cluster.age").toString();

    @BeforeAll
    void form() {
        lab.hosts().parallelStream().forEach(host -> {
            if (host.equals(manager)) {
                host.start(EngineKind.SKEP);
            } else {
                host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            }
        });
        SqliteWriter.loadImage(lab, List.of(first, second));
        swarm.init(manager);
        swarm.join(first, "worker");
        manager.skep("volume", "policy", "pinned").expect();
        writer.create(manager, "src=data");
        assertThat(writer.awaitWrite(manager)).isEqualTo(first);
        swarm.join(second, "worker");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private void awaitError(String service, String error) {
        Await.until(
                service + " reports: " + error,
                LabSwarm.SOON,
                () -> manager.docker("service", "ps", "--no-trunc", "-f", "desired-state=running", service)
                        .out()
                        .contains(error),
                () -> manager.docker("service", "ps", "--no-trunc", service).out());
    }

    private static List<String> containers(LabHost host, String service) {
        return host.docker("ps", "-q", "-f", "label=com.docker.swarm.service.name=" + service)
                .lines();
    }

    /** Scales a service up and down again, and checks that its one container is all that ever ran. */
    private void assertSecondReplicaWaits(LabHost host, String service, String database) {
        List<String> running = containers(host, service);
        manager.docker("service", "scale", "--detach", service + "=2").expect();
        awaitError(service, "holds a " + database + " database");
        assertThat(containers(host, service)).hasSize(1).isEqualTo(running);
        assertThat(manager.skep("status").out()).contains("holds a " + database + " database");
        manager.docker("service", "scale", "--detach", service + "=1").expect();
        assertThat(swarm.runningTasks(manager, service)).hasSize(1);
    }

    @Test
    @Order(1)
    void secondTaskOnADataDirectoryWaits() {
        first.docker("exec", containers(first, "db").getFirst(), "sh", "-c", ": >/data/PG_VERSION")
                .expect();
        assertSecondReplicaWaits(first, "db", "PostgreSQL");
        writer.assertNothingLost(manager);
    }

    @Test
    @Order(1)
    void startFirstUpdateOnAnUnpinnedDataDirectoryStopsFirst() {
        manager.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=cache",
                        "--constraint=node.hostname==" + second.name(),
                        "--stop-grace-period=0s",
                        "--update-order=start-first",
                        "--env=PGDATA=/data",
                        "--mount=src=cache,dst=/data,volume-label=io.skep.volume=ephemeral",
                        SqliteWriter.IMAGE,
                        "sleep",
                        "3600")
                .expect();
        swarm.awaitRunning(manager, "cache", 1);
        List<String> old = containers(second, "cache");

        manager.docker("service", "update", "--detach", "--no-resolve-image", "--force", "cache")
                .expect();
        Await.until(
                "the replacement runs",
                LabSwarm.SOON,
                () -> {
                    List<String> running = containers(second, "cache");
                    return running.size() == 1 && !running.equals(old);
                },
                () -> manager.docker("service", "ps", "--no-trunc", "cache").out());
        assertThat(second.log()).content().contains("that task stops first");
        manager.docker("service", "rm", "cache").expect();
    }

    @Test
    @Order(2)
    @EnabledIfSystemProperty(named = "skep.apps", matches = "all", disabledReason = "bin/test --long apps runs it")
    void realServersNeverShareADirectory() {
        createServer("postgres", "postgres", "/var/lib/postgresql/data");
        createServer("redis", "redis", "/data");
        swarm.awaitRunning(manager, "postgres", 1);
        swarm.awaitRunning(manager, "redis", 1);
        assertSecondReplicaWaits(second, "redis", "Redis");
        assertSecondReplicaWaits(second, "postgres", "PostgreSQL");
        awaitSql("create table if not exists jars as select 40 as count", "SELECT 1");

        List<String> old = containers(second, "postgres");
        manager.docker("service", "update", "--no-resolve-image", "--force", "--update-order=start-first", "postgres")
                .expect();
        assertThat(containers(second, "postgres")).hasSize(1).isNotEqualTo(old);
        createServer("other", "postgres", "/var/lib/postgresql/data");
        awaitError("other", "holds a PostgreSQL database");
        awaitSql("select count from jars", "40");
        manager.docker("service", "rm", "postgres", "redis", "other").expect();
    }

    private void createServer(String service, String image, String target) {
        if (service.equals(image)) {
            String archive = lab.state().resolve(image + ".tar").toString();
            String script = System.getProperty("skep.home") + "/testing/e2e/src/test/data/apps/make-image";
            Shell.run(IMAGE_TIMEOUT, Map.of(), List.of(script, image, archive)).expect();
            String loaded = second.docker(IMAGE_TIMEOUT, "load", "-i", archive).expect();
            second.docker("tag", loaded.substring(loaded.indexOf("sha256:")), image)
                    .expect();
        }
        manager.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=" + service,
                        "--constraint=node.hostname==" + second.name(),
                        "--env=POSTGRES_USER=app",
                        "--env=POSTGRES_PASSWORD=example",
                        "--env=POSTGRES_DB=app",
                        "--mount=src=" + image + ",dst=" + target,
                        image)
                .expect();
    }

    private void awaitSql(String statement, String expected) {
        String container = containers(second, "postgres").getFirst();
        Await.untilPrintsOnly(
                () -> second.docker("exec", container, "psql", "postgresql://app:example@127.0.0.1", "-Atc", statement),
                expected);
    }

    @Test
    @Order(3)
    void drainMovesTheVolumeOffAFullDisk() {
        Shell.run("age-keygen", "-o", key).expect();
        manager.skep(
                        "backup",
                        "create",
                        backup,
                        "-r",
                        Shell.run("age-keygen", "-y", key).expect())
                .expect();
        String data = first.docker("volume", "inspect", "-f", "{{.Mountpoint}}", "data")
                .expect();
        String filler = Path.of(data).resolveSibling("filler").toString();
        // Small writes take what the large ones leave.
        assertThat(first.exec(
                                "sh",
                                "-c",
                                "for size in 1M 1k; do dd if=/dev/zero bs=$size >>$0; sync -f $0; done",
                                filler)
                        .err())
                .contains("No space left on device");

        manager.docker("node", "update", "--availability=drain", first.name()).expect();
        Await.until(
                "the task runs on " + second.name(),
                LabSwarm.SOON,
                () -> !containers(second, "db").isEmpty(),
                () -> manager.skep("volume", "inspect", "data").out());
        assertThat(writer.assertNothingLost(manager)).isEqualTo(second);
        first.exec("rm", filler).expect();
    }

    @Test
    @Order(4)
    void restoredClusterStartsOnTheNewerCopy() {
        String record = Path.of(second.docker("volume", "inspect", "-f", "{{.Mountpoint}}", "data")
                        .expect())
                .resolveSibling("volume.pb")
                .toString();
        second.kill();
        second.exec("truncate", "--size=0", record).expect();
        manager.docker("swarm", "leave", "--force").expect();
        assertThat(manager.skep(
                                "recover",
                                "--yes",
                                "--timeout=5s",
                                "--backup-file=" + backup,
                                "-i",
                                key,
                                "--advertise-addr",
                                manager.address())
                        .expectFailure())
                .contains("the cluster is restored, but not all of its apps answer");

        awaitError("db", "node " + second.name() + " may have a newer copy of volume data");
        assertThat(manager.skep("volume", "ls").expect()).containsPattern("data +pinned +safe2 +unconfirmed");

        second.restart();
        assertThat(writer.assertNothingLost(manager)).isEqualTo(second);
        assertThat(manager.skep("volume", "ls").expect())
                .containsPattern("data +pinned +safe3 +current")
                .containsPattern("data +pinned +safe2 +stale");
    }
}
