package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Follows a private registry through a good version, and one that damages its data and fails. */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class ImageUpdateFaultsTest {
    private static final String GOOD = "exec sleep 3600";
    private static final String BROKEN = "exit 1";

    private final Lab lab = new Lab("imgup");
    private final LabHost host = lab.add(1);
    private final LabSwarm swarm = new LabSwarm(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void updatesRestoresAndSurvivesRedeployment() throws IOException, InterruptedException {
        try (LabRegistry registry = LabRegistry.withPassword(lab)) {
            host.startWithContainers("--insecure-registry", registry.address());
            host.load(lab.image());
            swarm.init(host);
            host.docker("login", "-u", "bee", "-p", "honey", registry.address()).expect();
            followsVersions(registry.address() + "/app");
            followsATagInTheClusterRegistry();
        }
    }

    private void followsVersions(String app) throws IOException {
        publish(app + ":1.0.0", "first", GOOD);
        String file = composeFile(app + ":1.0.0", "io.skep.update: patch");
        SkepCli.run(
                        Shell.COMMAND_TIMEOUT,
                        Map.of("DOCKER_HOST", host.socket(), "DOCKER_CONFIG", lab.state() + "/docker-config"),
                        List.of("stack", "deploy", "--with-registry-auth", "-c", file, "shop"))
                .expect();
        publish(app + ":1.0.1", "second", GOOD);
        host.skep("update", "ls", "--check").expect();
        awaitListing("shop +\\S+:1.0.1@\\S+ +succeeded");
        assertThat(versions("shop")).containsExactly("first", "second");

        assertThat(host.skep("stack", "diff", "-c", file, "shop").expect()).doesNotContain("1.0.0");
        host.skep("stack", "deploy", "-c", file, "shop").expect();
        assertThat(host.skep("stack", "deploy", "-c", composeFile(app + ":1.0.0", ""), "shop")
                        .expectFailure())
                .contains("set the image to " + app + ":1.0.1");

        publish(app + ":1.0.2", "broken", BROKEN);
        assertThat(host.skep("update", "run").expectFailure()).contains("its data were restored", "non-zero exit");
        assertThat(versions("shop")).containsExactly("first", "second");
        host.kill();
        host.restart();
        swarm.assertAllReady(host);
        assertThat(host.skep("update", "run").expect()).contains("it failed before");
        assertThat(host.skep("status").out()).contains("1.0.2");
        assertDockerKeepsTheImage(file, "shop");
    }

    private void followsATagInTheClusterRegistry() throws IOException {
        String app = "localhost:5000/blog/app:stable";
        host.skep("registry", "up").expect();
        publish(app, "first", GOOD);
        String file = composeFile(app, "io.skep.update: digest, io.skep.update.min-age: 1d");
        host.skep("stack", "deploy", "-c", file, "blog").expect();
        publish(app, "broken", BROKEN);
        assertThat(host.skep("update", "ls", "--check").expect()).contains("younger than the minimum age");
        assertThat(host.skep("update", "run", "blog_app").expectFailure()).contains("its data were restored");
        host.skep("stack", "deploy", "-c", file, "blog").expect();
        assertThat(versions("blog")).containsExactly("first");
        assertDockerKeepsTheImage(file, "blog");

        publish(app, "second", GOOD);
        host.docker(
                        "service",
                        "create",
                        "-d",
                        "--name=solo",
                        "--stop-grace-period=0s",
                        "--label=io.skep.update=digest",
                        "--mount=source=solo,target=/data,volume-label=io.skep.volume=ephemeral",
                        "--mount=type=bind,source="
                                + Files.createDirectory(host.directory().resolve("bind")) + ",target=/host",
                        app)
                .expect();
        swarm.awaitRunning(host, "solo", 1);
        publish(app, "third", GOOD);
        host.skep("update", "ls", "--check").expect();
        awaitListing("solo .* waiting: .*/host .*cannot be copied");
        assertThat(host.skep("status").out()).contains("cannot be updated to " + app);
        host.docker("service", "update", "-d", "--label-add=io.skep.safe-update=rolling", "solo")
                .expect();
        awaitListing("service:solo .* succeeded");
    }

    private void assertDockerKeepsTheImage(String file, String stack) {
        String[] inspect = {"service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}", stack + "_app"};
        String image = host.docker(inspect).expect();
        assertThat(host.docker("stack", "deploy", "--with-registry-auth", "-c", file, stack)
                        .err())
                .contains("keeps the image");
        assertThat(host.docker(inspect).expect()).isEqualTo(image);
    }

    private void awaitListing(String pattern) {
        Supplier<String> listing = () -> host.skep("update", "ls").expect();
        Await.until(
                pattern,
                Shell.COMMAND_TIMEOUT,
                () -> Pattern.compile(pattern).matcher(listing.get()).find(),
                listing);
    }

    private List<String> versions(String stack) {
        return host.docker("exec", stack + "_app.1", "sort", "-u", "/data/versions")
                .lines();
    }

    private String composeFile(String image, String labels) throws IOException {
        return Files.writeString(Files.createTempFile(lab.state(), "compose", ".yaml"), """
                version: "3.8"
                services:
                  app: {image: "%s", stop_grace_period: 0s, volumes: ["data:/data"], deploy: {labels: {%s}, restart_policy: {delay: 1s}}}
                volumes: {data: {}}
                """.formatted(image, labels))
                .toString();
    }

    private void publish(String image, String version, String command) {
        String container = host.docker(
                        "create", "bb:1", "sh", "-c", "echo " + version + " >>/data/versions; " + command)
                .expect()
                .strip();
        host.docker("commit", container, image).expect();
        host.docker("push", image).expect();
    }
}
