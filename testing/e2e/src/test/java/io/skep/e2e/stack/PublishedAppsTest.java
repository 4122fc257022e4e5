package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkipAfterFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Deploys and updates Traefik, Gitea on SQLite and PostgreSQL from a Compose file as most are published: without health
 * checks, without {@code :ro}, and outside git.
 */
@ExtendWith({FailureDiagnostics.class, SkipAfterFailure.class})
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PublishedAppsTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Path APPS = HOME.resolve("testing/e2e/src/test/data/apps");

    /** Covers downloading packages on a new machine. */
    private static final Duration SETUP_TIMEOUT = Duration.ofMinutes(10);

    private final Lab lab = new Lab("forge");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path project = lab.state().resolve("forge");

    @BeforeAll
    void form() throws IOException {
        assumeTrue(
                Shell.run("sh", "-c", "command -v micromamba").status() == 0,
                "Gitea and Traefik come from conda-forge; put micromamba on the PATH");
        lab.hosts().parallelStream().forEach(LabHost::startWithContainers);
        swarm.init(manager);
        swarm.join(worker, "worker");
        Stream.of("postgres", "gitea", "traefik").parallel().forEach(this::load);
        Shell.run("cp", "-r", APPS.resolve("forge").toString(), project.toString())
                .expect();
        Files.writeString(
                project.resolve(".env"), "DOCKER_SOCKET=" + manager.socket().replace("unix://", "") + "\n");
    }

    private void load(String image) {
        String archive = lab.state().resolve(image + ".tar").toString();
        Shell.run(SETUP_TIMEOUT, Map.of(), List.of(APPS + "/make-image", image, archive))
                .expect();
        String loaded =
                manager.docker(SETUP_TIMEOUT, "load", "-q", "-i", archive).expect();
        manager.docker("tag", loaded.substring(loaded.indexOf("sha256:")), image)
                .expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(1)
    void traefikReachesTheLabelledServiceAndTheSetupRunsOnce() {
        manager.skep(deploy()).expect();

        Await.untilContains(() -> gitea("/"), "First forge");
        assertThat(swarm.runningTasks(manager, "forge_gitea")).containsExactly("forge_gitea.1 " + manager.name());
        assertThat(manager.docker("ps", "-f", "name=forge_gitea", "--format", "{{.Networks}}")
                        .expect())
                .as("the networks from which Traefik picks one")
                .isEqualTo("forge_default");
        Await.untilEquals("the runs of the setup", LabSwarm.SOON, "1", () -> sql("SELECT count(*) FROM runs"));
        exec("gitea", "/entrypoint.sh admin user create --username anna --email anna@example.com --random-password")
                .expect();
        assertThat(gitea("/api/v1/users/anna")).contains("\"login\":\"anna\"");
    }

    @Test
    @Order(2)
    void editedSettingsArriveAndRestartOnlyTheirServices() throws IOException {
        String traefik = container("traefik");
        edit("gitea/app.ini", "First forge", "Second forge");
        edit("postgresql.conf", "5MB", "6MB");

        manager.skep(deploy()).expect();

        assertThat(sql("SHOW work_mem")).isEqualTo("6MB");
        Await.untilContains(() -> gitea("/"), "Second forge");
        assertThat(container("traefik")).isEqualTo(traefik);
        assertThat(manager.skep(deploy()).expect()).contains("up to date");
    }

    @Test
    @Order(3)
    void theLeaderRollsBackABadVersionAfterItsClientIsKilled() throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder(Stream.concat(Stream.of(HOME + "/bin/skep"), Stream.of(deploy()))
                        .toList())
                .inheritIO();
        builder.environment().putAll(Map.of("DOCKER_HOST", manager.socket(), "GITEA_COMMAND", "migrate-to-nothing"));
        Process client = builder.start();
        try {
            Await.untilContains(this::giteaCommand, "migrate-to-nothing");
            assertThat(client.isAlive()).as("the client still follows").isTrue();
        } finally {
            client.destroyForcibly().waitFor();
        }

        Await.untilContains(this::giteaCommand, "[web]");
        Await.untilContains(() -> gitea("/"), "Second forge");
        assertThat(gitea("/api/v1/users/anna")).contains("\"login\":\"anna\"");
        assertThat(sql("SELECT count(*) FROM runs")).isEqualTo("1");
        assertThat(manager.skep("status").out()).doesNotContain("service forge_");
    }

    private String[] deploy() {
        return new String[] {
            "stack",
            "deploy",
            "--resolve-image=never",
            "-c",
            project.resolve("compose.yaml").toString()
        };
    }

    private void edit(String file, String from, String to) throws IOException {
        String content = Files.readString(project.resolve(file));
        assertThat(content).contains(from);
        Files.writeString(project.resolve(file), content.replace(from, to));
    }

    /** Requests a page from Traefik, through the published port of the other node. */
    private String gitea(String path) {
        String url = "http://" + worker.address() + ":8083" + path;
        return Shell.run("curl", "-sm10", "--noproxy", "*", "-H", "Host: git.example.com", url)
                .out();
    }

    private String giteaCommand() {
        return manager.docker("service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Args}}", "forge_gitea")
                .expect();
    }

    private String sql(String query) {
        return exec("db", "psql -At -U forge -c '" + query + "'").out().strip();
    }

    private Shell.Result exec(String service, String script) {
        return manager.docker("exec", container(service), "sh", "-c", script);
    }

    private String container(String service) {
        return manager.docker("ps", "-q", "-f", "name=forge_" + service).expect();
    }
}
