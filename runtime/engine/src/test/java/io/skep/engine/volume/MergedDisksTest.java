package io.skep.engine.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses the real mergerfs. bindfs stands for a file server, as in the tests of shared volumes. */
@Tag("privileged")
final class MergedDisksTest {
    private final Path directory;
    private final List<Path> mounts = new ArrayList<>();

    MergedDisksTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterEach
    void unmount() throws IOException {
        for (Path mount : mounts.reversed()) {
            LinuxFiles.unmount(mount, LinuxFiles.MNT_DETACH);
        }
    }

    @Test
    void aPoolIsSharedOnlyWithABranchThatIs() throws Exception {
        Path first = Files.createDirectories(directory.resolve("first/films")).getParent();
        Path second = Files.createDirectory(directory.resolve("second"));
        Path remote = mount("remote", "bindfs", second.toString());
        Path local = mount("local", "mergerfs", first + ":" + second + "=NC");
        Path mixed = mount("mixed", "mergerfs", first + ":" + remote + "=RO");
        Path part = mount("part", "mount", "--bind", mixed + "/films");
        SharedMountGuard guard = new SharedMountGuard(directory);

        assertThat(guard.isShared(local.resolve("films"))).isFalse();
        assertThat(guard.isShared(mixed.resolve("films"))).isTrue();
        assertThat(guard.isShared(part)).isTrue();
    }

    @Test
    void aPoolThatIsNotMountedIsAwaitedButNotShared() throws IOException {
        Files.writeString(directory.resolve("fstab"), """
                /mnt/disk* /mnt/pool fuse.mergerfs defaults
                /mnt/nas* /mnt/media fuse.mergerfs defaults,_netdev
                """);
        SharedMountGuard guard = new SharedMountGuard(directory);

        assertThatThrownBy(() -> guard.requireMounted("/mnt/pool/films")).hasMessageContaining("is not mounted");
        assertThat(guard.isDeclaredShared(Path.of("/mnt/pool/films"))).isFalse();
        assertThat(guard.isDeclaredShared(Path.of("/mnt/media/films"))).isTrue();
    }

    private Path mount(String name, String... command) throws IOException, InterruptedException {
        Path point = Files.createDirectory(directory.resolve(name));
        List<String> words =
                Stream.concat(Stream.of(command), Stream.of(point.toString())).toList();
        assertThat(new ProcessBuilder(words)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .redirectErrorStream(true)
                        .start()
                        .waitFor())
                .isZero();
        mounts.add(point);
        return point;
    }
}
