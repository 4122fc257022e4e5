package io.skep.e2e.storage;

import static io.skep.e2e.storage.LedgerServer.UPDATE;
import static io.skep.e2e.storage.LedgerServer.WATCHTOWER;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Updates a project of the real Docker Compose under writes to an image that destroys its data, and undoes that. */
class UpdateRollbackTest {
    @Test
    void undoesANightlyPullAndKeepsItsImageAway() throws Exception {
        try (LedgerServer server = new LedgerServer("undo")) {
            server.machines.swarm.init(server.host);
            List<String> messages = server.notifications();
            server.publish("web:latest", "2", LedgerServer.BREAKS);
            assertThat(server.sh(UPDATE + "; docker images")).doesNotContain("<none>");
            List<String> rows = server.awaitMigration();
            Await.untilContains(
                    messages::toString, "its last update changed web from", "(1, ", "(2, ", "skep app rollback ");

            assertThat(server.attempt("skep app rollback shop </dev/null").out())
                    .containsPattern("web: back from .*/web:latest \\(2, .* to .*/web:latest \\(1, ")
                    .contains("restore shop_pg", "shop/uploads", "is kept as old data", "nothing was changed");
            assertThat(server.sh("skep app rollback shop --yes"))
                    .contains("Rolled shop back")
                    .doesNotContain("WARNING");
            server.requireRows(rows);
            assertThat(server.sh("ls uploads.replaced-*; docker volume ls")).contains("migrated", "shop_pg.replaced-");

            String containers = server.containers();
            server.sh(UPDATE);
            assertThat(server.containers()).isEqualTo(containers);
            Await.untilContains(() -> server.host.skep("status").out(), "because you have rolled back");
            assertThat(server.attempt("skep app rollback shop --yes").expectFailure()
                            + server.sh("skep app history shop"))
                    .containsPattern("rollback +web back to .*\\(1, ");

            server.publish("web:latest", "3", LedgerServer.WORKS);
            server.sh(UPDATE);
            assertThat(server.version("shop-web-1")).isEqualTo("3");
            server.requireRows(rows);
        }
    }

    @Test
    void undoesEditedFilesAndOtherUpdatersWithoutAManager() throws Exception {
        try (LedgerServer server = new LedgerServer("edit")) {
            String files = server.sh("cat compose.yaml .env");
            server.publish("web:2", "2", LedgerServer.BREAKS);
            server.publish("web:3", "3", LedgerServer.BREAKS + " # again");
            // The restart must not take the edited files for those that run.
            server.sh("""
                    sed -i s/web:latest/web:2/ compose.yaml; echo GREETING=second >.env; echo 'services: {}' >compose.override.yaml
                    docker restart shop-web-1; compose up -d --quiet-pull""");
            List<String> rows = server.awaitMigration();
            Await.untilPrints(() -> server.attempt("docker inspect -f '{{gt .RestartCount 1}}' shop-web-1"), "true");
            server.sh("sed -i s/web:2/web:3/ compose.yaml; compose up -d --quiet-pull; compose down --rmi all");

            assertThat(server.sh("skep app rollback shop --yes"))
                    .contains("this also undoes a later update", "compose.yaml", ".env");
            server.requireRows(rows);
            assertThat(server.sh("cat compose.yaml .env; test ! -e compose.override.yaml"))
                    .isEqualTo(files);
            String containers = server.containers();
            server.sh("compose up -d");
            assertThat(server.containers()).isEqualTo(containers);

            server.publish("web:latest", "4", LedgerServer.BREAKS + " # once more");
            server.publish("db:latest", "5", "");
            server.sh(WATCHTOWER);
            rows = server.awaitMigration();
            assertThat(server.sh("skep app rollback shop --yes")).contains("web: back from", "db: back from");
            server.requireRows(rows);
            containers = server.containers();
            server.sh(WATCHTOWER);
            assertThat(server.containers()).isEqualTo(containers);
            assertThat(server.version("shop-web-1") + server.version("shop-db-1"))
                    .isEqualTo("11");

            // Another app gets the tag's new image, and this one still does not.
            server.sh("docker run -d --name other --restart always --stop-signal KILL $REGISTRY/web:latest sleep 1d");
            assertThat(server.version("other")).isEqualTo("4");
            assertThat(server.sh(UPDATE)).contains("because you have rolled back");
            assertThat(server.version("shop-web-1")).isEqualTo("1");
            server.requireRows(rows);
            server.sh("skep app rollback shop --allow; compose up -d --force-recreate web");
            assertThat(server.version("shop-web-1")).isEqualTo("4");
        }
    }

