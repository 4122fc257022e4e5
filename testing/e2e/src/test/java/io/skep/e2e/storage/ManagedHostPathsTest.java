package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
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

/**
 * Updates, moves and backs up an app that has a volume, a directory, a mount point and a single file. Each host has its
 * own file system at {@link #disk}.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ManagedHostPathsTest {
    private static final String LOGS = "/volume/log /app/db/log /usb/log /file";

    private final Lab lab = new Lab("mpath");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path disk = lab.state().resolve("disk");
    private final String app = disk + "/app";

    @BeforeAll
    void form() throws IOException {
        Files.createDirectories(disk);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.exec("mount", "-t", "tmpfs", "disk", disk.toString()).expect();
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(image);
        });
        swarm.init(manager);
        swarm.join(worker, "worker");
        swarm.assertAllReady(manager);
        onDisk(worker, "mkdir -p app/db usb; mount -t tmpfs usb usb; touch file");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(1)
    void aSafeUpdateRestoresTheLabelledPaths() throws IOException {
        deploy("1", "unlabelled").expect();
        awaitLogs(worker, "1");
        assertThat(move(manager).expectFailure()).contains(SkepLabel.DATA_MOUNTS.key());
        assertThat(deploy("2", "unlabelled", "--safe").expectFailure()).contains(SkepLabel.DATA_MOUNTS.key());

        assertThat(deploy("bad", SkepLabel.DATA_MOUNTS.key(), "--safe").status())
                .isEqualTo(1);
        awaitLogs(worker, "1");
        assertThat(onDisk(worker, "tail -qn1 app.failed-*/db/log usb/.failed-*/log file.failed-*"))
                .isEqualTo("bad\nbad\nbad");

        deploy("2", SkepLabel.DATA_MOUNTS.key(), "--safe").expect();
        awaitLogs(worker, "1 2");
        assertThat(manager.skep("stack", "rollback", "shop", "--data").expect()).contains(app + ".replaced-");
        awaitLogs(worker, "1");
        assertThat(onDisk(worker, "cat app.replaced-*/db/log")).isEqualTo("1\n2");
    }

    @Test
    @Order(2)
    void aMoveNeedsTheDiskAndSetsAsideWhatItReplaces() throws IOException {
        deploy("3", SkepLabel.DATA_MOUNTS.key(), "--safe").expect();
        onDisk(manager, "mkdir app usb; echo other >app/note");
        assertThat(move(manager).expectFailure()).contains("no disk is mounted at " + disk + "/usb");
        onDisk(manager, "mount -t tmpfs usb usb");

        assertThat(move(manager).expect())
                .contains("keeps its own old data in " + app + ".replaced-", "keeps the old data in " + app + ";");
        awaitLogs(manager, "1 3");
        assertThat(inTask(manager, "reader", "cat /db/log").expect()).isEqualTo("1\n3");
        assertThat(onDisk(manager, "cat app.replaced-*/note")).isEqualTo("other");
        assertThat(onDisk(worker, "cat app/db/log")).isEqualTo("1\n3");

        inTask(manager, "app", "echo moved | tee -a " + LOGS).expect();
        manager.skep("node", "drain", manager.name()).expect();
        awaitLogs(worker, "1 3 moved");
    }

    @Test
    @Order(3)
    void theVolumeCommandsTakeAPathAndDeleteNone() throws IOException {
        Path password = Files.writeString(lab.state().resolve("password"), "secret");
        manager.skep(
                        "backup",
                        "configure",
                        "--every=0",
                        "--password-file=" + password,
                        "--repository=" + lab.state().resolve("repository"))
                .expect();
        manager.skep("backup", "run", disk + "/usb").expect();
        onDisk(worker, "echo lost >usb/log");
        manager.skep("volume", "restore", disk + "/usb").expect();
        awaitLogs(worker, "1 3 moved");
        assertThat(manager.skep("volume", "files", app + "/", "db").expect()).contains("log");
        assertThat(manager.skep("volume", "inspect", app).expect()).contains(worker.name());
        Path exported = lab.state().resolve("exported");
        manager.skep("volume", "export", disk + "/usb", exported.toString()).expect();
        assertThat(exported.resolve("log")).hasContent("1\n3\nmoved");

        manager.skep("stack", "rm", "--volumes", "--yes", "shop").expect();
        for (LabHost host : lab.hosts()) {
            assertThat(onDisk(host, "tail -qn1 app/db/log usb/log file")).isEqualTo("moved\nmoved\nmoved");
            Await.untilEquals(
                    "no copy is left",
                    LabSwarm.SOON,
                    "",
                    () -> onDisk(host, "find . -path '*/.skep-*' -size +0 -type f"));
        }
    }

    private Shell.Result move(LabHost target) {
        return manager.skep("volume", "move", app, "--to", target.name(), "--keep=0");
    }

    private Shell.Result deploy(String version, String label, String... flags) throws IOException {
        String stack = """
                x-quick: &quick {image: "bb:1", stop_grace_period: 100ms}
                services:
                  app:
                    <<: *quick
                    command: sh -c 'grep -qx VERSION /file || echo VERSION | tee -a LOGS; test VERSION != bad && sleep 3600'
                    volumes: ["data:/volume", "DISK/app:/app", "DISK/usb:/usb", "DISK/file:/file"]
                    deploy: {update_config: {monitor: 1s}, labels: {LABEL: "/app,/usb,/file"}}
                  reader:
                    <<: *quick
                    command: sleep 3600
                    volumes: ["DISK/app/db:/db:ro"]
                    deploy: {update_config: {monitor: 1s}, labels: {LABEL: /db}}
                volumes: {data: }
                """;
        Path file = Files.writeString(
                Files.createDirectories(lab.state().resolve("shop")).resolve("compose.yaml"),
                stack.replace("VERSION", version)
                        .replace("LOGS", LOGS)
                        .replace("LABEL", label)
                        .replace("DISK", disk.toString()));
        return manager.skep(Stream.concat(
                        Stream.of("stack", "deploy", "--resolve-image=never", "-c", file.toString(), "shop"),
                        Stream.of(flags))
                .toArray(String[]::new));
    }

    private static void awaitLogs(LabHost host, String lines) {
        Await.untilPrintsOnly(
                () -> inTask(host, "app", "echo $(cat " + LOGS + ")"), String.join(" ", Collections.nCopies(4, lines)));
    }

    private static Shell.Result inTask(LabHost host, String service, String script) {
        return host.docker(
                "exec", host.docker("ps", "-q", "--filter=name=shop_" + service).expect(), "sh", "-c", script);
    }

    private String onDisk(LabHost host, String script) {
        return host.exec("sh", "-ec", "cd " + disk + "; " + script).expect();
    }
}
