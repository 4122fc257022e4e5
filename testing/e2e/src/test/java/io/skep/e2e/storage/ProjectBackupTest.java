package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The backups of a project that the real Docker Compose runs, with PostgreSQL, SQLite, uploads and a built image. */
class ProjectBackupTest {
    private static final String CONTAINERS =
            "docker ps --all --no-trunc --format '{{.Names}} {{.ID}} {{.State}}' | sort";
    private static final String NOTES = """
        x-common: &common {image: "bb:1", stop_signal: SIGKILL, restart: unless-stopped}
        services:
          web:
            <<: *common
            command: sh -c 'test -e /data/key || exit 9; exec httpd -f -h /data'
            ports: ["8081:80"]
            env_file: [settings/web.txt]
            volumes: ["data:/data", "./cache:/cache", "./library:/library", "/anonymous"]
            labels:
              io.skep.backup: stop
              io.skep.backup.command: echo dumped >/data/dump.sql
              io.skep.backup.disposable: /cache
              io.skep.backup.elsewhere: /library
          sidecar: {<<: *common, command: sleep 1d, network_mode: "service:web"}
        volumes: {data: {}}
        """;

    private final ShopServer shop = new ShopServer("pback");

    @AfterEach
    void close() {
        shop.close();
    }

    @Test
    void undoesABadUpdateAndComesBackOnAnEmptyHost() throws IOException {
        LabHost lost = shop.start();
        shop.sh(lost, "cd apps/shop; compose up -d; skep backup configure --repository $RESTIC_REPOSITORY");
        ShopServer.page(lost, "hush-4711");
        Await.untilPrints(() -> lost.skep("app", "ls"), "shop");
        assertThat(shop.attempt(lost, "skep backup status").out()).containsPattern("/shop +never .* everything");

        String files = shop.sh(lost, ShopServer.DESCRIBE);
        String containers = shop.sh(lost, CONTAINERS);
        int before = shop.uploads(lost);
        // The tag moves on, and the containers keep their image.
        assertThat(
                        shop.sh(
                                lost,
                                "docker build --quiet --tag sql:1 - <<<$'FROM sql:1\\nENV NEWER=1'; skep backup run; skep backup check; skep backup status"))
                .containsPattern("/shop +20.* the changes since then\n")
                .doesNotContain("Missing", "Left out", "moments");
        int after = shop.uploads(lost);
        assertThat(shop.sh(lost, "restic --no-cache dump --tag recipes latest recipes.age | head -c 18"))
                .isEqualTo("age-encryption.org");
        assertThat(
                        shop.sh(
                                lost,
                                "for id in $(restic --no-cache list snapshots); do restic --no-cache dump $id / | grep -ac hush-4711 || true; done | sort -u"))
                .as("what the nodes' key opens")
                .isEqualTo("0");
        assertThat(shop.sh(lost, "skep backup sheet"))
                .contains("skep recover --repository")
                .doesNotContain("Password:   password");
        assertThat(shop.sh(lost, "skep backup sheet --secrets")).contains("Password:   password");

        shop.sh(
                lost,
                "cd apps/shop; echo GREETING=broken >.env; echo 'ENV VERSION=2' >>web/Dockerfile; compose up -d --build");
        ShopServer.page(lost, "broken");
        assertThat(shop.sh(lost, """
                cd apps/shop
                (while [ ! -e done ]; do compose up -d >>refusals 2>&1 || true; done) &
                trap 'touch done; wait' EXIT
                skep app restore shop --yes""")).contains("Restored shop");
        assertThat(ShopServer.rowsAtStart(lost)).isBetween(before + 1, after);
        assertThat(shop.sh(lost, CONTAINERS)).isEqualTo(containers);
        assertThat(shop.sh(lost, ShopServer.DESCRIBE)).isEqualTo(files);
        assertThat(shop.sh(lost, "cat apps/shop/.env.replaced-*; ls apps/shop; docker volume ls"))
                .contains("broken", "uploads.replaced-", "shop_pg.replaced-");

        String recover = "skep recover --yes --repository $RESTIC_REPOSITORY";
        LabHost early = shop.lab.add(3);
        early.startWithContainers();
        assertThat(shop.attempt(early, recover).out()).contains("the cluster still runs");
        early.powerOff();

        LabHost fresh = shop.replace(lost);
        shop.sh(fresh, "mkdir -p apps/shop/uploads; touch apps/shop/uploads/newer; chown -R 1234:56 apps");
        assertThat(shop.attempt(fresh, recover + " --advertise-addr " + fresh.address() + " </dev/null")
                        .out())
                .contains("already has", "--existing");
        assertThat(shop.sh(fresh, recover + " --existing replace"))
                .contains("All apps in the backup answer")
                .doesNotContain("WARNING");
        assertThat(ShopServer.rowsAtStart(fresh)).isBetween(before + 1, after);
        assertThat(shop.sh(fresh, "ls apps/shop/uploads.replaced-*")).isEqualTo("newer");
        assertThat(shop.sh(fresh, ShopServer.DESCRIBE)).isEqualTo(files);
        assertThat(shop.sh(fresh, recover + "; cd apps/shop; compose up -d"))
                .doesNotContain("Restored project", "Recreate");
        assertThat(shop.sh(fresh, CONTAINERS)).isEqualTo(containers);
        assertThat(shop.sh(fresh, "skep backup run; skep status ack no_channel; skep status"))
                .contains("project " + fresh.name() + "/shop: snapshot")
                .doesNotContain(lost.name());
    }

