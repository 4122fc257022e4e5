package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.SocketApi;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Commands that meet another operation on their volume. The test decides when the worker's restic may start. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(value = 3, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class WaitingOperationsTest {
    private static final String BACKUP = "the backup of volume site_data";

    private final Lab lab = new Lab("turns");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path gate = lab.state().resolve("gate");
    private final Path data = worker.directory().resolve("data/engine/volumes/site_data/_data");

    @BeforeAll
    void start() throws IOException {
        Path programs = Files.createDirectories(lab.state().resolve("programs"));
        Files.setAttribute(Files.writeString(programs.resolve("restic"), """
                #!/bin/sh
                while [ -e %s ]; do sleep 0.1; done
                exec /usr/bin/restic "$@"
                """.formatted(gate)), "unix:mode", 0755);
        List<String> gated = List.of("env", "PATH=" + programs + ":" + System.getenv("PATH"));
        Stream.of(manager, worker).parallel().forEach(host -> {
            host.startWithContainers(host.equals(worker) ? gated : List.of());
            host.load(lab.image());
        });
        swarm.init(manager);
        swarm.join(worker, "worker");
        skep("stack deploy site --resolve-image=never -c " + composeFile("exec sleep 1000"))
                .expect();
        Files.writeString(data.resolve("index.html"), "first");
        Files.writeString(data.resolve("old.html"), "old");
        Path password = Files.writeString(lab.state().resolve("password"), "secret");
        skep("backup configure --every=0 --password-file=" + password + " --repository="
                        + lab.state().resolve("repository"))
                .expect();
        skep("backup run site_data").expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(0)
    void aCommandWaitsForARestore() throws IOException {
        Files.writeString(data.resolve("index.html"), "defaced");
        var restore = stalled("volume restore site_data", "the restore");
        var run = CompletableFuture.supplyAsync(
                () -> SkepCli.runProcess(
                        Shell.COMMAND_TIMEOUT,
                        Map.of("DOCKER_HOST", manager.socket()),
                        List.of("run", "--entrypoint=cat", "site_web", "/data/index.html")),
                Thread::startVirtualThread);
        awaitStatus("command of stack site, for the restore");
        Files.delete(gate);

        restore.join().expect();
        assertThat(run.join().expect()).isEqualTo("first");
        assertThat(run.join().err()).contains("Waiting for the restore");
    }

    @Test
    @Order(1)
    void aFailingSafeUpdateKeepsARestoredFile() throws IOException {
        Files.writeString(data.resolve("index.html"), "defaced");
        var restore = stalled("volume restore site_data --path index.html", "the file restore");
        var update = waiting(
                "stack deploy site --safe --resolve-image=never -c " + composeFile("exit 1"),
                "the safe update of stack site, for the file restore");
        Files.delete(gate);

        String kept = restore.join().expect().replaceFirst("(?s).* is in volume (\\S+);.*", "$1");
        update.join().expectFailure();
        assertThat(data.resolve("index.html")).hasContent("first");
        assertThat(data.toFile().list()).containsExactlyInAnyOrder("index.html", "old.html");
        assertThat(data.resolve("../../" + kept + "/_data/index.html")).hasContent("defaced");
    }

    @Test
    @Order(2)
    void anImportWaitsAndADisconnectWithdrawsARename() throws IOException {
        skep("stop site_web").expect();
        Files.delete(data.resolve("old.html"));
        Path source = Files.createDirectories(lab.state().resolve("source"));
        Files.writeString(source.resolve("index.html"), "imported");
        Path target = lab.state().resolve("target");
        var backup = stalled("backup run site_data", BACKUP);
        try (SocketChannel _ = request("site_data/rename", "{\"Name\":\"other\"}")) {
            awaitStatus("Waiting    the rename of volume site_data, for " + BACKUP);
        }
        Await.untilMatches(
                "the withdrawal", LabSwarm.SOON, () -> skep("status").out(), text -> !text.contains("rename"));
        var imported = waiting("volume import site_data " + source, "the import of volume site_data, for " + BACKUP);
        assertThat(skep("volume inspect site_data").expect()).contains("\"Kind\":\"import\"");
        assertThat(skep("volume ls").err()).contains("Running    " + BACKUP);
        assertThat(statusForViewerOf("site")).contains(BACKUP, "the import");
        assertThat(statusForViewerOf("blog")).contains("Healthy").doesNotContain("site_data");
        Files.delete(gate);

        backup.join().expect();
        imported.join().expect();
        assertThat(imported.join().err()).containsOnlyOnce("Waiting for " + BACKUP);
        assertThat(skep("status").out()).doesNotContain("the import");
        skep("volume export site_data " + target).expect();
        assertThat(target.resolve("index.html")).hasContent("imported");
    }

    @Test
    @Order(3)
    void namesTheBackupThatHasADeletedFile() {
        String command = "volume restore site_data --path old.html";
        String error = skep(command).expectFailure().strip();
        assertThat(error).contains("the newest backup that has it");
        skep(command + error.substring(error.indexOf(" --at "))).expect();
        assertThat(data.resolve("old.html")).hasContent("old");
    }

    @Test
    @Order(4)
    void anExportKeepsAnUnpinnedVolume() throws IOException {
        worker.docker("volume", "create", "loose").expect();
        CompletableFuture<Shell.Result> removal;
        try (SocketChannel export = request("loose/export", "")) {
            // The node has begun once a byte follows the response's head.
            assertThat(new Scanner(export, StandardCharsets.ISO_8859_1).findWithinHorizon("\r\n\r\nD", 0))
                    .isNotNull();
            assertThat(worker.docker("volume", "rm", "loose").expectFailure()).contains("in use by an operation");
            assertThat(worker.docker("volume", "prune", "-af").expect()).doesNotContain("loose");
            removal = waiting("volume rm loose", "the removal of volume loose, for the export");
        }
        removal.join().expect();
    }

    @Test
    @Order(5)
    void removingAStackLetsItsBackupFinish() throws IOException, InterruptedException {
        skep("start site_web").expect();
        var backup = stalled("backup run site_data", BACKUP);
        Process removal = removeWithVolumes("site");
        try {
            assertThat(removal.errorReader().lines().anyMatch(line -> line.contains("Waiting for " + BACKUP)))
                    .isTrue();
            assertThat(swarm.runningTasks(manager, "site_web")).hasSize(1);
            Files.delete(gate);
            assertThat(removal.waitFor()).isZero();
        } finally {
            removal.destroy();
        }
        backup.join().expect();
        assertThat(skep("volume ls").expect()).doesNotContain("site_data");
    }

    @Test
    @Order(6)
    void aBackupOutlivesItsServiceAndDelaysTheRemoval() throws IOException {
        skep("stack deploy site --resolve-image=never -c " + composeFile("exec sleep 1000"))
                .expect();
        Files.writeString(data.resolve("index.html"), "latest");
        var backup = stalled("backup run site_data", BACKUP);
        skep("stack rm site").expect();
        var removal = waiting("volume rm site_data", "the removal of volume site_data, for " + BACKUP);
        Files.delete(gate);

        backup.join().expect();
        removal.join().expect();
        assertThat(removal.join().err()).contains("Waiting for " + BACKUP);
        assertThat(skep("volume ls").expect()).doesNotContain("site_data");
    }

    @Test
    @Order(7)
    void aMoveWaitsForARestore() throws IOException {
        skep("volume restore site_data --to " + worker.name()).expect();
        Files.writeString(data.resolve("index.html"), "defaced");
        var restore = stalled("volume restore site_data", "the restore");
        var move = waiting(
                "volume move site_data --to " + manager.name(), "the move of volume site_data, for the restore");
        Files.delete(gate);

        restore.join().expect();
        move.join().expect();
        assertThat(manager.directory().resolve("data/engine/volumes/site_data/_data/index.html"))
                .hasContent("latest");
    }

    @Test
    @Order(8)
    void removingAStackLetsARunFinish() throws IOException, InterruptedException {
        skep("stack deploy wiki --resolve-image=never -c " + composeFile("exec sleep 1000"))
                .expect();
        Path fifo = worker.directory().resolve("data/engine/volumes/wiki_data/_data/fifo");
        Shell.run("mkfifo", fifo.toString()).expect();
        var run = inBackground("run --interactive=false --entrypoint=grep wiki_web migrated /data/fifo", "skep run");
        Process removal = removeWithVolumes("wiki");
        try {
            assertThat(removal.errorReader().lines().anyMatch(line -> line.contains("skep run")))
                    .isTrue();
            Shell.run("sh", "-c", "echo migrated >" + fifo).expect();

            run.join().expect();
            assertThat(removal.waitFor()).isZero();
        } finally {
            removal.destroy();
        }
    }

    private Process removeWithVolumes(String stack) throws IOException {
        String skep = System.getProperty("skep.home") + "/bin/skep";
        return new ProcessBuilder(skep, "stack", "rm", stack, "--volumes", "--yes", "--host=" + manager.socket())
                .start();
    }

    private Path composeFile(String script) throws IOException {
        return Files.writeString(
                Files.createDirectories(lab.state().resolve("site")).resolve("compose.yaml"), """
                services:
                  web:
                    image: bb:1
                    entrypoint: [sh, -c, "%s"]
                    stop_signal: SIGKILL
                    volumes: [data:/data]
                    deploy:
                      placement: {constraints: [node.role==worker]}
                      restart_policy: {delay: 100ms}
                volumes:
                  data:
                    labels: {io.skep.volume: pinned}
                """.formatted(script));
    }

    private Shell.Result skep(String line) {
        return manager.skep(line.split(" ", -1));
    }

    private CompletableFuture<Shell.Result> stalled(String line, String operation) throws IOException {
        Files.createFile(gate);
        return inBackground(line, "Running    " + operation);
    }

    private CompletableFuture<Shell.Result> waiting(String line, String operation) {
        return inBackground(line, "Waiting    " + operation);
    }

    private CompletableFuture<Shell.Result> inBackground(String line, String status) {
        var result = CompletableFuture.supplyAsync(
                () -> skep(line), Thread.ofPlatform().daemon()::start);
        Await.until(
                status,
                LabSwarm.SOON,
                () -> result.isDone() || skep("status").out().contains(status),
                () -> skep("status").out());
        assertThat(result).isNotDone();
        return result;
    }

    private void awaitStatus(String line) {
        Await.untilContains(() -> skep("status").out(), line);
    }

    private String statusForViewerOf(String stack) throws IOException {
        skep("access grant socket:" + stack + " viewer --stack " + stack).expect();
        return new SocketApi(manager.directory().resolve("data/sockets/" + stack + "/docker.sock"))
                .send("GET", "/skep/status", "", Shell.COMMAND_TIMEOUT)
                .body();
    }

    private SocketChannel request(String path, String body) throws IOException {
        SocketChannel channel =
                SocketChannel.open(UnixDomainSocketAddress.of(manager.socket().replace("unix://", "")));
        channel.write(StandardCharsets.UTF_8.encode(
                "POST /skep/volumes/" + path + " HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: "
                        + body.length() + "\r\n\r\n" + body));
        return channel;
    }
}
