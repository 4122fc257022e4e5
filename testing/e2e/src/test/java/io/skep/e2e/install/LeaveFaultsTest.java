package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.ExtendWith;

/** Returns what was never adopted, from another node: first one stack, and then the only manager. */
@Tag("privileged")
@Tag("slow")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
@ExtendWith(FailureDiagnostics.class)
final class LeaveFaultsTest {
    private static final String DEPLOY = """
            docker tag rows:1 localhost/rows:1; docker tag base:1 localhost/base:1
            mkdir -p shop/data shop/site; cd shop
            echo 1 >data/rows; echo page >site/page; echo hidden >key
            cat >compose.yaml <<END
            services:
              web:
                image: localhost/rows:1
                ports: ["8010:80"]
                volumes: [./data:/data, "./site:/site:ro", "cache:/cache"]
                secrets: [key]
                deploy:
                  placement: {constraints: [node.role==worker]}
                  update_config: {monitor: 1s}
            secrets:
              key: {file: key}
            volumes:
              cache:
            END
            skep stack deploy
            docker service create --detach --name loose --constraint node.role==worker -p 8011:80 localhost/rows:1
            docker service create --detach --name staying --network host localhost/base:1 sleep 9999
            """;

    @Test
    void bringsDataAndFilesFromAnotherNode() throws IOException {
        try (ComposeServer server = new ComposeServer("srvl")) {
            server.startLightApps("28");
            server.installClient();
            server.type(ComposeServer.ADOPT);
            server.convert("notes");
            DebianHost worker = server.addHosts(2).getFirst();
            server.type("skep cluster add --yes srvl2 --role worker\n" + DEPLOY);
            ServerApp shop = new ServerApp("shop", server.host.address(), 8010, "1 none");
            ServerApp loose = new ServerApp("loose", server.host.address(), 8011, "1 none");
            for (ServerApp app : List.of(shop, loose)) {
                Await.untilEquals(app.name() + " responds", Shell.COMMAND_TIMEOUT, "1 none", () -> app.get("about"));
                assertThat(app.get("rows?2")).isEqualTo("stored");
            }

            server.type(ComposeServer.LEAVE + " --stack shop --project-directory ~/shop");
            server.killAt(": removing the stacks", ComposeServer.LEAVE + " --stack loose");
            server.type(ComposeServer.LEAVE + " --stack loose");
            assertThat(server.type("skep service ls")).doesNotContain("shop", "loose");
            assertThat(server.type("skep status || true"))
                    .contains("runs project shop")
                    .doesNotContain("shop_cache: no service uses");
            assertComposeKeepsTheData(server);
            server.assertOnSkep();

            assertThat(server.typeFailing(ComposeServer.LEAVE + " --keep notes"))
                    .contains("it cannot stay in the cluster");
            server.type(ComposeServer.LEAVE);
            assertComposeKeepsTheData(server);
            server.assertOnDocker();
            assertThat(worker.dockerAsRoot("node", "ls", "--format", "{{.Hostname}}")
                            .lines())
                    .containsExactly("srvl2");
            assertThat(worker.dockerAsRoot("service", "ls", "--format", "{{.Name}}")
                            .lines())
                    .containsExactly("staying");
            assertThat(worker.shell("skep status").out()).contains("1/1 ready").doesNotContain("srvl1");
        }
    }

    private static void assertComposeKeepsTheData(ComposeServer server) {
        server.type(
                "for project in shop /srv/compose/loose; do env -C $project docker compose up -d --force-recreate; done");
        assertThat(server.type("""
                docker exec shop-web-1 cat /data/rows /site/page /run/secrets/key
                docker exec loose-loose-1 cat /data/rows""").lines()).containsExactly("1", "2", "page", "hidden", "2");
    }
}
