package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SqliteWriter;
import io.skep.e2e.manual.ManualPage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Moves a SQLite database back and forth between a manager and a worker while it commits rows.
 *
 * <p>The service {@code gate} mounts the database's volume and a second one. It does not stop while the gate file
 * exists, which keeps a move in the phase that a test wants to interrupt.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class VolumeMoveTest {
    private static final String GATE = """
            trap 'while [ -e /gate/closed ]; do sleep 0.1; done; exit 0' TERM
            while :; do sleep 3600 & wait $!; done""";
    private static final String LISTING =
            "cd /files && find . | sort | xargs stat -c '%n %a %u:%g %y %h' && sha256sum random sparse && du -k sparse";

    private final Lab lab = new Lab("move");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost leader = lab.add(1);
    private final LabHost client = lab.add(2);
    private final LabHost manager = lab.add(3, "--disk", "256m");
    private final LabHost worker = lab.add(4, "--disk", "256m");
    private final SqliteWriter writer = new SqliteWriter(lab, "db");
    private final Path gate = lab.state().resolve("gate");
    private String files = "";

    @BeforeAll
    void form() throws IOException {
        List<LabHost> withData = List.of(manager, worker);
        lab.hosts().parallelStream().forEach(host -> {
            if (withData.contains(host)) {
                host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            } else {
                host.start(EngineKind.SKEP);
            }
        });
        SqliteWriter.loadImage(lab, withData);
        swarm.init(leader);
        swarm.join(client, "manager");
        swarm.join(worker, "worker");
        client.skep("volume", "policy", "pinned").expect();
        writer.create(client, "src=data,volume-label=purpose=test");
        assertThat(writer.awaitWrite(client)).isEqualTo(worker);
        Files.createDirectories(gate);
        client.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name",
                        "gate",
                        "--stop-grace-period",
                        "2m",
                        "--mount",
                        "src=data,dst=/data,readonly",
                        "--mount",
                        "src=files,dst=/files",
                        "--mount",
                        "type=bind,src=" + gate + ",dst=/gate",
                        SqliteWriter.IMAGE,
                        "sh",
                        "-c",
                        GATE)
                .expect();
        inGate(
                worker,
                "cd /files; head -c 8000000 /dev/urandom > random; ln random link; chown 70:71 random; chmod 4750 random;"
                        + " dd if=random of=sparse bs=4096 count=1 seek=9999; mkdir -m 1777 tmp; ln -s /etc tmp/etc");
        files = inGate(worker, LISTING);
        swarm.join(manager, "manager");
    }

    @BeforeEach
    void openGate() throws IOException {
        Files.deleteIfExists(gate.resolve("closed"));
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(1)
    void refusesToOverwriteAnUnrelatedVolume() {
        manager.docker("run", "--rm", "-v", "files:/files", SqliteWriter.IMAGE, "touch", "/files/unrelated")
                .expect();
        assertThat(client.skep("volume", "move", "data", "--to", manager.name()).expectFailure())
                .contains(
                        "node move3: it already has an unrelated volume files",
                        "Volumes data, files stay on node move4");
        assertThat(manager.docker("volume", "rm", "files").expect()).isEqualTo("files");
    }

    /** Leaves a stopped container with an empty volume {@code data} on the next move's target. */
    @Test
    @Order(1)
    void aContainerOnAnotherNodeIsWarnedAndItsEmptyVolumeIsNoCopy() {
        String warning = "volume data is pinned to node move4";
        Shell.Result run = manager.docker("run", "-v", "data:/data", SqliteWriter.IMAGE, "ls", "/data");
        assertThat(run.expect()).isEmpty();
        assertThat(run.err()).contains("WARNING: " + warning, "skep volume export data DIR");
        assertThat(manager.docker("create", "--mount", "src=data,dst=/data", SqliteWriter.IMAGE, "true")
                        .err())
                .contains(warning);
        assertThat(manager.docker("volume", "inspect", "-f", "{{.Status.Warning}}", "data")
                        .expect())
                .contains(warning);
        assertThat(client.skep("volume", "ls").expect()).doesNotContain(manager.name());
        assertThat(client.skep("status").out()).doesNotContainPattern("(?<!one )copy");
    }

    @Test
    @Order(2)
    void movesBothVolumesWhileRowsAreCommitted() throws IOException {
        assertThat(runFromGuide("## Move a volume", manager))
                .contains("Moving volumes data, files from move4 to move3", "Node move4 keeps the old data until");
        assertNothingLostOn(manager);
        assertThat(manager.docker("volume", "inspect", "-f", "{{.Labels.purpose}}", "data")
                        .expect())
                .isEqualTo("test");
        assertThat(manager.docker("run", "--rm", "-v", "data:/data:ro", SqliteWriter.IMAGE, "true")
                        .err())
                .doesNotContain("WARNING");
        manager.docker("container", "prune", "--force").expect();

        worker.docker("container", "prune", "--force").expect();
        worker.docker("volume", "prune", "--all", "--force").expect();
        assertThat(worker.docker("volume", "ls", "-q").lines()).containsExactly("data", "files");
        client.skep("volume", "rm", "files", "--node", worker.name()).expect();
        assertThat(worker.docker("volume", "ls", "-q").lines()).containsExactly("data");
    }

    @Test
    @Order(3)
    void drainMovesTheVolumesOverTheirOldCopy() throws IOException {
        runFromGuide("## Draining a node", manager);
        awaitPhase("completed", worker);
        assertNothingLostOn(worker);
        client.docker("node", "update", "--availability", "active", manager.name())
                .expect();
    }

    @Test
    @Order(4)
    void cancellingResumesOnTheSource() throws IOException {
        moveUntilStopping(manager);
        assertThat(client.skep("why", "db").out()).contains("moving from move4 to move3: stopping the tasks on move4");
        client.skep("volume", "move", "data", "--cancel").expect();
        Files.delete(gate.resolve("closed"));
        assertNothingLostOn(worker);
    }

    @Test
    @Order(5)
    void targetLosesPowerDuringTheFinalCopy() throws IOException {
        moveUntilFinalCopy(manager);
        lab.losePower(List.of(manager));
        assertNothingLostOn(worker);
        boot(manager);
        awaitPhase("completed", manager);
        assertNothingLostOn(manager);
    }

    @Test
    @Order(6)
    void sourceLosesPowerDuringTheFinalCopy() throws IOException {
        moveUntilFinalCopy(worker);
        lab.losePower(List.of(manager));
        worker.resume();
        boot(manager);
        awaitPhase("completed", worker);
        assertNothingLostOn(worker);
    }

    @Test
    @Order(7)
    void leaderIsKilledAndTheTargetLosesPowerAfterTheSwitch() throws IOException {
        restoreLeader();
        moveUntilFinalCopy(manager);
        leader.kill();
        manager.resume();
        leader.restartWithoutWaiting();
        awaitPhase("completed", manager);
        lab.losePower(List.of(manager));
        boot(manager);
        assertNothingLostOn(manager);
        Await.until(
                "the source deletes its expired copies",
                LabSwarm.SOON,
                () -> worker.docker("volume", "ls", "-q").expect().isEmpty(),
                this::move);
    }

    /** Starts a move that keeps no copy, once the target has deleted the one from the last move. */
    private void moveUntilStopping(LabHost target) throws IOException {
        Files.createFile(gate.resolve("closed"));
        Await.until(
                "the move starts",
                LabSwarm.SOON,
                () -> client.skep("volume", "move", "data", "--to", target.name(), "--keep", "0", "--detach")
                                .status()
                        == 0,
                () -> client.skep("volume", "inspect", "data").out());
        awaitPhase("stopping", target);
    }

    /** Leaves the target's daemon suspended, so that the final copy cannot end. */
    private void moveUntilFinalCopy(LabHost target) throws IOException {
        moveUntilStopping(target);
        target.pause();
        Files.delete(gate.resolve("closed"));
        awaitPhase("final-copy", target);
    }

    private void awaitPhase(String phase, LabHost target) {
        Await.until(
                "the move to " + target.name() + " is in the phase " + phase,
                LabSwarm.SOON,
                () -> move().contains("\"To\":\"" + target.name() + "\",\"Phase\":\"" + phase + "\""),
                this::move);
    }

    private String move() {
        try {
            return client.api()
                    .send("GET", "/skep/volumes/data/move", "", LabSwarm.SOON)
                    .body();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void boot(LabHost host) {
        host.powerOn();
        host.restart();
    }

    private void assertNothingLostOn(LabHost host) {
        assertThat(writer.assertNothingLost(client)).isEqualTo(host);
        assertThat(inGate(host, LISTING)).isEqualTo(files);
    }

    private String inGate(LabHost host, String script) {
        List<String> found = new ArrayList<>();
        Await.until("gate runs on " + host.name(), LabSwarm.SOON, () -> found.addAll(gateContainers(host)), this::move);
        return host.docker("exec", found.getFirst(), "sh", "-ec", script).expect();
    }

    /** Ignores the container of a task that is being stopped, which runs for as long as the gate is closed. */
    private List<String> gateContainers(LabHost host) {
        return client.docker("service", "ps", "-q", "--no-trunc", "-f", "desired-state=running", "gate")
                .out()
                .lines()
                .flatMap(task ->
                        host.docker("ps", "-q", "-f", "label=com.docker.swarm.task.id=" + task).lines().stream())
                .toList();
    }

    /** Runs the command that follows a heading of the guide, for the volume data and this node. */
    private String runFromGuide(String heading, LabHost node) throws IOException {
        String command = String.join("\n", ManualPage.commands("guides/protect.md", heading))
                .replace("pgdata", "data")
                .replace("pi-4", node.name());
        String path = System.getProperty("skep.home") + "/bin:" + System.getenv("PATH");
        return Shell.run(
                        Shell.COMMAND_TIMEOUT,
                        Map.of("DOCKER_HOST", client.socket(), "PATH", path),
                        List.of("bash", "-ec", command))
                .expect();
    }

    /** A busy machine may have caused an election. A leader that stops hands over to another manager. */
    private void restoreLeader() {
        for (int restarts = 0; restarts < 10; restarts++) {
            LabHost current = swarm.leader(leader);
            if (current.equals(leader)) {
                return;
            }
            current.stop();
            current.restart();
            swarm.assertAllReady(leader);
        }
        throw new AssertionError(leader.name() + " did not become the leader");
    }
}
