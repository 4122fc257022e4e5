package io.skep.e2e.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.stack.StacksTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the path from a git push to a running service, using a CI server in the cluster and the cluster registry. The
 * service runs on managers, on a worker that reports itself as ARM64, and on a Docker Engine.
 */
class CiPipelineTest {
    private static final String APP = """
        version: "3.8"
        services:
          web:
            image: localhost:5000/app
            stop_signal: SIGKILL
            deploy: {mode: global, endpoint_mode: dnsrr, update_config: {parallelism: 0}}
        """;

    private final Lab lab = new Lab("ship");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost first = lab.add(1);
    private final LabHost second = lab.add(2);
    private final LabHost withoutEngine = lab.add(3);
    private final LabHost arm = lab.add(4);
    private final LabHost stock = lab.add(5);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void gitPushDeploysToAllNodesAndImageSurvivesManagerLoss() throws Exception {
        String base;
        try (LabRegistry outside = new LabRegistry(lab)) {
            form(outside);
            base = "localhost:5000/" + outside.address().replace(':', '_') + "/bb:1";
            first.skep("registry", "up", "--pull-through", outside.address()).expect();
            List<LabHost> skepNodes = List.of(first, second, withoutEngine, arm);
            for (LabHost host : skepNodes) {
                assertThat(host.exec("ss", "-Hltn", "sport = :5000").expect())
                        .as(host.name())
                        .isNotEmpty();
            }
            first.load(lab.image());
            first.docker("tag", "bb:1", outside.address() + "/bb:1").expect();
            first.docker("push", "-q", outside.address() + "/bb:1").expect();
            startCi();
            for (LabHost host : skepNodes) {
                assertThat(registryRoot(host)).as(host.name()).isEqualTo("{}");
            }
            // The relay next to a Docker Engine is no node, so the command cannot wait for it.
            Await.untilEquals("the registry's relay", LabSwarm.SOON, "{}", () -> registryRoot(stock));
            stock.docker("pull", "-q", base).expect();
            assertThat(stock.docker("pull", base + "0").expectFailure()).contains("manifest 10 not found");
        }
        // The upstream registry is stopped from here on.
        assertThat(second.docker("pull", base + "0").expectFailure())
                .contains("is not cached and the upstream request failed");
        ship(base, "honey");
        ship(base, "wax");
        assertThat(first.docker("service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}", "app_web")
                        .expect())
                .startsWith("localhost:5000/app:latest@sha256:");
        workersDoWhatTheirLabelsAllow(base);

        first.disconnect();
        first.powerOff();
        assertThat(arm.docker(
                                "run",
                                "--rm",
                                "--network=none",
                                "--platform=linux/amd64",
                                "localhost:5000/own:1",
                                "echo",
                                "kept")
                        .expect())
                .isEqualTo("kept");
        stock.docker("pull", "-q", base).expect();
    }

    private static String registryRoot(LabHost host) {
        return host.exec("curl", "-s", "http://localhost:5000/v2/").out().strip();
    }

    private void form(LabRegistry outside) {
        first.startWithContainers("-H", "unix:///var/run/docker.sock", "--insecure-registry", outside.address());
        second.startWithContainers("--insecure-registry", outside.address());
        withoutEngine.start(EngineKind.SKEP);
        arm.startWithContainers(List.of("env", "SKEP_JAVA_OPTIONS=-Dskep.architecture=aarch64"));
        stock.start(EngineKind.DOCKER_WITH_REGISTRY);
        swarm.init(first);
        swarm.join(second, "manager");
        swarm.join(withoutEngine, "manager");
        swarm.join(arm, "worker");
        swarm.join(stock, "worker");
        String relay = "\"$0\" --engine none -H unix:///run/skep.sock --registry-for-docker \"$1\" >>\"$2\" 2>&1 &";
        stock.exec(
                        "sh",
                        "-c",
                        relay,
                        EngineKind.skepd(),
                        stock.directory() + "/data",
                        stock.log().toString())
                .expect();
    }

    private void startCi() {
        first.load(lab.image(
                "ci:1",
                List.of(
                        "/usr/bin/git",
                        "/usr/lib/git-core/git-daemon",
                        "/usr/bin/docker",
                        Lab.buildx().toString(),
                        "/usr/bin/buildbot",
                        "/usr/bin/python3")));
        first.docker("node", "update", "--label-add", "ci=yes", first.name()).expect();
        StacksTest.deploy(first, "ship");
        swarm.awaitRunning(first, "ship_ci", 1);
        Await.until(
                "the git server answers",
                LabSwarm.SOON,
                () -> Shell.run("git", "ls-remote", repository()).status() == 0,
                () -> first.docker("stack", "ps", "--no-trunc", "ship").out());
    }

    private String repository() {
        return "git://" + second.address() + "/app";
    }

    /** Pushes a commit, and checks that each node runs the image built for its platform. */
    private void ship(String base, String word) throws IOException {
        Path work = Files.createDirectories(lab.state().resolve("app"));
        Files.writeString(work.resolve("stack.yml"), APP);
        Files.writeString(work.resolve("Dockerfile"), """
        FROM --platform=linux/amd64 %s AS programs
        FROM scratch
        COPY --from=programs / /
        ARG BUILDARCH
        RUN echo "%s from $BUILDARCH" >/word
        CMD ["sleep", "100000"]
        """.formatted(base, word));
        StacksTest.commitAndPush(work, repository());
        for (LabHost host : List.of(first, second, arm, stock)) {
            String wanted = word + " from " + (host.equals(arm) ? "arm64" : "amd64");
            Await.until(
                    host.name() + " runs " + wanted,
                    LabSwarm.SOON,
                    () -> host.docker("ps", "-q", "-f", "name=app_web").lines().stream()
                            .anyMatch(id -> host.docker("exec", id, "cat", "/word")
                                    .out()
                                    .contains(wanted)),
                    () -> first.docker("service", "logs", "--raw", "ship_ci").out()
                            + first.docker("service", "ps", "--no-trunc", "app_web")
                                    .out());
        }
    }

    private void workersDoWhatTheirLabelsAllow(String base) {
        String own = "localhost:5000/own:1";
        stock.docker("tag", base, own).expect();
        assertThat(stock.docker("push", own).expectFailure())
                .contains("skep node label " + stock.name() + " io.skep.registry=push");
        first.docker("node", "update", "--label-add", "io.skep.registry=push", stock.name())
                .expect();
        stock.docker("push", own).expect();
        assertThat(stock.docker("push", base).expectFailure()).contains("belongs to the pull-through cache");

        assertThat(arm.docker("pull", own).expectFailure())
                .contains("skep node label " + arm.name() + " io.skep.registry=pull");
        first.docker("node", "update", "--label-add", "io.skep.registry=pull", arm.name())
                .expect();
        assertThat(arm.exec("curl", "-s", "-X", "DELETE", "http://localhost:5000/v2/own/manifests/1")
                        .expect())
                .contains("DENIED");
        assertThat(first.skep("registry", "ls").lines())
                .filteredOn(line -> line.endsWith("2 of 2"))
                .hasSize(3);
        assertThat(first.docker("service", "create", "-d", "-p", "5000:80", own).expectFailure())
                .contains("in use by the cluster registry");
    }
}
