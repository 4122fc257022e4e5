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
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** A lab with the sources of an app that writes each row to PostgreSQL, to SQLite and to a directory, in turn. */
final class ShopServer implements AutoCloseable {
    static final String COMPOSE_FILE = """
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
    /** Prints the owners, modes and contents of the project's files. */
    static final String DESCRIBE =
            "cd apps/shop; stat -c '%n %u:%g %a' .. . .env compose.yaml; cat .env compose.yaml database.sh";

    /** Serves the counts that it finds at its start. */
    private static final String WRITER = """
        pg() { psql -h db -U postgres -Atqc "$1"; }
        until pg 'create table if not exists rows (n int)'; do sleep 0.2; done
        sqlite3 /lite/db 'create table if not exists rows (n int)'
        echo $GREETING $(pg 'select count(*) from rows') $(sqlite3 /lite/db 'select count(*) from rows') $(ls /uploads | wc -l) >/www/index.html
        httpd -h /www
        while sleep 0.2; do
          pg 'insert into rows values (1)' && sqlite3 /lite/db 'insert into rows values (1)' && mktemp -p /uploads >/dev/null
        done
        """;

    final Lab lab;
    final Path project;

    ShopServer(String prefix) {
        lab = new Lab(prefix);
        project = lab.state().resolve("apps/shop");
    }

    LabHost startEmpty(String... flags) {
        LabHost host = lab.add(1);
        host.startWithContainers(flags);
        new LabSwarm(lab).init(host);
        return host;
    }

    /** Starts a manager that has the base image, and writes the sources. */
    LabHost start() throws IOException {
        LabHost host = startEmpty();
        host.load(image(lab));
        writeSources(project);
        sh(host, "cd apps/shop; chown -R 1234:56 ..; chmod 600 .env");
        return host;
    }

    static Path image(Lab lab) throws IOException {
        return lab.image(
                "sql:1",
                Stream.concat(PostgresFiles.list().stream(), Stream.of("/usr/bin/sqlite3"))
                        .toList());
    }

    static void writeSources(Path project) throws IOException {
        Files.createDirectories(project.resolve("web"));
        Files.writeString(project.resolve("compose.yaml"), COMPOSE_FILE);
        Files.writeString(project.resolve(".env"), "GREETING=hush-4711\n");
        Files.writeString(project.resolve("web/write"), WRITER);
        Files.writeString(project.resolve("web/Dockerfile"), "FROM sql:1\nCOPY write /\nCMD sh /write\n");
        Files.copy(
                Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/orders/app/database.sh"),
                project.resolve("database.sh"));
    }

    /** Destroys a host with the app's directory, and returns an empty one. */
    LabHost replace(LabHost lost, String... flags) {
        lost.powerOff();
        Shell.run("rm", "-rf", lab.state().resolve("apps").toString()).expect();
        LabHost fresh = lab.add(2);
        fresh.startWithContainers(flags);
        return fresh;
    }

    static String page(LabHost host, String greeting) {
        return Await.untilPrints(
                        () -> host.exec("curl", "-fsS", "--noproxy", "*", "--max-time", "5", "127.0.0.1:8080"),
                        greeting)
                .strip();
    }

    int uploads(LabHost host) {
        return Integer.parseInt(sh(host, "ls apps/shop/uploads | wc -l"));
    }

    /** Requires that the app has started on data of one moment, and returns its number of rows. */
    static int rowsAtStart(LabHost host) {
        List<Integer> rows = Stream.of(page(host, "hush-4711").split(" ", -1))
                .skip(1)
                .map(Integer::valueOf)
                .toList();
        assertThat(rows).hasSize(3).isSortedAccordingTo(Comparator.reverseOrder());
        assertThat(rows.getLast()).isGreaterThanOrEqualTo(rows.getFirst() - 1);
        return rows.getLast();
    }

    String sh(LabHost host, String script) {
        return attempt(host, script).expect();
    }

    /** Runs a script as the owner, who has Docker Compose as {@code compose}. Its errors are a part of its output. */
    Shell.Result attempt(LabHost host, String script) {
        return Shell.run(
                Duration.ofMinutes(10),
                Map.of(),
                Stream.concat(Stream.of("nsenter", "--net=/run/netns/" + host.name()), asOwner(host, script).stream())
                        .toList());
    }

    List<String> asOwner(LabHost host, String script) {
        Path compose =
                Path.of(System.getProperty("skep.newer.docker"), "usr/libexec/docker/cli-plugins/docker-compose");
        return List.of(
                "env",
                "-C",
                lab.state().toString(),
                "PATH=" + System.getProperty("skep.home") + "/bin:" + System.getenv("PATH"),
                "DOCKER_HOST=" + host.socket(),
                "DOCKER_CONFIG=" + lab.state().resolve("docker"),
                "DOCKER_BUILDKIT=0",
                "RESTIC_REPOSITORY=" + lab.state().resolve("repository"),
                "RESTIC_PASSWORD=password",
                "bash",
                "-ec",
                "exec 2>&1; compose() { " + compose + " \"$@\"; }; " + script);
    }

    @Override
    public void close() {
        lab.close();
    }
}
