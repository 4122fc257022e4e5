package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A server whose Compose project pulls its images from a registry. The app acknowledges each row that it has written to
 * PostgreSQL and to a directory, in a file outside its data.
 */
final class LedgerServer implements AutoCloseable {
    /** Its first version and every later good one. */
    static final String WORKS = """
            trap 'stop=1' TERM
            pg() { psql -h db -U postgres -Atqc "$1"; }
            until pg 'create table if not exists rows (n serial)'; do sleep 0.2; done
            httpd -h /www
            while [ -z "$stop" ]; do
              n=$(pg 'insert into rows default values returning n') && touch /uploads/$n && echo $n | nc $ACKNOWLEDGE || exit 1
              sleep 0.05
            done""";

    static final String BREAKS = """
            until psql -h db -U postgres -c 'drop table if exists rows'; do sleep 0.2; done
            rm -f /uploads/*; touch /uploads/migrated
            exit 3""";

    static final String UPDATE = "compose pull --quiet && compose up -d && docker image prune --force";

    /** Replaces one container as Watchtower does: it stops and removes the old one before it creates the new one. */
    static final String WATCHTOWER = """
            replace() {
              local name=shop-$1-1 image=$REGISTRY/$1:latest
              docker pull --quiet $image
              old=$(docker inspect -f '{{.Image}}' $name)
              [ $old != $(docker image inspect -f '{{.Id}}' $image) ] || return 0
              body=$(docker inspect -f '{"Image": {{json .Config.Image}}, "Env": {{json .Config.Env}}, "Cmd": {{json .Config.Cmd}},
                "Labels": {{json .Config.Labels}}, "StopSignal": {{json .Config.StopSignal}}, "HostConfig": {{json .HostConfig}},
                "NetworkingConfig": {"EndpointsConfig": {"shop_default": {"Aliases": ["'$1'"]}}}}' $name)
              docker kill --signal $2 $name; docker wait $name; docker rm $name
              curl -fsS --unix-socket ${DOCKER_HOST#unix://} -H Content-Type:application/json -d "$body" "http://docker/containers/create?name=$name"
              docker start $name; docker rmi $old
            }
            replace web TERM; replace db INT""";

    private static String composeFile(String registry, String client) {
        return """
            services:
              db:
                image: %1$s/db:latest
                command: sh /database.sh
                stop_signal: SIGINT
                restart: unless-stopped
                volumes: ["pg:/data", "./database.sh:/database.sh:ro"]
              web:
                image: %1$s/web:latest
                restart: unless-stopped
                depends_on: [db]
                environment: [GREETING, ACKNOWLEDGE=%2$s]
                volumes: ["./uploads:/uploads"]
            volumes: {pg: {}}
            """.formatted(registry, client);
    }

    final ProjectMachines machines;
    final LabHost host;
    private final LabRegistry registry;
    private final ServerSocket acknowledgements;
    private final List<String> acknowledged = new CopyOnWriteArrayList<>();

    enum FileSystem {
        EXT4,
        /** It has reflinks. */
        XFS
    }

    LedgerServer(String prefix) throws IOException {
        this(prefix, FileSystem.EXT4);
    }

    /** Starts the app with version 1, on a node outside any cluster. */
    LedgerServer(String prefix, FileSystem fileSystem) throws IOException {
        machines = new ProjectMachines(prefix);
        Files.createDirectories(machines.apps);
        host = machines.lab.add(1, "--disk", "4G");
        registry = new LabRegistry(machines.lab);
        if (fileSystem == FileSystem.XFS) {
            machines.sh(
                    host,
                    "cd %s; truncate -s 16G xfs; mkfs.xfs -q xfs; mount -o loop xfs data".formatted(host.directory()));
        }

        machines.boot(host, "--insecure-registry=" + registry.address());
        acknowledgements = new ServerSocket(0, 50, InetAddress.getByName(machines.lab.gateway()));
        Thread.ofPlatform().daemon().start(this::listen);
        host.load(ShopServer.image(machines.lab));
        publish("db:latest", "1", "");
        publish("web:latest", "1", WORKS);
        machines.sh(host, """
                mkdir shop; cd shop; echo GREETING=first >.env
                cp %s/testing/e2e/src/test/data/orders/app/database.sh .
                cat >compose.yaml <<'END'
                %s
                END
                compose up -d --quiet-pull""".formatted(
                System.getProperty("skep.home"),
                composeFile(registry.address(), machines.lab.gateway() + " " + acknowledgements.getLocalPort())));
        awaitWrites();
    }

