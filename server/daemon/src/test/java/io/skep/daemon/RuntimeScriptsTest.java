package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
class RuntimeScriptsTest {
    @TempDir
    private Path directory;

    @Test
    void aRuntimeIsCalledWithItsArguments() throws Exception {
        Map<String, String> written = Map.of("runc", "runc", "loud", "/bin/echo --debug --log=/l");
        for (int start = 0; start < 2; start++) {
            Map<String, String> paths = RuntimeScripts.write(written, directory.resolve("runtimes"));
            assertThat(paths).containsEntry("runc", "runc").containsOnlyKeys("runc", "loud");
            assertThat(TestProcess.run(paths.getOrDefault("loud", ""), "create", "a b")
                            .output()
                            .strip())
                    .isEqualTo("--debug --log=/l create a b");
        }
    }
}
