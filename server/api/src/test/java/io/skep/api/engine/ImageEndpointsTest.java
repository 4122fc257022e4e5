package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.api.PlainRegistry;
import io.skep.api.TokenRegistry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests images with the real docker CLI, containerd and registry. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ImageEndpointsTest {
    private Path directory;
    private PlainRegistry registry;
    private String address;
    private EngineFixture served;

    @BeforeAll
    void start() throws Exception {
        served = new EngineFixture("");
        directory = served.directory;
        registry = new PlainRegistry(directory);
        address = registry.address();
        Files.createDirectories(directory.resolve("files/bin"));
        Files.copy(Path.of("/bin/busybox"), directory.resolve("files/bin/echo"));
        // Larger than the body limit of buffered requests.
        Files.write(directory.resolve("files/large"), new byte[12 << 20]);
        run(
                "tar",
                "-C",
                directory.resolve("files").toString(),
                "-cf",
                directory.resolve("files.tar").toString(),
                ".");
    }

    private static void run(String... command) throws Exception {
        assertThat(new ProcessBuilder(command).inheritIO().start().waitFor()).isZero();
    }

    private String list(String version) throws Exception {
        Path answer = directory.resolve("list");
        String url = "http://localhost/v" + version + "/images/json";
        run(
                "curl",
                "-sf",
                "-o",
                answer.toString(),
                "--unix-socket",
                served.socket().toString(),
                url);
        return Files.readString(answer);
    }

    @AfterAll
    void stop() throws IOException {
        registry.close();
        served.close();
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void imagesRoundTripWithDockerCli(String program) throws Exception {
        DockerCli docker = DockerCli.on(program, served.socket());
        String name = address + "/hive/bee:1";
        String files = directory.resolve("files.tar").toString();
        String id = docker.ok("import", "-c", "CMD [\"/bin/echo\",\"hi\"]", files, name)
                .strip();
        assertThat(id).startsWith("sha256:");
        assertThat(docker.ok("push", name)).contains("1: digest: sha256:");
        docker.ok("tag", name, "bee:two");
        assertThat(docker.ok("images", "--format", "{{.Repository}}:{{.Tag}}").lines())
                .containsExactlyInAnyOrder(name, "bee:two");
        assertThat(docker.ok("inspect", "--format", "{{.Id}} {{json .Config.Cmd}}", "bee:two"))
                .isEqualTo(id + " [\"/bin/echo\",\"hi\"]\n");
        assertThat(docker.ok("history", "--format", "{{.Comment}}", "bee:two")).contains("Imported from -");
        docker.ok("create", "--name", "filled", name);
        assertThat(list("1.51")).contains("\"Containers\":1,");
        assertThat(list("1.50")).contains("\"Containers\":-1,");
        docker.ok("cp", files, "filled:/copy");
        Path copy = directory.resolve("copy");
        docker.ok("cp", "filled:/copy", copy.toString());
        assertThat(Files.mismatch(copy, Path.of(files))).isEqualTo(-1);
        docker.ok("rm", "filled");
        Files.delete(copy);
        Path saved = directory.resolve("saved.tar");
        docker.ok("save", "-o", saved.toString(), "bee:two", name);
        assertThat(docker.ok("rmi", name, "bee:two"))
                .contains("Untagged: " + name, "Untagged: bee:two", "Deleted: " + id);
        assertThat(docker.ok("load", "-i", saved.toString()))
                .contains("Loaded image: bee:two", "Loaded image: " + name);
        docker.ok("rmi", name, "bee:two");
        assertThat(docker.ok("pull", name)).contains("Status: Downloaded newer image for " + name);
        assertThat(docker.run("pull", address + "/hive/none:1").err())
                .contains("manifest for " + address + "/hive/none:1 not found: manifest unknown");
        Files.writeString(saved, "this is no archive");
        assertThat(docker.run("load", "-i", saved.toString()).err()).contains("failed to load archive");
        assertThat(docker.run("search", "bee").err()).contains("searching registries is not supported");
        assertThat(docker.ok("image", "prune", "-af")).contains("deleted: " + id);
        assertThat(docker.ok("images", "-q")).isEmpty();
        Files.delete(saved);
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void loginYieldsReusableIdentityToken(String program) throws Exception {
        Path home = Files.createTempDirectory(directory, "login");
        try (TokenRegistry closed = new TokenRegistry(home, "127.0.0.1")) {
            DockerCli docker = new DockerCli(
                    program, Map.of("DOCKER_HOST", "unix://" + served.socket(), "DOCKER_CONFIG", home.toString()));
            String name = closed.address + "/hive/secret:1";
            String id = docker.ok("import", directory.resolve("files.tar").toString(), name)
                    .strip();
            assertThat(docker.run("login", "-u", "bee", "-p", "wax", closed.address)
                            .err())
                    .contains("unauthorized: no such bee");
            assertThat(docker.run("push", name).exit()).isNotZero();
            assertThat(docker.ok("login", "-u", "bee", "-p", "honey", closed.address))
                    .contains("Login Succeeded");
            docker.ok("push", name);
            docker.ok("rmi", name);
            assertThat(docker.ok("pull", name)).contains("Status: Downloaded newer image for " + name);
            assertThat(closed.asked)
                    .containsSubsequence(
                            "password ", "token repository:hive/secret:pull,push", "token repository:hive/secret:pull");
            // Blobs in another repository are mounted from there, or uploaded if that repository is not readable.
            String copy = closed.address + "/hive/copy:1";
            docker.ok("tag", name, copy);
            assertThat(docker.ok("push", copy)).contains("Mounted from hive/secret");
            closed.hidden = "hive/copy";
            String third = closed.address + "/hive/third:1";
            docker.ok("tag", name, third);
            assertThat(docker.ok("push", third)).contains("Pushed").doesNotContain("Mounted");
            docker.ok("rmi", copy, third);
            docker.ok("logout", closed.address);
            assertThat(docker.run("pull", name).err()).contains("no such bee");
            assertThat(docker.ok("rmi", name)).contains("Deleted: " + id);

            buildWithNullsInTheCredentials(home, closed.address, name);
            assertThat(docker.ok("image", "inspect", "--format={{.Id}}", name).strip())
                    .isEqualTo(id);
            docker.ok("rmi", "--force", "built", name);
        }
    }

    /** docker-java sends null for unset fields. */
    private void buildWithNullsInTheCredentials(Path home, String registry, String base) throws Exception {
        Files.writeString(home.resolve("Dockerfile"), "FROM " + base);
        run("tar", "-C", home.toString(), "-cf", home + "/context.tar", "Dockerfile");
        String credentials = """
                {"%s": {"username": "bee", "password": "honey", "auth": null, "identitytoken": null, "registrytoken": null}}
                """.formatted(registry);
        run(
                "curl",
                "-sf",
                "-o",
                home + "/answer",
                "--unix-socket",
                served.socket().toString(),
                "-H",
                "X-Registry-Config: "
                        + Base64.getUrlEncoder().encodeToString(credentials.getBytes(StandardCharsets.UTF_8)),
                "--data-binary",
                "@" + home + "/context.tar",
                "http://localhost/build?t=built");
    }
}
