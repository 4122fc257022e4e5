package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the parts of {@code skep compose} that need no cluster. */
class ComposeCommandTest {
    @TempDir
    private Path project;

    @BeforeEach
    void writeProject() throws IOException {
        Files.writeString(project.resolve("compose.yaml"), """
                name: shop
                services:
                  web:
                    build: .
                    depends_on: [db]
                    volumes: [./pages:/www]
                    environment: {PRICE: $$5}
                    secrets: [absent]
                  db: {image: "postgres:${TAG:-17}", volumes: [rows:/rows]}
                  tool: {image: busybox, profiles: [tools]}
                volumes: {rows: {}, unused: {}}
                secrets: {absent: {file: ./absent}}
                """);
        Files.writeString(project.resolve(".env"), "TAG=18");
        Files.createDirectory(project.resolve("pages"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            config --services                                | db web
            config db --services                             | db
            config tool --services                           | tool
            --ansi never --profile=tools config --services   | db web tool
            config --volumes --volumes                       | rows
            config --networks                                | default
            config --profiles                                | tools
            -p other config --images                         | postgres:18 other-web
            --env-file /dev/null config --images db          | postgres:17
            """)
    void listsThePartsOfAProject(String arguments, String lines) {
        assertThat(compose(arguments)).isEqualTo(new CliRun(0, lines.replace(' ', '\n') + "\n", ""));
    }

    @Test
    void namesOptionsWithoutEffect() {
        assertThat(compose("--parallel 1 --compatibility config -q").err())
                .contains("--parallel has no effect", "--compatibility has no effect");
        assertThat(compose("--parallel 1 --progress quiet config -q")).isEqualTo(new CliRun(0, "", ""));
    }

    @Test
    void findsTheFilesInADirectoryAbove() {
        assertThat(CliRun.of("compose --project-directory " + project + "/pages config --services")
                        .out())
                .isEqualTo("db\nweb\n");
    }

    @Test
    void printsAFileThatWorksFromAnotherDirectory() throws IOException {
        Path copy = project.resolve("pages/copy.yaml");
        assertThat(compose("config -o " + copy)).isEqualTo(new CliRun(0, "", ""));
        assertThat(CliRun.of("compose -f " + copy + " config").out())
                .isEqualTo(Files.readString(copy))
                .contains("$$5", "source: " + project + "/pages\n");
        assertThat(compose("config --format json").json().text("volumes", "rows", "name"))
                .isEqualTo("shop_rows");
    }

    @Test
    void checksReferences() throws IOException {
        Files.writeString(project.resolve("compose.override.yaml"), "services: {db: {volumes: ['lost:/lost']}}");
        assertThat(compose("config -q").err()).contains("\"lost\" is not declared");
        assertThat(compose("config -q").code()).isOne();
        assertThat(compose("config -q --no-consistency")).isEqualTo(new CliRun(0, "", ""));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            events                            | unknown command "events"
            pause web                         | did you mean "skep compose stop"?
            --all-resources config            | --all-resources
            up --watch                        | --watch
            up -d --exit-code-from web        | apply in the foreground
            up -d wbe                         | no such service: wbe
            up -d --scale wbe=2               | no such service: wbe
            up -d --build --no-build          | --build and --no-build exclude each other
            create --force-recreate --no-recreate | exclude each other
            """)
    void rejectsByNameWithComposesExitCode(String arguments, String message) {
        CliRun run = compose(arguments);
        assertThat(run.err()).contains(message).hasLineCount(1);
        assertThat(run.out()).isEmpty();
        assertThat(run.code()).isOne();
    }

    @Test
    void printsAVersionThatScriptsCanCompare() {
        assertThat(compose("version --short").out())
                .matches("[2-9]\\.\\d+\\.\\d+\n")
                .isEqualTo(compose("--version --short").out());
        assertThat(compose("version").out())
                .contains(CliRun.of("--version").out().strip());
    }

    private CliRun compose(String arguments) {
        return CliRun.of("compose -H unix://" + project + "/none --project-directory " + project + " " + arguments);
    }
}
