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
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * Changes Compose files so that a path would get other data, and runs the commands that the warnings give. The app
 * initializes an empty directory, as a database does. Each host has its own file system at {@link #disk}.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ChangedDataTest {
    private final Lab lab = new Lab("chdata");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path disk = lab.state().resolve("disk");

    @BeforeAll
    void form() throws IOException {
        Files.createDirectories(disk);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.exec("mount", "-t", "tmpfs", "disk", disk.toString()).expect();
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(image);
            host.docker("create", "--name=base", "bb:1").expect();
            host.docker("commit", "--change=VOLUME /data", "base", "declaring:1")
                    .expect();
        });
        swarm.init(manager);
        swarm.join(worker, "worker");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void aRenamedVolumeGetsItsDataAfterTheDeployAndAHostPathBothWays() throws IOException {
        deployWithRows(write("shop", "db", "one:/data"), "shop_db");
        Path file = write("shop", "db", "two:/data");
        String rename = "skep volume rename shop_one shop_two";
        assertThat(stack("diff", file).err()).contains("warning: ", "/data of service shop_db", rename);

        Shell.Result deploy = stack("deploy", file);
        assertThat(deploy.expect() + deploy.err()).containsOnlyOnce(rename);
        assertThat(rows("shop_db")).isEqualTo("empty");
        assertThat(follow(deploy.err())).contains("skep volume export shop_two.replaced-");
        awaitRows("shop_db");
        assertThat(manager.skep("volume", "ls").expect())
                .contains("shop_two.replaced-")
                .doesNotContain("shop_one");

        for (String source : List.of(disk + "/db", "one")) {
            file = write("shop", "db", source + ":/data");
            follow(stack("deploy", file).err());
            stack("deploy", file).expect();
            awaitRows("shop_db");
        }
        assertThat(worker.exec("sh", "-c", "cat " + disk + "/db.replaced-*/rows")
                        .expect())
                .isEqualTo("empty");
    }

    @Test
    void theVolumeOfAnImageFollowsARenamedServiceAndProject() throws IOException {
        Path file = write("notes", "app", "declaring:1", "");
        deployWithRows(file, "notes_app");
        assertThat(stack("deploy", file).expect()).contains("is up to date");
        manager.skep("stack", "rm", "notes").expect();

        file = write("notes", "web", "declaring:1", "");
        follow(stack("diff", file).err());
        assertThat(stack("deploy", file).err()).doesNotContain("warning");
        assertThat(rows("notes_web")).isEqualTo("rows");

        file = write("diary", "web", "declaring:1", "");
        String warning = stack("diff", file).err();
        assertThat(warning).contains("If stack notes is this project's earlier name");
        follow(warning);
        stack("deploy", file).expect();
        assertThat(rows("diary_web")).isEqualTo("rows");
    }

    @Test
    void aProjectDirectoryReturnsToItsVolumeAfterDockersDeploy() throws IOException {
        Path project = Files.createDirectories(lab.state().resolve("wiki/data")).resolveSibling("");
        Files.writeString(Files.createDirectories(project.resolve("z")).resolve("settings"), "shipped");
        Files.writeString(project.resolve("data/rows"), "stale");
        Path file = write("wiki", "app", project + "/z:/conf, ./data:/data");
        deployWithRows(file, "wiki_app");
        String task = container("wiki_app");
        manager.docker("service", "update", "--detach", "--label-add=a=b", "wiki_app")
                .expect();
        assertThat(stack("diff", file).expect()).contains("restarts no running task");
        assertThat(manager.docker("service", "ps", "-q", "wiki_app").lines()).hasSize(1);
        assertThat(container("wiki_app")).isEqualTo(task);

        Shell.Result docker =
                manager.docker("stack", "deploy", "--detach", "--resolve-image=never", "-c", file.toString(), "wiki");
        assertThat(docker.expect() + docker.err())
                .contains("/data of service wiki_app changes to host path", "skep stack deploy returns to that volume")
                .doesNotContain("/conf of service");
        Await.untilPrints(() -> manager.docker("exec", "wiki_app.1", "cat", "/data/rows"), "stale");
        assertThat(stack("deploy", file).err()).contains("/data of service wiki_app returns to its earlier data");
        assertThat(rows("wiki_app")).isEqualTo("rows");

        Files.writeString(disk.resolve("photo"), "only on this computer");
        assertThat(stack("diff", write("wiki", "app", "./settings:/conf, ./db:/data, " + disk + ":/photos:ro"))
                        .err())
                .contains("skep volume rename wiki_data-")
                .doesNotContain("/conf of service");
        assertThat(stack("diff", write("wiki", "app", disk + "/photo:/photo:ro"))
                        .err())
                .contains("photo has files on this computer", "/data of service wiki_app leaves its data behind");
    }

    @Test
    void aDirectoryInsideAnotherKeepsItsDataThroughARemoval() throws IOException {
        deployWithRows(write("nest", "db", "./files/db:/data"), "nest_db");
        Path file = write("nest", "db", "./files/db:/data, ./files:/all");
        stack("deploy", file).expect();
        manager.skep("stack", "rm", "nest").expect();

        assertThat(stack("deploy", file).err()).doesNotContain("warning");
        assertThat(rows("nest_db")).isEqualTo("rows");
    }

    @Test
    void aCommitWaitsUntilTheDataIsCarriedOverOrGivenUp() throws IOException {
        Path repository = commit("one:/data");
        manager.skep("stack", "follow", "blog", "file://" + repository).expect();
        manager.docker("exec", "blog_app.1", "sh", "-c", "echo rows >/data/rows")
                .expect();
        String task = container("blog_app");

        commit("two:/data");
        String rename = "skep volume rename blog_one blog_two";
        assertThat(manager.skep("stack", "sync", "blog").expectFailure()).contains(rename);
        assertThat(manager.skep("status").out()).contains("waits, because it would leave data behind", rename);
        assertThat(container("blog_app")).isEqualTo(task);
        follow(rename);
        manager.skep("stack", "sync", "blog").expect();
        assertThat(rows("blog_app")).isEqualTo("rows");

        commit("./data:/data");
        manager.skep("stack", "sync", "blog").expectFailure();
        manager.skep("stack", "sync", "--force", "blog").expect();
        assertThat(rows("blog_app")).isEqualTo("empty");
    }

    private Path commit(String volumes) throws IOException {
        Path directory = write("blog", "app", volumes).resolveSibling("");
        String script = "git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm change";
        Shell.run("env", "--chdir", directory.toString(), "sh", "-ec", script).expect();
        return directory;
    }

    /** Runs the commands with which the last line of a warning ends, and returns the output of the last one. */
    private String follow(String warning) {
        String out = "";
        String commands = warning.strip().lines().toList().getLast().replaceFirst(".* run(ning)?: ", "");
        for (String command : commands.split("; | && ", -1)) {
            String[] words = command.split(" ", -1);
            assertThat(words[0]).as(warning).isIn("skep", "docker");
            String[] arguments = Arrays.copyOfRange(words, 1, words.length);
            out = (words[0].equals("skep") ? manager.skep(arguments) : manager.docker(arguments)).expect();
        }
        return out;
    }

    private Path write(String stack, String service, String volumes) throws IOException {
        return write(stack, service, "bb:1", volumes);
    }

    private Path write(String stack, String service, String image, String volumes) throws IOException {
        Path directory = Files.createDirectories(lab.state().resolve(stack));
        return Files.writeString(directory.resolve("compose.yaml"), """
                version: "3.8"
                services:
                  %s:
                    image: %s
                    command: [sh, -c, "test -e /data/rows || echo empty >/data/rows; exec sleep 3600"]
                    stop_grace_period: 100ms
                    ulimits: {nproc: 2000, nofile: 2000}
                    deploy: {update_config: {monitor: 200ms}, placement: {constraints: [node.role == worker]}}
                    volumes: [%s]
                volumes: {one: , two: }
                """.formatted(service, image, volumes));
    }

    private Shell.Result stack(String command, Path file) {
        Shell.Result result = manager.skep("stack", command, "--resolve-image=never", "-c", file.toString());
        result.expect();
        return result;
    }

    private void deployWithRows(Path file, String service) {
        assertThat(stack("deploy", file).err()).doesNotContain("warning");
        manager.docker("exec", service + ".1", "sh", "-c", "echo rows >/data/rows")
                .expect();
    }

    private String container(String service) {
        return worker.docker("ps", "-q", "-f", "name=" + service).expect();
    }

    private String rows(String service) {
        return manager.docker("exec", service + ".1", "cat", "/data/rows").expect();
    }

    private void awaitRows(String service) {
        Await.untilEquals(
                service + " has its rows",
                LabSwarm.SOON,
                "rows",
                () -> manager.docker("exec", service + ".1", "cat", "/data/rows")
                        .out()
                        .strip());
    }
}
