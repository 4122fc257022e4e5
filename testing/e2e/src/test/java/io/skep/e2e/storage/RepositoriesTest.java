package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabAddresses;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Backs up a project and a stack to a directory and to an append-only REST server, and forgets them. */
class RepositoriesTest {
    private static final String APPS = """
            mkdir -p apps/{notes,wiki,blog,shared}; cd apps
            file() { echo "{services: {app: {image: 'bb:1', command: sleep 1d, stop_signal: SIGKILL, volumes: [$2]}}, volumes: {data: {}}}" >$1/compose.yaml; }
            file notes 'data:/data, ../shared:/shared'; (cd notes; compose up -d)
            file wiki 'data:/data, ../shared:/shared'; (cd wiki; compose up -d)
            file blog 'data:/data'; (cd blog; skep compose up -d)
            """;

    private static final String WRITE =
            "for c in $(docker ps -q); do docker exec $c sh -c 'echo %s >/data/file'; done; ";
    private static final String READ = "for c in $(docker ps -q); do docker exec $c cat /data/file; done";

    private final ShopServer shop = new ShopServer("repos");
    private @Nullable Process server;

    @AfterEach
    void close() throws InterruptedException {
        stopServer();
        shop.close();
    }

    private void startServer(String address, String... flags) throws IOException, InterruptedException {
        stopServer();
        Path log = shop.lab.state().resolve("rest.log");
        server = new ProcessBuilder(Stream.concat(
                                Stream.of(
                                        "rclone",
                                        "serve",
                                        "restic",
                                        "--config=",
                                        "--user=bee",
                                        "--pass=ho ney/@:1",
                                        "--addr=" + address,
                                        shop.lab.state().resolve("offsite").toString()),
                                Stream.of(flags))
                        .toList())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        Await.untilContains(() -> Shell.run("cat", log.toString()).out(), "Serving restic REST API");
    }

    private void stopServer() throws InterruptedException {
        if (server != null) {
            server.destroyForcibly().waitFor();
        }
    }

    private LabHost start() {
        LabHost host = shop.startEmpty();
        host.load(shop.lab.image());
        shop.sh(host, APPS + WRITE.formatted("first") + "skep backup configure --repository $RESTIC_REPOSITORY");
        Await.untilPrints(() -> host.skep("app", "ls"), "notes", "wiki");
        return host;
    }

    @Test
    void eachHasItsOwnBackupsAndAnyRecoversTheHost() throws Exception {
        LabHost host = start();
        String address = shop.lab.gateway() + ":" + LabAddresses.allocatePort();
        startServer(address, "--append-only");
        String offsite =
                "RESTIC_REST_USERNAME=bee RESTIC_REST_PASSWORD='ho ney/@:1' RESTIC_PASSWORD=other skep %s --repository rest:http://"
                        + address + "/skep";
        assertThat(
                        shop.sh(
                                host,
                                offsite.formatted(
                                        "backup configure --name offsite --keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0 --time-zone Australia/Sydney")))
                .contains("is append-only", "skep backup ls --expired --name offsite", "03:00 in Australia/Sydney");
        assertThat(shop.sh(
                        host,
                        "skep backup run; " + WRITE.formatted("second")
                                + "skep backup run; skep backup status; skep backup check --name offsite"))
                .contains(
                        "repository main: volume blog_data: snapshot",
                        "repository offsite: volume blog_data: snapshot",
                        "refused to delete a test snapshot")
                .containsPattern("offsite +rest:.* \\(append-only\\) +20\\S+ +ok")
                .doesNotContain("ney");

        assertThat(shop.sh(host, """
                        skep backup ls --expired --name offsite | tee expired | RESTIC_PASSWORD=other xargs -r restic --no-cache --repo offsite/skep forget --prune --quiet
                        test -s expired; skep backup check --name offsite; skep app history notes"""))
                .containsOnlyOnce("--from offsite")
                .containsPattern("(?s)(repository main: bb:1 .*){2}");

        stopServer();
        Shell.Result partly = shop.attempt(host, WRITE.formatted("third") + "skep backup run");
        assertThat(partly.status()).isEqualTo(1);
        assertThat(partly.out())
                .contains("repository main: state: snapshot", "skep: repository offsite: ")
                .doesNotContain("skep: repository main", "ney");
        assertThat(host.skep("status").out())
                .contains("repository offsite: the backup of the cluster state failed")
                .doesNotContain("repository main");

        startServer(address);
        assertThat(shop.attempt(host, "skep backup check --name offsite").out())
                .contains("it is no longer append-only");
        startServer(address, "--append-only");
        assertThat(shop.sh(
                        host,
                        "skep app restore notes --from offsite --yes; skep app restore blog --from offsite --yes; ("
                                + READ + ") | sort"))
                .endsWith("second\nsecond\nthird");

        LabHost fresh = shop.replace(host);
        assertThat(shop.sh(
                        fresh,
                        "rm -r $RESTIC_REPOSITORY; "
                                + offsite.formatted("recover --yes --advertise-addr " + fresh.address()) + "; " + READ))
                .contains("All apps in the backup answer")
                .endsWith("second\nsecond\nsecond");
        assertThat(shop.sh(fresh, "skep backup configure --name main --disable; skep backup run; skep backup status"))
                .contains("Repository: rest:")
                .doesNotContain("main");
    }

    @Test
    void forgetsOneAppAndSparesTheOthers() {
        LabHost host = start();
        shop.sh(
                host,
                "echo ours >apps/shared/file; skep backup run; " + WRITE.formatted("second")
                        + "skep app restore notes --yes");
        assertThat(shop.sh(host, "skep app restore blog /data/file --yes; skep exec -T blog_app cat /data/file"))
                .endsWith("first");
        assertThat(shop.attempt(host, "skep app forget notes </dev/null").out())
                .contains(
                        "container notes-app-1",
                        "volume notes_data\n",
                        "volume notes_data.replaced-",
                        "its backups in",
                        "shared, which wiki can use too",
                        "nothing was deleted");

        shop.sh(host, "skep app forget notes --yes; skep app forget blog --yes; skep backup run; skep backup check");
        assertThat(
                        shop.sh(
                                host,
                                "docker ps --all; docker volume ls; skep backup status; restic --no-cache ls latest --tag state; restic --no-cache find file"))
                .contains("wiki-app-1", "wiki_data/_data/file", "shared/file")
                .doesNotContain("notes", "blog");
        assertThat(shop.attempt(host, "skep app history notes").out()).contains("no such app");
        assertThat(shop.sh(
                        host,
                        WRITE.formatted("third")
                                + "skep app restore wiki --yes; cat apps/shared/file apps/notes/compose.yaml; " + READ))
                .contains("ours", "services")
                .endsWith("second");
    }
}
