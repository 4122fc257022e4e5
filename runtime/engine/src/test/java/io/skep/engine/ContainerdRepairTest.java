package io.skep.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContainerdRepairTest {
    private static final Path DATA = Path.of("/data");

    @TempDir
    Path directory;

    private Path log(String error) throws IOException {
        return Files.writeString(
                directory.resolve("containerd.log"),
                "level=warning msg=\"failed to load plugin io.containerd.metadata.v1.bolt\" error=\"" + error + "\"\n");
    }

    @Test
    void aDamagedDatabaseIsNamedWhetherOrNotContainerdResponds() throws IOException {
        Path log = log("invalid database");
        assertThat(ContainerdRepair.afterFailedStart(DATA, log))
                .contains("mv /data/containerd /data/containerd.damaged")
                .isEqualTo(ContainerdRepair.advice(DATA, log));
    }

    @Test
    void aFullDiskIsNoReasonToDropTheDatabase() throws IOException {
        assertThat(ContainerdRepair.afterFailedStart(DATA, log("write meta.db: no space left on device")))
                .startsWith("free space")
                .endsWith("systemctl restart skepd");
    }

    @Test
    void withoutALogTheAdviceIsARestart() {
        assertThat(ContainerdRepair.afterFailedStart(DATA, directory.resolve("absent")))
                .isEqualTo(ContainerdRepair.RESTART_DAEMON);
    }
}