    @Test
    void takesTheDatabaseFirstAndSaysWhatDoesNotFit() throws Exception {
        try (LedgerServer server = new LedgerServer("tight")) {
            server.machines.swarm.init(server.host);
            server.sh("""
                    mkdir -p library/{1..60}; for d in library/*; do (cd $d; seq 1000 | xargs touch); done
                    sed -i 's|"./uploads:/uploads"|&, "./library:/library"|' compose.yaml; compose up -d""");
            server.awaitWrites();
            server.publish("web:latest", "2", LedgerServer.BREAKS);
            server.sh(UPDATE);
            List<String> rows = server.awaitMigration();
            assertThat(server.sh("touch library/newer; skep app rollback shop --yes; ls library/newer"))
                    .containsPattern("Does not go back: .*/library: the copy would have more than 50000 files");
            server.requireRows(rows);

            // A rollback needs no free space.
            server.publish("web:latest", "3", LedgerServer.BREAKS + " # again");
            server.sh(UPDATE);
            rows = server.awaitMigration();
            // Each minute, the daemon deletes points from a full disk. A restart postpones that.
            server.host.stop();
            server.host.restart();
            String fill = "fallocate -l $(($(df --output=avail -B1 . | tail -1) - (%d << 20))) ../filler";
            server.sh(fill.formatted(20) + "; skep app rollback shop --yes; rm ../filler");
            server.requireRows(rows);

            server.publish("web:latest", "4", LedgerServer.WORKS + " # newer");
            server.sh(fill.formatted(300) + "; " + UPDATE);
            assertThat(server.version("shop-web-1")).isEqualTo("4");
            Await.untilContains(
                    () -> server.host.skep("status").out(),
                    "its last update has no restore point, because less than 20 % of the disk");
            assertThat(server.attempt("skep app rollback shop --yes").out()).contains("has no restore point");
            server.requireRows(rows);
        }
    }

    @Test
    void restoresSinglePathsAndNoticesARenamedDirectory() throws Exception {
        try (LedgerServer server = new LedgerServer("paths")) {
            server.machines.swarm.init(server.host);
            server.sh("""
                    mkdir -p uploads/{album,cache}; echo saved | tee uploads/album/photo uploads/cache/thumbnail
                    echo 'Signature: 8a477f597d28d172789f06886806bc55' >uploads/cache/CACHEDIR.TAG
                    docker exec shop-db-1 sh -c 'echo saved >/data/note'""");
            Await.untilPrints(() -> server.host.skep("app", "ls"), "shop");
            String repository =
                    server.machines.lab.state().resolve("repository").toString();
            assertThat(server.sh(
                            "skep backup configure --repository %1$s; skep backup run; restic -r %1$s --no-cache find photo thumbnail"
                                    .formatted(repository)))
                    .contains("album/photo")
                    .doesNotContain("cache/thumbnail");
            server.publish("web:latest", "2", LedgerServer.WORKS + " # newer");
            server.sh("echo before-update >uploads/album/photo; " + UPDATE);
            assertThat(server.sh("skep app history shop"))
                    .containsPattern(
                            "(?s)update +web from .*skep app rollback shop --to 1\n.*backup +.*/web:latest \\(1, .*skep app restore shop --at ");

            String containers = server.containers();
            assertThat(
                            server.sh(
                                    "rm -r uploads/cache; skep app rollback shop uploads/cache/thumbnail --yes >/dev/null; ls uploads/cache"))
                    .isEqualTo("thumbnail");
            assertThat(
                            server.sh(
                                    "rm -r uploads/album; skep app rollback shop /uploads/album --yes; cat uploads/album/photo"))
                    .endsWith("before-update");
            assertThat(
                            server.sh(
                                    "skep app restore shop uploads/album/photo --yes; ls uploads/album; cat $PWD/uploads/album/photo"))
                    .contains("the old data is in volume")
                    .endsWith("\nphoto\nsaved");
            assertThat(
                            server.sh(
                                    "docker exec shop-db-1 rm /data/note; skep app restore shop /data/note --yes; docker exec shop-db-1 cat /data/note"))
                    .endsWith("saved");
            assertThat(server.sh("echo lost >.env; skep app restore shop .env --yes; cat .env .env.replaced-*"))
                    .endsWith("GREETING=first\nlost");
            assertThat(server.attempt("skep app restore shop uploads/never --yes")
                            .out())
                    .contains("that backup has no uploads/never");
            assertThat(server.containers()).isEqualTo(containers);

            server.sh("compose down; cd ..; mv shop store; cd store; compose up -d");
            Await.untilContains(
                    () -> server.host.skep("status").out(), "its data is in the volumes of project shop", "name: shop");
        }
    }

