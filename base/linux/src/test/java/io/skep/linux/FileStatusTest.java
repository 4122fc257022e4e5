package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileStatusTest {
    @TempDir
    private Path directory;

    /** Compares a status with the attributes that the JDK reads. */
    private static void assertSame(FileStatus status, Path path) throws Exception {
        Map<String, Object> all = Files.readAttributes(
                path, "unix:mode,uid,gid,size,lastModifiedTime,ino,dev,nlink,rdev", LinkOption.NOFOLLOW_LINKS);
        assertThat(all)
                .containsExactlyInAnyOrderEntriesOf(Map.of(
                        "mode", status.mode(),
                        "nlink", status.links(),
                        "uid", (int) status.uid(),
                        "gid", (int) status.gid(),
                        "ino", status.inode(),
                        "size", status.sizeBytes(),
                        "lastModifiedTime", FileTime.from(status.modified()),
                        "dev", status.fileSystem(),
                        "rdev", status.device()));
    }

    @Test
    void matchesJdkForFilesLinksDirectoriesAndDevices() throws Exception {
        Path file = Files.writeString(directory.resolve("green"), "text");
        Files.setLastModifiedTime(file, FileTime.from(Instant.parse("1969-12-31T23:59:58.123456789Z")));
        Path link = Files.createSymbolicLink(directory.resolve("link"), Path.of("/nowhere"));

        for (Path path : new Path[] {file, link, directory, Path.of("/dev/null"), Path.of("/proc/self/stat")}) {
            assertSame(FileStatus.of(path.toString(), false), path);
        }
        assertThat(FileStatus.of("/proc/self/exe", true).inode())
                .isNotEqualTo(FileStatus.of("/proc/self/exe", false).inode());
    }

    @Test
    void findsDirectoryEntryOrReturnsNull() throws Exception {
        Path file = Files.writeString(directory.resolve("file"), "text");
        int open = LinuxFiles.open(directory, LinuxFiles.O_PATH);
        try {
            assertSame(Objects.requireNonNull(FileStatus.find(open, "file")), file);
            assertSame(Objects.requireNonNull(FileStatus.find(open, "")), directory);
            assertThat(FileStatus.find(open, "none")).isNull();
        } finally {
            LinuxFiles.close(open);
        }
        assertThatThrownBy(() -> FileStatus.of(directory.resolve("none").toString(), true))
                .hasMessageContaining("no such file or directory");
    }
}
