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
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/** Backups that succeed without holding what the owner expects. The scenarios build on each other. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class BackupContentTest {
    private final Lab lab = new Lab("content");
    private final LabHost host = lab.add(1);
    private final Path repository = lab.state().resolve("repository");
    private final Path password = lab.state().resolve("password");

    /** While this file exists, the final pass finds a repository whose reads block. */
    private final Path stall = lab.state().resolve("stall");

    @BeforeAll
    void start() throws IOException {
        Path stalled =
                Files.createDirectories(lab.state().resolve("stalled/keys")).getParent();
        Files.writeString(lab.state().resolve("stalled/config"), "config");
        Shell.run("mkfifo", stalled + "/keys/" + "0".repeat(64)).expect();
        Path wrapper = Files.createDirectory(lab.state().resolve("bin")).resolve("restic");
        Files.writeString(wrapper, """
                #!/bin/sh
                case "$*" in *--parent*) [ -e %1$s ] && echo >>%1$s && RESTIC_REPOSITORY=%2$s ;; esac
                exec /usr/bin/restic "$@"
                """.formatted(stall, stalled));
        Files.setAttribute(wrapper, "unix:mode", 0755);
        host.startWithContainers(List.of(
                "env",
                "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1",
                "PATH=" + wrapper.getParent() + ":" + System.getenv("PATH")));
        host.load(lab.image());
        host.docker("tag", "bb:1", "bb:2").expect();
        new LabSwarm(lab).init(host);
        host.skep("stack", "deploy", "-c", compose(1), "shop").expect();
        inTask("seq 20000 >/data/rows");
        Files.writeString(password, "password");
        host.skep(
                        "backup",
                        "configure",
                        "--repository=" + repository,
                        "--password-file=" + password,
                        // A rollback starts a backup only if there is a schedule. Its next run is hours away.
                        "--start=%tR".formatted(LocalTime.now(ZoneOffset.UTC).plusHours(12)),
                        "--keep-last=1")
                .expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private String compose(int version) throws IOException {
        return Files.writeString(lab.state().resolve("compose.yaml"), """
                services:
                  db:
                    image: bb:%d
                    command: sleep 10000
                    stop_grace_period: 0s
                    volumes: ["data:/data"]
                    healthcheck: {test: "true", interval: 1s, timeout: 5m}
                    deploy: {update_config: {monitor: 1s}}
                volumes:
                  data:
                """.formatted(version))
                .toString();
    }

    private void inTask(String script) {
        host.docker("exec", host.docker("ps", "-q", "--filter=name=shop_db").expect(), "sh", "-c", script)
                .expect();
    }

    private String warnings(String... arguments) {
        Shell.Result result = host.skep(arguments);
        result.expect();
        return result.err();
    }

    private void dumpWith(String command) {
        host.skep("service", "update", "--label-add", "io.skep.backup.command=" + command, "shop_db")
                .expect();
    }

    @Test
    @Order(1)
    void aRollbackStartsABackupAndARestoreNamesTheRejectedData() throws IOException {
        host.skep("stack", "deploy", "--safe", "-c", compose(2), "shop").expect();
        assertThat(warnings("backup", "run", "shop_data")).isEmpty();
        String time = Instant.now().toString();

        host.skep("stack", "rollback", "--data", "shop").expect();

        Await.untilPrints(() -> host.skep("backup", "ls"), "generation 2");
        assertThat(warnings("volume", "restore", "shop_data", "--at", time, "--path", "rows"))
                .contains("rejected when deployment 2 was rolled back", "written by image bb:2");
    }

    @Test
    @Order(2)
    void noAppWaitsForAStalledRepository() throws IOException {
        Files.createFile(stall);
        var run = CompletableFuture.supplyAsync(() -> host.skep("backup", "run", "shop_data"));

        Await.until(
                "the second pass has begun",
                Duration.ofMinutes(2),
                () -> stall.toFile().length() > 0,
                run::toString);
        assertThat(host.docker("ps", "--format={{.State}}").expect()).isEqualTo("running");
        host.skep("backup", "cancel").expect();
        assertThat(run.join().expectFailure()).contains("cancelled");

        host.skep("service", "update", "--label-add", "io.skep.backup=stop", "shop_db")
                .expect();
        assertThat(host.skep("backup", "run", "shop_data").expectFailure()).contains("made no progress for 40 s");
        Await.untilPrintsOnly(() -> host.docker("ps", "--format={{.State}}"), "running");
        host.skep("service", "update", "--label-rm", "io.skep.backup", "shop_db")
                .expect();
        Files.delete(stall);
    }

    @Test
    @Order(3)
    void aDumpThatFailsOrDoesNotRunIsNamed() {
        dumpWith("dump | gzip >/data/all.gz");
        assertThat(host.skep("backup", "run", "shop_data").expectFailure())
                .contains("exited with 127", "dump: not found");
        dumpWith("sh -c 'dump | gzip >/data/all.gz'");
        assertThat(host.skep("backup", "run", "shop_data").expectFailure())
                .contains("the dump is empty", "dump: not found");

        inTask("rm /data/*");
        host.skep("stop", "shop_db").expect();
        assertThat(warnings("backup", "run"))
                .contains("any dump in it is older", "shop_data is empty; the last sound one");
        assertThat(host.skep("backup", "status").status()).isEqualTo(1);
    }

    @Test
    @Order(4)
    void aRestoredClusterKeepsTheSoundBackupUntilTheOwnerAccepts() {
        host.docker("swarm", "leave", "--force").expect();
        Await.untilPrints(() -> host.docker("volume", "rm", "--force", "shop_data"), "shop_data");

        assertThat(warnings(
                        "recover",
                        "--yes",
                        "--repository=" + repository,
                        "--password-file=" + password,
                        "--advertise-addr=" + host.address(),
                        "--wait-for-workers=0"))
                .contains("this is not the newest backup", "which is empty");
        assertThat(host.skep("status").out()).contains("skep backup accept shop_data");
        assertThat(host.skep("backup", "ls").expect()).contains("(suspect: it is empty", "(kept:", "(rejected:");

        host.skep("backup", "accept", "shop_data").expect();
        assertThat(host.skep("status").out()).doesNotContain("skep backup accept");
        assertThat(host.skep("backup", "ls").expect()).doesNotContain("suspect", "kept");
    }
}
