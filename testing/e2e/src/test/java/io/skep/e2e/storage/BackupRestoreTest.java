package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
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
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * One cluster with a SQLite database on its worker is backed up, loses its manager, and finally loses all nodes. The
 * scenarios build on each other.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Order(2)
class BackupRestoreTest {
    private static final String HOME = System.getProperty("skep.home");
    private static final String PASSWORD = "correct horse battery";
    private static final String IMAGE = "localhost:5000/app:1";
    private static final String PRINT_NOTES = "echo $(cat /bind/note /image/note)";
    private static final String NOTES_IMAGE = "localhost:5000/notes:1";

    private final Lab lab = new Lab("backup");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost first = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost second = lab.add(3);
    private final LabHost third = lab.add(4);
    private final SqliteWriter database = new SqliteWriter(lab, "shop_db");
    private final Path repository = lab.state().resolve("repository");
    private final Path bound = lab.state().resolve("srv/notes");

    /** While this file exists, the worker's runtime takes two seconds for a pause. */
    private final Path slowPause = lab.state().resolve("slow-pause");

    /** While this file exists, it hangs instead of unpausing. */
    private final Path gate = lab.state().resolve("gate");

    @BeforeAll
    void form() throws IOException {
        first.startWithContainers("--state-backup-interval", "1", "--metrics-addr", first.address() + ":9323");
        Path wrapper = Files.createDirectory(lab.state().resolve("bin")).resolve("crun");
        Files.writeString(wrapper, """
                #!/bin/sh
                case "$*" in
                  *" pause "*) [ ! -e %1$s ] || sleep 2 ;;
                  *" resume "*) [ ! -e %2$s ] || { while [ -e %2$s ]; do sleep 0.1; done; exit 1; } ;;
                esac
                exec /usr/bin/crun "$@"
                """.formatted(slowPause, gate));
        Files.setAttribute(wrapper, "unix:mode", 0755);
        worker.startWithContainers(List.of("env", "PATH=" + wrapper.getParent() + ":" + System.getenv("PATH")));
        second.startWithContainers();
        third.startWithContainers();
        worker.load(lab.image());
        first.load(lab.image());
        SqliteWriter.loadImage(lab, List.of(worker, third));
        swarm.init(first);
        swarm.join(worker, "worker");
        first.docker("secret", "create", "token", file("token", "s3cr3t-value")).expect();
        first.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=web",
                        "--publish=8080:80",
                        "--secret=token",
                        "--constraint=node.role==worker",
                        "--stop-grace-period=0s",
                        "bb:1",
                        "httpd",
                        "-f",
                        "-h",
                        "/run/secrets")
                .expect();
        Path project = lab.state().resolve("site");
        Files.createDirectories(project.resolve("html"));
        Files.writeString(project.resolve("html/token"), "shipped");
        Path compose = Files.writeString(project.resolve("compose.yaml"), """
                services:
                  web:
                    image: %s
                    command: httpd -f -h /html
                    stop_grace_period: 0s
                    ports: ["8081:80"]
                    volumes: ["./html:/html:ro"]
                    deploy: {replicas: 0}
                """.formatted(IMAGE));
        first.docker("node", "update", "--label-add=database=no", first.name()).expect();
        first.skep("registry", "up").expect();
        first.docker("tag", "bb:1", IMAGE).expect();
        database.create(
                first,
                "src=shop_data,volume-label=io.skep.volume=pinned",
                "--constraint=node.labels.database!=no",
                "--label=io.skep.backup.elsewhere=/acknowledged");
        first.awaitPage("8080/token", "s3cr3t-value");
        database.awaitWrite(first);
        first.docker("push", IMAGE).expect();
        first.skep("stack", "deploy", "-c", compose.toString(), "site").expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private String file(String name, String content) throws IOException {
        return Files.writeString(lab.state().resolve(name), content).toString();
    }

    private static void assertFails(Shell.Result result, String message) {
        assertThat(result.status()).as(result.out()).isEqualTo(1);
        assertThat(result.err()).contains(message).hasLineCount(1);
    }

