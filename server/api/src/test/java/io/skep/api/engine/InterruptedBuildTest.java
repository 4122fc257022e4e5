package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.EngineFixture;
import io.skep.common.NodeConditions;
import io.skep.engine.Engine;
import io.skep.engine.EngineSettings;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.linux.AtomicFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the cleanup after an engine stops during a build. */
@Timeout(120)
@Tag("privileged")
class InterruptedBuildTest {
    @Test
    void nextStartCleansUp() throws Exception {
        Path directory = Files.createTempDirectory(Path.of("/var/tmp"), "skep-build-left");
        EngineSettings settings = EngineFixture.settings(directory, "/skep-build-left");
        Path files = directory.resolve("data/engine/builds");
        Path mounts = directory.resolve("run/builds");
        try {
            try (Engine engine = new Engine(settings, new NodeConditions(InstantSource.system()))) {
                BuildWorkspace cutOff = engine.newBuildWorkspace();
                var _ = cutOff.mountScratchOverlay(
                        Files.createDirectory(cutOff.directory().resolve("context")));
                var _ = cutOff.mountTmpfs();
            }
            assertThat(files).isNotEmptyDirectory();
            assertThat(mounts).isNotEmptyDirectory();

            try (Engine engine = new Engine(settings, new NodeConditions(InstantSource.system()))) {
                assertThat(engine.containers().all()).isEmpty();
                assertThat(files).doesNotExist();
                assertThat(mounts).isEmptyDirectory();
            }
        } finally {
            AtomicFiles.deleteTree(directory);
        }
    }
}
