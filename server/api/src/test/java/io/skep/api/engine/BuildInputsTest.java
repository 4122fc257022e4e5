package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a build's inputs with buildx and a real engine: contexts, downloads, the SSH agent and copied files. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(240)
@Tag("privileged")
class BuildInputsTest {
    /** The Authorization header of the last request for each path, or "none". */
    private final Map<String, String> authorizations = new ConcurrentHashMap<>();

    private EngineFixture served;
    private DockerCli docker;
    private HttpServer web;
    private Path webRoot;
    private Path context;

    @BeforeAll
    void start() throws Exception {
        served = new EngineFixture("/skep-build-inputs-test");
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
                        "TOKEN",
                        "royal-jelly"));
        webRoot = Files.createDirectory(served.directory.resolve("web"));
        Files.writeString(webRoot.resolve("file"), "downloaded");
        web = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        web.createContext("/", this::serve);
        web.start();
    }

    @BeforeEach
    void createContext() throws IOException {
        context = Files.createTempDirectory(served.directory, "context");
    }

    @AfterAll
    void stop() throws IOException {
        web.stop(0);
        served.close();
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            String path = exchange.getRequestURI().getPath();
            authorizations.put(
                    path,
                    Optional.ofNullable(exchange.getRequestHeaders().getFirst("Authorization"))
                            .orElse("none"));
            String location = switch (path) {
                case "/to-other-host" -> "http://localhost:" + web.getAddress().getPort() + "/file";
                case "/to-local-file" -> webRoot.resolve("file").toUri().toString();
                case "/loop" -> "/loop";
                default -> "";
            };
            Path file = webRoot.resolve(path.substring(1));
            if (!location.isEmpty()) {
                exchange.getResponseHeaders().set("Location", location);
                exchange.sendResponseHeaders(302, -1);
            } else if (Files.isRegularFile(file)) {
                exchange.sendResponseHeaders(200, Files.size(file));
                Files.copy(file, exchange.getResponseBody());
            } else {
                exchange.sendResponseHeaders(404, -1);
            }
        }
    }

    private String url(String path) {
        return "http://127.0.0.1:" + web.getAddress().getPort() + path;
    }

    private Path output() {
        return context.resolveSibling(context.getFileName() + "-output");
    }

    private DockerCli.Result buildx(String source, String... flags) throws Exception {
        return docker.run(
                Stream.concat(Stream.of("buildx", "build", "--output", output().toString(), source), Stream.of(flags))
                        .toArray(String[]::new));
    }

    private DockerCli.Result build(String dockerfile, String... flags) throws Exception {
        Files.writeString(context.resolve("Dockerfile"), dockerfile);
        return buildx(context.toString(), flags);
    }

    /** Returns the directory with the files of a successful build. */
    private Path outputOf(DockerCli.Result result) {
        assertThat(result.exit()).as(result.err()).isZero();
        return output();
    }

    private static String errorOf(DockerCli.Result result) {
        assertThat(result.exit()).as(result.err()).isEqualTo(1);
        return result.err();
    }

    private String run(String... command) throws Exception {
        ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
        builder.environment().putAll(docker.environment());
        Process process = builder.start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }

    /** Copies a host binary and its shared libraries into a directory, under their own paths. */
    private void copyWithLibraries(String binary, Path root) throws Exception {
        Stream<String> libraries =
                Pattern.compile("/\\S+").matcher(run("ldd", binary)).results().map(MatchResult::group);
        for (String file :
                Stream.concat(Stream.of(binary), libraries).distinct().toList()) {
            Path copy = root.resolve(file.substring(1));
            Files.createDirectories(copy.getParent());
            Files.copy(Path.of(file), copy);
        }
    }

    @Test
    void forwardsSshAgentOnlyToStepsThatMountIt() throws Exception {
        Path key = served.directory.resolve("key");
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", key.toString());
        copyWithLibraries("/usr/bin/ssh-add", context.resolve("root"));
        Files.copy(key.resolveSibling("key.pub"), context.resolve("root/key.pub"));

        Path files = outputOf(build("""
                FROM bb AS steps
                COPY root /
                WORKDIR /out
                RUN --mount=type=ssh,id=deploy /usr/bin/ssh-add -L >keys && /usr/bin/ssh-add -T /key.pub
                RUN --mount=type=ssh,id=deploy,target=/agent,uid=7,gid=8,mode=0660 \\
                    busybox stat -c '%n %F %u:%g %a' $SSH_AUTH_SOCK >socket
                RUN echo "[$SSH_AUTH_SOCK]" $(busybox find / -xdev -type s) >later
                FROM scratch
                COPY --from=steps /out /
                """, "--ssh", "deploy=" + key));

        assertThat(files.resolve("keys"))
                .content()
                .startsWith(Files.readString(context.resolve("root/key.pub")).strip());
        assertThat(files.resolve("socket")).hasContent("/agent socket 7:8 660");
        assertThat(files.resolve("later")).hasContent("[]");
    }

    @Test
    void missingSshAgentFailsOnlyStepsThatRequireIt() throws Exception {
        assertThat(errorOf(build("""
                FROM bb
                RUN --mount=type=ssh test ! -e "$SSH_AUTH_SOCK"
                RUN --mount=type=ssh,id=deploy,required true
                """))).contains("unset ssh forward key deploy", "Dockerfile:3");
    }

    @Test
    void copyAppliesNamedOwnersAndSymbolicModesAndKeepsLinks() throws Exception {
        Path files = outputOf(build("""
                FROM bb AS source
                WORKDIR /tree
                RUN echo x >plain && busybox chmod 600 plain && busybox ln plain hard && busybox ln -s plain soft \\
                    && busybox mkfifo -m 600 fifo && busybox mkdir -m 700 directory
                FROM bb AS steps
                COPY <<EOF /etc/passwd
                root:x:0:0::/:/bin/sh
                bee:x:1001:1002::/:/bin/sh
                EOF
                COPY <<EOF /etc/group
                hive:x:1003:
                EOF
                COPY --from=source --chown=bee --chmod=go+rX /tree /copy/
                COPY --from=source --chown=bee:hive /tree/plain /copy/grouped
                COPY --chown=5 --chmod=750 <<EOF /copy/inline
                text
                EOF
                RUN cd /copy && busybox stat -c '%n %A %u:%g %h' fifo grouped hard inline plain soft >/listing \\
                    && busybox stat -c '%n %A %u:%g' directory >>/listing
                FROM scratch
                COPY --from=steps /listing /copy/inline /
                """));

        assertThat(Files.readAllLines(files.resolve("listing")))
                .containsExactly(
                        "fifo prw-r--r-- 1001:1002 1",
                        "grouped -rw------- 1001:1003 1",
                        "hard -rw-r--r-- 1001:1002 2",
                        "inline -rwxr-x--- 5:5 1",
                        "plain -rw-r--r-- 1001:1002 2",
                        "soft lrwxrwxrwx 1001:1002 1",
                        "directory drwxr-xr-x 1001:1002");
        assertThat(files.resolve("inline")).hasContent("text");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            with-file      | with-directory | cannot copy to non-directory: /entry
            with-directory | with-file      | cannot overwrite directory entry with a file
            """)
    void copyRejectsConflictOfFileAndDirectory(String first, String second, String error) throws Exception {
        Files.createFile(Files.createDirectory(context.resolve("with-file")).resolve("entry"));
        Files.createDirectories(context.resolve("with-directory/entry"));

        assertThat(errorOf(build("FROM scratch\nCOPY %s /\nCOPY %s /\n".formatted(first, second))))
                .contains(error, "Dockerfile:3");
    }

    @Test
    void redirectToAnotherHostDropsCredentials() throws Exception {
        Path files = outputOf(build(
                "FROM scratch\nADD " + url("/to-other-host") + " /result\n",
                "--secret",
                "id=HTTP_AUTH_TOKEN_127.0.0.1,env=TOKEN"));

        assertThat(files.resolve("result")).hasContent("downloaded");
        assertThat(authorizations)
                .containsEntry("/to-other-host", "Bearer royal-jelly")
                .containsEntry("/file", "none");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            /missing       | invalid response status 404
            /loop          | stopped after 10 redirects
            /to-local-file | unsupported URL scheme file
            """)
    void failedDownloadNamesItsCause(String path, String error) throws Exception {
        assertThat(errorOf(build("FROM scratch\nADD " + url(path) + " /result\n")))
                .contains(error);
    }

    private Path archiveContext(String name, String content) throws Exception {
        Files.writeString(context.resolve("Dockerfile"), "FROM scratch\nCOPY data /result\n");
        Files.writeString(context.resolve("data"), content);
        Path archive = webRoot.resolve(name);
        run("tar", "-C", context.toString(), "-czf", archive.toString(), ".");
        return archive;
    }

    @Test
    void readsContextArchiveFromStandardInput() throws Exception {
        Path archive = archiveContext("stdin.tar.gz", "from stdin");

        run(
                "sh",
                "-c",
                "\"$0\" buildx build --output \"$1\" - <\"$2\"",
                docker.program(),
                output().toString(),
                archive.toString());

        assertThat(output().resolve("result")).hasContent("from stdin");
    }

    @Test
    void downloadsContextArchive() throws Exception {
        archiveContext("context.tar.gz", "from a URL");

        assertThat(outputOf(buildx(url("/context.tar.gz"))).resolve("result")).hasContent("from a URL");
    }

    @Test
    void namedContextsReplaceBaseImageAndCopySource() throws Exception {
        archiveContext("named.tar.gz", "remote");
        Path base = Files.createTempDirectory(served.directory, "base");
        Files.writeString(base.resolve("local"), "local");

        Path files = outputOf(build(
                "FROM base\nCOPY --from=assets data /remote\n",
                "--build-context=base=" + base,
                "--build-context=assets=" + url("/named.tar.gz")));

        for (String name : List.of("local", "remote")) {
            assertThat(files.resolve(name)).hasContent(name);
        }
    }
}
