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
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Updates applications that migrate, exit once or fail, and checks what runs afterwards and what the owner reads. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DeploymentVerdictTest {
    private static final String STACK = """
            x-quick: &quick
              stop_grace_period: 100ms
              deploy: {update_config: {monitor: 1s}, restart_policy: {delay: 500ms}}
            volumes: {data: }
            services:
              db: {<<: *quick, image: "bb:1", command: httpd -f, volumes: ["data:/data"]}
            """;

    private final Lab lab = new Lab("verd");
    private final LabHost host = lab.add(1);

    @BeforeAll
    void form() {
        host.startWithContainers();
        host.load(lab.image());
        new LabSwarm(lab).init(host);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void aVersionMayMigrateAndExitOnce() throws IOException {
        String data = "volumes: ['data:/data']";
        deploy("once", service("web", 1, "true", data)).expect();
        deploy("once", service("web", 2, "if mkdir /data/2; then exit 1; fi", data))
                .expect();
        assertThat(image("once_web")).startsWith("bb:2");
    }

    @Test
    void aNewImageStaysWhenAnotherServiceFails() throws IOException {
        deploy("side", service("web", 1, "true", "") + service("side", 1, "true", ""))
                .expect();
        String crash = "echo first error; seq 3000; echo last words; exit 3";
        String error = deploy("side", service("web", 2, "true", "") + service("side", 1, crash, ""))
                .expectFailure();
        assertThat(error)
                .containsSubsequence(
                        "non-zero exit (3)",
                        "  first error",
                        "  [...]",
                        "  last words",
                        "rolled back, except for side_web")
                .doesNotContain("paused", "service rollback");
        assertThat(image("side_web")).startsWith("bb:2");
    }

    @Test
    void aMigrationIsShownAndOutlastsTheTimeout() throws IOException {
        String check = "healthcheck: {test: 'wget -qO- 127.0.0.1/passwd', interval: 500ms, retries: 1}";
        deploy("slow", service("web", 1, "true", check)).expect();
        String web = service("web", 2, "echo migrating; until [ -e /done ]; do sleep 0.2; done", check);
        Shell.Result result = deploy("slow", web, "--timeout", "20s");
        assertThat(result.expectFailure())
                .contains("timed out", "  migrating", "stay, because a new image may have changed data");
        assertThat(result.out()).containsOnlyOnce("slow_web | migrating").doesNotContain("for at most");

        host.docker("exec", "slow_web.1", "touch", "/done").expect();
        assertThat(deploy("slow", web).expect()).contains("is up to date");
    }

    @Test
    void aMissingHealthCheckProgramFailsAfterItsRetriesAndTheApplicationAnswers() throws IOException {
        deploy("check", service("web", 1, "true", "")).expect();
        String keys =
                "ports: ['8031:80'], healthcheck: {test: 'curl -f localhost || exit 1', interval: 1s, retries: 3}";
        assertThat(deploy("check", service("web", 2, "echo -n up >/etc/page", keys))
                        .expectFailure())
                .contains("program is missing", "curl: not found");
        host.awaitPage("8031/page", "up");
    }

    @Test
    void aContainerHasAllRetriesToInstallTheProgramOfItsHealthCheck() throws IOException {
        String keys = "healthcheck: {test: [CMD-SHELL, /bin/late], interval: 1s, retries: 120}";
        String install = "sleep 13; echo true >/late; chmod +x /late; mv /late /bin/late";
        assertThat(deploy("late", service("web", 1, install, keys)).expect()).doesNotContain("program is missing");
    }

    private static String service(String name, int version, String start, String keys) {
        return "  %s: {<<: *quick, image: 'bb:%d', command: [sh, -c, '%s; exec httpd -f -h /etc'], %s}\n"
                .formatted(name, version, start, keys);
    }

    private Shell.Result deploy(String stack, String services, String... options) throws IOException {
        Path file = Files.writeString(lab.state().resolve(stack + ".yaml"), STACK + services);
        List<String> arguments = new ArrayList<>(List.of("stack", "deploy", stack, "-c", file.toString()));
        arguments.addAll(List.of(options));
        return SkepCli.run(LabSwarm.SOON.multipliedBy(3), Map.of("DOCKER_HOST", host.socket()), arguments);
    }

    private String image(String service) {
        return host.docker("service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}", service)
                .expect();
    }
}
