package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

final class MappedFilesTest {
    private static long mappedFileKilobytes() throws IOException {
        return Files.readAllLines(Path.of("/proc/self/status")).stream()
                .filter(line -> line.startsWith("RssFile:"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                .sum();
    }

    @Test
    void releasesPagesOfTheJvmWhichKeepsRunning() throws IOException {
        long before = mappedFileKilobytes();

        MappedFiles.releaseReadOnlyPages();

        assertThat(mappedFileKilobytes()).isLessThan(before);
    }
}
