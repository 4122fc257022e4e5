package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.engine.workspace.BuildWorkspace;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the requests that buildx and compose make beyond a plain build, against a real engine. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(240)
@Tag("privileged")
class BuildClientsTest {
    private EngineFixture served;
    private DockerCli docker;
    private Path context;

    @BeforeAll
    void start() throws Exception {
        served = new EngineFixture("/skep-build-clients-test");
        served.importImage();
        Path config = Files.createDirectory(served.directory.resolve("config"));
        Files.createSymbolicLink(
                config.resolve("cli-plugins"),
                Path.of(System.getProperty("skep.newer.docker"), "usr/libexec/docker/cli-plugins"));
        docker = new DockerCli(
                DockerCli.programs().findFirst().orElseThrow(),
                Map.of(
                        "DOCKER_HOST",
                        "unix://" + served.socket(),
                        "DOCKER_CONFIG",
                        config.toString(),
                        "WORD",
                        "royal-jelly"));
    }

    @BeforeEach
    void begin() throws IOException {
        context = Files.createTempDirectory(served.directory, "context");
    }

    @AfterAll
    void stop() throws IOException {
        served.close();
    }

    private DockerCli.Result build(String dockerfile, String... flags) throws Exception {
        Files.writeString(context.resolve("Dockerfile"), dockerfile);
        return docker.run(Stream.concat(Stream.of("buildx", "build", context.toString()), Stream.of(flags))
                .toArray(String[]::new));
    }

    private String built(String dockerfile, String... flags) throws Exception {
        DockerCli.Result result = build(dockerfile, flags);
        assertThat(result.exit()).as(result.err()).isZero();
        return result.err();
    }

    @Test
    void canceledBuildIsInHistoryAndLeavesNoSecretOnDisk() throws Exception {
        Files.writeString(context.resolve("Dockerfile"), """
                FROM bb
                RUN echo open-$((1 + 1))
                RUN --mount=type=secret,id=WORD,env=TOLD echo got $TOLD && sleep 1000
                """);
        ProcessBuilder command = new ProcessBuilder(
                served.directory.resolve("config/cli-plugins/docker-buildx").toString(),
                "build",
                "--secret=id=WORD",
                "--build-arg=API_TOKEN=royal-jelly",
                "--build-arg=MIRROR=http://bee:royal-jelly@localhost/",
                context.toString());
        command.environment().putAll(docker.environment());
        Process client = command.start();
        try {
            assertThat(client.errorReader().lines().anyMatch(line -> line.endsWith("got royal-jelly")))
                    .isTrue();
            assertThat(filesWith("royal-jelly")).isEmpty();
            assertThat(docker.ok("buildx", "history", "inspect")).contains("(running)");
        } finally {
            client.toHandle().destroy();
            client.waitFor();
        }
        // This command waits until the build has finished.
        docker.ok("buildx", "history", "logs");

        assertThat(docker.ok("buildx", "history", "inspect")).contains("Canceled", "API_TOKEN", "xxxxx@localhost");
        assertThat(docker.run("buildx", "history", "logs").err()).contains("open-2", "with secrets is not kept");
        assertThat(filesWith("royal-jelly")).isEmpty();
        assertThat(served.engine.containers().all()).isEmpty();
        assertThat(served.directory.resolve("run/builds")).isEmptyDirectory();
        docker.ok("buildx", "history", "rm", "--all");
        assertThat(docker.ok("buildx", "history", "ls")).hasLineCount(1);
    }