    private String restic(String... arguments) {
        List<String> command = new ArrayList<>(List.of("restic", "--no-cache", "-r", repository.toString()));
        command.addAll(List.of(arguments));
        return Shell.run(Shell.COMMAND_TIMEOUT, Map.of("RESTIC_PASSWORD", PASSWORD), command)
                .expect();
    }

    private String databaseState() {
        return worker.docker("ps", "--filter=name=shop_db", "--format={{.State}}")
                .expect();
    }

    private String post(String path, String body) {
        try {
            var response = first.api().send("POST", path, body, Shell.COMMAND_TIMEOUT);
            assertThat(response.status()).as(response.body()).isEqualTo(200);
            return response.body();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String backUp() {
        return post("/skep/backup/run", "{\"Volumes\": [\"shop_data\"]}");
    }

    private void label(String label) {
        first.docker("service", "update", "--detach", "--label-add", label, "shop_db")
                .expect();
        // The docker CLI sorts the mounts, so its first update replaces the task.
        database.awaitWrite(first);
    }

    @Test
    @Order(1)
    void plainResticReadsAConsistentDatabase() throws IOException {
        String passwordFile = file("repository-password", "\uFEFF" + PASSWORD + "\r\n");
        first.skep("backup", "configure", "--repository=" + repository, "--password-file=" + passwordFile, "--every=0")
                .expect();
        List<String> acknowledged = database.acknowledged();

        assertThat(first.skep("backup", "run").expect())
                .contains(
                        "volume shop_data: snapshot",
                        "registry: snapshot",
                        "files: snapshot",
                        "state: snapshot",
                        "retention: done");

        Path restored = lab.state().resolve("restored");
        restic("restore", "latest", "--tag=volume=shop_data", "--target=" + restored);
        assertThat(Shell.run("sqlite3", restored + "/_data/db", "pragma integrity_check; select * from rows")
                        .lines())
                .startsWith("ok")
                .containsAll(acknowledged);
        assertThat(restic("snapshots", "--tag=volume=shop_data")).doesNotContain("partial");
        assertThat(Files.readString(first.log())
                        + Files.readString(worker.log())
                        + first.api()
                                .send("GET", "/skep/backup", "", LabSwarm.SOON)
                                .body())
                .contains(repository.toString())
                .doesNotContain(PASSWORD);
    }

    @Test
    @Order(2)
    void aFailedDumpIsShownUntilABackupSucceeds() {
        label("io.skep.backup.command=echo no space >&2; exit 3");
        assertFails(first.skep("backup", "run", "shop_data"), "exited with 3: no space");

        Await.untilPrints(() -> first.skep("why", "shop_db"), "the backup of volume shop_data failed");
        assertThat(Shell.run("curl", "-s", "--noproxy", "*", first.address() + ":9323/metrics")
                        .expect())
                .contains("skep_backups_failed{kind=\"volume\"} 1", "skep_backups_failed{kind=\"state\"} 0");

        label("io.skep.backup.command=sqlite3 -cmd '.timeout 5000' /data/db '.backup /data/dump.db'");
        assertThat(backUp()).contains("Snapshot");
        assertThat(restic("ls", "latest")).contains("/_data/dump.db");
        first.skep("backup", "status").expect();
    }

    @Test
    @Order(3)
    void aPauseEndsAtTheLimitAndAfterACrash() throws IOException {
        label("io.skep.backup=pause");
        Files.createFile(slowPause);
        post("/skep/backup", "{\"MaxDowntimeSeconds\": 1}");
        assertThat(backUp()).contains("exceeded the downtime limit of 1 s");
        assertThat(databaseState()).isEqualTo("running");

        Files.delete(slowPause);
        Files.createFile(gate);
        post("/skep/backup", "{\"MaxDowntimeSeconds\": 600}");
        var run = CompletableFuture.supplyAsync(this::backUp);
        Await.untilEquals("the database is paused", LabSwarm.SOON, "paused", this::databaseState);
        worker.kill();
        assertThat(run.join()).contains("is down");
        Files.delete(gate);
        worker.restart();

        database.assertNothingLost(first);
        assertThat(Files.readString(worker.log())).contains("unpausing a container after an interrupted backup");
    }

    @Test
    @Order(4)
    void aVolumeGoesBackInTimeAndItsNewerDataIsKept() {
        label("io.skep.backup=stop");
        List<String> older = database.acknowledged();
        assertThat(backUp()).contains("Snapshot");
        String time = Instant.now().toString();
        database.assertNothingLost(first);
        String newer = database.acknowledged().getLast();
        label("io.skep.backup=pause");
        assertThat(backUp()).contains("Snapshot");

        first.skep("volume", "restore", "shop_data", "--at", time).expect();

        assertThat(database.rows(database.awaitWrite(first))).containsAll(older).doesNotContain(newer);
        String kept = worker.docker("volume", "ls", "--filter=name=shop_data.replaced-", "--format={{.Mountpoint}}")
                .expect();
        assertThat(worker.exec("sqlite3", kept + "/db", "select * from rows").lines())
                .contains(newer);
        worker.docker("volume", "prune", "--all", "--force").expect();
        assertThat(worker.docker("volume", "ls", "-q", "--filter=dangling=true").expect())
                .isEmpty();
        String name = worker.docker("volume", "ls", "-q", "--filter=name=shop_data.replaced-")
                .expect();
        assertThat(kept).contains("/" + name + "/");
        worker.docker("volume", "rm", name).expect();
    }

    @Test
    @Order(5)
    void aNewManagerTakesOverTheSurvivingWorker() throws IOException {
        String key = lab.state().resolve("key").toString();
        String otherKey = lab.state().resolve("other-key").toString();
        Path backup = lab.state().resolve("cluster.age");
        Shell.run("age-keygen", "-o", key).expect();
        Shell.run("age-keygen", "-o", otherKey).expect();
        String recipient = Shell.run("age-keygen", "-y", key).expect();
        first.skep("backup", "create", backup.toString(), "-r", recipient).expect();
        assertThat(first.skep("backup", "ls").expect()).containsPattern("/backups/\\w+/\\w+-v\\d+\\.age");
        List<String> containers = worker.docker("ps", "-q").lines();
        String tasks = first.docker("service", "ps", "-q", "web").expect();
        first.powerOff();

        byte[] bytes = Files.readAllBytes(backup);
        Path cut = Files.write(lab.state().resolve("cut.age"), Arrays.copyOf(bytes, bytes.length - 1));
        assertFails(second.skep("recover", "--backup-file=" + cut, "-i", key), "truncated");
        assertFails(second.skep("recover", "--backup-file=" + backup, "-i", otherKey), "wrong key");
        assertThat(second.skep("recover", "--backup-file=" + backup, "-i", key, "--dry-run")
                        .expect())
                .contains("create service web", "for worker " + worker.name() + ", which keeps 2 tasks");
        assertThat(second.docker("info", "--format", "{{.Swarm.LocalNodeState}}")
                        .expect())
                .isEqualTo("inactive");

        assertThat(second.skep("recover", "--yes", "--backup-file=" + backup, "-i", key)
                        .expect())
                .contains("Restored the registry's images", "Restored the shipped files");

        second.awaitPage("8080/token", "s3cr3t-value");
        Await.until(
                "the worker has reconnected",
                LabSwarm.SOON,
                () -> swarm.node(second, worker).startsWith("Ready"),
                () -> swarm.nodes(second).toString());
        assertThat(worker.docker("ps", "-q").lines()).isEqualTo(containers);
        assertThat(second.docker("service", "ps", "-q", "web").expect()).isEqualTo(tasks);
        assertThat(second.docker("node", "ls").expect()).doesNotContain(first.name());
    }

    @Test
    @Order(6)
    void aLabelBacksUpABindAndTheVolumeOfAnImage() throws IOException {
        String container = second.docker("create", "--quiet", IMAGE).expect();
        second.docker("commit", "--change=VOLUME /image", container, NOTES_IMAGE)
                .expect();
        second.docker("push", NOTES_IMAGE).expect();
        second.docker("node", "update", "--label-add=notes=yes", worker.name()).expect();
        Files.createDirectories(bound);
        second.docker(
                        "service",
                        "create",
                        "--detach",
                        "--name=notes",
                        "--constraint=node.labels.notes==yes",
                        "--stop-grace-period=0s",
                        "--mount=type=bind,src=" + bound + ",dst=/bind",
                        NOTES_IMAGE,
                        "sleep",
                        "1000")
                .expect();
        swarm.awaitRunning(second, "notes", 1);
        inNotes(worker, "echo a >/bind/note; echo b >/image/note").expect();
        assertThat(second.skep("backup", "status").out())
                .contains(
                        "/image of service notes (image volume) is unprotected",
                        "approved",
                        "--label-add",
                        "io.skep.backup.mounts=/bind");

        second.docker("service", "update", "--detach", "--label-add=io.skep.backup.mounts=/bind,/image", "notes")
                .expect();
        String bind = second.skep("volume", "ls").expect().replaceFirst("(?s).*(notes\\.bind\\S+).*", "$1");
        second.skep("backup", "run", bind).expect();
        inNotes(worker, "echo newer >/bind/note").expect();
        second.skep("volume", "restore", bind).expect();

        // The new task has the restored bind, and the volume of the former container.
        assertThat(inNotes(worker, PRINT_NOTES).expect()).isEqualTo("a b");
        try (Stream<Path> beside = Files.list(bound.getParent())) {
            assertThat(beside.filter(path -> !path.equals(bound)))
                    .singleElement()
                    .satisfies(kept -> assertThat(kept.resolve("note")).hasContent("newer"));
        }
    }

    private static Shell.Result inNotes(LabHost host, String script) {
        return host.docker(
                "exec", host.docker("ps", "-q", "--filter=name=notes").expect(), "sh", "-c", script);
    }

    @Test
    @Order(7)
    void theManualRestoresEverythingAfterTheLossOfAllNodes() throws IOException {
        // One manager will replace both nodes, and get their labels.
        second.docker("node", "update", "--label-rm=database", second.name()).expect();
        second.docker("service", "update", "--quiet", "--constraint-rm=node.role==worker", "web")
                .expect();
        List<String> rows = database.rows(database.awaitWrite(second));
        String definitions = definitions(second);
        second.skep("backup", "configure", "--every=10s").expect();
        Await.untilContains(() -> read(second.log()), "backup: state: done");
        second.powerOff();
        worker.powerOff();
        // The hosts share one file system.
        Files.move(bound.getParent(), lab.state().resolve("lost"));

        for (String command : ManualPage.commands("operations/backup.md", "### Several machines")) {
            String local = command.replace("/mnt/backup/skep", repository.toString())
                    .replace("192.168.1.11", third.address())
                    .replace("pi-4=oak", worker.name() + "=" + third.name());
            // It runs restic about twenty times.
            Shell.run(
                            Shell.COMMAND_TIMEOUT.multipliedBy(3),
                            Map.of("DOCKER_HOST", third.socket(), "PATH", HOME + "/bin:" + System.getenv("PATH")),
                            List.of("bash", "-ec", "cd " + lab.state() + "; " + local))
                    .expect();
        }

        assertThat(definitions(third)).isEqualTo(definitions);
        assertThat(database.awaitWrite(third)).isSameAs(third);
        assertThat(database.rows(third)).containsAll(rows);
        Await.untilPrintsOnly(() -> inNotes(third, PRINT_NOTES), "a b");
        third.docker("service", "update", "--detach", "--image=" + IMAGE, "web").expect();
        third.awaitPage("8080/token", "s3cr3t-value");

        // No node has had these files in a volume.
        third.docker("service", "scale", "--detach", "site_web=1").expect();
        third.awaitPage("8081/token", "shipped");
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String definitions(LabHost manager) {
        String format = "--format={{.ID}} {{.Version.Index}} {{json .Spec}}";
        return String.join(
                "\n",
                manager.docker("service", "inspect", format, "web", "shop_db").expect(),
                manager.docker("secret", "inspect", format, "token").expect(),
                manager.docker("network", "inspect", "--format={{.Id}} {{json .IPAM}}", "ingress")
                        .expect(),
                manager.docker("swarm", "join-token", "-q", "worker").expect(),
                manager.docker("swarm", "ca").expect());
    }
}
