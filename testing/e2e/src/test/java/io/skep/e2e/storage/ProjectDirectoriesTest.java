package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * Follows the steps of apps' manuals with a project on a worker, and with one on another computer. Each host has its
 * own file system at {@link #disk}, and the tests' process, which reaches the manager's socket, is the other computer.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ProjectDirectoriesTest {
    private static final String PROJECT = """
            services:
              app:
                image: bb:${TAG:-1}
                pull_policy: never
                command: sleep 3600
                stop_grace_period: 100ms
                volumes: ["./data:/var/db", "../downloads:/downloads", "cache:/cache"]
                deploy: {update_config: {monitor: 1s}}
            volumes: {cache: }
            """;

    private final Lab lab = new Lab("pdirs");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path disk = lab.state().resolve("disk");

    @BeforeAll
    void form() throws IOException {
        Files.createDirectories(disk);
        Path image = lab.image();
        for (LabHost host : lab.hosts()) {
            Path own = Files.createDirectories(lab.state().resolve("disk-" + host.name()));
            host.exec("mount", "--bind", own.toString(), disk.toString()).expect();
        }
        lab.hosts().parallelStream().forEach(host -> {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(image);
            host.docker("create", "--name=base", "bb:1").expect();
            host.docker("commit", "base", "bb:2").expect();
        });
        swarm.init(manager);
        swarm.join(worker, "worker");
        swarm.assertAllReady(manager);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void aProjectOnANodeKeepsItsDirectoriesWhereverTheNextCommandRuns() throws IOException {
        Path file = write("papers");
        Shell.Result up = onWorker("papers", "skep compose up -d --wait; echo scan >data/a; echo film >../downloads/a");
        assertThat(up.expect() + up.err()).contains("on node " + worker.name() + ", and is used in place");
        assertThat(inTask("papers", "cat /var/db/a /downloads/a")).isEqualTo("scan\nfilm");

        Shell.Result deploy = manager.skep("stack", "deploy", "-c", file.toString());
        assertThat(deploy.expect() + deploy.err())
                .contains("is up to date", "the files at these paths here are not used");
        Path clone = Files.writeString(lab.state().resolve("clone.yaml"), PROJECT.replace("pull_policy: never", ""));
        assertThat(manager.docker(
                                "stack",
                                "deploy",
                                "--detach",
                                "--resolve-image=never",
                                "-c",
                                clone.toString(),
                                "papers")
                        .expectFailure())
                .contains("has its data in " + disk);
        assertThat(manager.skep("node", "preview-drain", worker.name()).out())
                .contains("belongs to a project on this node");

        assertThat(onWorker(
                                "papers",
                                "skep volume files ./data; touch $(skep volume inspect -f '{{.Mountpoint}}' cache)/made")
                        .expect())
                .endsWith(" a");
        assertThat(inTask("papers", "ls /cache")).isEqualTo("made");

        compose(file, "down", "-v").expect();
        onWorker("papers", "cd ..; mkdir moved; mv papers moved; cd moved/papers; skep compose up -d")
                .expect();
        assertThat(inTask("papers", "cat /var/db/a")).isEqualTo("scan");
    }

    @Test
    void anUpgradeCopiesADirectoryAndAcceptsThatItWasSetAside() throws IOException {
        Path file = write("db/shop");
        onWorker(
                        "db/shop",
                        "mkdir data; echo old >data/rows; skep compose up -d --wait; TAG=2 skep compose up -d --wait")
                .expect();
        inTask("shop", "echo migrated >/var/db/rows");
        manager.skep("stack", "rollback", "shop", "--data").expect();
        assertThat(inTask("shop", "cat /var/db/rows")).isEqualTo("old");

        Path password = Files.writeString(lab.state().resolve("password"), "secret");
        manager.skep(
                        "backup",
                        "configure",
                        "--every=0",
                        "--password-file=" + password,
                        "--repository=" + lab.state().resolve("repository"))
                .expect();
        assertThat(manager.skep("backup", "run", disk + "/db/shop/data").expect())
                .contains("snapshot");

        compose(file, "down").expect();
        onWorker("db/shop", "mv data data.old; TAG=2 skep compose up -d --wait").expect();
        assertThat(inTask("shop", "echo new >/var/db/next; ls /var/db")).isEqualTo("next");

        manager.skep("volume", "move", disk + "/db/shop/data", "--to", manager.name())
                .expect();
        assertThat(manager.exec("cat", disk + "/db/shop/data/next").expect()).isEqualTo("new");
        assertThat(inTask("shop", "cat /var/db/next")).isEqualTo("new");
    }

    @Test
    void anotherComputerShipsAndCopiesByTheProjectsPath() throws IOException {
        Path file = write("laptop/notes");
        Path scan = Files.writeString(file.resolveSibling("scan"), "page");
        Path fetched = Files.createDirectory(file.resolveSibling("fetched"));
        String data = file.resolveSibling("data").toString();

        compose(file, "create").expect();
        compose(file, "cp", scan.toString(), data + "/").expect();
        assertThat(compose(file, "cp", scan.toString(), "app:/etc").expectFailure())
                .contains("would be lost");
        Shell.Result up = onWorker("laptop/notes", "skep compose up -d; test ! -e data");
        assertThat(up.expect() + up.err()).contains("the data of ./data lives in the volume notes_data-");
        assertThat(inTask("notes", "echo rows >/var/db/dump; cat /var/db/scan")).isEqualTo("page");

        compose(file, "cp", "app:./data/dump", fetched.toString()).expect();
        compose(file, "stop").expect();
        compose(file, "cp", data, fetched.toString()).expect();
        assertThat(fetched.resolve("dump")).hasContent("rows");
        assertThat(fetched.resolve("data/dump")).hasContent("rows");
        assertThat(Shell.run("sh", "-ec", script("laptop/notes", "skep volume download ./data dump -"))
                        .expect())
                .isEqualTo("rows");
    }

    @Test
    void createsExternalObjectsAsManualsDo() {
        manager.skep(
                        "network",
                        "create",
                        "-d",
                        "bridge",
                        "--attachable",
                        "--subnet=172.29.0.0/24",
                        "--gateway=172.29.0.9",
                        "proxy")
                .expect();
        assertThat(manager.docker("network", "inspect", "proxy").expect()).contains("overlay", "172.29.0.9");
        manager.skep("volume", "create", "--name=media").expect();
        assertThat(manager.skep("volume", "ls", "-qf", "name=^med").expect()).isEqualTo("media");
        assertThat(manager.skep("volume", "inspect", "--format={{.Driver}} {{json .Name}} {{.Mountpoint}}", "media")
                        .expect())
                .isEqualTo(manager.docker(
                                "volume", "inspect", "--format={{.Driver}} {{json .Name}} {{.Mountpoint}}", "media")
                        .expect());
        manager.skep("volume", "rm", "-f", "media", "missing").expect();
        assertThat(manager.skep("volume", "ls", "--format=json", "--filter=name=media")
                        .expect())
                .contains("\"Volumes\":[]");
    }

    /** Writes the project at the same path on the worker and on this computer. */
    private Path write(String project) throws IOException {
        Files.writeString(
                Files.createDirectories(
                                lab.state().resolve("disk-" + worker.name()).resolve(project))
                        .resolve("compose.yaml"),
                PROJECT);
        return Files.writeString(Files.createDirectories(disk.resolve(project)).resolve("compose.yaml"), PROJECT);
    }

    private Shell.Result compose(Path file, String... arguments) {
        return manager.skep(Stream.concat(Stream.of("compose", "-f", file.toString()), Stream.of(arguments))
                .toArray(String[]::new));
    }

    private Shell.Result onWorker(String project, String commands) {
        return worker.exec("sh", "-ec", script(project, commands));
    }

    private String script(String project, String commands) {
        return "export DOCKER_HOST=" + manager.socket() + " PATH=" + System.getProperty("skep.home") + "/bin:$PATH; cd "
                + disk.resolve(project) + "; " + commands;
    }

    private String inTask(String stack, String script) {
        return manager.docker("exec", stack + "_app.1", "sh", "-ec", script).expect();
    }
}