    @Test
    void aSessionEndsWithItsClient() throws Exception {
        try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(served.socket()))) {
            client.write(StandardCharsets.US_ASCII.encode(String.join(
                    "\r\n",
                    "POST /session HTTP/1.1",
                    "Host:",
                    "Connection: Upgrade",
                    "Upgrade: h2c",
                    "X-Docker-Expose-Session-Uuid: gone",
                    "\r\n")));
            BufferedReader answer = new BufferedReader(Channels.newReader(client, StandardCharsets.ISO_8859_1));
            assertThat(answer.readLine()).contains("101");

            client.shutdownOutput();

            assertThat(CompletableFuture.supplyAsync(() -> answer.lines().count()))
                    .succeedsWithin(Duration.ofSeconds(20));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"file", "repository.git"})
    void unresponsiveServerDoesNotBlockCancellation(String name) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            server.setSoTimeout(60_000);
            Files.writeString(
                    context.resolve("Dockerfile"),
                    "FROM bb\nADD http://127.0.0.1:" + server.getLocalPort() + "/" + name + " /\n");
            ProcessBuilder command = new ProcessBuilder(
                    served.directory.resolve("config/cli-plugins/docker-buildx").toString(),
                    "build",
                    context.toString());
            command.environment().putAll(docker.environment());
            Process client = command.start();
            try (Socket asked = server.accept()) {
                asked.setSoTimeout(20_000);
                assertThat(asked.getInputStream().readNBytes(3)).asString().isEqualTo("GET");

                client.toHandle().destroy();

                assertThat(asked.getInputStream().readAllBytes()).asString().contains(name);
            } finally {
                client.toHandle().destroy();
                client.waitFor();
            }
            // This command waits until the build has finished.
            docker.ok("buildx", "history", "logs");
        }
    }

    @Test
    void warnsAboutBaseImageOfAnotherPlatform() throws Exception {
        docker.ok(
                "import",
                "--platform=linux/s390x",
                served.directory.resolve("root.tar").toString(),
                "foreign");

        assertThat(build("FROM foreign\n", "--check").out())
                .contains(
                        "WARNING: InvalidBaseImagePlatform\n",
                        "Base image foreign was pulled with platform \"linux/s390x\", expected \"linux/");
    }

    /** Searches the files of the engine and its containerd on disk, without descending into mounts. */
    private List<String> filesWith(String text) throws IOException {
        return new ProcessBuilder(
                        "find", "data", "run", "-xdev", "-type", "f", "-size", "+0", "-exec", "grep", "-l", text, "{}",
                        "+")
                .directory(served.directory.toFile())
                .redirectErrorStream(true)
                .start()
                .inputReader()
                .lines()
                .filter(line -> !line.contains("No such file"))
                .toList();
    }

    @Test
    void composeServiceUsesAnotherAsBase() throws Exception {
        Path file = Files.writeString(context.resolve("compose.yaml"), """
                services:
                  one:
                    build: {dockerfile_inline: "FROM bb\\nCOPY compose.yaml /"}
                  two:
                    image: linked
                    build:
                      dockerfile_inline: "FROM first\\nCOPY --from=first /compose.yaml /again"
                      additional_contexts: {first: "service:one"}
                """);
        DockerCli.Result result = docker.run("compose", "-f", file.toString(), "build");
        assertThat(result.exit()).as(result.toString()).isZero();
        assertThat(result.err()).doesNotContain("error");
        assertThat(file).hasContent(docker.ok("run", "--rm", "--network=none", "linked", "cat", "/again"));
    }

    @Test
    void warnsOfVariablesAndIgnoredFiles() throws Exception {
        Files.writeString(context.resolve(".dockerignore"), "*.log\n");
        String dockerfile = """
                # check=experimental=CopyIgnoredFile
                ARG TAG
                FROM bb$TAGS AS unused
                COPY a.log /
                FROM bb:$TAG
                ARG DECLARED FOLDER=/a
                ENV B=$DECLARED$FOLDR
                """;
        assertThat(build(dockerfile, "--check", "--build-arg=TAG=latest").out())
                .contains(
                        "4 warnings",
                        "FROM argument 'TAGS' is not declared (did you mean TAG?)",
                        "Attempting to Copy file \"a.log\" that is excluded by .dockerignore",
                        "Default value for ARG bb:$TAG results in empty or invalid base image name");
        assertThat(built(dockerfile, "--build-arg=TAG=latest"))
                .contains("UndefinedVar: Usage of undefined variable '$FOLDR' (did you mean $FOLDER?) (line 7)");
    }

    @Test
    void rejectsUnsupportedFeatures() throws Exception {
        assertThat(build("# syntax=bee/yaml\nsteps: []\n").err()).contains("frontend \"bee/yaml\" is not supported");
        assertThat(build("FROM bb\n", "--sbom=true").err()).contains("attestation sbom is not supported");
        String ofHost = "# syntax=docker/dockerfile:1.7-labs\nFROM bb\nRUN --network=host cat /etc/hosts\n";
        assertThat(build(ofHost).err()).contains("network.host is not allowed");
        assertThat(built(ofHost, "--allow=network.host", "--add-host=gate:host-gateway"))
                .containsPattern("\\d\tgate");
    }

    @Test
    void layersRecordDeletions() throws Exception {
        built("""
                FROM bb AS made
                RUN busybox mkdir -p /t/anew /t/gone && echo >/t/anew/old && echo >/t/file && echo >/t/stays
                RUN cd /t && busybox rm -r anew gone file && busybox mkdir anew && echo >anew/new
                FROM scratch
                COPY --from=made /t /
                """, "--output=" + context.resolve("out"));
        try (Stream<Path> files = Files.walk(context.resolve("out"))) {
            assertThat(files.map(each -> String.valueOf(each.getFileName())))
                    .containsExactlyInAnyOrder("out", "anew", "new", "stays");
        }
    }

    @Test
    void prunesOnlyMatchingCacheRecords() throws Exception {
        served.engine.pruneBuildCache(_ -> true);
        Files.write(context.resolve("large"), new byte[1 << 20]);
        String dockerfile = "FROM scratch AS one\nCOPY large /\nFROM one AS two\nWORKDIR /small\n";
        built(dockerfile);
        assertThat(built(dockerfile, "--no-cache-filter=two")).containsOnlyOnce("CACHED");

        docker.ok("buildx", "prune", "-f", "--filter=type=source.local");
        assertThat(docker.ok("buildx", "du", "--verbose"))
                .contains("COPY large", "WORKDIR")
                .doesNotContain("local source");
        docker.ok("buildx", "prune", "-f", "--max-used-space=500kb");
        assertThat(served.engine.buildCache())
                .extracting(BuildWorkspace.CacheRecord::description)
                .containsExactly("[two 1/1] WORKDIR /small");
    }
}
