package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MainTest {
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private final Terminal terminal = new Terminal(
            new PrintWriter(out), new PrintWriter(err), Map.of(), InstantSource.system(), _ -> new char[0]);

    @Test
    void controlCharactersAreEscapedInOutputAndErrors(@TempDir Path directory) throws Exception {
        String name = "a\u009b" + Character.toString(0x202e);
        Path file = Files.writeString(directory.resolve("daemon.json"), "{\"labels\": [\"x=" + name + "\"]}");

        assertThat(Main.run(terminal, "config", "explain", "--config-file=" + file))
                .isZero();
        assertThat(Main.run(terminal, name)).isEqualTo(2);

        assertThat(out.toString()).contains("x=a\\u009b\\u202e").doesNotContain("\u009b");
        assertThat(err.toString()).contains("a\\u009b\\u202e").doesNotContain("\u009b");
    }
}
