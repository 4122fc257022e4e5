package io.skep.cli.stack;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.stack.StackFiles;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.file.SourceFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FetchedFilesTest {
    @Test
    void writesOnlyIntoAnEmptyDirectory(@TempDir Path temporary) throws IOException {
        List<StackFiles.File> files = Stream.of(
                        ".env", "conf/app.env", "../common.env", temporary + "/absolute.env", ".git/config")
                .map(path -> SourceFiles.file(path, StackFiles.Kind.VARIABLES, "A=1".getBytes(UTF_8)))
                .toList();
        FetchedFiles fetched = new FetchedFiles(
                new StackFiles(StackFiles.Origin.NONE, files, List.of(), List.of(), List.of(), List.of(), List.of()));
        Path shop = temporary.resolve("shop");

        assertThat(fetched.writeTo(shop)).hasSize(5);
        assertThat(temporary.toFile().list()).containsExactly("shop");
        assertThat(shop.toFile().list()).containsExactlyInAnyOrder(".env", "conf", "outside");
        assertThat(new LocalProjectFiles(shop).mode(".env")).isEqualTo(0600);
        assertThat(fetched.warnings()).hasSize(3);
        assertThatThrownBy(() -> fetched.writeTo(shop)).hasMessageContaining("is not an empty directory");
    }
}
