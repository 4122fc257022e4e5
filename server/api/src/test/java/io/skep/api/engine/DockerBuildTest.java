package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.SimpleFileServer;
import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.common.Digests;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Images built by the real docker command line, against a real engine on a containerd of its own. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(240)
@Tag("privileged")
class DockerBuildTest {
    private static final String PLUGIN = "usr/libexec/docker/cli-plugins/docker-buildx";

    private EngineFixture served;
    private DockerCli docker;
    private Path context;

    @BeforeAll
    void start() throws Exception {
        served = new EngineFixture("/skep-build-test");
        served.importImage();
        docker = new DockerCli(
                DockerCli.programs().findFirst().orElseThrow(),
                Map.of("DOCKER_HOST", "unix://" + served.socket(), "DOCKER_BUILDKIT", "0"));
        context = served.directory.resolve("context");
        Files.createDirectories(context.resolve("folder"));
        Files.writeString(context.resolve("a.txt"), "a\n");
        Files.writeString(context.resolve("folder/b"), "b\n");
    }

    /** Returns a docker CLI with the buildx plugin. */
    private DockerCli buildx() throws IOException {
        Path config = served.directory.resolve("config");
        Path plugins = config.resolve("cli-plugins");
        if (!Files.exists(plugins)) {
            Files.createDirectories(plugins);
            Path plugin = Path.of(System.getProperty("skep.newer.docker"), PLUGIN);
            Files.createSymbolicLink(plugins.resolve("docker-buildx"), plugin);
        }
        return new DockerCli(
                docker.program(),
                Map.of(
                        "DOCKER_HOST",
                        "unix://" + served.socket(),
                        "DOCKER_CONFIG",
                        config.toString(),
                        "SOURCE_DATE_EPOCH",
                        "1700000000"));
    }

    @Test
    void exportsReproduciblyToClient() throws Exception {
        Path here = Files.createDirectories(served.directory.resolve("sent"));
        Files.writeString(here.resolve("Dockerfile"), """
                FROM bb AS made
                RUN echo made >/made && busybox ln /made /again && busybox mkdir -m 1750 /kept
                FROM scratch
                COPY --from=made /made /again /kept /out/
                COPY --from=made --parents /kept /
                """);
        for (String turn : List.of("1", "2")) {
            buildx().ok(
                            "buildx",
                            "build",
                            "--no-cache",
                            "--output=type=local,dest=" + here.resolve("local" + turn),
                            "--output=type=tar,dest=" + here.resolve("tar" + turn),
                            "--output=type=oci,name=sent:1,dest=" + here.resolve("oci" + turn),
                            "--metadata-file=" + here.resolve("told"),
                            here.toString());
        }

        assertThat(here.resolve("local1/out/again")).hasContent("made\n");
        assertThat(Files.getAttribute(here.resolve("local1/kept"), "unix:mode")).isEqualTo(0041750);
        assertThat(Files.getLastModifiedTime(here.resolve("local1/out/made")).toMillis())
                .isEqualTo(1_700_000_000_000L);
        assertThat(here.resolve("tar2")).hasSameBinaryContentAs(here.resolve("tar1"));
        assertThat(here.resolve("oci2")).hasSameBinaryContentAs(here.resolve("oci1"));
        assertThat(here.resolve("told")).content().contains("containerimage.digest");
        assertThat(docker.ok("images", "-q", "sent")).isEmpty();
        docker.ok("load", "-i", here.resolve("oci1").toString());
        assertThat(docker.ok("inspect", "-f", "{{.Created}}", "sent:1")).startsWith("2023-11-14T22:13:20Z");
        leavesNothing();
    }

    private static void git(Path directory, String... arguments) throws Exception {
        List<String> command = new ArrayList<>(
                List.of("git", "-c", "user.name=bee", "-c", "user.email=bee@example.com", "-C", directory.toString()));
        command.addAll(List.of(arguments));
        assertThat(new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .start()
                        .waitFor())
                .as(command.toString())
                .isZero();
    }

    @Test
    void fetchesRemoteSources() throws Exception {
        Path files = Files.createDirectories(served.directory.resolve("server"));
        Path repository = Files.createDirectories(files.resolve("r"));
        Files.createDirectories(repository.resolve("part"));
        git(repository, "init", "--quiet", "-b", "trunk");
        Files.writeString(repository.resolve("part/in-part"), "x");
        Files.writeString(files.resolve("file"), "of a server\n");
        HttpServer server = SimpleFileServer.createFileServer(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), files, SimpleFileServer.OutputLevel.NONE);
        server.start();
        try {
            String address = "127.0.0.1:" + server.getAddress().getPort();
            String digest = Digests.of(Files.readAllBytes(files.resolve("file")));
            Path named = Files.createDirectories(served.directory.resolve("named"));
            Files.writeString(named.resolve("own"), "named\n");
            Files.writeString(repository.resolve("part/Dockerfile"), """
                    FROM bb
                    ADD --checksum=%s http://bee:honey@%s/file /got/
                    ADD http://%s/r.git#trunk:part /tree
                    COPY . /here
                    RUN --mount=from=named,target=/named cat /got/file /named/own >/all && cat /tree/in-part /here/in-part
                    """.formatted(digest, address, address));
            git(repository, "add", ".");
            git(repository, "commit", "--quiet", "-m", "one");
            git(files, "clone", "--quiet", "--bare", "r", "r.git");
            git(files.resolve("r.git"), "update-server-info");

            buildx().ok(
                            "buildx",
                            "build",
                            "--tag=fetched",
                            "--build-context=named=" + named,
                            "http://" + address + "/r.git#trunk:part");
        } finally {
            server.stop(0);
        }

