package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
final class PidFileTest {
    @TempDir
    Path directory;

    @Test
    void pidOfAnotherProgramWithALongCommandLineIsOverwritten() throws Exception {
        Process other = startWithLongCommandLine("other");
        Path file = Files.writeString(directory.resolve("pid"), Long.toString(other.pid()));
        try (PidFile _ = PidFile.write(Optional.of(file))) {
            assertThat(file).hasContent(Long.toString(ProcessHandle.current().pid()));
        } finally {
            other.destroyForcibly();
        }
    }

    @Test
    void pidOfADaemonWithALongCommandLineIsKept() throws Exception {
        Process daemon = startWithLongCommandLine(Main.class.getName());
        Path file = Files.writeString(directory.resolve("pid"), Long.toString(daemon.pid()));
        try {
            assertThatThrownBy(() -> PidFile.write(Optional.of(file)))
                    .hasMessageContaining("belongs to a running skepd");
            assertThat(file).hasContent(Long.toString(daemon.pid()));
        } finally {
            daemon.destroyForcibly();
        }
    }

    private static Process startWithLongCommandLine(String lastArgument) throws IOException {
        Process process = new ProcessBuilder("sh", "-c", "echo; read line", "x".repeat(10_000), lastArgument).start();
        assertThat(process.getInputStream().read()).isEqualTo('\n');
        return process;
    }
}
