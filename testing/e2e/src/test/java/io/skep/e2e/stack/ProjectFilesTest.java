package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Brings a project's directories and existing data to a worker, and back. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ProjectFilesTest {
    private static final String PROJECT = """
            x-task: &task
              image: bb:1
              entrypoint: []
              stop_grace_period: 100ms
              deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == worker]}}
            services:
              migrate:
                <<: *task
                command: sh /app/migrate.sh
                restart: "no"
                deploy: {mode: replicated-job, placement: {constraints: [node.role == worker]}}
                volumes: ["./app:/app"]
              proxy:
                <<: *task
                command: sleep 3600
                user: "1001"
                volumes: ["./app:/app:ro", "./conf:/conf:ro"]
              web:
                <<: *task
                command: sleep 3600
                user: "1000:1000"
                volumes: ["./app:/app", "./conf:/conf:ro", "./acme.json:/acme.json"]
                depends_on:
                  migrate: {condition: service_completed_successfully}
              agent:
                <<: *task
                command: sleep 3600
                user: "1002"
                volumes: ["./scratch:/scratch", "./state.json:/state.json"]
                deploy: {mode: global, update_config: {monitor: 500ms}, placement: {constraints: [node.role == worker]}}
            """;

    /** Logs what the job sees, in a directory that it shares and in one that gains a file. */
    private static final String MIGRATION = """
            echo $(cat /app/version) $(ls /app/sql) >>/app/log
            cp /app/version /app/sql/.last
            [ ! -e /app/sql/fail ] || [ "$(cat /app/version)" = 3 ]
            """;

    private static final String SAMPLE = """
            mkdir -p "$1" && cd "$1" && mkdir -m 1777 tmp && mkdir -m 550 'a b' && head -c 3000000 /dev/urandom >random
            ln random 'a b/link'; chown 70:71 random 'a b'; chmod 4750 random; ln -s /etc tmp/etc; chown -h 9:9 tmp/etc
            dd if=random of=sparse bs=4096 count=1 seek=999 status=none; : >"$(printf 'caf\\351')"; truncate -s 300000 zeros
            touch -d '2001-02-03 04:05:06.789012345' random tmp; chown 5:6 .; chmod 710 .""";
    private static final String LISTING = "cd \"$1\" && find . -printf '%p %y %m %U:%G %T@ %n %l\\n' | sort"
            + " && find . -type f -exec sha256sum {} + | sort";

    private final Lab lab = new Lab("pfile");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path project = lab.state().resolve("site");

    @BeforeAll
    void form() {
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(image);
        });
        swarm.init(manager);
        swarm.join(worker, "worker");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void eachVersionSeesItsOwnFiles() throws IOException {
        Files.writeString(Files.createDirectories(project).resolve("compose.yaml"), PROJECT);
        Files.writeString(Files.createDirectories(project.resolve("app")).resolve("migrate.sh"), MIGRATION);
        edit("git init -q; mkdir app/sql conf scratch; echo 1 | tee app/version app/sql/1 app/settings scratch/s"
                + " conf/key state.json; chmod 600 conf/key; ln -s key conf/link; git add .;"
                + " echo {} >acme.json; chmod 600 acme.json");
        deploy().expect();
        assertThat(in(
                                "web",
                                "echo mine >/app/settings; echo certificate >/acme.json; stat -c %a /acme.json;"
                                        + " cat /conf/link /app/log; touch /conf/new || echo read-only")
                        .lines())
                .containsExactly("600", "1", "1 1", "read-only");
        assertThat(in("proxy", "cat /conf/key")).isEqualTo("1");
        assertThat(in(
                        "agent",
                        "echo 2 | tee -a /scratch/s /scratch/new >>/state.json; echo $(cat /scratch/s /state.json)"))
                .isEqualTo("1 2 1 2");

        edit("echo 2 | tee app/version app/sql/fail app/settings; git add app");
        String web = container("web");
        describeUpTo("  proxy:");
        // A rollback would run the old job again, and replace what the failed one wrote.
        assertThat(deploy("--no-rollback").expectFailure()).contains("site_migrate", "non-zero exit (1)", "settings");
        assertThat(container("web")).isEqualTo(web);
        assertThat(in("web", "cat /app/version /app/sql/.last; tail -1 /app/log")
                        .lines())
                .containsExactly("1", "2", "2 1 fail");

        edit("echo 3 | tee app/version conf/key");
        describeUpTo("  web:");
        deploy().expect();
        assertThat(in("proxy", "cat /app/version")).isEqualTo("3");
        assertThat(in("web", "cat /app/version /conf/key").lines()).containsExactly("1", "1");

        Files.writeString(project.resolve("compose.yaml"), PROJECT);
        deploy().expect();
        assertThat(in("web", "cat /app/version /app/settings /acme.json /conf/key /app/sql/fail")
                        .lines())
                .containsExactly("3", "mine", "certificate", "3", "2");
        assertThat(in("proxy", "cat /app/version")).isEqualTo("3");

        deploy("--overwrite", "./app/settings").expect();
        assertThat(in("web", "cat /app/settings")).isEqualTo("2");
        assertThat(worker.docker("volume", "ls", "-q", "-f", "dangling=true").expect())
                .as("the overwritten file is kept from a prune")
                .doesNotContain("replaced");
        assertThat(shell(
                        "cat \"$1\"/settings",
                        dataOf(worker.docker("volume", "ls", "-q", "-f", "name=replaced").lines().stream()
                                .filter(name -> name.startsWith("site_"))
                                .findAny()
                                .orElseThrow())))
                .isEqualTo("mine");

        manager.docker("stack", "rm", "site").expect();
        Await.untilEquals(
                "only writable volumes are left",
                LabSwarm.SOON,
                List.of(),
                () -> worker.docker("volume", "ls", "-q", "-f", "label=io.skep.files").lines().stream()
                        .filter(name -> !name.startsWith("site_app")
                                && !name.startsWith("site_acme")
                                && !name.startsWith("album_"))
                        .toList());
    }

    @Test
    void noDeploymentLosesFilesOfAWritableDirectory() throws IOException {
        Path album = Files.createDirectories(lab.state().resolve("album"));
        Files.writeString(
                album.resolve("compose.yaml"),
                PROJECT.substring(0, PROJECT.indexOf("  migrate:"))
                        + "  web: {<<: *task, command: sleep 3600, volumes: ['./conf:/conf', './uploads:/uploads']}\n");
        String[] deploy = {"stack", "deploy", "-c", album + "/compose.yaml", "album"};
        Supplier<String> task =
                () -> worker.docker("ps", "-q", "-f", "name=album_web").expect();
        Supplier<String> files = () -> worker.docker("exec", task.get(), "sh", "-c", "echo $(cat /conf/* /uploads/*)")
                .expect();

        edit(
                album,
                "git init -q; mkdir conf uploads; echo first >conf/a.conf; echo cat >uploads/cat.jpg; echo dog >uploads/dog.jpg; git add uploads");
        manager.skep(deploy).expect();
        edit(album, "echo edited >conf/a.conf; echo added >conf/b.conf; git rm -qf uploads/cat.jpg");
        Shell.Result removal = manager.skep(deploy);
        removal.expect();
        assertThat(removal.err()).contains("./uploads/cat.jpg", ".replaced-TIME");
        assertThat(files.get()).isEqualTo("edited added dog");
        String kept = worker.docker("volume", "ls", "-q", "-f", "name=album_uploads.*replaced")
                .expect();
        assertThat(shell("cat \"$1\"/cat.jpg", dataOf(kept))).isEqualTo("cat");

        String running = task.get();
        manager.skep(deploy).expect();
        assertThat(task.get()).isEqualTo(running);
        assertThat(files.get()).isEqualTo("edited added dog");

        manager.skep("stack", "rm", "album").expect();
        manager.skep(deploy).expect();
        assertThat(files.get()).isEqualTo("edited added dog");
    }

    @Test
    void importsAndExportsExactCopies() {
        String source = lab.state() + "/source";
        shell(SAMPLE, source);
        String listing = shell(LISTING, source);
        assertThat(manager.skep("volume", "import", "rows", source, "--to", worker.name())
                        .expect())
                .contains("pinned to node " + worker.name())
                .doesNotContain("old data");
        assertThat(shell(LISTING, dataOf("rows"))).isEqualTo(listing);

        // What an interrupted export could have left.
        String copy = lab.state() + "/copy";
        shell(
                "cd \"$1\"; cp -a source copy; cd copy; : >.skep-export; truncate -s 200000 random; echo x >zeros;"
                        + " rm sparse; mkdir -p sparse/x stale/y",
                lab.state().toString());
        manager.skep("volume", "export", "rows", copy).expect();
        assertThat(shell(LISTING, copy)).isEqualTo(listing);
        assertThat(manager.skep("volume", "export", "rows", copy).expectFailure())
                .contains("not an empty directory");

        String onNode = lab.state() + "/on-node";
        manager.skep("volume", "export", "rows", onNode, "--node", worker.name())
                .expect();
        assertThat(shell(LISTING, onNode)).isEqualTo(listing);
        shell("echo new >\"$1\"/new", onNode);

        swarm.createService(manager, "reader", "--mount", "src=rows,dst=/data");
        swarm.awaitRunning(manager, "reader", 1);
        assertThat(manager.skep("volume", "import", "rows", onNode, "--node", worker.name())
                        .expectFailure())
                .contains("volume rows is in use by service reader");
        manager.docker("service", "scale", "--detach", "reader=0").expect();
        Await.untilSucceeds(() -> manager.skep("volume", "import", "rows", onNode, "--node", worker.name()));
        assertThat(shell(
                        LISTING,
                        dataOf(worker.docker("volume", "ls", "-q", "-f", "name=rows.replaced")
                                .expect())))
                .isEqualTo(listing);
        manager.docker("service", "scale", "--detach", "reader=1").expect();
        swarm.awaitRunning(manager, "reader", 1);
        assertThat(worker.docker(
                                "exec",
                                worker.docker("ps", "-q", "-f", "name=reader").expect(),
                                "cat",
                                "/data/new")
                        .expect())
                .isEqualTo("new");
    }

    /** Leaves a service and those after it out of the next deploy, so that they keep their version. */
    private void describeUpTo(String service) throws IOException {
        Files.writeString(project.resolve("compose.yaml"), PROJECT.substring(0, PROJECT.indexOf(service)));
    }

    @Test
    void resumesAnImport() {
        String source = lab.state() + "/resumed";
        shell(SAMPLE + "; mkdir -p old/x; echo x >retyped; mkdir -p zz/" + "d".repeat(200), source);
        // The node rejects a path of this length, after it has received all other files.
        shell("cd \"$1\"/zz; for i in $(seq 18); do mkdir -p " + "d".repeat(200) + "; cd d*; done", source);
        assertThat(manager.skep("volume", "import", "resumed", source).expectFailure())
                .contains("is not in the volume");
        shell(
                "cd \"$1\"; rm -r zz old retyped; mkdir retyped;"
                        + " dd if=/dev/zero of=random bs=128k count=1 seek=2 conv=notrunc status=none; echo more >>random",
                source);
        assertThat(manager.skep("volume", "import", "resumed", source).expect()).contains("sent 113.6 KiB");
        String data = manager.docker("volume", "inspect", "-f", "{{.Mountpoint}}", "resumed")
                .expect();
        assertThat(shell(LISTING, data)).isEqualTo(shell(LISTING, source));
    }

    private String dataOf(String volume) {
        return worker.docker("volume", "inspect", "-f", "{{.Mountpoint}}", volume)
                .expect();
    }

    private String shell(String script, String argument) {
        return worker.exec("sh", "-ec", script, "sh", argument).expect();
    }

    private void edit(String script) {
        edit(project, script);
    }

    private static void edit(Path project, String script) {
        Shell.run("sh", "-ec", "cd \"$1\"; " + script, "sh", project.toString()).expect();
    }

    private String container(String service) {
        return worker.docker("ps", "-q", "-f", "name=site_" + service).expect();
    }

    private String in(String service, String script) {
        return worker.docker("exec", container(service), "sh", "-ec", script).expect();
    }

    private Shell.Result deploy(String... options) {
        List<String> command = new ArrayList<>(List.of("stack", "deploy", "-c", project + "/compose.yaml"));
        command.addAll(List.of(options));
        return SkepCli.run(LabSwarm.SOON.multipliedBy(3), Map.of("DOCKER_HOST", manager.socket()), command);
    }
}
