package io.skep.e2e.unattended;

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
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Copies and restores a volume on a worker whose small disk fills up, and whose daemon is killed. */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class CheckpointFaultsTest {
    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final String STACK = """
            volumes:
              data: {name: data}
            services:
              app:
                image: bb:1
                command: [sh, -c, "COMMAND"]
                working_dir: /data
                volumes: ["data:/data"]
                stop_grace_period: 5m
                healthcheck: {test: test ! -e migrated, interval: 1s, retries: 1000}
                deploy:
                  placement: {constraints: [node.role==worker]}
                  restart_policy: {delay: 1s}
            """;

    /** Does not stop while the file "gate" exists, and writes as it stops. */
    private static final String GOOD = "trap 'touch stopping; while [ -e gate ]; do sleep 0.2; done;"
            + " rm stopping; touch last; exit' TERM; sleep 3600 & wait";

    private final Lab lab = new Lab("chkp");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2, "--disk", "256m");
    private String data = "";

    @BeforeEach
    void start() throws IOException {
        lab.hosts().parallelStream()
                .forEach(host -> host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1")));
        worker.load(lab.image());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        deploy(GOOD).expect();
        data = worker.docker("volume", "inspect", "-f{{.Mountpoint}}", "data").expect();
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void restoresAfterAKilledDaemonAndOnAFullDisk() throws IOException {
        inVolume("fallocate -l 140M large").expect();
        assertThat(deploy("true", "--safe").expectFailure()).contains("not enough free space");
        assertThat(inVolume("ls; rm large; touch gate").expect()).isEqualTo("large");

        deploy(">> migrated; cat /dev/zero >> migrated; exit 1", "--safe", "--detach")
                .expect();
        awaitFiles("gate stopping");
        worker.kill();
        inVolume("rm gate").expect();
        worker.restart();
        Await.until(
                "the failed data is kept",
                PATIENCE,
                () -> inVolume("test -s ../../data.failed-*/_data/migrated").status() == 0,
                this::updates);
        awaitFiles("last");

        String kept = worker.docker("volume", "ls", "-q", "--filter=name=data.failed-")
                .expect();
        assertThat(worker.docker("volume", "prune", "--all", "--force").expect())
                .doesNotContain(kept);
        assertThat(manager.skep("volume", "ls").expect()).contains(kept);
        manager.skep("volume", "rm", kept).expect();
        Await.until(
                "the previous version runs",
                PATIENCE,
                () -> !worker.docker("ps", "-q", "--filter=health=healthy")
                        .expect()
                        .isEmpty(),
                this::updates);
    }

    @Test
    void keepsTheRowsFromBeforeABadMigrationWhileTheDiskHasRoom() throws IOException {
        // The volume and two copies fit, but not a third.
        inVolume("seq 86 >rows; head -c $(($(df --output=avail -B1 . | tail -1) * 27 / 100)) /dev/urandom >large")
                .expect();
        deploy("seq 3 >rows; " + GOOD, "--safe").expect();
        deploy(GOOD, "--safe").expect();
        assertThat(inVolume("wc -l <rows").expect()).isEqualTo("3");
        assertThat(manager.skep("stack", "history", "shop").expect())
                .containsPattern("shop.before-2 .* deployment 2 .* MiB .* skep stack rollback shop --to 1 --data");
        assertThat(manager.skep("stack", "rollback", "shop", "--to", "1", "--data")
                        .expect())
                .contains("with the data from just before deployment 2", "is rolled back, with its data.");
        assertThat(inVolume("wc -l <rows").expect()).isEqualTo("86");

        assertThat(deploy(">> migrated; exit 1", "--safe").expectFailure())
                .contains("the oldest copy, shop.before-3", "data.failed-");
        assertThat(deploy("true; " + GOOD, "--safe").expect())
                .contains("the data of failed deployment 5 is no longer kept");
        assertThat(manager.skep("stack", "history", "shop").expect())
                .contains("shop.before-6", "old data from rollback 4")
                .doesNotContain("data.failed-");
        manager.skep("volume", "rm", "shop.before-6").expect();
        assertThat(inVolume("ls -A ../checkpoints").expect()).isEmpty();
        assertThat(manager.skep("volume", "rm", "shop.before-6").expectFailure())
                .contains("no such volume");
    }

    @Test
    void backupPausesManyFilesOnlyIfOneChanges() throws IOException {
        inVolume("seq 10000 | xargs touch").expect();
        Path password = Files.writeString(lab.state().resolve("password"), "the password of the repository");
        // Half a day from now, so that no scheduled run interferes.
        String start = LocalTime.now(ZoneOffset.UTC)
                .plusHours(12)
                .truncatedTo(ChronoUnit.MINUTES)
                .toString();
        manager.skep(
                        "backup",
                        "configure",
                        "--repository=" + lab.state().resolve("repository"),
                        "--password-file=" + password,
                        "--start=" + start)
                .expect();
        Await.untilEquals(
                "the files are not recent",
                PATIENCE,
                "",
                () -> inVolume("find . -newerct '-3 seconds' -print -quit").expect());
        assertThat(pausesOfABackup()).isEmpty();

        inVolume("seq 10000 | xargs rm").expect();
        manager.skep("volume", "restore", "data").expect();
        assertThat(inVolume("ls | wc -l").expect()).isEqualTo("10000");

        worker.docker(
                        "exec",
                        "-d",
                        worker.docker("ps", "-q").expect(),
                        "sh",
                        "-c",
                        "while date > 1; do sleep 0.2; done")
                .expect();
        assertThat(pausesOfABackup()).contains("pause");
    }

    private String pausesOfABackup() {
        Instant since = Instant.now();
        manager.skep("backup", "run", "data").expect();
        return worker.docker("events", "--filter=event=pause", "--since=" + since, "--until=" + Instant.now())
                .expect();
    }

    private String updates() {
        return manager.skep("status").out()
                + manager.docker("service", "ps", "--no-trunc", "shop_app").out();
    }

    private void awaitFiles(String names) {
        Await.untilEquals(
                "the volume's files",
                PATIENCE,
                names,
                () -> inVolume("echo *").out().strip());
    }

    private Shell.Result inVolume(String script) {
        return worker.exec("sh", "-ec", "cd \"$0\"; " + script, data);
    }

    private Shell.Result deploy(String command, String... flags) throws IOException {
        Path file = Files.writeString(lab.state().resolve("shop.yaml"), STACK.replace("COMMAND", command));
        return manager.skep(Stream.concat(
                        Stream.of("stack", "deploy", "--resolve-image=never", "-c", file.toString(), "shop"),
                        Stream.of(flags))
                .toArray(String[]::new));
    }
}
