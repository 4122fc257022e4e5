package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SqliteWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that a shared volume never has two writers. The cluster file system is one directory that all hosts bind-mount,
 * so a node that is cut off can still write. All faults happen at once, because each takes a lease's time.
 */
class SharedVolumeFenceTest {
    private static final String ROOT = "/run/shared";

    private final Lab lab = new Lab("fence");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost cutOff = lab.add(2);
    private final LabHost killed = lab.add(3);
    private final LabHost stopped = lab.add(4);
    private final Path fileSystem = Path.of("/dev/shm/skep-e2e-fence");
    private final Map<String, SqliteWriter> writers = new TreeMap<>();

    @AfterEach
    void close() {
        try {
            lab.close();
        } finally {
            Shell.run("rm", "-rf", fileSystem.toString()).expect();
        }
    }

    @Test
    void replacesAWriterOnlyAfterItHasStopped() throws IOException {
        formCluster();
        startWriter("lost-lock", cutOff);
        startWriter("killed", killed);
        startWriter("unfenced", killed);
        startWriter("stopped", stopped);
        writers.forEach((name, writer) -> assertThat(writer.awaitWrite(manager)).isNotEqualTo(manager));
        assertThat(manager.skep("volume", "ls").expect()).containsPattern("stopped +shared +fence4 +current");
        onlyNodesWithTheMountQualify();
        onlyTheLeaseHolderWrites();

        String unfencedTask = task("unfenced");
        // A cluster file system drops the locks of a node that it cannot reach, so only the lease protects this volume.
        cutOff.exec(
                        "sh",
                        "-c",
                        "flock=$(lslocks -nro PID,COMMAND | sed -n 's/ flock$//p'); kill -KILL $flock $(pgrep -P $flock)")
                .expect();
        cutOff.disconnect();
        stopped.pause();
        killed.kill();
        killed.exec("sh", "-c", "kill -KILL $(cut -d' ' -f1 " + fence(unfencedTask) + "/watchdog)")
                .expect();

        swarm.awaitTaskError(manager, "lost-lock", "on " + cutOff.name() + " has not confirmed that it stopped");
        for (String name : List.of("killed", "lost-lock", "stopped")) {
            Await.untilEquals(
                    name + " has moved",
                    LabSwarm.SOON,
                    List.of(name + ".1 " + manager.name()),
                    () -> swarm.runningTasks(manager, name));
            writer(name).assertNothingLost(manager);
        }

        // Nothing has stopped this writer, although its lease has expired like the others.
        swarm.awaitTaskError(manager, "unfenced", "still locked by its previous writer on " + killed.name());
        assertThat(manager.skep("why", "unfenced").out()).contains("still locked by its previous writer");
        assertThat(writer("unfenced").acknowledged()).allMatch(row -> row.endsWith(unfencedTask));

        cutOff.reconnect();
        stopped.resume();
        killed.restart();
        swarm.awaitTaskError(manager, "lost-lock", "could not renew its lease");
        swarm.awaitRunning(manager, "unfenced", 1);
        writers.values().forEach(writer -> writer.assertNothingLost(manager));

        restartedDaemonRenewsTheLease();
        restoreReplacesTheDataOfAWriter();
    }

    private void formCluster() throws IOException {
        Shell.run("rm", "-rf", fileSystem.toString()).expect();
        Files.createDirectories(fileSystem);
        lab.hosts().parallelStream().forEach(host -> {
            host.exec("mkdir", ROOT).expect();
            if (!host.equals(manager)) {
                mount(host);
            }
            host.startWithContainers(
                    List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"), "--shared-volume-root", ROOT);
        });
        SqliteWriter.loadImage(lab, lab.hosts());
        swarm.init(manager);
        List.of(cutOff, killed, stopped).forEach(host -> swarm.join(host, "worker"));
    }

    private void mount(LabHost host) {
        host.exec("mount", "--bind", fileSystem.toString(), ROOT).expect();
    }

    /** Starts a writer that may run on this worker or on the manager. */
    private void startWriter(String name, LabHost worker) {
        List<String> flags = new ArrayList<>();
        for (LabHost other : swarm.workers()) {
            if (!other.equals(worker)) {
                flags.add("--constraint=node.hostname!=" + other.name());
            }
        }
        SqliteWriter writer = new SqliteWriter(lab, name);
        writer.create(manager, "src=" + name + ",volume-label=io.skep.volume=shared", flags.toArray(String[]::new));
        writers.put(name, writer);
    }

    private SqliteWriter writer(String name) {
        return Objects.requireNonNull(writers.get(name));
    }

    private void onlyNodesWithTheMountQualify() {
        assertThat(manager.docker("info").err())
                .contains(ROOT + " is not available: no cluster file system is mounted");
        manager.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=reader",
                        "--constraint=node.role==manager",
                        "--mount=src=killed,dst=/data,readonly",
                        SqliteWriter.IMAGE)
                .expect();
        swarm.awaitTaskError(manager, "reader", "no suitable node has mounted the file system of shared volume killed");
        assertThat(manager.exec("ls", "-A", ROOT).expect()).isEmpty();
        mount(manager);
        swarm.awaitRunning(manager, "reader", 1);
        manager.docker("exec", "reader.1", "test", "-s", "/data/db").expect();
    }

    private void onlyTheLeaseHolderWrites() {
        assertThat(killed.docker("run", "--rm", "-v", "killed:/data", SqliteWriter.IMAGE, "touch", "/data/second")
                        .expectFailure())
                .contains("can be written only by the one service task that holds its lease");
        assertThat(fileSystem.resolve("killed/_data/second")).doesNotExist();
    }

    private void restartedDaemonRenewsTheLease() {
        String task = task("stopped");
        manager.kill();
        long before = leaseEnd(manager, task);
        manager.restart();
        Await.until(
                "the lease is renewed",
                LabSwarm.SOON,
                () -> leaseEnd(manager, task) > before,
                () -> "it ends at " + leaseEnd(manager, task));
    }

    private void restoreReplacesTheDataOfAWriter() throws IOException {
        Path password = Files.writeString(lab.state().resolve("password"), "correct horse battery");
        Path repository = lab.state().resolve("repository");
        manager.skep("backup", "configure", "--repository=" + repository, "--password-file=" + password, "--every=0")
                .expect();
        Path file = Files.writeString(fileSystem.resolve("killed/_data/file"), "backed up");
        manager.skep("backup", "run", "killed").expect();
        Files.writeString(file, "later");

        manager.skep("volume", "restore", "killed").expect();

        writer("killed").awaitWrite(manager);
        assertThat(file).hasContent("backed up");
        assertThat(manager.exec("sh", "-c", "cat " + ROOT + "/killed/_data.replaced-*/file")
                        .expect())
                .isEqualTo("later");
        assertThat(fileSystem.resolve("killed/swaps")).isEmptyDirectory();
        assertThat(fileSystem.resolve("killed/.restore")).isEmptyDirectory();
    }

    private static long leaseEnd(LabHost host, String task) {
        return Long.parseLong(host.exec("cat", fence(task) + "/lease").expect());
    }

    private static String fence(String task) {
        return "/run/skep/fences/" + task;
    }

    private String task(String service) {
        return manager.docker("service", "ps", "-q", "--no-trunc", "-f", "desired-state=running", service)
                .expect();
    }
}
