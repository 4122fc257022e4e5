package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A server that has kept Docker Compose is destroyed. An empty machine gets the client, and one more command. */
@Tag("privileged")
@Tag("slow")
@ExtendWith(FailureDiagnostics.class)
final class RecoveredServerTest {
    private static final String CONTAINERS =
            "docker ps --all --no-trunc --format '{{.Names}} {{.ID}} {{.State}}' | sort";
    private static final String FILES =
            "cd ~pi/apps; stat -c '%n %U %a' . */compose.yaml; cat */compose.yaml ~pi/.skep/clusters/*/certs/ca.pem";

    @Test
    void everyProjectComesBackAlthoughTheCommandIsKilledAtEachStep() throws IOException {
        try (ComposeServer server = new ComposeServer("srvr")) {
            server.startLightApps("28");
            server.installClient();
            server.type("docker exec photos-web-1 rm /data/video; " + ComposeServer.ADOPT + " --keep-compose");
            server.type(
                    "skep proxy up --lan-domain home; skep app name notes web notes.home --port 80; skep user add anna");
            Map<Integer, String> rows = Map.of(
                    8002,
                    server.app("notes").get("rows"),
                    8003,
                    server.app("photos").get("rows"),
                    8004,
                    server.app("wiki").get("rows"),
                    8007,
                    server.app("counter").get("rows"));
            String repository = "export RESTIC_PASSWORD=password; skep %s --repository %s/repository";
            assertThat(server.type(repository.formatted("backup configure", server.host.directory())
                            + "; skep backup run; skep backup status"))
                    .containsPattern("/notes +20")
                    .contains("paste/compose.yaml, which is not on the host");
            String files = server.host.shell(FILES).expect();
            String containers = server.host.shell(CONTAINERS).expect();
            String authority = server.type("skep proxy ca | sha256sum");
            server.host.machine().powerOff();

            DebianHost fresh = server.lab.addBare(2).getFirst();
            for (String name : List.of("repository", "release")) {
                Shell.run(
                                "cp",
                                "-r",
                                server.host.directory() + "/" + name,
                                fresh.directory().toString())
                        .expect();
            }
            fresh.followAsUser("sh " + fresh.directory() + "/release/install.sh", _ -> false)
                    .expect();
            String recover = repository.formatted("recover --yes", fresh.directory());
            for (String step : List.of(
                    "installing Skep",
                    "This machine replaces",
                    "cluster.yaml",
                    "is now the only manager",
                    "Restored project")) {
                assertThat(fresh.followAsUser(recover, line -> line.contains(step))
                                .out())
                        .contains(step);
            }
            assertThat(fresh.followAsUser(recover, _ -> false).expect()).contains("All apps in the backup answer");

            String fetch = "curl -fsS --noproxy '*' --max-time 5 ";
            rows.forEach((port, written) -> assertThat(fresh.shell(fetch + "127.0.0.1:" + port + "/cgi-bin/rows")
                            .expect())
                    .contains(written));
            assertThat(fresh.shell(fetch + "127.0.0.1:8004/cgi-bin/about").expect())
                    .isEqualTo("2 shell");
            Await.untilPrints(
                    () -> fresh.shell(fetch + "--insecure --resolve notes.home:443:" + fresh.address()
                            + " https://notes.home/cgi-bin/about"),
                    "built none");
            assertThat(fresh.shell(FILES).expect()).isEqualTo(files);
            assertThat(fresh.followAsUser("skep proxy ca | sha256sum", _ -> false)
                            .expect())
                    .isEqualTo(authority);
            assertThat(fresh.followAsUser(
                                    "skep user ls; skep status ack --for=1d no_channel; skep status; skep cluster plan",
                                    _ -> false)
                            .expect())
                    .contains("anna")
                    .doesNotContain("srvr1");

            String tools = System.getProperty("skep.newer.docker");
            assertThat(fresh.shell("""
                    for project in notes photos; do env -C ~pi/apps/$project %1$s/usr/libexec/docker/cli-plugins/docker-compose up -d 2>/dev/null; done
                    %1$s/usr/bin/""".formatted(tools) + CONTAINERS).expect()).isEqualTo(containers);
        }
    }
}
