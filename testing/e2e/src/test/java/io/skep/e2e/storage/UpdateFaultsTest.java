package io.skep.e2e.storage;

import static io.skep.e2e.storage.LedgerServer.UPDATE;
import static io.skep.e2e.storage.LedgerServer.WATCHTOWER;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Undoes updates when the daemon is killed, with much data, and with real programs. */
class UpdateFaultsTest {
    /** A step of an update and one of its rollback, each as a command that ends when it is reached. */
    private record Steps(String update, String rollback) {}

    private static String event(String action) {
        return "grep -qm1 . <(exec docker events --since $since --filter type=container --filter event=" + action + ")";
    }

    /** The steps are shorter than a poll with a pause. */
    private static String file(String pattern) {
        return "until compgen -G '" + pattern + "' >/dev/null || [ $SECONDS -gt 60 ]; do :; done; [ $SECONDS -le 60 ]";
    }

    private static void killDuring(LedgerServer server, String command, String step) {
        server.sh("since=$EPOCHREALTIME; (%s) >/dev/null 2>&1 & %s; kill -KILL $(</run/docker.pid); wait"
                .formatted(command, step));
        server.host.restart();
    }

    @Test
    void losesNoRowWhenTheDaemonIsKilledAtAnyStep() throws Exception {
        try (LedgerServer server = new LedgerServer("ukill")) {
            String points = server.host.directory() + "/data/engine/restore-points/shop/*/";
            int version = 2;
            for (Steps steps : List.of(
                    new Steps(file(points + "copies/*"), event("kill")),
                    new Steps(event("kill"), file("uploads.replaced-*")),
                    new Steps(event("destroy"), event("destroy")),
                    new Steps(file(points + "data-0/_data"), event("create")),
                    new Steps(event("start"), event("start")))) {
                server.publish("web:latest", String.valueOf(version), LedgerServer.BREAKS + " # " + version++);
                killDuring(server, UPDATE, steps.update());
                server.sh(UPDATE);
                List<String> rows = server.awaitMigration();

                killDuring(server, "skep app rollback shop --yes", steps.rollback());
                assertThat(server.attempt("skep app rollback shop --yes").out())
                        .as("%s", steps)
                        .containsAnyOf("Rolled shop back", "has been rolled back already");
                server.requireRows(rows);
                server.sh(UPDATE + "; rm -r uploads.replaced-*");
                assertThat(server.version("shop-web-1")).as("%s", steps).isEqualTo("1");
            }
        }
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.apps", matches = "all", disabledReason = "bin/test --long apps runs it")
    void coversALargeLibraryWithReflinks() throws Exception {
        try (LedgerServer server = new LedgerServer("uxfs", LedgerServer.FileSystem.XFS)) {
            server.sh("""
                    mkdir -p library/{1..200}; fallocate -l 4500M library/film
                    for d in library/*/; do head -c 1000 /dev/zero | split -b 1 -a 3 - $d; done
                    sed -i 's|"./uploads:/uploads"|&, "./library:/library"|' compose.yaml; compose up -d""");
            server.awaitWrites();
            server.publish("web:latest", "2", "rm -rf /library/7 /library/film; " + LedgerServer.BREAKS);
            server.sh(UPDATE);
            List<String> rows = server.awaitMigration();
            assertThat(server.sh("skep app rollback shop --yes")).doesNotContain("Does not go back");
            server.requireRows(rows);
            assertThat(server.sh("find library -type f | wc -l")).isEqualTo("200001");
        }
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.apps", matches = "all", disabledReason = "bin/test --long apps runs it")
    void undoesUpdatesOfGiteaAndMariaDb() throws Exception {
        try (LedgerServer server = new LedgerServer("uforge", LedgerServer.FileSystem.XFS)) {
            server.sh("""
                    compose down --volumes; apps=%s/testing/e2e/src/test/data/apps
                    for image in gitea mariadb; do
                      $apps/make-image $image ../image.tar
                      printf 'FROM %%s\\nENTRYPOINT []\\n' $(docker load --quiet --input ../image.tar | awk '{ print $NF }') | docker build --quiet --tag $image:1 -
                    done
                    rm ../image.tar; mkdir gitea; echo example >password
                    sed '/^PATH/d; s/^DB_TYPE.*/DB_TYPE = mysql\\nHOST = db\\nNAME = forge\\nUSER = forge\\nPASSWD = example/' $apps/forge/gitea/app.ini >gitea/app.ini
                    cat >compose.yaml <<END
                    services:
                      db:
                        image: $REGISTRY/db:latest
                        restart: unless-stopped
                        environment: {MARIADB_DATABASE: forge, MARIADB_USER: forge, MARIADB_PASSWORD_FILE: /password}
                        volumes: [db:/var/lib/mysql, ./password:/password:ro]
                      web:
                        image: $REGISTRY/web:latest
                        restart: unless-stopped
                        depends_on: [db]
                        ports: ["3000:3000"]
                        volumes: [./uploads:/data, ./gitea:/etc/gitea]
                    volumes: {db: {}}
                    END""".formatted(System.getProperty("skep.home")));
            server.publish("mariadb:1", "db:latest", "1", "exec /entrypoint.sh mariadbd");
            server.publish("gitea:1", "web:latest", "1", "exec /entrypoint.sh web");
            server.sh(UPDATE + "; rm -f uploads/[0-9]*");
            Await.untilSucceeds(() -> server.attempt("curl -fsS --noproxy '*' localhost:3000/api/v1/version"));
            server.sh(
                    "compose exec -T web /entrypoint.sh admin user create --username owner --password example-1 --email owner@example.com --must-change-password=false");
            String api = "curl -fsSm 20 --noproxy '*' -u owner:example-1 localhost:3000/api/v1";

            int version = 2;
            for (String update : List.of(
                    UPDATE,
                    WATCHTOWER.replace("db INT", "db TERM"),
                    "sed -i s/:latest/:4/ compose.yaml; compose up -d --quiet-pull")) {
                String tag = version == 4 ? "4" : "latest";
                server.publish("mariadb:1", "db:" + tag, String.valueOf(version), """
                        /entrypoint.sh mariadbd &
                        until mariadb -e 'drop database if exists forge' 2>/dev/null; do sleep 0.2; done
                        exit 3""");
                server.publish(
                        "gitea:1",
                        "web:" + tag,
                        String.valueOf(version),
                        "rm -rf /data/data; touch /data/migrated; exit 3");
                server.sh("""
                        (for n in {1..500}; do %1$s/user/repos -d name=r%2$d-$n -d auto_init=true -d readme=Default >/dev/null || break; echo r%2$d-$n >>../acknowledged; done) &
                        grep -qm1 r%2$d-2 <(timeout 100 tail -F ../acknowledged)
                        %3$s
                        wait""".formatted(api, version++, update));
                server.awaitMigration();
                Await.untilPrints(() -> server.attempt("docker inspect -f '{{gt .RestartCount 0}}' shop-db-1"), "true");

                assertThat(server.sh("skep app rollback shop --yes")).contains("web: back from", "db: back from");
                Await.untilSucceeds(() -> server.attempt(api + "/user"));
                server.sh("for name in $(<../acknowledged); do " + api + "/repos/owner/$name/raw/README.md; done");
                String containers = server.containers();
                server.sh(UPDATE);
                assertThat(server.containers()).isEqualTo(containers);
            }
        }
    }
}
