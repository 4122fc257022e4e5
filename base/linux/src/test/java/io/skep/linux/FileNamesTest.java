package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.property.Property;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("parser")
final class FileNamesTest {
    @Property
    void bytesRoundTrip(byte[] name) {
        assertThat(FileNames.encode(FileNames.decode(name))).isEqualTo(name);
    }

    @Property
    void stringsRoundTrip(String text) {
        byte[] utf8 = text.getBytes(StandardCharsets.UTF_8);
        assertThat(FileNames.decode(utf8)).isEqualTo(new String(utf8, StandardCharsets.UTF_8));
    }

    @Test
    void fileNamesPreserveEveryByte(@TempDir Path directory) throws IOException {
        for (int each = 1; each < 256; each++) {
            if (each == '/') {
                continue;
            }
            String name = FileNames.decode(new byte[] {'a', (byte) each, 'b'});
            Path file = directory.resolve(FileNames.path(name));
            Files.createFile(file);
            try (var files = Files.list(directory)) {
                List<Path> all = files.toList();
                assertThat(all).hasSize(1);
                assertThat(FileNames.decode(all.getFirst().getFileName())).isEqualTo(name);
                assertThat(FileNames.decode(all.getFirst())).isEqualTo(directory + "/" + name);
            }
            Files.delete(file);
        }
    }
}
