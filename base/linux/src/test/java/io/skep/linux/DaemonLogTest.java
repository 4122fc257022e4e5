package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DaemonLogTest {
    @ParameterizedTest
    @CsvSource({"3, 10, 3", "2500, 10, 2000", "2500, 1000, 1048"})
    void readsTheLastCompleteLines(int count, int lineBytes, int expected, @TempDir Path directory) throws IOException {
        List<String> lines = IntStream.range(1000, 1000 + count)
                .mapToObj(number -> number + "x".repeat(lineBytes - 5))
                .toList();
        Path file = Files.write(directory.resolve("log"), lines);

        assertThat(DaemonLog.fromFile(file).lines().toList()).isEqualTo(lines.subList(count - expected, count));
    }
}
