package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ComposeLoaderTest {
    private static final String WEB = "services:\n  web:\n    image: web\n";

    private final Diagnostics diagnostics = new Diagnostics();

    @Test
    void reportsAllErrorsWithTheirLines() {
        assertThatThrownBy(() -> TestProjects.load(WEB + """
                            enviroment: {}
                            ports:
                              - 80:http
                            stop_grace_period: 30
                            user: ${ID:?set it in .env}
                            hostname: ${HOST
                        """, diagnostics)).hasMessage("""
                        compose.yaml:4: error: services.web.enviroment: unknown key; did you mean "environment"?
                        compose.yaml:6: error: services.web.ports: invalid value "80:http": expected [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]
                        compose.yaml:7: error: services.web.stop_grace_period: invalid value "30": expected a duration with a unit, such as 30s or 1m30s
                        compose.yaml:8: error: services.web.user: the required variable ID has no value: set it in .env
                        compose.yaml:9: error: services.web.hostname: invalid variable: expected ${NAME}, ${NAME:-DEFAULT}, \
                        ${NAME:+OTHER} or ${NAME:?ERROR}; for a literal dollar sign, write $$""");
    }

    @Test
    void ignoresKeysButNotNames() throws ComposeException {
        byte[] yaml = "services: {a: {pid: host, future: 1, environment: {pid: x}}, b: {pid: host}}".getBytes(UTF_8);
        ComposeProject project = TestProjects.load(yaml, Set.of(), Set.of("a.pid", "future"), diagnostics);

        assertThat(project.document()).hasToString("{name=app, services={a={environment={pid=x}}, b={pid=host}}}");
        assertThat(diagnostics.all())
                .extracting(Diagnostic::key)
                .containsExactly("services.a.pid", "services.a.future");
    }

    @Test
    void readsFilesAsEditorsSaveThem() throws ComposeException {
        String yaml = WEB + "    command: |\n      say é\n      $WORD\n";
        String clean = TestProjects.load(yaml, diagnostics, ".env", "WORD=x\n").toYaml();
        String windows = yaml.replace("\n", "\r\n");
        String tabs = yaml.replace("image: web", "image:\tweb\t# comment\n\t");

        for (byte[] saved :
                List.of(("\uFEFF" + windows).getBytes(UTF_8), windows.getBytes(UTF_16), tabs.getBytes(UTF_8))) {
            assertThat(TestProjects.load(saved, Set.of(), Set.of(), diagnostics, ".env", "\uFEFFWORD=x\r\n")
                            .toYaml())
                    .isEqualTo(clean);
        }
        assertThatThrownBy(() -> TestProjects.load(yaml.getBytes(ISO_8859_1), Set.of(), Set.of(), diagnostics))
                .hasMessageContaining("save it as UTF-8");
        assertRejected(".*line 3 has a no-break space.*", WEB.replace(": ", ":\u00a0") + "    user: a");
        assertRejected("compose.yaml:2: .*TAB.*", "services:\n\tweb: {}");
    }

    @Test
    void aPastedFileReachesNoLocalFileOrVariable(@TempDir Path directory) throws Exception {
        Path local = Files.writeString(directory.resolve("local"), "services: {}");
        for (String yaml :
                List.of(WEB + "    env_file: %s", WEB + "    extends: {file: %s, service: a}", "include: [%s]")) {
            assertRejected(".*is not among the files that were given.*", yaml.formatted(local));
        }
        assertThat(TestProjects.load(WEB + "    user: x$PATH", diagnostics).toYaml())
                .contains("user: x\n");
    }

    @ParameterizedTest
    @CsvSource({
        "web, true",
        "app_web, true",
        "'', false",
        "db, false",
        "api, false",
        "front, false",
        "linked, false",
        "side, false",
        "labelled, false"
    })
    void onlyAServiceThatIsUsedNeedsItsEnvFile(String named, boolean accepted) {
        byte[] yaml = """
                services:
                  web: {image: a}
                  db: {image: a, env_file: db.env}
                  api: {image: a, depends_on: [db]}
                  front: {image: a, depends_on: [api]}
                  linked: {image: a, links: ["db:sql"]}
                  side: {image: a, network_mode: "service:db"}
                  labelled: {image: a, deploy: {labels: {io.skep.depends-on: "app_db:service_healthy"}}}
                """.getBytes(UTF_8);
        ComposeInput input = new ComposeInput(
                "app",
                List.of(new ComposeSource("compose.yaml", yaml)),
                new MemoryProjectFiles(Map.of("compose.yaml", yaml)),
                List.of(),
                Map.of(),
                Set.of(),
                Set.of());
        ThrowingCallable load =
                () -> ComposeLoader.load(input, named.isEmpty() ? List.of() : List.of(named), diagnostics);

        if (accepted) {
            assertThatCode(load).doesNotThrowAnyException();
        } else {
            assertThatThrownBy(load).hasMessageContaining("services.db.env_file");
        }
    }

    @Test
    void rejectsCycles() {
        assertRejected(
                ".*include forms a cycle: a.yaml -> compose.yaml -> a.yaml",
                "include: [a.yaml]",
                "a.yaml",
                "include: [compose.yaml]");
        assertRejected(".*extends forms a cycle.*", "services: {a: {extends: b}, b: {extends: a}}");
    }

    @Test
    void boundsSizeAndNesting() {
        assertRejected(".*limit of 1 MiB", "#".repeat((1 << 20) + 1));
        assertRejected(".env:1: .*limit of 1 MiB", WEB, ".env", "#".repeat((1 << 20) + 1));
        assertRejected(".*limit of 32 levels", "x-a: " + "[".repeat(100) + "]".repeat(100));
        assertRejected(".*deeper than 16 levels", WEB + "    user: " + "${A:-".repeat(5000) + "}".repeat(5000));
        assertRejected(
                ".*deeper than 16 levels",
                "services:\n  s20: {}\n" + lines(20, i -> "  s%d: {extends: s%d}".formatted(i, i + 1)));
    }

    @Test
    void boundsExpansion() {
        String aliases = lines(30, i -> "x-%d: &a%d [*a%d, *a%d]".formatted(i + 1, i + 1, i, i));
        assertRejected(".*aliases expanded.*", "x-0: &a0 text\n" + aliases);
        assertRejected(
                ".env:.*limit of 1 MiB", WEB, ".env", "V0=x\n" + lines(30, i -> "V%d=$V%d$V%d".formatted(i + 1, i, i)));
        String large = "  base: {dns: [" + "a,".repeat(2000) + "]}\n";
        assertRejected(
                ".*limit of 500,000 values.*", "services:\n" + large + lines(300, "  s%d: {extends: base}"::formatted));

        String[] files = new String[2 * 13];
        for (int i = 0; i < 13; i++) {
            files[2 * i] = "f" + i;
            files[2 * i + 1] =
                    i == 12 ? WEB : "include: [f%d, {path: f%d, project_directory: other/..}]".formatted(i + 1, i + 1);
        }
        assertRejected(".*limit of 1,000 .*", "include: [f0]", files);
    }

    private static String lines(int count, IntFunction<String> line) {
        return IntStream.range(0, count).mapToObj(line).collect(Collectors.joining("\n"));
    }

    private static void assertRejected(String pattern, String yaml, String... others) {
        assertThatThrownBy(() -> TestProjects.load(yaml, new Diagnostics(), others))
                .isInstanceOf(ComposeException.class)
                .hasMessageMatching("(?s)" + pattern);
    }
}
