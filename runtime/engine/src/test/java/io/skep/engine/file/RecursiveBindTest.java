package io.skep.engine.file;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.containerd.types.Mount;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Under systemd all mounts are shared, so unmounting a recursive bind could unmount the disks below its source. */
@Tag("privileged")
class RecursiveBindTest {
    private static final long MS_SHARED = 1 << 20;

    private final Path directory;
    private final Path source;
    private final Path photo;

    RecursiveBindTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        this.source = Files.createDirectory(directory.resolve("mnt"));
        HostMounts.mount("tmpfs", source, "tmpfs", List.of());
        LinuxFiles.mount("none", source, "", MS_SHARED, "");
        HostMounts.mount("tmpfs", Files.createDirectory(source.resolve("disk")), "tmpfs", List.of());
        this.photo = Files.createFile(source.resolve("disk/photo"));
    }

    @AfterEach
    void unmount() throws IOException {
        LinuxFiles.unmount(source, LinuxFiles.MNT_DETACH);
    }

    @Test
    void theDiskOutlastsACopyFromAStoppedContainer() throws IOException {
        Mount rootfs = Mount.newBuilder().setType("tmpfs").setSource("tmpfs").build();
        try (MountedRoot root = MountedRoot.of(directory.resolve("roots"), List.of(rootfs), false)) {
            root.bind(source, "/host", true);
            assertThat(root.path().resolve("host/disk/photo")).exists();
        }

        assertThat(photo).exists();
    }

    @Test
    void theDiskOutlastsAMountThatAKilledEngineLeft() throws IOException {
        Path left = Files.createDirectories(directory.resolve("roots/left"));
        LinuxFiles.mount(source.toString(), left, "", LinuxFiles.MS_BIND | LinuxFiles.MS_REC, "");
        Files.createDirectory(directory.resolve("roots/never-mounted"));

        MountedRoot.unmountStale(directory.resolve("roots"));

        assertThat(directory.resolve("roots")).isEmptyDirectory();
        assertThat(photo).exists();
    }

    @Test
    void theDiskOutlastsAVolume() throws IOException {
        Path volume = Files.createDirectory(directory.resolve("volume"));
        HostMounts.mount(source.toString(), volume, "none", List.of("rbind"));
        LinuxFiles.unmount(volume, LinuxFiles.MNT_DETACH);

        assertThat(photo).exists();
    }
}
