package io.skep.cli.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigCommandTest {
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir
    private Path directory;

    @Test
    void explainPrintsValuesAndSources() throws Exception {
        Path file = Files.writeString(directory.resolve("daemon.json"), "{\"hosts\": [\"fd://\"], \"debug\": true}");
        assertThat(skep("daemon", "config", "--config-file", file.toString(), "-H", "fd://", "--label=a=b"))
                .isZero();
        assertThat(out.toString())
                .startsWith("configuration file: " + file)
                .containsPattern("hosts +fd:// +" + file + ":1:12, flag --host")
                .containsPattern("labels +a=b +flag --label")
                .containsPattern("debug +true +" + file + ":1:31")
                .containsPattern("shutdown-timeout +15 +default");
    }

    @Test
    void errorsAreOneLine() throws Exception {
        Path file = Files.writeString(directory.resolve("daemon.json"), "{\"userns-remap\": \"default\"}");
        assertThat(skep("daemon", "config", "--config-file=" + file)).isEqualTo(1);
        assertThat(err.toString())
                .startsWith("skep: " + file + ":1:2: Skep does not support \"userns-remap\"")
                .hasLineCount(1);
        err.getBuffer().setLength(0);
        assertThat(skep("daemon", "config", "--tlsverfy")).isEqualTo(2);
        assertThat(err.toString()).isEqualTo("skep: unknown flag --tlsverfy; did you mean --tlsverify?\n");
    }

    private int skep(String... arguments) {
        CommandContext terminal = new CommandContext(
                new PrintWriter(out), new PrintWriter(err), Map.of(), InstantSource.system(), _ -> new char[0]);
        return Main.run(terminal, arguments);
    }
}
