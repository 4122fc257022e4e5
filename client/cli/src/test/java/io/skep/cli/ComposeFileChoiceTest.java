package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.cli.command.CommandContext;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which files {@code skep stack} reads. Each file has one service. */
class ComposeFileChoiceTest {
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir
    private Path project;

    @BeforeEach
    void createFiles() throws IOException {
        write("compose.yaml", "services: {base: {image: a}}");
        write("compose.override.yaml", "services: {dev: {image: a}}");
        write("prod.yaml", "services: {prod: {image: a}}");
    }

    @Test
    void anOptionWinsOverTheEnvironmentAndThatOverTheFile() throws IOException {
        assertThat(services(Map.of())).containsExactly("base", "dev");
        write(".env", "\ufeffCOMPOSE_FILE=\"compose.yaml:prod.yaml\"\r\n");
        assertThat(services(Map.of())).containsExactly("base", "prod");
        assertThat(services(Map.of("COMPOSE_FILE", "prod.yaml"))).containsExactly("prod");
        assertThat(services(Map.of("COMPOSE_FILE", ""))).containsExactly("base", "dev");
        assertThat(services(Map.of("COMPOSE_FILE", "prod.yaml"), "-c", project + "/compose.yaml"))
                .containsExactly("base");
    }

    @Test
    void readsTheSeparatorAndAnotherFileOfVariables() throws IOException {
        write(".env", "COMPOSE_FILE=missing.yaml");
        write("prod.env", "COMPOSE_PATH_SEPARATOR=|\nMODE=prod\nCOMPOSE_FILE=./compose.yaml|${MODE}.yaml|");
        assertThat(services(Map.of(), "--env-file", project + "/prod.env")).containsExactly("base", "prod");
    }

    @Test
    void namesTheVariableThatListsAMissingFile() throws IOException {
        assertThat(config(Map.of("COMPOSE_FILE", "compose.yaml:missing.yaml"))).isEqualTo(1);
        assertThat(err.toString()).contains("COMPOSE_FILE names " + project + "/missing.yaml, which does not exist");
    }

    @Test
    void reportsAFindingInTheVariablesOnce() throws IOException {
        write(".env", "A=$UNSET");
        assertThat(config(Map.of())).isZero();
        assertThat(err.toString()).contains("UNSET").hasLineCount(1);
    }

    private void write(String name, String text) throws IOException {
        Files.writeString(project.resolve(name), text);
    }

    private Set<String> services(Map<String, String> environment, String... options) throws IOException {
        out.getBuffer().setLength(0);
        assertThat(config(environment, options)).as(err::toString).isZero();
        return JsonView.read(out.toString().getBytes(StandardCharsets.UTF_8))
                .members("services")
                .keySet();
    }

    private int config(Map<String, String> environment, String... options) {
        CommandContext terminal = new CommandContext(
                new PrintWriter(out), new PrintWriter(err), environment, InstantSource.system(), _ -> new char[0]);
        return Main.run(
                terminal,
                Stream.concat(
                                Stream.of("stack", "config", "app", "--format=json", "--project-directory=" + project),
                                Stream.of(options))
                        .toArray(String[]::new));
    }
}
