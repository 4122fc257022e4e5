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
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/** Takes disks, shares and hosts away from stacks that use host paths. Each host has its own ext4 at {@link #root}. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class HostPathFaultsTest {
    private final Lab lab = new Lab("hpath");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path root = lab.state().resolve("root");

    @BeforeAll
    void start() throws IOException {
        Files.createDirectories(root);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            shell(
                    host,
                    "mkfs.ext4 -q ../root%1$d.img 64M; mount -o loop ../root%1$d.img $PWD".formatted(host.number()));
            host.startWithContainers();
            host.load(image);
        });
        swarm.init(manager);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(1)
    void tasksWaitForAMissingDiskAndItsBackupFails() throws IOException {
        shell(
                manager,
                "mkdir usb inbox; touch inbox/scan; mkfs.ext4 -q usb.img 8M; mount -o loop usb.img usb;"
                        + " mkdir usb/films usb/db; echo film >usb/films/list");
        deploy("disk", """
                  app: {<<: *quick, volumes: ["ROOT/usb:/data"], deploy: {labels: {io.skep.backup.mounts: /data}}}
                  films: {<<: *quick, volumes: ["ROOT/usb/films:/data:ro"]}
                  db: {<<: *quick, volumes: ["db:/data"]}
                  inbox: {<<: *quick, volumes: ["ROOT/inbox:/data"]}
                volumes:
                  db: {driver_opts: {type: none, o: bind, device: ROOT/usb/db}}
                """);
        inTask("disk_db", "echo row >/data/rows");
        inTask("disk_inbox", "rm /data/scan");
        manager.skep(
                        "backup",
                        "configure",
                        "--every=0",
                        "--password-file=" + secret(),
                        "--repository=" + lab.state().resolve("repository"))
                .expect();
        manager.skep("backup", "run").expect();

        shell(manager, "umount usb; " + "docker -H %1$s kill $(docker -H %1$s ps -q)".formatted(manager.socket()));

        String reason = "needs the file system at " + root + "/usb, which is not mounted";
        List.of("disk_app", "disk_films", "disk_db").forEach(service -> swarm.awaitTaskError(manager, service, reason));
        assertThat(inTask("disk_inbox", "ls /data")).isEmpty();
        assertThat(manager.skep("why", "disk_app", "--format=json").out()).contains("host_path_data");
        awaitStatus(reason);
        Shell.Result backup = manager.skep("backup", "run");
        assertThat(backup.expectFailure() + backup.out()).contains(reason);
        assertThat(shell(manager, "ls usb")).isEmpty();

        manager.skep("volume", "release", root + "/usb/films").expect();
        assertThat(inTask("disk_films", "ls /data")).isEmpty();

        shell(manager, "mount -o loop usb.img usb");
        assertThat(inTask("disk_app", "cat /data/films/list")).isEqualTo("film");
        assertThat(inTask("disk_db", "cat /data/rows")).isEqualTo("row");
        awaitStatus("was unmounted or replaced on the host");
        manager.docker("service", "rm", "disk_films", "disk_db", "disk_inbox").expect();
    }

    @Test
    @Order(2)
    void statusNamesEachMountThatTakesNoWrites() throws IOException {
        shell(
                manager,
                "mkdir bytes inodes locked share served;"
                        + " for d in bytes inodes locked; do mount -t tmpfs -o size=1m,nr_inodes=20 disk $d; done");
        shell(manager, "bindfs -f served share </dev/null >/dev/null 2>&1 & echo $! >share.pid");
        Await.until(
                "the share is mounted",
                LabSwarm.SOON,
                () -> manager.exec("mountpoint", root + "/share").status() == 0,
                manager::diagnostics);
        deploy("faults", """
                  app:
                    <<: *quick
                    volumes: ["ROOT/bytes:/bytes", "ROOT/inodes:/inodes", "ROOT/locked:/locked", "ROOT/share:/share"]
                  typo: {<<: *quick, volumes: ["data:/dta"]}
                volumes: {data: }
                """);

        inTask("faults_typo", "mkdir /data; head -c 2000000 /dev/zero >/data/rows");
        shell(
                manager,
                "! head -c 2M /dev/zero >bytes/file; ! touch $(seq -f inodes/%g 30); mount -o remount,ro locked;"
                        + " kill -9 $(cat share.pid); umount -l share; bindfs served share");

        String node = " on node " + manager.name() + ") ";
        awaitStatus(
                "/bytes" + node + "is full",
                "/inodes" + node + "is full: it has no inodes left",
                "/locked" + node + "has turned read-only",
                "/share" + node + "has failed: transport endpoint is not connected",
                "faults_data" + node + "is empty, while the container's own layer grows in /data");

        manager.skep("restart", "faults_app").expect();
        awaitStatus("/locked" + node + "has turned read-only");
        shell(manager, "rm bytes/* inodes/*; mount -o remount,rw locked");
        inTask("faults_typo", "touch /dta/file");
        manager.skep("restart", "faults_app").expect();
        Await.until("the findings are gone", LabSwarm.SOON, () -> !status().contains(node), this::status);
        manager.docker("stack", "rm", "faults").expect();
    }

    @Test
    @Order(3)
    void aTaskLeavesItsHostOnlyForOneWithFiles() throws IOException {
        swarm.join(worker, "worker");
        shell(worker, "mkdir notes site; echo note >notes/rows; echo page >site/index");
        deploy("late", """
                  notes: {<<: *quick, volumes: ["ROOT/notes:/data"]}
                  site: {<<: *quick, volumes: ["ROOT/site:/data"]}
                """);
        shell(manager, "mkdir notes site; echo copy >site/index");

        worker.stop();

        swarm.awaitTaskError(manager, "late_notes", "had files on node " + worker.name() + ", which is down");
        assertThat(inTask("late_site", "cat /data/index")).isEqualTo("copy");
        worker.startWithContainers();
        assertThat(inTask("late_notes", "cat /data/rows")).isEqualTo("note");
    }

    @Test
    @Order(4)
    void aRestoredClusterUsesThePathsOfAHostWithTheSameName() throws IOException {
        worker.stop();
        deploy("kept", """
                  app: {<<: *quick, volumes: ["ROOT/created:/data"], deploy: {placement: {constraints: [node.role==manager]}}}
                """);
        inTask("kept_app", "echo row >/data/rows");
        String file = lab.state().resolve("cluster.age").toString();
        String passphrase = "--passphrase-file=" + secret();
        manager.skep("backup", "create", file, passphrase).expect();
        manager.docker("swarm", "leave", "--force").expect();

        // The stack late has files on the worker.
        String failure = manager.skep(
                        "recover",
                        "--timeout=10s",
                        "--yes",
                        "--existing=keep",
                        "--backup-file=" + file,
                        passphrase,
                        "--advertise-addr",
                        manager.address(),
                        "--wait-for-workers=0")
                .expectFailure();
        assertThat(failure).contains("late: ", "not all of its apps answer");

        assertThat(inTask("kept_app", "cat /data/rows")).isEqualTo("row");
        assertThat(inTask("disk_app", "cat /data/films/list")).isEqualTo("film");
        assertThat(status()).doesNotContain("kept_app: runs on node");
    }

    @Test
    @Order(5)
    void aRemovedStackStartsOverOnADeletedDirectoryButWaitsForAMissingDisk() throws IOException {
        shell(
                manager,
                "mkdir ssd; mkfs.ext4 -q ssd.img 8M; mount -o loop ssd.img ssd; mkdir ssd/db ssd/site ssd/kept;"
                        + " touch ssd/db/rows ssd/site/index ssd/kept/rows");
        String services = """
                  db: {<<: *quick, volumes: ["ROOT/ssd/db:/data"]}
                  site: {<<: *quick, volumes: ["ROOT/ssd/site:/data:ro"]}
                  kept: {<<: *quick, volumes: ["ROOT/ssd/kept:/data"], deploy: {labels: {io.skep.backup.mounts: /data}}}
                """;
        deploy("again", services);
        manager.skep("stack", "rm", "again").expect();
        shell(manager, "rm -r ssd/db ssd/site ssd/kept; mkdir ssd/site");

        String output = deploy("again", services);

        for (String name : List.of("db", "site", "kept")) {
            assertThat(output)
                    .contains(root + "/ssd/" + name + " was deleted or emptied on node " + manager.name()
                            + ", so /data starts with a new, empty directory");
            assertThat(inTask("again_" + name, "ls /data")).isEmpty();
        }

        inTask("again_db", "echo row >/data/rows");
        manager.skep("stack", "rm", "again").expect();
        shell(manager, "umount ssd");
        assertThat(deploy("again", services.lines().findFirst().orElseThrow(), "--detach"))
                .doesNotContain("new, empty directory");
        swarm.awaitTaskError(manager, "again_db", "skep volume release " + root + "/ssd/db");
        assertThat(shell(manager, "ls ssd")).isEmpty();
        shell(manager, "mount -o loop ssd.img ssd");
        assertThat(inTask("again_db", "cat /data/rows")).isEqualTo("row");
    }

    private Path secret() throws IOException {
        return Files.writeString(lab.state().resolve("secret"), "correct horse battery staple");
    }

    private String deploy(String stack, String services, String... options) throws IOException {
        Path file = Files.writeString(
                Files.createDirectories(lab.state().resolve(stack)).resolve("compose.yaml"),
                "x-quick: &quick {image: \"bb:1\", command: sleep 3600, stop_grace_period: 100ms}\nservices:\n"
                        + services.replace("ROOT", root.toString()));
        Shell.Result result = manager.skep(Stream.concat(
                        Stream.of("stack", "deploy", "--resolve-image=never", "-c", file.toString()),
                        Stream.of(options))
                .toArray(String[]::new));
        return result.expect() + result.err();
    }

    private String shell(LabHost host, String script) {
        return host.exec("sh", "-ec", "cd " + root + "; " + script).expect();
    }

    private String inTask(String service, String script) {
        swarm.awaitRunning(manager, service, 1);
        return manager.docker("exec", service + ".1", "sh", "-c", script).expect();
    }

    private String status() {
        return manager.skep("status").out();
    }

    private void awaitStatus(String... texts) {
        Await.until(
                "the status says " + List.of(texts),
                LabSwarm.SOON,
                () -> Stream.of(texts).allMatch(status()::contains),
                this::status);
    }
}
