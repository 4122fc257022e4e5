package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
final class OrphanedHooksTest {
    private final List<Process> processes = new ArrayList<>();

    @TempDir
    Path directory;

    @AfterEach
    void stop() {
        processes.forEach(Process::destroyForcibly);
    }

    @Test
    void killsOnlyProcessesInTheBundleDirectory() throws Exception {
        String id = UUID.randomUUID().toString();
        Process hook = startIn("io.containerd.runtime.v2.task/skep/" + id);
        String deleted = "io.containerd.runtime.v2.task/skep/." + id;
        Process hookInDeletedBundle = startIn(deleted);
        Files.delete(directory.resolve(deleted));
        Process shell = startIn("containers/" + id);

        OrphanedHooks.kill(id);

        assertThat(hook.waitFor()).isEqualTo(137);
        assertThat(hookInDeletedBundle.waitFor()).isEqualTo(137);
        shell.getOutputStream().close();
        assertThat(shell.waitFor()).isZero();
    }

    private Process startIn(String path) throws IOException {
        Process process = new ProcessBuilder("cat")
                .directory(Files.createDirectories(directory.resolve(path)).toFile())
                .start();
        processes.add(process);
        return process;
    }
}
