package io.skep.provision.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("privileged")
final class OverlayScriptTest {
    private static final String SETUP = """
            mount -t tmpfs tmpfs "$PWD"; cd "$PWD"
            mkdir lower upper work overlay plain
            mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay overlay
            DATA_ROOT=$PWD/$1/not/yet sh -euc "$2"
            ls -A "$1"
            """;

    @ParameterizedTest
    @CsvSource({"plain, ''", "overlay, unsupported"})
    void triesTheMountAndLeavesNothing(String parent, String result, @TempDir Path directory)
            throws IOException, InterruptedException {
        Process process = new ProcessBuilder(
                        "unshare", "--mount", "sh", "-euc", SETUP, "sh", parent, HostScripts.load("overlay"))
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(process.waitFor()).as(output).isZero();
        assertThat(output.strip()).isEqualTo(result);
    }
}