    /** Adds a notification channel, and returns the messages that it gets. */
    List<String> notifications() throws IOException {
        return machines.notifications(host);
    }

    private void listen() {
        while (!acknowledgements.isClosed()) {
            try (Socket app = acknowledgements.accept()) {
                String row = new BufferedReader(new InputStreamReader(app.getInputStream(), StandardCharsets.UTF_8))
                        .readLine();
                if (row != null) {
                    acknowledged.add(row);
                }
            } catch (IOException _) {
                // The app was killed, or the test has ended.
            }
        }
    }

    /** Pushes an image, and leaves the host's own tags as they are. */
    void publish(String name, String version, String script) {
        publish("sql:1", name, version, script);
    }

    void publish(String base, String name, String version, String script) {
        machines.sh(host, """
                build=$(mktemp -d -p %4$s); cd $build
                cat >start <<'END'
                %3$s
                END
                printf 'FROM %6$s\\nCOPY start /\\nLABEL org.opencontainers.image.version=%2$s\\nCMD ["sh", "/start"]\\n' >Dockerfile
                docker build --quiet --tag %5$s/staging:%2$s .; docker push --quiet %5$s/staging:%2$s; docker rmi %5$s/staging:%2$s
                skopeo copy --quiet --src-tls-verify=false --dest-tls-verify=false docker://%5$s/staging:%2$s docker://%5$s/%1$s""".formatted(name, version, script, machines.lab.state(), registry.address(), base));
    }

    /** Runs a script in the project's directory, with the registry's address in {@code $REGISTRY}. */
    String sh(String script) {
        return attempt(script).expect();
    }

    Shell.Result attempt(String script) {
        return machines.attempt(
                host, "export REGISTRY=%s RESTIC_PASSWORD=password; cd shop; %s".formatted(registry.address(), script));
    }

    /** Returns the version that runs in a container. */
    String version(String container) {
        return sh(
                "docker image inspect -f '{{index .Config.Labels \"org.opencontainers.image.version\"}}' $(docker inspect -f '{{.Image}}' "
                        + container + ")");
    }

    String containers() {
        return sh("docker ps --all --no-trunc --format '{{.Names}} {{.ID}} {{.State}}' | sort");
    }

    void forgetRows() {
        acknowledged.clear();
    }

    void awaitWrites() {
        int before = acknowledged.size();
        Await.untilMatches("the app writes", Shell.COMMAND_TIMEOUT, acknowledged::size, count -> count > before + 3);
    }

    /** Waits until a bad version has destroyed the data, and returns the rows that were acknowledged until then. */
    List<String> awaitMigration() {
        Await.untilSucceeds(() -> attempt("test -e uploads/migrated"));
        return List.copyOf(acknowledged);
    }

    /** Requires that the app runs a good version, and has some rows in its database and its directory. */
    void requireRows(List<String> rows) {
        awaitWrites();
        assertThat(rows).isNotEmpty().doesNotHaveDuplicates();
        assertThat(sh("compose exec -T db psql -h localhost -U postgres -Atc 'select n from rows'")
                        .lines())
                .containsAll(rows);
        assertThat(sh("ls uploads").lines()).containsAll(rows).doesNotContain("migrated");
    }

    @Override
    public void close() throws IOException, InterruptedException {
        try (machines;
                registry) {
            acknowledgements.close();
        }
    }
}
