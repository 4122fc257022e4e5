package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.PostgresFiles;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A server with a built app is backed up under writes and lost, with its sources. One command brings the app back. */
class WholeAppRestoreTest {
    private static final String SHOP = """
            x-common: &common {stop_signal: SIGKILL, restart: always}
            services:
              db: {<<: *common, image: "sql:1", command: sh /database.sh, volumes: ["pg:/data", "./database.sh:/database.sh:ro"]}
              web:
                <<: *common
                build: web
                environment: [GREETING]
                ports: ["8080:80"]
                volumes: ["lite:/lite", "./uploads:/uploads"]
            volumes: {pg: {}, lite: {}}
            """;

    /** Serves the counts that it finds at its start, and then writes each row to all three stores in turn. */
    private static final String WRITER = """
            pg() { psql -h db -U postgres -Atqc "$1"; }
            until pg 'create table if not exists rows (n int)'; do sleep 0.2; done
            sqlite3 /lite/db 'create table if not exists rows (n int)'
            echo $GREETING $(pg 'select count(*) from rows') $(sqlite3 /lite/db 'select count(*) from rows') $(ls /uploads | wc -l) >/www/index.html
            httpd -h /www
            while sleep 0.05; do
              pg 'insert into rows values (1)' && sqlite3 /lite/db 'insert into rows values (1)' && mktemp -p /uploads >/dev/null
            done
            """;

    private final Lab lab = new Lab("whole");
    private final Path project = lab.state().resolve("apps/shop");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void bringsBackImagesFilesAndTheDataOfOneMoment() throws IOException {
        LabHost lost = lab.add(1);
        lost.startWithContainers();
        lost.load(lab.image(
                "sql:1",
                Stream.concat(PostgresFiles.list().stream(), Stream.of("/usr/bin/sqlite3"))
                        .toList()));
        new LabSwarm(lab).init(lost);
        Files.createDirectories(project.resolve("web"));
        Files.writeString(project.resolve("compose.yaml"), SHOP);
        Files.writeString(project.resolve(".env"), "GREETING=hush-4711\n");
        Files.writeString(project.resolve("web/write"), WRITER);
        Files.writeString(project.resolve("web/Dockerfile"), "FROM sql:1\nCOPY write /\nCMD sh /write\n");
        Files.copy(
                Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/orders/app/database.sh"),
                project.resolve("database.sh"));
        sh(lost, "cd apps/shop; chown -R 1234:56 ..; chmod 600 .env; skep compose up -d");
        assertThat(page(lost)).isEqualTo("hush-4711 0 0 0");
        String describe =
                "cd apps/shop; stat -c '%n %u:%g %a' .. . .env compose.yaml; cat .env compose.yaml database.sh";
        String files = sh(lost, describe);

        sh(lost, "skep backup configure --repository $RESTIC_REPOSITORY");
        assertThat(lost.skep("backup", "apps").status()).isEqualTo(1);
        int before = Integer.parseInt(sh(lost, "ls apps/shop/uploads | wc -l"));
        assertThat(sh(lost, "skep backup run; skep backup check; skep backup apps"))
                .containsPattern("shop +yes +yes +2 +" + project)
                .doesNotContain("lacks");
        assertThat(sh(lost, "restic --no-cache dump --tag app-files=shop latest files.age"))
                .startsWith("age-encryption.org")
                .doesNotContain("hush");

        lost.powerOff();
        Shell.run("rm", "-r", lab.state().resolve("apps").toString()).expect();
        LabHost fresh = lab.add(2);
        fresh.startWithContainers();
        String restore =
                "skep backup restore --repository $RESTIC_REPOSITORY --advertise-addr %s --volumes --replace %s=%s 2>&1"
                        .formatted(fresh.address(), lost.name(), fresh.name());
        assertThat(sh(fresh, restore)).doesNotContain("WARNING");

        List<Integer> rows = Stream.of(page(fresh).split(" ", -1))
                .skip(1)
                .map(Integer::valueOf)
                .toList();
        assertThat(rows).hasSize(3).isSortedAccordingTo(Comparator.reverseOrder());
        assertThat(rows.getLast()).isGreaterThan(before).isGreaterThanOrEqualTo(rows.getFirst() - 1);
        assertThat(sh(fresh, describe)).isEqualTo(files);

        String containers = fresh.docker("ps", "--quiet").expect();
        assertThat(sh(fresh, restore)).doesNotContain("Restored", "WARNING");
        sh(fresh, "cd apps/shop; skep compose up -d");
        assertThat(fresh.docker("ps", "--quiet").expect()).isEqualTo(containers);

        assertThat(sh(fresh, "skep backup run shop_pg; skep backup apps"))
                .containsPattern("shop +yes +no")
                .contains("was backed up alone");
    }

    private static String page(LabHost host) {
        return Await.untilPrints(
                        () -> host.exec("curl", "-fsS", "--noproxy", "*", "--max-time", "5", "127.0.0.1:8080"),
                        "hush-4711")
                .strip();
    }

    private String sh(LabHost host, String script) {
        return host.exec(
                        "env",
                        "-C",
                        lab.state().toString(),
                        "PATH=" + System.getProperty("skep.home") + "/bin:" + System.getenv("PATH"),
                        "DOCKER_HOST=" + host.socket(),
                        "DOCKER_CONFIG=" + lab.state().resolve("docker"),
                        "RESTIC_REPOSITORY=" + lab.state().resolve("repository"),
                        "RESTIC_PASSWORD=password",
                        "bash",
                        "-ec",
                        script)
                .expect();
    }
}
