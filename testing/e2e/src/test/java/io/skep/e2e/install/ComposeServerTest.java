package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.FailureDiagnostics;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The owner of a server with Compose projects moves it into Skep with two commands, and back with one. */
@Tag("privileged")
@Tag("slow")
@ExtendWith(FailureDiagnostics.class)
final class ComposeServerTest {
    private static final String PROJECT_FILES = "find ~pi/apps -type f ! -name rows | sort | xargs sha256sum";
    private static final String HOST_STATE = """
            find /etc/{docker,skep,systemd,group} /var/lib/dpkg/status -printf '%p %T@\\n'
            ls /var/lib ~pi
            { docker images -aq; docker volume ls -q; docker network ls -q; docker ps -aq; } | sort
            """;

    @Test
    void adoptsAndLeaves() throws IOException {
        try (ComposeServer server = new ComposeServer("srv")) {
            server.startLightApps("28");
            server.installClient();
            String files = server.host.shell(PROJECT_FILES).expect();
            String before = server.host.shell(HOST_STATE).expect() + server.containers();

            assertThat(server.type("skep cluster adopt --dry-run"))
                    .contains("notes", "photos", "wiki", "GREETING", "paste", "archive", "counter");
            assertThat(server.host.shell(HOST_STATE).expect() + server.containers())
                    .isEqualTo(before);

            server.type(ComposeServer.ADOPT);
            server.assertOnSkep();
            assertThat(server.host.shell(PROJECT_FILES).expect()).isEqualTo(files);
            assertThat(server.host.shell("cat /etc/skep/daemon.json").expect()).contains("127.0.0.1:5001", "7m");

            assertThat(server.host
                            .shell("tar -c -C /var/lib/docker/volumes library/_data/pictures | tar -t")
                            .lines())
                    .as("a backup of Docker's directory")
                    .contains("library/_data/pictures/100");

            String adopted = server.containers();
            server.type("sudo systemctl start docker || true; docker ps; cd apps/notes; skep compose up -d");
            server.assertOnSkep();
            assertThat(server.containers()).isEqualTo(adopted);

            server.type(ComposeServer.LEAVE);
            server.assertOnDocker();
            server.assertComposeOwnsTheProjects();
        }
    }
}
