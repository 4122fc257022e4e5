package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Plain deployments at the limits of the leader: with a role for only some services, and of a large stack. */
@Tag("privileged")
class DeploymentLimitsTest {

    /** The socket team may change web, and cannot see db. */
    private static final String WEB = """
            networks:
              default: {labels: {team: web}}
            services:
              web:
                image: bb:1
                command: %s
                restart: always
                stop_grace_period: 100ms
                deploy: {labels: {team: web}, update_config: {monitor: 1s}}
            """;

    private static final String DB = "  db: {image: 'bb:1', deploy: {replicas: 0}}\n";

    private final Lab lab = new Lab("deng");
    private final LabHost manager = lab.add(1);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void theLeaderTakesEveryDeployment() throws IOException {
        manager.startWithContainers();
        deployShop();

        updateAsOperatorOfWeb();
        assertThat(deploy(teamSocket(), "shop", WEB.formatted("sleep never")).expectFailure())
                .contains("the stack was rolled back;");
        assertThat(arguments("shop_web")).isEqualTo("[sleep 2000]");
        manager.docker("service", "update", "--detach", "--env-add", "A=1", "shop_db")
                .expect();
        assertThat(manager.skep("stack", "history", "shop").expect())
                .containsPattern("(?m)^2 .* socket:team .* succeeded")
                .containsPattern("(?m)^3 .* socket:team .* rolled back")
                .containsPattern("(?m)^4 .* applied +\\(current\\)");

        deployLarge("1", 50).expect();
        deployLarge("2", 50).expect();
        assertThat(arguments("large_s49")).isEqualTo("[2]");
        assertThat(deployLarge("3", 90).expectFailure()).contains("exceeds the limit of 8 MiB", "was not changed");
        assertThat(arguments("large_s49")).isEqualTo("[2]");
        assertThat(manager.skep("stack", "history", "large").expect()).containsPattern("(?m)^2 .* succeeded");
        manager.skep("stack", "rollback", "large").expect();
        assertThat(arguments("large_s49")).isEqualTo("[1]");
    }

    private void deployShop() throws IOException {
        manager.load(lab.image());
        new LabSwarm(lab).init(manager);
        deploy(manager.socket(), "shop", WEB.formatted("sleep 1000") + DB).expect();
    }

    private void updateAsOperatorOfWeb() throws IOException {
        manager.skep("access", "socket", "team", "--stack", "other").expect();
        manager.skep("access", "grant", "socket:team", "operator", "--label", "team=web")
                .expect();
        deploy(teamSocket(), "shop", WEB.formatted("sleep 2000")).expect();
        assertThat(arguments("shop_web")).isEqualTo("[sleep 2000]");
    }

    /** Deploys 100 kB of specs for each service. */
    private Shell.Result deployLarge(String version, int count) throws IOException {
        String shared = "x-s: &s {image: 'bb:1', command: '%s', environment: {FILL: %s}, deploy: {replicas: 0}}\n"
                .formatted(version, "x".repeat(100_000));
        String services =
                IntStream.range(0, count).mapToObj(i -> "  s" + i + ": *s\n").collect(Collectors.joining());
        return deploy(manager.socket(), "large", shared + "services:\n" + services);
    }

    private Shell.Result deploy(String host, String stack, String content) throws IOException {
        Path file = Files.writeString(
                Files.createDirectories(lab.state().resolve(stack)).resolve("compose.yaml"), content);
        return SkepCli.run(
                LabSwarm.SOON.multipliedBy(3),
                Map.of("DOCKER_HOST", host),
                List.of("stack", "deploy", "--resolve-image", "never", "-c", file.toString()));
    }

    private String teamSocket() {
        return "unix://" + manager.directory().resolve("data/sockets/team/docker.sock");
    }

    private String arguments(String service) {
        return manager.docker("service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Args}}", service)
                .expect();
    }
}
