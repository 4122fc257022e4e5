package io.skep.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Images that nodes have from each other. */
@ExtendWith(Evidence.class)
class ClusterImagesTest {
    private final Lab lab = new Lab("imgs", "10.87.4");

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
    void anImageComesFromOutsideOnceAndOneThatIsBuiltHereNeedsNoRegistry() throws Exception {
        Swarm swarm = new Swarm(lab);
        for (int i = 1; i <= 3; i++) {
            lab.add(i);
        }
        try (Registry registry = new Registry(lab)) {
            for (int i = 1; i <= 3; i++) {
                lab.host(i).startWithContainers("--insecure-registry", registry.address());
            }
            Host manager = lab.host(1);
            swarm.init(manager);
            swarm.join(lab.host(2), "worker");
            swarm.join(lab.host(3), "worker");
            String image = registry.address() + "/bb:1";
            manager.load(lab.image());
            manager.docker("tag", "bb:1", image).expect();
            manager.docker("push", "-q", image).expect();
            // The command line has the configuration read to learn the platform.
            String configuration = "/blobs/"
                    + manager.docker("inspect", "-f", "{{.Id}}", "bb:1").lines().getFirst();
            manager.docker("rmi", "-f", image, "bb:1", "bb:2", "bb:latest").expect();

            create(manager, "pulled", image);
            swarm.awaitRunning(manager, "pulled", 3);
            assertThat(fetched())
                    .filteredOn(each -> !each.equals(configuration))
                    .hasSize(1);
            assertThat(fetched()).hasSizeLessThanOrEqualTo(3);

            Path folder = Files.createDirectories(lab.state().resolve("context"));
            Files.writeString(folder.resolve("Dockerfile"), "FROM " + image + "\nRUN echo made here >/word\n");
            manager.docker("build", "-t", "built", folder.toString()).expect();
            create(manager, "built", "built");
            swarm.awaitRunning(manager, "built", 3);
            assertThat(manager.docker("service", "logs", "--raw", "built").lines())
                    .containsExactly("made here", "made here", "made here");
            aBoardOfAnotherPlatformBuildsForIt(swarm, manager, registry);
        }
    }

    /** The board says that it is another one; what runs there are programs of this machine all the same. */
    private void aBoardOfAnotherPlatformBuildsForIt(Swarm swarm, Host manager, Registry registry) throws IOException {
        lab.add(4)
                .startWithContainers(
                        List.of("env", "SKEP_JAVA_OPTIONS=-Dskep.architecture=aarch64"),
                        "--insecure-registry",
                        registry.address());
        swarm.join(lab.host(4), "worker");
        lab.installBuildx();
        assertThat(manager.docker("buildx", "inspect").expect())
                .containsPattern("Platforms: +linux/amd64, .*linux/arm64");
        Path folder = Files.createDirectories(lab.state().resolve("platforms"));
        Files.writeString(folder.resolve("word"), "honey\n");
        Files.writeString(folder.resolve("Dockerfile"), """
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
            "--secret=id=word,src=" + folder.resolve("word"),
            "--tag=" + image,
            "--push",
            folder.toString()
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

    private static void create(Host manager, String name, String image) {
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
