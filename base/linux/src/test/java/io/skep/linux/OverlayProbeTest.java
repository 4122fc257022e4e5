package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
final class OverlayProbeTest {
    @Test
    void anOverlayCannotHoldAnotherAndNothingIsLeft(@TempDir Path root) throws IOException {
        LinuxFiles.mount("tmpfs", root, "tmpfs", 0, "");
        try {
            for (String name : List.of("lower", "upper", "work", "merged", "a,b:c")) {
                Files.createDirectory(root.resolve(name));
            }
            Path merged = root.resolve("merged");
            LinuxFiles.mount(
                    "overlay",
                    merged,
                    "overlay",
                    0,
                    "lowerdir=%1$s/lower,upperdir=%1$s/upper,workdir=%1$s/work".formatted(root));

            assertThat(OverlayProbe.works(root.resolve("a,b:c/probe"))).isTrue();
            assertThat(OverlayProbe.works(merged.resolve("probe"))).isFalse();

            assertThat(root.resolve("a,b:c")).isEmptyDirectory();
            assertThat(merged).isEmptyDirectory();
        } finally {
            LinuxFiles.unmount(root, LinuxFiles.MNT_DETACH);
        }
    }
}
