package io.skep.engine.device;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Uses links to /dev/null as devices, which needs no privileges. */
@Timeout(60)
class DeviceMonitorTest {
    private final Path dev;
    private final Path cdi;
    private final DeviceMonitor monitor;
    private final Semaphore changes = new Semaphore(0);

    DeviceMonitorTest(@TempDir Path root) throws IOException {
        dev = Files.createDirectory(root.resolve("dev"));
        cdi = root.resolve("cdi");
        monitor = new DeviceMonitor(dev, new CdiSpecs(List.of(cdi)));
        monitor.setListener(changes::release);
    }

    @AfterEach
    void close() throws IOException {
        monitor.close();
        // JUnit would warn about each link that leaves its directory.
        AtomicFiles.deleteTree(dev);
    }

    private void plug(String name) throws IOException {
        Files.createDirectories(dev.resolve(name).getParent());
        Files.createSymbolicLink(dev.resolve(name), Path.of("/dev/null"));
    }

    @Test
    void reportsChangesInNewDirectories() throws Exception {
        Files.writeString(dev.resolve("file"), "");
        Files.createSymbolicLink(dev.resolve("dangling"), Path.of("gone"));
        assertThat(monitor.inventory().names()).isEmpty();

        plug("serial/by-id/stick");
        changes.acquire();
        assertThat(monitor.inventory().names()).containsExactly("/dev/serial/by-id/stick");

        Files.delete(dev.resolve("serial/by-id/stick"));
        changes.acquire();
        assertThat(monitor.inventory().names()).isEmpty();
    }

    @Test
    void noticesACdiDirectoryThatAppearsLater() throws IOException {
        assertThat(monitor.inventory().gpus()).isZero();

        Files.writeString(
                Files.createDirectory(cdi).resolve("gpu.yaml"),
                "{cdiVersion: 0.6.0, kind: a.example/gpu, devices: [{name: all, containerEdits: {env: [A=1]}}]}");

        assertThat(monitor.inventory()).isEqualTo(new DeviceInventory(List.of("a.example/gpu=all"), List.of(), 1));
    }

    @Test
    void reducesLargeFamiliesToTheirPrefix() throws IOException {
        for (int i = 0; i <= DeviceScan.NAMES_MAX; i++) {
            plug("disk/by-id/disk" + i);
            plug("sd" + i);
        }
        for (String name : List.of("ttyUSB0", "tty12", "char/1:3", "shm/users", "serial/by-id/stick")) {
            plug(name);
        }

        assertThat(monitor.inventory())
                .isEqualTo(new DeviceInventory(
                        List.of("/dev/serial/by-id/stick", "/dev/ttyUSB0"),
                        List.of("/dev/char/", "/dev/disk/by-id/", "/dev/sd", "/dev/tty1"),
                        0));
    }
}