    @Test
    void recoversOneAppFirstWithTheVersionThatWroteItsData() throws Exception {
        // The first host creates the network on which the registry listens.
        shop.lab.add(1);
        try (LabRegistry registry = new LabRegistry(shop.lab)) {
            String insecure = "--insecure-registry=" + registry.address();
            String image = registry.address() + "/app:1";
            LabHost lost = shop.startEmpty(insecure);
            lost.load(shop.lab.image());
            shop.sh(lost, """
                    docker tag bb:1 %1$s; docker push %1$s
                    run() { docker run --detach --restart always --stop-signal KILL "$@" %1$s sh -c 'date +%%N >>/data/starts; exec sleep 1d'; }
                    mkdir -p apps/library
                    run --name first --volume /data
                    run --name second --volume second:/data --volume $PWD/apps/library:/library --label io.skep.backup.elsewhere=/library
                    skep backup configure --repository $RESTIC_REPOSITORY""".formatted(image));
            Await.untilPrints(() -> lost.skep("app", "ls"), "first", "second");
            shop.sh(lost, "skep backup run");
            String describe = "docker inspect --format '{{.Image}}' first; docker exec first head -1 /data/starts";
            String before = shop.sh(lost, describe);
            shop.sh(
                    lost,
                    "docker build --quiet --tag %1$s - <<<$'FROM bb:1\\nENV NEWER=1'; docker push %1$s"
                            .formatted(image));

            LabHost fresh = shop.replace(lost, insecure);
            String recover = "skep recover --yes --repository $RESTIC_REPOSITORY";
            assertThat(shop.sh(fresh, recover + " --app first; docker ps --all --format 'runs {{.Names}}'"))
                    .contains("runs first")
                    .doesNotContain("runs second");
            assertThat(shop.sh(fresh, describe)).isEqualTo(before);
            assertThat(shop.attempt(fresh, recover).out())
                    .contains("apps/library, which the backup lacks", "not all of its apps answer");
            assertThat(shop.sh(fresh, "mkdir -p apps/library; " + recover))
                    .contains("Restored project second")
                    .doesNotContain("Restored project first");
        }
    }

