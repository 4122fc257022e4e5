package io.skep.compose.commit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectIdentity;
import io.skep.compose.sops.SopsDecryptor;
import io.skep.compose.spec.DeployedStack;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class CommitProjectTest {
    @TempDir
    Path host;

    private final Diagnostics diagnostics = new Diagnostics();

    @BeforeEach
    void createFiles() throws IOException {
        write("private/file", "services: {base: {image: private}}\n");
        write("checkout/shared/file", "services: {base: {image: shared}}\n");
        write("checkout/app/Dockerfile", "FROM scratch\n");
        link("checkout/app/absolute", host.resolve("private").toString());
        link("checkout/app/relative", "../../private");
        link("checkout/app/top", "..");
        link("checkout/app/chained", "top/../private");
        link("checkout/app/dangling", "../../missing");
        link("checkout/app/inside", "top/shared");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "image: a}}\ninclude: [DIR/file]",
                "image: a}}\ninclude: [{path: ../shared/file, env_file: DIR/file}]",
                "image: a}}\ninclude: [{path: ../shared/file, project_directory: DIR}]",
                "extends: {file: DIR/file, service: base}}}",
                "image: a, env_file: DIR/file}}",
                "image: a, env_file: [{path: DIR/file, required: false}]}}",
                "image: a, label_file: DIR/file}}",
                "image: a, secrets: [s]}}\nsecrets: {s: {file: DIR/file}}",
                "image: a}}\nconfigs: {c: {file: DIR/file}}",
                "image: a, volumes: ['DIR/file:/f:ro']}}",
                "image: a, volumes: ['DIR:/d:ro']}}",
                "image: a, volumes: ['DIR:/d']}}",
                "build: {context: DIR, dockerfile_inline: FROM scratch}}}",
                "build: {dockerfile: DIR/file}}}",
                "build: {additional_contexts: {other: DIR}}}}",
                "build: {secrets: [s]}}}\nsecrets: {s: {file: DIR/file}}"
            })
    void readsOnlyTheCheckout(String rest) throws IOException {
        List<String> outside = new ArrayList<>(List.of(
                "../../private", "..\\..\\private", "./absolute", "./relative", "./chained", "./dangling", "../.git"));
        // An absolute bind source is a path on the task's node, which access control decides about.
        if (!rest.contains("volumes")) {
            outside.add(host.resolve("private").toString());
        }
        for (String directory : outside) {
            assertThatThrownBy(() -> read(rest.replace("DIR", directory)), directory)
                    .hasMessageContaining("leads outside the repository");
        }
        read(rest.replace("DIR", "./inside"));
    }

    @ParameterizedTest
    @ValueSource(strings = {".env", "compose.override.yaml", ".dockerignore", "Dockerfile.dockerignore"})
    void confinesImplicitFiles(String name) throws IOException {
        link("checkout/app/" + name, "../../private/file");
        assertThatThrownBy(() -> read("build: .}}"))
                .hasMessageContaining("app/" + name + " leads outside the repository");
    }

    @Test
    void confinesThePathAndSeccompProfiles() throws IOException {
        assertThatThrownBy(() -> load("app/relative/file", "", diagnostics)).hasMessageContaining("leads outside");
        assertThatThrownBy(() -> read("image: a, security_opt: ['seccomp=relative/file']}}"))
                .hasMessageContaining("leads outside");
        assertThatThrownBy(() -> load("", "", diagnostics)).hasMessageContaining("no compose.yaml");
        assertThat(load("shared/file", "", diagnostics).project().services()).containsOnlyKeys("base");
        link("checkout/loop", "loop");
        assertThatThrownBy(() -> load("loop", "", diagnostics)).hasMessageContaining("too many levels");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "ssh: [default] | no SSH agent",
                "network: host | no access to the node",
                "entitlements: [network.host] | no access to the node",
                "context: 'ssh://git.invalid/a.git' | invalid build context",
                "additional_contexts: {a: 'oci-layout://../../private'} | invalid build context"
            })
    void buildsGetNoAccessToTheNode(String key, String error) {
        assertThatThrownBy(() -> read("build: {" + key + "}}}")).hasMessageContaining(error);
    }

    @Test
    void variablesComeFromTheStoredFileAndTheCommit() throws IOException {
        write("checkout/app/.env", "A=commit\nB=$A\nC=commit\n");
        read("image: a}}");
        assertThat(load("app", "A=stored", diagnostics).project().variables())
                .isEqualTo(Map.of(
                        "A", "stored", "B", "stored", "C", "commit", "PWD", ".", "COMPOSE_PROJECT_NAME", "shop"));
    }

    @Test
    void theDigestOfABuildFollowsItsInputs() throws IOException {
        String build = "build: {context: ../shared, dockerfile: ../app/Dockerfile}}}";
        String first = digest(build, "linux/amd64");
        Files.setAttribute(host.resolve("checkout/shared/file"), "unix:mode", 0600);
        assertThat(digest("user: other, " + build, "linux/amd64")).isEqualTo(first);

        List<String> digests = new ArrayList<>(List.of(
                first, digest(build, "linux/arm64"), digest(build.replace("{", "{args: [A=1], "), "linux/amd64")));
        for (String file : List.of("shared/file", "app/Dockerfile", "app/Dockerfile.dockerignore")) {
            write("checkout/" + file, "changed");
            digests.add(digest(build, "linux/amd64"));
        }
        assertThat(digests).doesNotHaveDuplicates();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            app           | ''                                                         | ''                 | ''                | base dev
            app           | COMPOSE_FILE=compose.yaml:prod.yaml                        | ''                 | ''                | base prod
            app           | COMPOSE_FILE=compose.yaml                                  | COMPOSE_FILE=b.yml | ''                | b
            app           | 'COMPOSE_PATH_SEPARATOR=;\\r\\nCOMPOSE_FILE=b.yml;prod.yaml' | ''                 | ''                | b prod
            app           | COMPOSE_FILE=b.yml                                         | ''                 | prod.yaml b.yml   | prod b
            app/prod.yaml | COMPOSE_FILE=b.yml                                         | ''                 | ''                | prod
            app/prod.yaml | ''                                                         | ''                 | b.yml             | prod b
            ''            | ''                                                         | ''                 | app/b.yml         | b
            """)
    void choosesTheFiles(String path, String dotEnv, String variables, String files, String services)
            throws IOException {
        write("checkout/app/.env", dotEnv.translateEscapes());
        write("checkout/app/compose.yaml", "services: {base: {image: a}}");
        write("checkout/app/compose.override.yaml", "services: {dev: {image: a}}");
        write("checkout/app/prod.yaml", "services: {prod: {image: a}}");
        write("checkout/app/b.yml", "services: {b: {image: a}}");

        CommitProject project =
                load(path, variables, diagnostics, files.isEmpty() ? new String[0] : files.split(" ", -1));

        assertThat(project.project().services()).containsOnlyKeys(services.split(" ", -1));
        assertThat(project.files().describe("./conf")).isEqualTo("app/conf");
    }

    @Test
    void theFirstListedFileSetsTheProjectDirectory() throws IOException {
        write("checkout/.env", "COMPOSE_FILE=app/a.yaml\nA=outer");
        write("checkout/app/.env", "A=inner\nB=inner");
        write("checkout/app/a.yaml", "services: {web: {image: $A-$B}}");

        CommitProject project = load("", "", diagnostics);

        assertThat(project.project()
                        .root()
                        .get("services")
                        .get("web")
                        .get("image")
                        .text())
                .isEqualTo("outer-inner");
        assertThat(project.files().describe("./conf")).isEqualTo("app/conf");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ../../private/file | leads outside the repository
            absolute/file      | leads outside the repository
            /etc/hostname      | leads outside the repository
            a.yaml             | COMPOSE_FILE names app/a.yaml, which does not exist; correct the variable
            a.yaml;b.yaml      | set COMPOSE_PATH_SEPARATOR
            """)
    void rejectsAListedFileThatTheCommitLacks(String value, String message) {
        assertThatThrownBy(() -> load("app", "COMPOSE_FILE=" + value, diagnostics))
                .hasMessageContaining(message);
    }

    private String digest(String rest, String platform) throws IOException {
        return Objects.requireNonNull(read(rest).get("shop_web")).digest(List.of(platform));
    }

    private Map<String, BuildInputs> read(String rest) throws IOException {
        write("checkout/app/compose.yaml", "services: {web: {" + rest);
        CheckoutFiles.normalizeModes(host.resolve("checkout"));
        Diagnostics found = new Diagnostics();
        CommitProject project = load("app", "", found);
        return project.builds(project.convert(DeployedStack.NONE, found), found);
    }

    private CommitProject load(String path, String variables, Diagnostics found, String... files) throws IOException {
        return CommitProject.load(
                "shop",
                host.resolve("checkout"),
                path,
                List.of(files),
                variables.getBytes(UTF_8),
                new SopsDecryptor(List.of(), _ -> {}),
                ProjectIdentity.Stacks.NONE,
                found);
    }

    private void write(String path, String text) throws IOException {
        Files.createDirectories(host.resolve(path).getParent());
        Files.writeString(host.resolve(path), text);
    }

    private void link(String path, String target) throws IOException {
        Files.createSymbolicLink(host.resolve(path), Path.of(target));
    }
}
