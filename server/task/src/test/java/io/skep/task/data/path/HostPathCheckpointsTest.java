package io.skep.task.data.path;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.engine.copy.TreeMirror;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Restores the checkpoints of host paths. An immutable file stops a restore where a crash could. */
@Tag("privileged")
final class HostPathCheckpointsTest {
    private static final String FAILED = ".failed-20260301T030000Z";

    @TempDir
    Path root;

    private ClaimedPaths paths() throws IOException {
        return new ClaimedPaths(Files.createDirectories(root.resolve("engine")), List::of);
    }

    private static VolumeClaim claim(Path path) {
        return VolumeClaim.newBuilder()
                .setName("app.bind-" + path.getFileName())
                .setHostPath(path.toString())
                .build();
    }

    private VolumeClaim take(Path path) throws IOException {
        BoundPath bound = BoundPath.of(path.toString());
        Path staging = paths().staging()
                .open("operation", "name", paths().checkpoints().location(bound));
        try (TreeMirror mirror = new TreeMirror(bound.asTree(), staging, InstantSource.system())) {
            mirror.pass(true, _ -> {});
        }
        paths().checkpoints().add(claim(path), "update", staging);
        return claim(path);
    }

    @Test
    void aRestoreThroughALinkContinuesBetweenItsRenamesAndHappensOnce() throws Exception {
        shell("mkdir real; ln -s real link; echo old >real/note");
        VolumeClaim claim = take(root.resolve("link"));
        assertThat(root).isDirectoryNotContaining("glob:**/.skep-*");
        HostPathCheckpoints checkpoints = paths().checkpoints();
        shell("echo new >real/note; chattr +i engine/host-paths/*/.skep-copies-*/*/data");
        try {
            assertThatThrownBy(() -> checkpoints.restore(claim, "update", FAILED))
                    .isInstanceOf(IOException.class);
        } finally {
            shell("chattr -i engine/host-paths/*/.skep-copies-*/*/data");
        }
        assertThat(root.resolve("real")).doesNotExist();
        checkpoints.discard(claim, "update");

        assertThat(checkpoints.restore(claim, "update", FAILED)).isTrue();
        assertThat(root.resolve("link/note")).hasContent("old");
        shell("echo later >real/note");
        assertThat(checkpoints.restore(claim, "update", FAILED)).isTrue();
        assertThat(checkpoints.restore(claim, "update", ".replaced-1")).isFalse();
        checkpoints.discard(claim, "update");
        assertThat(root.resolve("link/note")).hasContent("later");
        assertThat(root.resolve("real" + FAILED + "/note")).hasContent("new");
        assertThat(shell("find . -name '.skep-*'")).isEmpty();
    }

    @Test
    void aCopyLiesBesideAPathOnAnotherMount() throws Exception {
        shell("mkdir -p disk/app usb; echo old >disk/app/note; mount --bind disk usb");
        try {
            VolumeClaim claim = take(root.resolve("usb/app"));
            shell("echo new >usb/app/note; test -e usb/.skep-copies-*/*/data/note");
            assertThat(paths().checkpoints().restore(claim, "update", FAILED)).isTrue();
        } finally {
            shell("umount usb");
        }
        assertThat(root.resolve("disk/app/note")).hasContent("old");
    }

    @Test
    void aRestoreOfAMountPointContinuesAndNeedsItsDisk() throws Exception {
        shell("mkdir disk usb; echo old | tee disk/a >disk/b; mount --bind disk usb");
        HostPathCheckpoints checkpoints = paths().checkpoints();
        VolumeClaim claim;
        try {
            claim = take(root.resolve("usb"));
            assertThat(root.resolve("usb")).isDirectoryNotContaining("glob:**/.skep-*");
            shell("echo new | tee usb/a usb/b >usb/c; chattr +i usb/b");
            assertThatThrownBy(() -> checkpoints.restore(claim, "update", FAILED))
                    .isInstanceOf(IOException.class);
            shell("chattr -i usb/b");
            assertThat(checkpoints.restore(claim, "update", FAILED)).isTrue();
        } finally {
            shell("chattr -R -i disk; umount usb");
        }
        assertThat(shell("cat disk/* disk/.failed-*/*; ls -A disk | wc -l")).isEqualTo("old\nold\nnew\nnew\nnew\n3\n");
        assertThat(checkpoints.exists(claim, "update")).isFalse();
    }

    @Test
    void theNextDaemonDeletesOnlyTheStagingOfEndedOperations() throws IOException {
        Path ended = paths().staging().open("ended", "name", root);
        Path running = paths().staging().open("running", "name", root);
        paths().staging().delete(paths().staging().endedApartFrom(Set.of("running")));
        assertThat(ended).doesNotExist();
        assertThat(running).isDirectory();
    }

    @Test
    void refusesWhatOneCopyWouldNotCover() throws Exception {
        shell("mkdir -p app/inner ssd; ln -s ../ssd app/db; mkfifo pipe");
        assertThat(resolve("app/inner", "app")).containsOnlyKeys(claim(root.resolve("app")));
        assertThatThrownBy(() -> resolve("app", "app/db")).hasMessageContaining("mount the real paths");
        assertThatThrownBy(() -> resolve("pipe")).hasMessageContaining("special or mounted file");
        assertThatThrownBy(() -> resolve("")).hasMessageContaining("of Skep");
        shell("mount -t tmpfs tmpfs app/inner");
        try {
            assertThatThrownBy(() -> resolve("app")).hasMessageContaining("contains the mount point");
        } finally {
            shell("umount app/inner");
        }
    }

    private Map<VolumeClaim, BoundPath> resolve(String... names) throws IOException {
        VolumeOperation.Builder operation = VolumeOperation.newBuilder();
        Stream.of(names).forEach(name -> operation.addVolumes(claim(root.resolve(name))));
        return paths().resolve(operation.build());
    }

    private String shell(String script) throws IOException, InterruptedException {
        Process process = new ProcessBuilder("sh", "-ec", script)
                .directory(root.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }
}