    @Test
    void aRestoreTakesTheLastSoundBackupAndHarmsNothingElse() throws IOException {
        LabHost host = shop.startEmpty();
        host.load(shop.lab.image());
        shop.sh(host, """
        mkdir -p apps/{a/data/{sync,cache},b,shared}; cd apps; seq 100000 >a/data/rows
        project() { echo "services: {app: {image: 'bb:1', command: sleep 1d, stop_signal: SIGKILL, volumes: [$2], labels: [$3]}}" >$1/compose.yaml; (cd $1; compose up -d); }
        project a './data:/data, ../shared:/shared' io.skep.backup.disposable=/dtaa
        project b '../a/data/sync:/sync, ../shared:/shared'""");
        Await.untilContains(() -> host.skep("status").out(), "nothing backs it up", "nobody is notified");
        assertThat(shop.sh(host, """
        skep backup configure --repository $RESTIC_REPOSITORY; skep backup exclude $PWD/apps/a/data/cache
        echo old | tee apps/{shared,a/data/sync,a/data/cache}/file >/dev/null
        skep backup run; skep backup status; restic --no-cache find file"""))
                .contains("lists /dtaa, which matches nothing", "data/cache: you have excluded it", "data/sync/file")
                .doesNotContain("cache/file");
        String idle = "restic --no-cache snapshots --json --tag data=" + host.name() + "/b";
        String snapshots = shop.sh(host, idle);

        shop.sh(host, "echo 1 >apps/a/data/rows; skep backup run");
        assertThat(shop.sh(host, idle)).as("an idle app needs no new snapshot").isEqualTo(snapshots);
        String started = "docker inspect --format '{{.State.StartedAt}}' b-app-1";
        String before = shop.sh(host, started);
        assertThat(shop.sh(
                        host, "echo new | tee apps/{shared,a/data/sync,a/data/cache}/file; skep app restore a --yes"))
                .contains("this is not the newest backup", "apps/shared stays as it is, because b can write it too");
        assertThat(
                        shop.sh(
                                host,
                                "cd apps; wc -l <a/data/rows; cat {shared,a/data/sync,a/data/cache}/file a/data.replaced-*/rows"))
                .isEqualTo("100000\nnew\nnew\nnew\n1");
        assertThat(shop.sh(host, started)).isEqualTo(before);

        Shell.Result lacking = shop.attempt(host, "rm -r apps/a/data/sync; skep backup run");
        assertThat(lacking.status()).isEqualTo(1);
        assertThat(lacking.out()).contains("/b: the rest is saved, but not", "data/sync");
        assertThat(host.skep("status").out()).contains("the backup of project " + host.name() + "/b lacks");

        String other = "skep backup configure --repository $PWD/other </dev/null";
        assertThat(shop.attempt(host, other).out()).contains("the repository was not changed");
        assertThat(
                        shop.sh(
                                host,
                                other
                                        + " --yes; skep backup configure --repository $RESTIC_REPOSITORY; skep app restore b --dry-run"))
                .contains("lacks data that the one before had");
    }

    @Test
    void refusesAnUnmountedDiskSavesManyMountsAndRecoversFromAFullDisk() throws IOException {
        LabHost host = shop.startEmpty();
        host.load(shop.lab.image());
        Path disk = Files.createDirectory(shop.lab.state().resolve("nas"));
        Path table = Files.writeString(host.directory().resolve("fstab"), "tmpfs " + disk + " tmpfs size=40m\n");
        host.exec("mount", "--bind", table.toString(), "/etc/fstab").expect();
        String configure = "skep backup configure --repository " + disk + "/skep";
        assertThat(shop.attempt(host, configure).out()).contains(disk + " is not mounted");
        assertThat(disk).isEmptyDirectory();

        host.exec("mount", disk.toString()).expect();
        shop.sh(host, """
                mkdir -p apps/many/{1..65}; cd apps/many; for n in {1..65}; do echo $n >$n/file; done
                docker run --detach --name many --restart always --stop-signal KILL \\
                  $(for n in {1..65}; do echo --volume $PWD/$n:/$n; done) bb:1 sleep 1d
                """ + configure + "; skep backup run; head -c 60M /dev/urandom >1/large");
        Shell.Result full = shop.attempt(host, "skep backup run");
        assertThat(full.status()).isEqualTo(1);
        assertThat(full.out()).contains("no space left");

        shop.sh(
                host,
                "cd apps/many; head -c 5M /dev/urandom >1/large; skep backup run; rm */file; skep app restore many --yes");
        assertThat(shop.sh(host, "docker exec many sh -c 'cat /[0-9]*/file | wc -l; wc -c </1/large'"))
                .isEqualTo("65\n5242880");
    }

