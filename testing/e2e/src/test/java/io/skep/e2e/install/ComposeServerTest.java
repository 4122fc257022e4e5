package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The owner of a server with Compose projects moves it into Skep, turns projects into stacks, and moves it back. */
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
                    .contains("notes", "photos", "wiki", "paste", "archive", "counter");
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

            assertThat(server.type("skep stack ls")).doesNotContain("notes", "photos", "wiki");
            server.convert("notes", "wiki", "paste", "archive");
            server.assertOnSkep();
            assertThat(server.type("skep stack ls"))
                    .contains("notes", "wiki", "paste", "archive")
                    .doesNotContain("photos");
            String adopted = server.containers();
            server.type("sudo systemctl start docker || true; docker ps; cd apps/notes; skep compose up -d");
            server.assertOnSkep();
            assertThat(server.containers()).isEqualTo(adopted);

            server.type(ComposeServer.LEAVE);
            server.assertOnDocker();
            server.assertComposeOwnsTheProjects();
        }
    }

    @Test
    void anAdoptedServerComesBackOnAnEmptyHost() throws IOException {
        try (ComposeServer server = new ComposeServer("srvb")) {
            server.startLightApps("28");
            server.installClient();
            server.type("""
        mkdir apps/front; cd apps/front
        echo welcome >index.html
        echo PORT=8020 >.env
        cat >compose.yaml <<'END'
        services:
          web:
            image: base:1
            command: httpd -f -h /www
            stop_signal: SIGKILL
            ports: ["$PORT:80"]
            volumes: ["./index.html:/www/index.html:ro"]
        END
        docker compose up -d
        docker exec photos-web-1 rm /data/video""");
            server.type(ComposeServer.ADOPT);
            server.convert("notes", "photos", "wiki", "paste", "archive", "front");
            String files =
                    "cd ~pi/apps; stat -c '%n %U %a' . */compose.yaml front/{,.env,index.html}; cat */compose.yaml";
            String before = server.host.shell(files).expect();
            assertThat(server.host
                            .shell(
                                    "RESTIC_PASSWORD=password skep backup configure --repository $PWD/repository; skep backup run; skep backup status")
                            .expect())
                    .containsPattern("photos +20")
                    .containsPattern("notes +20")
                    .containsPattern("front +20")
                    .containsPattern("counter +20")
                    .doesNotContain("Missing");
            Map<Integer, String> rows = Map.of(
                    8002,
                    server.app("notes").get("rows"),
                    8003,
                    server.app("photos").get("rows"),
                    8004,
                    server.app("wiki").get("rows"));
            server.host.shell("skep backup run").expect();
            server.host.machine().powerOff();

            DebianHost fresh = server.lab.addBare(2).getFirst();
            Shell.run(
                            "cp",
                            "-r",
                            server.host.directory() + "/repository",
                            server.host.directory() + "/release",
                            fresh.directory().toString())
                    .expect();
            assertThat(fresh.followAsUser(
                                    "sh %1$s/release/install.sh; RESTIC_PASSWORD=password skep recover --yes --repository %1$s/repository"
                                            .formatted(fresh.directory()),
                                    _ -> false)
                            .expect())
                    .contains("All apps in the backup answer")
                    .doesNotContain("WARNING");

            String fetch = "curl -fsS --noproxy '*' --max-time 5 127.0.0.1:";
            Await.untilPrints(() -> fresh.shell(fetch + 8020), "welcome");
            Await.untilPrints(() -> fresh.shell(fetch + "8002/cgi-bin/about"), "built none");
            Await.untilPrints(() -> fresh.shell(fetch + "8004/cgi-bin/about"), "2 shell");
            rows.forEach(
                    (port, written) -> Await.untilPrints(() -> fresh.shell(fetch + port + "/cgi-bin/rows"), written));
            assertThat(fresh.shell(files).expect()).isEqualTo(before);
        }
    }
}
