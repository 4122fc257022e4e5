package io.skep.e2e.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests image sharing between nodes. */
class ClusterImagesTest {
    private static final Duration PATIENCE = Duration.ofSeconds(90);

    private final Lab lab = new Lab("imgs");

    @AfterEach
    void close() {
        lab.close();
    }

    private List<String> fetched() throws IOException {
        return Files.readAllLines(lab.state().resolve("registry.log")).stream()
                .filter(line -> line.contains("\"GET /v2/bb/blobs/"))
                .map(line -> line.substring(line.indexOf("/blobs/"), line.indexOf(" HTTP/")))
                .toList();
    }

    @Test
    void pullsImageOncePerClusterAndSharesLocalBuilds() throws Exception {
        LabSwarm swarm = new LabSwarm(lab);
        for (int i = 1; i <= 3; i++) {
            lab.add(i);
        }
        try (LabRegistry registry = new LabRegistry(lab)) {
            for (int i = 1; i <= 3; i++) {
                lab.host(i).startWithContainers("--insecure-registry", lab.net() + ".0/24");
            }
            LabHost manager = lab.host(1);
            swarm.init(manager);
            swarm.join(lab.host(2), "worker");
            swarm.join(lab.host(3), "worker");
            String image = registry.address() + "/bb:1";
            manager.load(lab.image());
            manager.docker("tag", "bb:1", image).expect();
            manager.docker("push", "-q", image).expect();
            // The docker CLI's platform lookup fetches the image configuration.
            String configuration = "/blobs/"
                    + manager.docker("inspect", "-f", "{{.Id}}", "bb:1").lines().getFirst();
            manager.docker("rmi", "-f", image, "bb:1", "bb:2", "bb:latest").expect();

            create(manager, "pulled", image);
            swarm.awaitRunning(manager, "pulled", 3);
            assertThat(fetched())
                    .filteredOn(each -> !each.equals(configuration))
                    .hasSize(1);
            assertThat(fetched()).hasSizeLessThanOrEqualTo(3);

            Path directory = Files.createDirectories(lab.state().resolve("context"));
            Files.writeString(directory.resolve("Dockerfile"), "FROM " + image + "\nRUN echo made here >/word\n");
            manager.docker("build", "-t", "localhost/built", directory.toString())
                    .expect();
            create(manager, "built", "localhost/built");
            swarm.awaitRunning(manager, "built", 3);
            swarm.awaitLogs(manager, "built", "made here", "made here", "made here");
            aNodeOfAnotherPlatformBuildsForIt(swarm, manager, registry);
            aPrivateImageIsPassedOnOnlyWithItsCredentials(manager);
            tagsComeFromManagersFirst(manager, image);
        }
    }

    private void aPrivateImageIsPassedOnOnlyWithItsCredentials(LabHost manager) throws Exception {
        String config = "--config=" + lab.state().resolve("login");
        String pinned;
        try (LabRegistry registry = LabRegistry.withPassword(lab)) {
            String name = registry.address() + "/secret:1";
            manager.docker(config, "login", "-u", "bee", "-p", "honey", registry.address())
                    .expect();
            manager.docker("tag", "localhost/built", name).expect();
            manager.docker(config, "push", name).expect();
            manager.docker("rmi", name).expect();
            manager.docker(config, "pull", name).expect();
            pinned =
                    manager.docker("inspect", "-f", "{{range .RepoDigests}}{{println .}}{{end}}", name).lines().stream()
                            .filter(each -> each.startsWith(registry.address()))
                            .findFirst()
                            .orElseThrow();
        }
        // The registry is gone, so the manager alone decides.
        assertThat(runOnce(manager, lab.host(2), config, pinned)).contains("Rejected", "No such image");
        assertThat(runOnce(manager, lab.host(2), config, "--with-registry-auth", pinned))
                .startsWith("Complete");
    }

    /** @param other an image without the file that the task reads */
    private void tagsComeFromManagersFirst(LabHost manager, String other) {
        String config = "--config=" + lab.state().resolve("login");
        LabHost worker = lab.host(2);
        String id = manager.docker("image", "inspect", "-f", "{{.Id}}", "localhost/built")
                .expect();
        worker.docker("pull", other).expect();
        worker.docker("tag", other, "localhost/built").expect();
        assertThat(runOnce(manager, manager, config, "localhost/built")).startsWith("Complete");
        assertThat(runOnce(manager, lab.host(3), config, "localhost/built")).startsWith("Complete");

        worker.docker("tag", id, "localhost/first").expect();
        worker.docker("tag", id, "localhost/second").expect();
        assertThat(runOnce(manager, manager, config, "localhost/first")).startsWith("Complete");
        manager.skep("access", "enable").expect();
        assertThat(runOnce(manager, manager, config, "localhost/second")).contains("Rejected", "No such image");
        manager.docker("node", "update", "--label-add", "io.skep.registry=push", worker.name())
                .expect();
        assertThat(runOnce(manager, manager, config, "localhost/second")).startsWith("Complete");
    }