    @Test
    void followsLabelsRestoresPartsAndProvesItself() throws IOException {
        LabHost host = shop.startEmpty();
        host.load(shop.lab.image());
        Files.writeString(
                Files.createDirectories(shop.project.resolveSibling("notes")).resolve("compose.yaml"), NOTES);
        shop.sh(host, """
                cd apps/notes; mkdir settings cache library; echo TITLE=notes >settings/web.txt; touch cache/junk library/film
                compose run --rm --no-deps web sh -c 'printf first >/data/index.html; touch /data/key'
                compose up -d""");
        Await.untilPrints(() -> host.skep("app", "ls"), "notes");
        assertThat(shop.sh(
                        host,
                        "skep backup configure --repository $RESTIC_REPOSITORY; skep backup run; skep backup status"))
                .containsPattern("/notes +[0-9.]+ ?.i?B +volume notes_data")
                .containsPattern("Left out of .*/notes: .*/library \\(/library of web\\): another tool backs it up");
        assertThat(shop.sh(host, "skep volume files notes_data --at latest; restic --no-cache find junk film"))
                .contains("dump.sql")
                .doesNotContain("junk", "film");
        host.awaitPage("8081", "first");

        assertThat(shop.sh(host, "docker exec notes-sidecar-1 wget -qO- 127.0.0.1"))
                .isEqualTo("first");

        String containers = shop.sh(host, CONTAINERS);
        assertThat(
                        shop.sh(
                                host,
                                "start=$(date +%s.%N); skep backup drill notes; docker events --since $start --until $(date +%s) --filter type=container"))
                .isEqualTo("notes started from its backup, and answered.");
        assertThat(shop.sh(host, CONTAINERS)).isEqualTo(containers);
        assertThat(host.docker("network", "ls").expect()).doesNotContain("drill");

        String overwrite = "docker exec notes-web-1 sh -c 'printf second >/data/index.html'; ";
        shop.sh(host, overwrite + "skep volume restore notes_data --path index.html");
        host.awaitPage("8081", "first");
        shop.sh(host, overwrite + "skep volume restore notes_data");
        host.awaitPage("8081", "first");
        assertThat(shop.sh(host, CONTAINERS)).isEqualTo(containers);

        // The restore waits for this container's grace period, with its hold in place.
        shop.sh(host, overwrite + """
                docker run --detach --name slow --stop-timeout 20 --volume notes_data:/data bb:1 sleep 1d
                docker create --name idle --volume notes_data:/data:ro bb:1 true
                rm -r apps/notes/settings; skep app restore notes --yes >/dev/null 2>&1 &""");
        Await.untilContains(() -> host.docker("start", "idle").toString(), "is being restored");
        host.kill();
        host.restart();
        assertThat(shop.attempt(host, "cd apps/notes; docker start notes-web-1").out())
                .contains("is being restored");
        host.awaitPage("8081", "first");
        Await.untilPrints(() -> host.docker("ps", "--format={{.Names}}"), "slow", "notes-sidecar-1");
        assertThat(shop.sh(host, "cd apps/notes; compose up -d")).doesNotContain("Recreate");

        shop.sh(host, "docker rm --force slow; docker exec notes-web-1 rm /data/key; skep backup run notes");
        assertThat(shop.attempt(host, "skep backup drill notes").out()).contains("notes-web-1 has exited with 9");
        shop.sh(host, """
                docker run --rm --volume notes_data:/data bb:1 touch /data/key
                skep app restart notes; skep backup run notes
                id=$(restic --no-cache snapshots --json --latest 1 --tag volume=%s/notes/notes_data | grep -o '"id":"[0-9a-f]*' | tail -1 | cut -c7-)
                echo damage >>repository/snapshots/$id; rm -rf %s/*/restic/cache""".formatted(host.name(), host.directory()));
        assertThat(shop.attempt(host, "skep backup drill notes").out())
                .contains("did not start from its backup", "damaged");
        assertThat(host.skep("status").out()).contains("did not start from its backup");
    }
}
