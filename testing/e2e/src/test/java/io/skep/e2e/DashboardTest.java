package io.skep.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests {@code skep dashboard} in a real browser against a real cluster. */
@ExtendWith(FailureDiagnostics.class)
class DashboardTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));

    private final Lab lab = new Lab("page", "10.93.5");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void showsAndManagesCluster() throws Exception {
        LabHost board = lab.add(1);
        board.startWithContainers();
        board.load(lab.image());
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(board);
        create(board, "web", "--replicas", "2");
        create(board, "lost", "--constraint", "node.labels.disk==ssd");
        swarm.awaitRunning(board, "web", 2);
        String controls = "\u009b" + Character.toString(0x202e);
        board.docker("node", "update", "--label-add", "rack=a" + controls, board.name())
                .expect();

        failBackup(board);

        ProcessBuilder command = new ProcessBuilder(HOME + "/bin/skep", "dashboard");
        command.environment().put("DOCKER_HOST", board.socket());
        Process server = command.redirectErrorStream(true).start();
        try (Browser browser = new Browser(lab.state().resolve("browser"))) {
            String address = Objects.requireNonNull(server.inputReader().readLine());
            assertThat(address).startsWith("http://127.0.0.1:");
            browser.open(address);
            browser.awaitText("2 of 3 tasks running");

            browser.awaitText("2 backups failed or overdue");
            browser.click("2 backups failed or overdue");
            browser.awaitText("the backup of the cluster state failed");
            browser.click("All services");

            browser.click(board.name());
            browser.awaitText("rack=a\\u009b\\u202e");
            browser.click("All services");

            browser.click("lost");
            browser.awaitText("missing label disk");
            browser.click("All services");

            browser.click("web");
            browser.click("Logs");
            browser.awaitText("<b>hello</b> from 1\\u202e");
            browser.click("web");

            browser.click("Scale …");
            browser.awaitText("docker service scale web=2");
            browser.type("3");
            browser.awaitText("1 more task starts on nodes with free capacity.");
            browser.click("Scale");
            browser.awaitText("3 of 3");
            swarm.awaitRunning(board, "web", 3);

            browser.click("1 on " + board.name());
            browser.click("Terminal");
            browser.awaitText("#");
            browser.type("echo $((6 * 7)) tasks\n");
            browser.awaitText("42 tasks");

            browser.open(address);
            browser.awaitText("This URL has already been used");
        } finally {
            server.destroy();
            server.waitFor();
        }
    }

    /** The state and retention steps fail, because the repository is gone. */
    private void failBackup(LabHost host) throws IOException {
        Path repository = lab.state().resolve("repository");
        Path password = Files.writeString(lab.state().resolve("password"), "secret");
        host.skep("backup", "configure", "--repository=" + repository, "--password-file=" + password)
                .expect();
        Files.delete(repository.resolve("config"));
        assertThat(host.skep("backup", "run").status()).isEqualTo(1);
        Await.until(
                "the leader raises the conditions",
                LabSwarm.SOON,
                () -> host.docker("info").toString().contains("the removal of old backups failed"),
                () -> host.docker("info").toString());
    }

    private static void create(LabHost board, String name, String flag, String value) {
        board.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--network=host",
                        "--env=SLOT={{.Task.Slot}}",
                        "--name",
                        name,
                        flag,
                        value,
                        "bb:1",
                        "sh",
                        "-c",
                        "trap 'exit 0' TERM; printf \"<b>hello</b> from $SLOT\\342\\200\\256\\n\";"
                                + " while :; do sleep 3600 & wait $!; done")
                .expect();
    }
}
