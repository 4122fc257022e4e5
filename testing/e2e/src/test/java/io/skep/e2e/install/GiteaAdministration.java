package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabAddresses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Runs Gitea's administration commands with {@code skep} in place of {@code docker compose}, on a cluster with backups.
 */
final class GiteaAdministration {
    static final String IMAGE = "gitea:1";

    private static final Path SETTINGS =
            Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/apps/forge/gitea/app.ini");
    private static final String GITEA = "skep exec -u nobody server gitea -c /etc/gitea/app.ini ";

    private final LaptopTerminal terminal;

    GiteaAdministration(LaptopTerminal terminal) {
        this.terminal = terminal;
    }

    /** Removes the stack afterwards, and returns to the terminal's directory. */
    void runAll() throws IOException {
        deploy();
        manageUsers();
        dump();
        maintainWhileStopped();
        restoreOneFile();

        run("skep stack rm --volumes --yes forge; cd -");
        assertThat(run("skep logs --since 1h --grep 'Starting new Web server' forge_server 2>/dev/null")
                        .lines())
                .as("the deployment, the start and the restart")
                .hasSize(3);
    }

    private void deploy() throws IOException {
        run("mkdir -p ~/forge/gitea && cd ~/forge");
        run("cat >gitea/app.ini <<'END'\n" + Files.readString(SETTINGS) + "END");
        run("""
                cat >compose.yaml <<'END'
                services:
                  server:
                    image: %s
                    container_name: gitea
                    volumes: ["data:/data", "./gitea:/etc/gitea:ro"]
                    healthcheck: {test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/3000"], start_period: 5m}
                    deploy: {placement: {constraints: [node.hostname == elm]}}
                volumes: {data: {}}
                END""".formatted(IMAGE));
        run("skep stack deploy");
    }

    private void manageUsers() {
        run(GITEA + "admin user create --admin --username ann --password first-secret --email ann@example.com");
        run(GITEA + "admin user change-password --username ann --password second-secret --must-change-password=false");
        assertThat(terminal.run(GITEA + "admin user delete --username nobody").status())
                .isEqualTo(1);

        int port = LabAddresses.allocatePort();
        run("skep forward server " + port + ":3000 >/dev/null </dev/null & forward=$!");
        Await.untilPrints(
                () -> terminal.run("curl -fsS -u ann:second-secret http://127.0.0.1:" + port + "/api/v1/user"),
                "\"is_admin\":true");
        run("curl -fsS -u ann:second-secret --json '{\"name\": \"notes\"}' http://127.0.0.1:" + port
                + "/api/v1/user/repos");
        run("kill $forward; wait");
    }

    private void dump() {
        run("skep exec -u nobody -it -w /tmp gitea bash -c 'gitea dump -c /etc/gitea/app.ini --file dump.zip'");
        run("skep cp server:/tmp/dump.zip .");
        run("skep exec -T server cat /tmp/dump.zip </dev/null | cmp - dump.zip");
        run("unzip -p dump.zip gitea-db.sql | grep -c ann@example.com");
    }

    private void maintainWhileStopped() {
        run("skep stop");
        assertThat(run("skep service ls")).containsPattern("forge_server .*stopped");
        run("skep run --rm server migrate");
        assertThat(run("skep run --rm server admin user list")).contains("ann@example.com");
        run("skep start");
        run("skep restart server");
        run(GITEA + "doctor check --run check-db-version");
    }

    private void restoreOneFile() {
        run("skep cp dump.zip server:/data/");
        run("skep backup run");
        run("skep exec server rm /data/dump.zip");
        run("skep volume restore forge_data --path dump.zip");
        run("skep exec server cmp /data/dump.zip - <dump.zip");
    }

    private String run(String command) {
        return terminal.run(command).expect();
    }
}
