package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * An adopted server with PostgreSQL, SQLite and Traefik is backed up to a NAS under writes, and destroyed. From the
 * NAS, its owner recovers it on an empty machine over ssh.
 */
@Tag("privileged")
@Tag("slow")
@ExtendWith(FailureDiagnostics.class)
final class RemoteRecoveryTest {
    private static final String DIARY = """
            mkdir apps/diary; cd apps/diary
            cat >compose.yaml <<'END'
            services:
              web:
                image: sqlite:1
                restart: always
                stop_signal: SIGKILL
                ports: ["8008:80"]
                volumes: ["data:/data", "./write:/write:ro"]
                command: sh /write
            volumes: {data: {}}
            END
            cat >write <<'END'
            sql() { sqlite3 /data/db "$1"; }
            sql 'pragma journal_mode=wal; create table if not exists rows (n int)'
            sql 'pragma integrity_check; select count(*) from rows' >/tmp/start
            httpd -h /tmp
            while sleep 0.5; do sql 'insert into rows values (1); select count(*) from rows' >/tmp/next && mv /tmp/next /tmp/now; done
            END
            docker compose up -d""";
    private static final String FETCH = "curl -fsS --noproxy '*' --max-time 5 127.0.0.1:8008/";
    private static final String CONTAINERS = "/usr/bin/docker ps --no-trunc --format '{{.Names}} {{.ID}}' | sort";

    @Test
    void bringsBackTheStacksOfAnAdoption() throws IOException {
        try (ComposeServer server = new ComposeServer("nass")) {
            recover(server, "proxy", "ledger", "notes", "photos", "wiki", "paste", "archive", "diary");
        }
    }

    @Test
    void bringsBackProjectsThatComposeFindsUpToDate() throws IOException {
        try (ComposeServer server = new ComposeServer("nasp")) {
            DebianHost fresh = recover(server);

            String tools = System.getProperty("skep.newer.docker");
            String before = fresh.shell(tools + CONTAINERS).expect();
            assertThat(before).contains("traefik", "ledger-db-1", "diary-web-1", "counter");
            fresh.shell("""
                    for project in proxy ledger notes photos diary; do
                      env -C ~pi/apps/$project %s/usr/libexec/docker/cli-plugins/docker-compose up -d
                    done""".formatted(tools)).expect();
            assertThat(fresh.shell(tools + CONTAINERS).expect()).isEqualTo(before);
        }
    }

    private static DebianHost recover(ComposeServer server, String... stacks) {
        server.startAllApps("28");
        String image = server.host.directory() + "/sqlite.tar";
        Shell.run(server.lab.network().tool(), "image", image, "--with", "/usr/bin/sqlite3", "sqlite:1")
                .expect();
        server.host.shell("docker load --input " + image).expect();
        server.type(DIARY);
        server.installClient();
        server.type("docker exec photos-web-1 sh -c 'rm -r /data/video /data/pictures/???*'; " + ComposeServer.ADOPT);
        if (stacks.length > 0) {
            server.convert(stacks);
        }

        DebianHost nas = server.addHosts(3).getFirst();
        String repository = "RESTIC_PASSWORD=password skep %s --repository sftp:pi@" + nas.address()
                + ":repository --ssh-key ~/.ssh/key --ssh-known-hosts ~/.ssh/known_hosts";
        server.type(repository.formatted("backup configure"));
        Map<String, List<String>> rows = new HashMap<>();
        for (String app : List.of("ledger", "notes", "photos", "wiki")) {
            server.app(app).assertWhole();
            rows.put(app, server.app(app).get("rows").lines().toList());
        }
        int entries = Integer.parseInt(server.host.shell(FETCH + "now").expect());
        server.type("skep backup run");
        server.host.machine().powerOff();

        DebianHost fresh = server.lab.addBare(2).getFirst();
        ComposeServer.installClient(nas);
        ComposeServer.configureSsh(nas, fresh);
        assertThat(nas.followAsUser(repository.formatted("recover --yes " + fresh.name()), _ -> false)
                        .expect())
                .contains("All apps in the backup answer")
                .doesNotContain("another subnet");
        assertThat(fresh.dockerAsRoot("network", "inspect", "bridge").expect()).contains("172.17.0.1");

        // The first two answer through Traefik, and the last runs the image whose tag has moved.
        for (ServerApp app : List.of(
                new ServerApp("ledger", fresh.address(), 8000, "built file"),
                new ServerApp("notes", fresh.address(), 8000, "built none"),
                new ServerApp("photos", fresh.address(), 8003, "1 none"),
                new ServerApp("wiki", fresh.address(), 8004, "2 shell"))) {
            app.awaitAbout();
            assertThat(app.get("rows").lines()).as(app.name()).containsAll(rows.get(app.name()));
        }
        List<String> found = Await.untilPrints(() -> fresh.shell(FETCH + "start"), "ok")
                .lines()
                .toList();
        assertThat(Integer.parseInt(found.getLast())).isGreaterThanOrEqualTo(entries);
        return fresh;
    }
}
