package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.install.EarlierRelease;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * Deploys one stack in turn with skep, the docker CLI and the client of the last release. Its data is in the image's
 * volume.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class MixedClientsTest {
    private final Lab lab = new Lab("mixcli");
    private final LabHost host = lab.add(1);

    @BeforeAll
    void start() throws IOException {
        host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
        host.load(lab.image());
        host.docker("create", "--name=base", "bb:1").expect();
        host.docker("commit", "--change=VOLUME /data", "base", "declaring:1").expect();
        new LabSwarm(lab).init(host);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void everyClientKeepsTheDataAndIsInTheHistory() throws IOException {
        host.skep(deploy(1)).expect();
        host.docker("exec", "notes_app.1", "sh", "-c", "echo rows >/data/rows").expect();

        EarlierRelease.LAST.skep(host, deploy(1)).expect();
        assertThat(host.docker("service", "ps", "-q", "notes_app").lines()).hasSize(1);
        EarlierRelease.LAST.skep(host, deploy(2)).expect();
        awaitRows(2);
        assertThat(history()).containsPattern("(?m)^2 .* app: .*\\(current\\)");

        EarlierRelease.LAST.skep(host, deploy(3)).expect();
        Shell.Result docker = host.docker(deploy(4));
        assertThat(docker.expect() + docker.err()).contains("keeps the image's volume /data");
        awaitRows(4);
        assertThat(history()).containsPattern("(?m)^4 .* app: .*\\(current\\)");
        host.skep("stack", "rollback", "notes").expect();
        awaitRows(3);

        host.docker("service", "update", "--detach", "--env-add=VERSION=5", "notes_app")
                .expect();
        awaitRows(5);

        host.skep("stack", "rm", "notes").expect();
        host.docker(deploy(6)).expect();
        awaitRows(6);
        assertThat(history())
                .containsPattern("(?m)^7 .* app: removed")
                .containsPattern("(?m)^8 .* app: added .*\\(current\\)");
        assertThat(host.skep(deploy(6)).expect()).contains("is up to date");
    }

    private String[] deploy(int version) throws IOException {
        Path file = Files.writeString(lab.state().resolve("compose.yaml"), """
                version: "3.8"
                services:
                  app:
                    image: declaring:1
                    command: [sleep, "3600"]
                    environment: [VERSION=%d]
                    stop_grace_period: 100ms
                    deploy: {update_config: {monitor: 200ms}}
                """.formatted(version));
        return new String[] {"stack", "deploy", "--resolve-image=never", "-c", file.toString(), "notes"};
    }

    private String history() {
        return host.skep("stack", "history", "notes").expect();
    }

    private void awaitRows(int version) {
        Await.untilPrints(
                () -> host.docker("exec", "notes_app.1", "sh", "-c", "echo $VERSION $(cat /data/rows)"),
                version + " rows");
    }
}
