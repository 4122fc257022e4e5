package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.HttpLoad;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Rotates a secret, drains a node and rebalances on two Skep nodes, while clients send requests to both. */
@Order(SharedHosts.ORDER)
class ChangesUnderLoadTest {
    /** The service serves its secret, and fails to start with a bad one. */
    private static final String STACK = """
            version: "3.8"
            services:
              web:
                image: bb:1
                command:
                  - sh
                  - -c
                  - |
                    grep -q bad /run/secrets/key && exit 3
                    mkdir /www; hostname >/www/name; cat /run/secrets/key /etc/motd >/www/content
                    httpd -f -p 80 -h /www &
                    trap 'kill $$!; exit 0' TERM
                    wait
                ports: ["8080:80"]
                secrets: [key]
                configs: [{source: motd, target: /etc/motd}]
                healthcheck: {test: "wget -q -O /dev/null http://127.0.0.1/name", interval: 500ms, retries: 60}
                deploy:
                  update_config: {order: start-first, monitor: 1s}
                  rollback_config: {order: start-first, monitor: 1s}
            secrets:
              key: {file: key}
            configs:
              motd: {file: motd, labels: {io.skep.rotate: "true"}}
            """;

    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    @TempDir
    Path directory;

    private LabSwarm swarm;

    @BeforeEach
    void form() {
        swarm = shared.managerAndWorker();
    }

    @Test
    void noRequestFails() throws IOException, InterruptedException {
        LabHost manager = shared.lab().host(1);
        write("stack.yaml", STACK);
        write("key", "one");
        write("motd", "-hello");
        deploy().expect();
        shared.lab().hosts().forEach(host -> HttpLoad.awaitServers(host, 1));

        try (HttpLoad load = new HttpLoad(shared.lab().hosts())) {
            rotate(manager);
            assertThat(load.failures).as("during rotations").isEmpty();
            LabHost drained = drain(manager);
            assertThat(load.failures).as("during the drain").isEmpty();
            rebalance(manager, drained);
            load.stopAndJoin();
            assertThat(load.failures).as("during the rebalance").isEmpty();
            assertThat(load.answered).hasValueGreaterThan(100);
        }

        assertThat(manager.skep("secret", "rotate", "--detach", "shop_key", write("key", "three"))
                        .expect())
                .contains("Version 4");
        manager.docker("stack", "rm", "shop").expect();
        assertThat(manager.docker("secret", "inspect", "shop_key@2").expectFailure())
                .containsIgnoringCase("shop_key@2");
        assertThat(manager.docker("secret", "ls", "--quiet").lines()).isEmpty();
    }

    private void rotate(LabHost manager) throws IOException {
        assertThat(manager.skep("secret", "rotate", "shop_key", write("new", "two"))
                        .expect())
                .contains("shop_web: updated");
        awaitContent("two-hello");
        assertThat(manager.docker("secret", "ls", "--format", "{{.Name}}").lines())
                .containsExactly("shop_key");
        assertThat(deploy().expectFailure()).contains("secret shop_key was rotated");

        assertThat(manager.skep("secret", "rotate", "shop_key", write("new", "bad"))
                        .expectFailure())
                .contains("service shop_web failed in task shop_web.1", "non-zero exit (3)");
        swarm.awaitUpdate(shared.lab().host(1), "shop_web", "rollback_completed");
        awaitContent("two-hello");

        write("key", "two");
        write("motd", "-welcome");
        deploy().expect();
        awaitContent("two-welcome");
        swarm.awaitUpdate(shared.lab().host(1), "shop_web", "completed");
    }

    private LabHost drain(LabHost manager) {
        swarm.awaitRunning(manager, "shop_web", 1);
        boolean onManager = nodes().equals(List.of(manager.name()));
        LabHost source = shared.lab().host(onManager ? 1 : 2);
        LabHost target = shared.lab().host(onManager ? 2 : 1);
        assertThat(manager.skep("node", "preview-drain", source.name()).expect())
                .containsPattern("shop_web.1 +start-first +" + target.name());
        manager.docker("node", "update", "--availability", "drain", source.name())
                .expect();
        Await.untilEquals(
                "the old container has stopped",
                LabSwarm.SOON,
                List.of(),
                () -> source.docker("ps", "--quiet").lines());
        assertThat(nodes()).containsExactly(target.name());
        return source;
    }

    private void rebalance(LabHost manager, LabHost drained) {
        manager.docker("service", "scale", "--detach", "shop_web=2").expect();
        swarm.awaitRunning(manager, "shop_web", 2);
        manager.docker("node", "update", "--availability", "active", drained.name())
                .expect();

        assertThat(manager.skep("node", "rebalance").expect())
                .containsPattern("shop_web.2 +\\S+ +" + drained.name())
                .endsWith("Rebalanced with 1 move.");
        assertThat(nodes())
                .containsExactlyInAnyOrder(manager.name(), shared.lab().host(2).name());
    }

    private String write(String file, String content) throws IOException {
        return Files.writeString(directory.resolve(file), content).toString();
    }

    private Shell.Result deploy() {
        return shared.lab()
                .host(1)
                .docker(
                        "stack",
                        "deploy",
                        "--resolve-image",
                        "never",
                        "-c",
                        directory.resolve("stack.yaml").toString(),
                        "shop");
    }

    private List<String> nodes() {
        return shared.lab()
                .host(1)
                .docker("service", "ps", "--filter", "desired-state=running", "--format", "{{.Node}}", "shop_web")
                .lines();
    }

    private void awaitContent(String content) {
        Await.untilEquals("the served content", LabSwarm.SOON, content, () -> {
            try {
                return HttpLoad.get(shared.lab().host(1), "/content");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }
}
