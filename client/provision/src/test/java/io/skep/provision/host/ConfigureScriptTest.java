package io.skep.provision.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ConfigureScriptTest {
    /** An engine that is active, but does not answer in time. */
    private static final String HOST = """
            UNIT=unresponsive CONFIG_DIR=$PWD DAEMON_JSON=new RESTART=yes CA= KEY= CERTIFICATE= MANAGED= DROP_IN=
            systemctl() { echo "$*" >>calls; }
            timeout() { echo "$*" >>calls; return 124; }
            journalctl() { :; }
            """;

    @Test
    void dockerIsNotRestartedWithoutTheListOfItsContainers(@TempDir Path directory) throws IOException {
        Path settings = Files.writeString(directory.resolve("daemon.json"), "old");
        String script = HostScripts.load("configure").replace("/var/lib/skep-cluster", directory + "/state");
        Process process = new ProcessBuilder("sh", "-euc", HOST + script)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();

        assertThat(new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .contains("failed to list Docker's containers");
        assertThat(process.onExit().join().exitValue()).isOne();
        assertThat(directory.resolve("calls")).content().doesNotContain("restart");
        assertThat(settings).hasContent("old");
    }
}