        assertThat(docker.ok("run", "--rm", "--network", "none", "fetched", "cat", "/all"))
                .isEqualTo("of a server\nnamed\n");
        assertThat(docker.ok("history", "--no-trunc", "fetched"))
                .contains("ADD http://")
                .doesNotContain("honey");
        leavesNothing();
    }

    @Test
    void transfersOnlyChangedFiles() throws Exception {
        Path here = Files.createDirectories(served.directory.resolve("changing"));
        Files.writeString(here.resolve("Dockerfile"), "FROM scratch\nCOPY *.txt /\n");
        Instant exact = Instant.parse("2024-05-06T07:08:09.123456789Z");
        Instant whole = Instant.parse("2024-05-06T07:08:09Z");
        List<String> seen = new ArrayList<>();
        for (String word : List.of("one", "two")) {
            for (String name : List.of("exact.txt", "whole.txt", "new-" + word + ".txt")) {
                Files.writeString(here.resolve(name), word);
            }
            if (word.equals("two")) {
                Files.delete(here.resolve("new-one.txt"));
            }
            LinuxFiles.setModified(here.resolve("exact.txt"), exact);
            LinuxFiles.setModified(here.resolve("whole.txt"), whole);
            Path out = served.directory.resolve("changed-" + word);
            buildx().ok("buildx", "build", "--output=" + out, here.toString());
            seen.add(Files.readString(out.resolve("exact.txt")) + Files.readString(out.resolve("whole.txt")));
            assertThat(out.resolve("new-" + word + ".txt")).exists();
        }

        // The old content shows that the file was not sent again, because its size and modification time are unchanged.
        assertThat(seen).containsExactly("oneone", "onetwo");
        assertThat(served.directory.resolve("changed-two/new-one.txt")).doesNotExist();
    }

    @AfterAll
    void stop() throws IOException {
        served.close();
    }

    private DockerCli.Result build(String dockerfile, String... arguments) throws Exception {
        Files.writeString(context.resolve("Dockerfile"), dockerfile);
        String[] command = new String[arguments.length + 2];
        command[0] = "build";
        System.arraycopy(arguments, 0, command, 1, arguments.length);
        command[command.length - 1] = context.toString();
        return docker.run(command);
    }

    private void leavesNothing() throws Exception {
        assertThat(served.engine.containers().all()).isEmpty();
        assertThat(served.directory.resolve("data/engine/builds")).isEmptyDirectory();
        assertThat(served.directory.resolve("run/builds")).isEmptyDirectory();
    }

    @Test
    void buildsDockerfile() throws Exception {
        String dockerfile = """
                ARG BASE=bb
                FROM $BASE AS tools
                ARG WORD=none
                RUN echo $WORD >/word && echo to-be-seen
                FROM bb
                WORKDIR /app/in
                COPY --from=tools /word .
                COPY --chown=7:8 --chmod=640 a.txt folder /app/files/
                RUN ["sh", "-c", "cat word /app/files/a.txt /app/files/b >all"]
                USER 5
                LABEL one=1
                CMD ["cat", "all"]
                """;
        DockerCli.Result first = build(dockerfile, "-t", "built", "-t", "built:2", "--build-arg", "WORD=hive");

        assertThat(first.exit()).as(first.toString()).isZero();
        assertThat(first.out())
                .contains("to-be-seen", "Successfully built ", "Successfully tagged built:latest", "built:2");
        assertThat(docker.ok("run", "--rm", "--network", "none", "built")).isEqualTo("hive\na\nb\n");
        String id = docker.ok("inspect", "-f", "{{.Id}}", "built:2");
        assertThat(docker.ok(
                        "inspect", "-f", "{{.Config.User}} {{.Config.WorkingDir}} {{.Config.Labels.one}}", "built"))
                .isEqualTo("5 /app/in 1\n");

        DockerCli.Result again = build(dockerfile, "-q", "--build-arg", "WORD=hive");
        assertThat(again.out()).isEqualTo(id);
        assertThat(build(dockerfile, "-q", "--build-arg", "WORD=other").out()).isNotEqualTo(id);
        leavesNothing();
    }

    @Test
    void extractsWithOwnerAndOmitsIgnoredDockerfile() throws Exception {
        Path here = Files.createDirectories(served.directory.resolve("ignoring"));
        Files.copy(served.directory.resolve("root.tar"), here.resolve("root.tar"));
        Files.writeString(here.resolve(".dockerignore"), "Dockerfile\n.dockerignore\n");
        Files.writeString(here.resolve("Dockerfile"), """
                FROM bb
                COPY . /all
                ADD --chown=5:6 root.tar /own
                RUN echo has $(busybox ls -A /all) of $(busybox stat -c %u:%g /own/bin/busybox)
                """);
        assertThat(docker.ok("build", here.toString())).contains("has root.tar of 5:6");
    }

    @Test
    void reportsFailureAndCleansUp() throws Exception {
        DockerCli.Result failed = build("FROM bb\nRUN touch /x && exit 7\n", "-t", "half");

        assertThat(failed.exit()).isEqualTo(7);
        assertThat(failed.err()).contains("The command '/bin/sh -c touch /x && exit 7' returned a non-zero code: 7");
        assertThat(build("FROM bb\nRUNN x\n").err())
                .contains("dockerfile parse error on line 2: unknown instruction: RUNN (did you mean RUN?)");
        assertThat(build("FROM bb\nCOPY gone /\n").err()).contains("\"/gone\": not found");
        assertThat(docker.run("inspect", "half").exit()).isEqualTo(1);
        leavesNothing();
    }
}