    @Test
    void undoesTheUpdateOfAStack() throws Exception {
        try (LedgerServer server = new LedgerServer("sundo")) {
            server.machines.swarm.init(server.host);
            server.sh("compose down --volumes; rm uploads/*");
            server.forgetRows();
            server.sh("skep compose up -d");
            server.awaitWrites();
            server.publish("web:latest", "2", LedgerServer.BREAKS.replace("exit 3", "exec httpd -f -h /www"));
            String update = "skep compose pull && skep compose up -d";
            server.sh(update);
            List<String> rows = server.awaitMigration();

            assertThat(server.sh("skep app rollback shop --yes")).contains("Rolled shop back, with its data");
            server.awaitWrites();
            String tasks = server.sh("docker ps --quiet | sort");
            server.sh(update + "; docker service update --detach --image $REGISTRY/web:latest shop_web");
            assertThat(server.sh("docker ps --quiet | sort")).isEqualTo(tasks);
            assertThat(server.sh("skep exec -T shop_db psql -h localhost -U postgres -Atc 'select n from rows'")
                            .lines())
                    .containsAll(rows);
            assertThat(server.host.skep("status").out()).contains("because you have rolled back");

            server.sh("skep app rollback shop --allow; " + update);
            server.awaitMigration();
            Await.untilPrints(
                    () -> server.host.skep("app", "history", "shop"),
                    "rollback   deployment",
                    "skep app rollback shop --to 3");
            assertThat(server.sh(
                            "skep app rollback shop ./uploads/%s --to 3 --yes; ls uploads".formatted(rows.getFirst())))
                    .endsWith(rows.getFirst() + "\nmigrated");
            assertThat(server.sh("skep app rollback shop /data/postgres/PG_VERSION --yes"))
                    .contains("The old data is in volume shop_pg.replaced-");
            server.sh("skep app rollback shop --yes");

            // This one fails at once, so its specs return by themselves, to the damaged data.
            server.awaitWrites();
            server.publish("web:latest", "3", LedgerServer.BREAKS);
            server.sh("sed -i 's/^  web:/&\\n    deploy: {update_config: {failure_action: rollback}}/' compose.yaml");
            server.attempt(update);
            Await.untilMatches(
                    "deployment 6 has ended",
                    Duration.ofMinutes(2),
                    () -> server.host.skep("stack", "history", "shop").lines(),
                    lines -> lines.stream().anyMatch(line -> line.matches("6 .* rolled back .*")));
            assertThat(server.sh("skep app rollback shop --yes")).contains("Rolled shop back, with its data");
            assertThat(server.sh("skep exec -T shop_db psql -h localhost -U postgres -Atc 'select n from rows'")
                            .lines())
                    .containsAll(rows);
            assertThat(server.sh(update)).contains("because you have rolled back");
        }
    }
}
