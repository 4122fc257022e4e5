package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LocalLogFormatTest {
    private static final String LINES = """
            {"log":"grüß\\n","stream":"stdout","time":"2026-05-01T12:00:00.123456789Z"}
            {"log":"no line end","stream":"stderr","time":"2026-05-01T12:00:01.000000000Z"}
            """;

    @Test
    void keepsTheEntriesBeforeATornOneInBothDirections(@TempDir Path directory) throws IOException {
        Path local = directory.resolve("container.log");
        LocalLogFormat.fromJson(Files.writeString(directory.resolve("json"), LINES + "{\"log\":\"to"), local);
        Files.write(local, new byte[] {0, 0, 0, 40, 10}, StandardOpenOption.APPEND);
        LocalLogFormat.toJson(local, directory.resolve("back"));
        assertThat(Files.readString(directory.resolve("back"))).isEqualTo(LINES);
    }
}
