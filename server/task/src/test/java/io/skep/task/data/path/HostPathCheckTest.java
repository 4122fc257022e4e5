package io.skep.task.data.path;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.wire.HostPathState;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Changes a real disk at {@code usb} between two checks. */
@Tag("privileged")
final class HostPathCheckTest {
    private Path root = Path.of("");

    @BeforeEach
    void mountDisk(@TempDir Path directory) throws Exception {
        root = directory;
        shell("mkdir -p mnt/usb; ln -s mnt/usb usb; mkfs.ext4 -q one 4M; mkfs.ext4 -q two 4M; mount -o loop one usb;"
                + " mkdir usb/app usb/empty; touch usb/app/rows");
    }

    @AfterEach
    void unmountDisk() throws Exception {
        shell("! mountpoint -q mnt/usb || umount mnt/usb");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            usb       | umount usb                              | which is not mounted
            usb/app   | umount usb                              | which is not mounted
            usb/empty | umount usb; mkdir usb/empty             | which is not mounted
            mnt       | umount usb                              | which is not mounted
            usb       | umount usb; touch usb/NOT-MOUNTED       | which is not mounted
            usb       | umount usb; mkdir usb/app usb/empty     | which is not mounted
            usb       | umount usb; touch usb/app usb/empty     | accepts the files that are there
            usb/app   | cp -a usb/app .; umount usb; mv app usb | accepts the files that are there
            usb       | umount usb; mount -o loop two usb       | is now another, empty directory
            usb/app   | mv usb/app usb/old; mkdir -p usb/app/db | is now another, empty directory
            usb/app   | rm -r usb/app                           | had files, and is missing
            """)
    void refusesToTradeFilesForAnEmptyDirectory(String path, String change, String error) throws Exception {
        HostPathState before = HostPathCheck.read(root + "/" + path).state();
        shell(change);

        assertThatThrownBy(() -> HostPathCheck.require(before)).hasMessageContainingAll(error, "skep volume release");
        assertThat(HostPathReader.refresh(before)).isEqualTo(before);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            usb/app   | rm usb/app/rows                                                  | false
            usb/app   | rm usb/app/rows; umount usb; cp one two; mount -o loop two usb   | false
            usb/empty | rmdir usb/empty; mkdir usb/empty                                 | false
            usb/app   | cp -a usb/app .; umount usb; mount -o loop two usb; mv app usb/  | true
            usb/app   | cp -a usb/app .; umount usb; ln -sfn . usb                       | true
            """)
    void acceptsAnEmptiedDirectoryAndACopy(String path, String change, boolean hasFiles) throws Exception {
        HostPathState before = HostPathCheck.read(root + "/" + path).state();
        shell(change);

        assertThat(HostPathCheck.require(before).state().getHasFiles()).isEqualTo(hasFiles);
    }

    @Test
    void acceptsThatAProjectsPathWasRemovedUnlessTheProjectOrItsDiskIsGone() throws Exception {
        shell("mkdir usb/app/db; touch usb/app/db/rows");
        HostPathState before = HostPathCheck.read(root + "/usb/app/db").state().toBuilder()
                .setProjectDirectory(root + "/usb/app")
                .build();

        shell("rm -r usb/app/db");
        assertThat(HostPathCheck.require(before).exists()).isFalse();
        shell("mv usb/app usb/moved");
        assertThatThrownBy(() -> HostPathCheck.require(before)).hasMessageContaining("is gone with its project");
        shell("umount usb");
        assertThatThrownBy(() -> HostPathCheck.require(before)).hasMessageContaining("which is not mounted");
    }

    @Test
    void acceptsARamDiskThatARebootHasEmptied() throws Exception {
        shell("umount usb; mount -t tmpfs ram usb; mkdir usb/app; touch usb/app/segment");
        HostPathState before = HostPathCheck.read(root + "/usb/app").state();
        shell("umount usb; mount -t tmpfs ram usb");

        assertThat(HostPathCheck.require(before).exists()).isFalse();
    }

    private void shell(String script) throws Exception {
        Process process = new ProcessBuilder("sh", "-ec", script)
                .directory(root.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
    }
}
