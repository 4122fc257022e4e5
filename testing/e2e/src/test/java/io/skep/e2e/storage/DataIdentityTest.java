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
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks that stacks from {@code docker stack deploy} get their data again after their removal, under the volume policy
 * docker. Each host has its own file system at {@link #disk}.
 */
@Tag("privileged")
class DataIdentityTest {
    private final Lab lab = new Lab("ident");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path disk = lab.state().resolve("disk");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void aRedeployedStackWaitsForItsDataOrStartsEmptyOnRequest() throws IOException {
        Files.createDirectories(disk);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.exec("mount", "-t", "tmpfs", "disk", disk.toString()).expect();
            host.startWithContainers();
            host.load(image);
        });
        swarm.init(manager);
        manager.acceptMissingSafeguards();
        swarm.join(worker, "worker");
        String path = disk + "/notes";
        worker.exec("mkdir", path).expect();
        Path shop = write("shop", "data");
        Path notes = write("notes", path);

        manager.docker("node", "update", "--availability=pause", manager.name()).expect();
        deployByDocker(shop, "shop").expect();
        deployByDocker(notes, "notes").expect();
        inTask(worker, "shop_app", "echo order >/data/rows");
        inTask(worker, "notes_app", "echo note >/data/rows");
        manager.docker("node", "update", "--availability=active", manager.name())
                .expect();
        manager.docker("stack", "rm", "shop", "notes").expect();
        assertThat(manager.skep("status").expect())
                .contains(
                        "volume shop_data: no service uses its data on node " + worker.name(),
                        "path " + path + ": no service uses its data");
        assertThat(manager.skep("volume", "ls").expect())
                .containsPattern("shop_data +local .* \\(shop_app\\) .* /data");

        worker.stop();
        Await.untilEquals(
                "the worker is down",
                LabSwarm.SOON,
                "down",
                () -> manager.docker("node", "inspect", "-f", "{{.Status.State}}", worker.name())
                        .expect());
        deployByDocker(shop, "shop").expect();
        String waits = "volume shop_data has its data on node " + worker.name() + ", which is down";
        swarm.awaitTaskError(manager, "shop_app", waits);
        assertThat(manager.skep("why", "shop_app").out()).contains(waits, "skep volume release shop_data");
        Await.until(
                "the status names the data",
                LabSwarm.SOON,
                () -> manager.skep("status").out().contains(waits),
                () -> manager.skep("status").out());

        manager.skep("stack", "deploy", "--detach", "--resolve-image=never", "-c", notes.toString(), "notes")
                .expect();
        swarm.awaitTaskError(manager, "notes_app", "skep volume release " + path);
        assertThat(manager.exec("ls", disk.toString()).expect()).isEmpty();
        manager.skep("volume", "release", path).expect();
        assertThat(inTask(manager, "notes_app", "ls /data")).isEmpty();

        worker.startWithContainers();
        assertThat(inTask(worker, "shop_app", "cat /data/rows")).isEqualTo("order");
        assertThat(manager.skep("status", "--all").out())
                .contains("path " + path + ": node " + worker.name() + " has a second copy")
                .doesNotContain("volume shop_data:");
        manager.skep("volume", "rm", path, "--node", worker.name()).expect();
        // The path is on a tmpfs, which has no data to protect.
        assertThat(manager.skep("status").lines())
                .filteredOn(line -> line.startsWith("NOTICE"))
                .containsExactly(
                        "NOTICE    stack shop: one copy: volume shop_data is on only one node [app_unprotected]");
        assertThat(worker.exec("cat", path + "/rows").expect()).isEqualTo("note");
    }

    @Test
    void aVolumeThatWasRemovedOnItsNodeLosesItsNoticeAndStartsEmptyWithAWarning() throws IOException {
        manager.startWithContainers();
        manager.load(lab.image());
        swarm.init(manager);
        manager.acceptMissingSafeguards();
        Path shop = write("shop", "data");
        deployByDocker(shop, "shop").expect();
        inTask(manager, "shop_app", "echo order >/data/rows");
        manager.docker("stack", "rm", "shop").expect();
        assertThat(manager.skep("status").expect()).contains("volume shop_data: no service uses its data");

        Await.until(
                "the task has let go of its volume",
                LabSwarm.SOON,
                () -> manager.docker("volume", "rm", "shop_data").status() == 0,
                manager::diagnostics);
        Await.until(
                "the leader has asked the node",
                Duration.ofSeconds(90),
                () -> !manager.skep("status").out().contains("shop_data"),
                () -> manager.skep("status").out());
        Shell.Result deployed =
                manager.skep("stack", "deploy", "--detach", "--resolve-image=never", "-c", shop.toString());
        assertThat(deployed.expect() + deployed.err())
                .contains("volume shop_data no longer exists on node " + manager.name());
    }

    private Path write(String stack, String source) throws IOException {
        return Files.writeString(
                Files.createDirectories(lab.state().resolve(stack)).resolve("compose.yaml"), """
                version: "3.8"
                services:
                  app: {image: "bb:1", command: sleep 3600, stop_grace_period: 100ms, volumes: ["%s:/data"]}
                volumes: {data: }
                """.formatted(source));
    }

    private Shell.Result deployByDocker(Path file, String stack) {
        return manager.docker("stack", "deploy", "--detach", "--resolve-image=never", "-c", file.toString(), stack);
    }

    private String inTask(LabHost host, String service, String script) {
        swarm.awaitRunning(manager, service, 1);
        assertThat(swarm.runningTasks(manager, service))
                .singleElement()
                .asString()
                .endsWith(" " + host.name());
        return manager.docker("exec", service + ".1", "sh", "-c", script).expect();
    }
}
