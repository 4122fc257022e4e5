package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.SqliteWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The data of services that have no task, in a cluster that keeps no task history. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class StoppedServiceDrainTest {
    private final Lab lab = new Lab("stdr");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);

    @BeforeAll
    void form() {
        lab.hosts().parallelStream()
                .forEach(host -> host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1")));
        SqliteWriter.loadImage(lab, lab.hosts());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        manager.docker("swarm", "update", "--task-history-limit", "0").expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void aDrainMovesTheVolumeOfAStoppedService() {
        SqliteWriter writer = new SqliteWriter(lab, "db");
        manager.skep("node", "pause", manager.name()).expect();
        writer.create(
                manager, "src=data{{.Task.Slot}},volume-label=io.skep.volume=pinned", "--stop-grace-period", "1s");
        assertThat(writer.awaitWrite(manager)).isEqualTo(worker);
        manager.skep("node", "resume", manager.name()).expect();
        manager.skep("stop", "db").expect();

        assertThat(manager.skep("node", "preview-drain", worker.name()).expect())
                .containsPattern("data1 +pinned +moves +" + manager.name());
        assertThat(manager.skep("node", "drain", worker.name()).expect())
                .contains("data1 of db moves to " + manager.name(), worker.name() + ": drained");
        assertThat(manager.skep("node", "preview-drain", worker.name()).expect())
                .doesNotContain("data1");

        manager.skep("start", "db").expect();
        assertThat(writer.assertNothingLost(manager)).isEqualTo(manager);

        manager.skep("node", "resume", worker.name()).expect();
        assertThat(manager.skep("volume", "move", "--detach", "data1", "--to", worker.name())
                        .err())
                .contains("WARNING", "of service db is not pinned, and stays behind");
    }

    @Test
    void theVolumeOfAnImageIsListedWithoutATask() throws IOException {
        Path context = Files.createDirectories(lab.state().resolve("notes"));
        Files.writeString(context.resolve("Dockerfile"), "FROM " + SqliteWriter.IMAGE + "\nVOLUME /notes\n");
        manager.docker("build", "--tag", "notes:1", context.toString()).expect();
        manager.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=notes",
                        "--stop-grace-period=1s",
                        "--constraint=node.role==manager",
                        "notes:1",
                        "sleep",
                        "3600")
                .expect();
        Await.untilContains(() -> manager.skep("backup", "status").out(), "image volume");

        manager.docker("service", "scale", "--detach", "notes=0").expect();
        Await.untilPrintsOnly(() -> manager.docker("service", "ps", "--quiet", "notes"), "");
        assertThat(manager.skep("backup", "status").out()).contains("/notes", "image volume");
    }
}
