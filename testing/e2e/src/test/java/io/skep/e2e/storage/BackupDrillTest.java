package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What a drill withholds from an app, when it runs by itself, and when it cannot run. */
class BackupDrillTest {
    /** Exits with a code of its own for each thing that a drill must withhold. The real app has them all. */
    private static final String PROBE = """
        services:
          probe:
            image: "bb:1"
            stop_signal: SIGKILL
            cap_add: [SYS_ADMIN]
            volumes: ["data:/data", "./library:/library"]
            labels: {io.skep.backup.elsewhere: /library}
            command:
              - sh
              - -c
              - |
                date +%N >>/data/starts
                if [ "$$(wc -l </data/starts)" -gt 1 ]; then
                  timeout 2 wget -qO /dev/null WORKER:8082 && exit 11
                  test -e /library/film && exit 12
                  mount -t tmpfs tmpfs /tmp && exit 13
                  touch /library/written
                else
                  until timeout 2 wget -qO /dev/null WORKER:8082; do sleep 0.2; done
                  test -e /library/film && mount -t tmpfs tmpfs /tmp || exit 14
                fi
                echo ready; exec httpd -f -h /data
        volumes: {data: {}}
        """;

    private static final String VAULT = """
        services:
          web:
            image: "bb:1"
            stop_signal: SIGKILL
            command: sh -c 'grep -q hush /run/secrets/token && grep -q shipped /site/index.html && echo x >>/data/starts && exec httpd -f -h /site'
            ports: ["8083:80"]
            secrets: [token]
            volumes: ["data:/data", "./site:/site:ro"]
        volumes: {data: {}}
        secrets: {token: {file: token.txt}}
        """;

    private final ShopServer shop = new ShopServer("drill");

    @AfterEach
    void close() {
        shop.close();
    }

    @Test
    void confinesAProjectOnAWorkerAndSaysWhyAnotherCannotBeTried() throws IOException {
        LabHost manager = shop.lab.add(1);
        LabHost worker = shop.lab.add(2, "--disk", "3g");
        manager.startWithContainers();
        worker.startWithContainers();
        LabSwarm swarm = new LabSwarm(shop.lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        worker.load(shop.lab.image());
        write("probe", PROBE.replace("WORKER", worker.address()));
        shop.sh(worker, """
                docker run --detach --name neighbour --publish 8082:80 --stop-signal KILL bb:1 sh -c 'echo hi >/tmp/index.html; exec httpd -f -h /tmp'
                docker run --detach --name radio --restart always --device /dev/zero:/dev/radio --stop-signal KILL bb:1 sh -c 'test -c /dev/radio && exec sleep 1d'
                cd apps/probe; mkdir library; touch library/film; compose up -d""");
        Await.untilPrints(() -> worker.docker("logs", "probe-probe-1"), "ready");
        Await.untilPrints(() -> manager.skep("app", "ls"), "probe", "radio");
        shop.sh(
                manager,
                "skep app policy " + worker.name()
                        + " approved; skep backup configure --repository $RESTIC_REPOSITORY; skep backup run");

        assertThat(shop.sh(manager, "skep backup drill probe"))
                .isEqualTo("probe started from its backup, and answered.");
        assertThat(shop.sh(worker, "ls apps/probe/library; docker exec probe-probe-1 wc -l /data/starts"))
                .isEqualTo("film\n1 /data/starts");
        assertThat(shop.attempt(manager, "skep backup drill radio").out())
                .contains("radio cannot be tried", "a device");

        String filler = worker.directory() + "/data/filler";
        worker.exec("fallocate", "-l", "2200M", filler).expect();
        assertThat(shop.attempt(manager, "skep backup drill probe").out()).contains("was skipped", "disk space");
        assertThat(manager.skep("status").out()).contains("the drill of " + worker.name() + "/probe was skipped");

        // A scheduled run repeats the drill that was skipped, and no other.
        worker.exec("rm", filler).expect();
        shop.sh(manager, "skep backup configure --every 30s --drill-every 720h");
        Await.untilMatches(
                "the scheduled drill",
                Duration.ofMinutes(5),
                () -> manager.skep("status").out(),
                status -> status.contains("Nodes") && !status.contains("was skipped"));
        assertThat(manager.skep("status").out()).doesNotContain("did not start from its backup");
    }

    @Test
    void triesAStackWithSecretsAndShippedFilesAndRestoresItAfterItsRemoval() throws IOException {
        LabHost host = shop.startEmpty();
        host.load(shop.lab.image());
        write("vault", VAULT);
        shop.sh(host, """
                cd apps/vault; mkdir site; printf shipped >site/index.html; echo hush >token.txt
                skep compose up -d; skep backup configure --repository $RESTIC_REPOSITORY; skep backup run""");

        assertThat(shop.sh(host, "skep backup drill vault")).isEqualTo("vault started from its backup, and answered.");

        assertThat(
                        shop.sh(
                                host,
                                "skep stack rm vault --volumes --yes >/dev/null; rm -r apps/vault; skep secret ls; docker network ls"))
                .doesNotContain("vault");
        assertThat(shop.sh(host, "skep app restore vault --yes"))
                .contains("Restored vault")
                .doesNotContain("WARNING");
        host.awaitPage("8083", "shipped");
        assertThat(shop.sh(host, "skep exec -T vault_web wc -l /data/starts; cat apps/vault/token.txt"))
                .isEqualTo("2 /data/starts\nhush");
    }

    private void write(String name, String composeFile) throws IOException {
        Files.writeString(
                Files.createDirectories(shop.project.resolveSibling(name)).resolve("compose.yaml"), composeFile);
    }
}
