package io.skep.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RebootCheckTest {
    @ParameterizedTest
    @CsvSource(textBlock = """
            6.1.0-9-amd64,           6.1.0-18-amd64,          true
            6.1.0-18-amd64,          6.1.0-9-amd64,           false
            6.1.0-18-amd64,          6.1.0-18-amd64,          false
            6.1.0-18-amd64,          6.1.0-19-rt-amd64,       false
            6.12.38+deb13-amd64,     6.12.74+deb13+1-amd64,   true
            6.6.31+rpt-rpi-v8,       6.6.51+rpt-rpi-2712,     false
            6.6.31+rpt-rpi-2712,     6.6.51+rpt-rpi-2712,     true
            6.8.5-301.fc40.x86_64,   6.11.4-301.fc41.x86_64,  true
            """)
    void aNewerKernelOfTheSameFlavorNeedsAReboot(String running, String installed, boolean due, @TempDir Path root)
            throws IOException {
        Path modules = Files.createDirectories(root.resolve("lib/modules/" + installed));
        assertThat(RebootCheck.reason(root, running))
                .as("the remains of a removed kernel")
                .isEmpty();

        Files.createDirectory(modules.resolve("kernel"));
        assertThat(RebootCheck.reason(root, running).contains(installed)).isEqualTo(due);
    }
}
