package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SqliteWriter;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests that SQLite keeps every acknowledged row in a pinned volume, on a Skep worker and on a Docker Engine worker.
 * Both get each fault at the same time, while the manager is free to take their tasks.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PinnedVolumeFaultsTest {
    private final Lab lab = new Lab("pin");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost skep = lab.add(2, "--disk", "256m");
    private final LabHost docker = lab.add(3, "--disk", "256m");
    private final List<LabHost> workers = List.of(skep, docker);
    private final SqliteWriter onSkep = new SqliteWriter(lab, "a");
    private final SqliteWriter onDocker = new SqliteWriter(lab, "b");

    @BeforeAll
    void form() {
        lab.hosts().parallelStream().forEach(host -> {
            if (host.equals(docker)) {
                host.start(EngineKind.DOCKER);
            } else {
                host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            }
        });
        SqliteWriter.loadImage(lab, lab.hosts());
        swarm.init(manager, "--dispatcher-heartbeat", "1s");
        workers.forEach(host -> swarm.join(host, "worker"));
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private void awaitError(String service, String error) {
        Await.until(
                service + " reports: " + error,
                LabSwarm.SOON,
                () -> currentError(service).contains(error),
                () -> manager.docker("service", "ps", "--no-trunc", service).out());
    }

    private String currentError(String service) {
        return manager.docker("service", "ps", service, "--no-trunc", "--format", "{{.Error}}")
                .out()
                .lines()
                .findFirst()
                .orElse("");
    }

    private void awaitBothPending(String state) {
        awaitError("a", "volume a-data is pinned to node pin2, which is " + state);
        awaitError("b", "volume b-data is pinned to node pin3, which is " + state);
    }

    private void assertNothingLost() {
        assertThat(onSkep.assertNothingLost(manager)).isEqualTo(skep);
        assertThat(onDocker.assertNothingLost(manager)).isEqualTo(docker);
    }

    private List<String> volumes() {
        return manager.skep("volume", "ls").lines().stream()
                .skip(1)
                .map(line -> line.replaceAll(" +", " ").replaceAll("[0-9.]+ (Ki)?B", "SIZE"))
                .toList();
    }

    @Test
    @Order(1)
    void policyAdoptsRunningTasksAndListsOtherCopies() {
        assertThat(onSkep.create(manager, "src=a-data", "--constraint", "node.hostname==pin2")
                        .err())
                .contains("volume a-data is not pinned", "skep volume policy pinned");
        onDocker.create(manager, "src=b-data", "--constraint", "node.hostname==pin3");
        manager.docker("volume", "create", "a-data").expect();
        String copy = manager.docker("volume", "inspect", "-f", "{{.Mountpoint}}", "a-data")
                .expect();
        manager.exec("touch", copy + "/other").expect();
        // An empty volume is no copy.
        skep.docker("volume", "create", "b-data").expect();
        assertNothingLost();

        Shell.Result switched = manager.skep("volume", "policy", "pinned");
        assertThat(switched.expect()).contains("Volume b-data is pinned to node pin3");
        assertThat(switched.err()).contains("volume a-data exists on several nodes (pin1, pin2)");
        manager.skep("volume", "adopt", "a-data", "--node", "pin2").expect();
        assertThat(volumes())
                .containsExactly(
                        "a-data pinned pin2 current SIZE a - /data",
                        "a-data pinned pin1 stale SIZE - - /data",
                        "b-data pinned pin3 current - b - /data");

        skep.docker("volume", "rm", "b-data").expect();
        manager.skep("volume", "rm", "a-data", "--node", "pin1").expect();
        assertThat(manager.docker("volume", "ls", "-q").expect()).isEmpty();
    }

    @Test
    @Order(2)
    void startFirstUpdateKeepsOneWriter() {
        for (String service : List.of("a", "b")) {
            String constraint = "node.hostname==" + (service.equals("a") ? "pin2" : "pin3");
            Shell.Result updated = manager.docker(
                    "service",
                    "update",
                    "--detach",
                    "--no-resolve-image",
                    "--force",
                    "--update-order",
                    "start-first",
                    "--constraint-rm",
                    constraint,
                    service);
            updated.expect();
            assertThat(updated.err()).contains("despite start-first");
        }
        assertNothingLost();
    }

    @Test
    @Order(3)
    void partitionLeavesTheTasksPending() {
        workers.forEach(LabHost::disconnect);
        awaitBothPending("down");
        assertThat(manager.skep("why", "a").out())
                .contains("volume a-data is pinned to node pin2", "wait for the node")
                .doesNotContain("restore a backup")
                .contains("skep volume release a-data");
        workers.forEach(LabHost::reconnect);
        assertNothingLost();
    }

    @Test
    @Order(4)
    void powerLossKeepsAcknowledgedRows() {
        lab.losePower(workers);
        workers.parallelStream().forEach(host -> {
            host.powerOn();
            host.restart();
        });
        assertNothingLost();
    }

    /** The manager is paused, so that the drain has no node to move the data to. */
    @Test
    @Order(5)
    void drainLeavesTheTasksPending() {
        setAvailability("pause", List.of(manager));
        setAvailability("drain", workers);
        awaitBothPending("drained");
        setAvailability("active", workers);
        setAvailability("active", List.of(manager));
        assertNothingLost();
    }

    private void setAvailability(String availability, List<LabHost> hosts) {
        hosts.forEach(host -> manager.docker("node", "update", "--availability", availability, host.name())
                .expect());
    }

    @Test
    @Order(6)
    void volumeOutlivesItsServiceAndLocalCleanup() {
        assertThat(manager.skep("volume", "rm", "a-data").expectFailure()).contains("in use by service a");
        manager.docker("service", "rm", "a").expect();
        Await.untilEquals(
                "no container is left",
                LabSwarm.SOON,
                "",
                () -> skep.docker("ps", "-aq").expect());

        assertThat(skep.docker("volume", "rm", "a-data").expectFailure()).contains("skep volume rm a-data");
        // Before API 1.42, a prune includes named volumes.
        assertThat(Shell.run(
                                "curl",
                                "-fsS",
                                "-XPOST",
                                "--unix-socket",
                                skep.socket().substring("unix://".length()),
                                "http://d/v1.41/volumes/prune")
                        .expect())
                .doesNotContain("a-data");

        onSkep.create(manager, "src=a-data");
        assertThat(onSkep.assertNothingLost(manager)).isEqualTo(skep);
    }

    @Test
    @Order(7)
    void releaseStartsEmptyAndAdoptReturnsToTheOldRows() {
        setAvailability("pause", List.of(docker));
        List<String> old = onSkep.acknowledged();
        assertThat(manager.skep("volume", "release", "a-data").expect()).contains("Node pin2 keeps the old data");
        assertThat(onSkep.awaitWrite(manager)).isEqualTo(manager);
        assertThat(onSkep.rows(manager)).doesNotContainAnyElementsOf(old);

        manager.skep("volume", "adopt", "a-data", "--node", "pin2").expect();
        assertThat(onSkep.awaitWrite(manager)).isEqualTo(skep);
        assertThat(onSkep.rows(skep)).containsAll(old);
    }

    @Test
    @Order(8)
    void vanishedVolumeIsNotCreatedEmpty() {
        manager.docker("service", "scale", "--detach", "a=0").expect();
        Await.untilEquals(
                "no container is left",
                LabSwarm.SOON,
                "",
                () -> skep.docker("ps", "-aq").expect());
        skep.exec(
                        "rm",
                        "-r",
                        skep.docker("volume", "inspect", "-f", "{{.Mountpoint}}", "a-data")
                                .expect())
                .expect();

        manager.docker("service", "scale", "--detach", "a=1").expect();
        awaitError("a", "pinned volume a-data is missing on this node");
        assertThat(volumes()).contains("a-data pinned pin2 missing - a - /data");

        assertThat(manager.skep("volume", "release", "a-data").expect()).doesNotContain("pin2 keeps the old data");
        assertThat(onSkep.awaitWrite(manager)).isEqualTo(skep);
    }

    @Test
    @Order(9)
    void removesAllCopiesThatItCanReach() {
        manager.docker("service", "rm", "a", "b").expect();
        manager.skep("volume", "rm", "a-data").expect();
        assertThat(skep.docker("volume", "ls", "-q").expect()).isEmpty();
        assertThat(manager.docker("volume", "ls", "-q").expect()).isEmpty();
        assertThat(manager.skep("volume", "rm", "b-data").expectFailure()).contains("node pin3 runs Docker Engine");
    }
}