    /** Runs a task on one node that reads the file of the built image, and returns how it ended. */
    private String runOnce(LabHost manager, LabHost node, String config, String... flagsAndImage) {
        List<String> command = new ArrayList<>(List.of(
                config,
                "service",
                "create",
                "--detach",
                "--no-resolve-image",
                "--restart-condition=none",
                "--network=host",
                "--constraint=node.hostname==" + node.name()));
        command.addAll(List.of(flagsAndImage));
        command.addAll(List.of("cat", "/word"));
        String service = manager.docker(command.toArray(String[]::new)).lines().getFirst();
        Supplier<String> state =
                () -> manager.docker("service", "ps", "--no-trunc", "--format={{.CurrentState}} {{.Error}}", service)
                        .expect();
        Await.until(
                "the task has ended", PATIENCE, () -> state.get().matches("(?s)(Complete|Rejected|Failed).*"), state);
        return state.get();
    }

    /** The node only reports another architecture; it still runs this machine's binaries. */
    private void aNodeOfAnotherPlatformBuildsForIt(LabSwarm swarm, LabHost manager, LabRegistry registry)
            throws IOException {
        lab.add(4)
                .startWithContainers(
                        List.of("env", "SKEP_JAVA_OPTIONS=-Dskep.architecture=aarch64"),
                        "--insecure-registry",
                        registry.address());
        swarm.join(lab.host(4), "worker");
        lab.installBuildx();
        assertThat(manager.docker("buildx", "inspect").expect())
                .containsPattern("Platforms: +linux/amd64, .*linux/arm64");
        Path directory = Files.createDirectories(lab.state().resolve("platforms"));
        Files.writeString(directory.resolve("word"), "honey\n");
        Files.writeString(directory.resolve("Dockerfile"), """
                FROM --platform=linux/amd64 %s/bb:1 AS programs
                FROM scratch AS base
                COPY --from=programs / /
                FROM base
                ARG BUILDPLATFORM FAIL=false
                COPY word /
                RUN --mount=type=secret,id=word,env=SECRET echo "$BUILDPLATFORM $SECRET" >>/word && cat /word
                RUN ! $FAIL
                """.formatted(registry.address()));
        String image = registry.address() + "/platforms";
        String[] build = {
            "buildx",
            "build",
            "--progress=plain",
            "--platform=linux/amd64,linux/arm64",
            "--secret=id=word,src=" + directory.resolve("word"),
            "--tag=" + image,
            "--push",
            directory.toString()
        };

        Shell.Result built = manager.docker(build);

        assertThat(built.expect() + built.err())
                .contains("[linux/arm64] build on node " + lab.host(4).name())
                .containsPattern("\\[linux/arm64 .*RUN --mount=type=secret");
        assertThat(manager.docker("manifest", "inspect", "--insecure", image).expect())
                .contains("\"architecture\": \"amd64\"", "\"architecture\": \"arm64\"");
        assertThat(lab.host(4)
                        .docker("run", "--rm", "--network", "none", image, "cat", "/word")
                        .expect())
                .isEqualTo("honey\nlinux/arm64 honey");

        build[3] = "--platform=linux/arm64";
        build[6] = "--build-arg=FAIL=true";
        Shell.Result failed = manager.docker(build);

        assertThat(failed.expectFailure()).contains("Dockerfile:8", ">>> RUN ! $FAIL", "exit code: 1");
        // Only containerd lists the containers of builds.
        assertThat(lab.host(4).containerd("containers", "ls", "-q"))
                .isSubsetOf(lab.host(4).docker("ps", "-aq", "--no-trunc").lines());
    }

    private static void create(LabHost manager, String name, String image) {
        manager.docker(
                        "service",
                        "create",
                        "--detach",
                        "--mode",
                        "global",
                        "--network",
                        "host",
                        "--name",
                        name,
                        image,
                        "sh",
                        "-c",
                        "cat /word; trap 'exit 0' TERM; while :; do sleep 3600 & wait $!; done")
                .expect();
    }
}
