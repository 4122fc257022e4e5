package io.skep.operations.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.backup.app.AppSnapshots;
import io.skep.linux.AtomicFiles;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Saves a project's files, loses them, and puts them back. It changes owners. */
@Tag("privileged")
final class SavedPathsTest {
    private final Path home;

    SavedPathsTest(@TempDir Path directory) throws IOException {
        home = directory.toRealPath().resolve("home");
    }

    private Path write(String path, String text) throws IOException {
        Files.createDirectories(Objects.requireNonNull(home.resolve(path).getParent()));
        return Files.writeString(home.resolve(path), text);
    }

    private SavedPaths saveAndLose(String... paths) throws IOException {
        SavedPaths saved = PathSaver.save(new AppBackupCalls.Selection(
                Stream.of(paths).map(path -> home + "/" + path).toList(), List.of(home + "/shop/data")));
        AtomicFiles.deleteTree(home);
        return saved;
    }

    @Test
    void keepsOwnersModesAndLinksAndLeavesOutData() throws IOException {
        Path secret = write("common.env", "PASSWORD=1");
        write("shop/conf d/site", "listen");
        write("shop/data/rows", "1");
        Files.createSymbolicLink(home.resolve("shop/.env"), Path.of("../common.env"));
        for (Path path : List.of(home, secret)) {
            Files.setAttribute(path, "unix:uid", 1234);
            Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwx--x---"));
        }

        assertThat(PathRestorer.restore(saveAndLose("shop/.env", "shop/conf d/site", "shop"))
                        .warnings())
                .isEmpty();

        assertThat(home.resolve("shop/.env")).isSymbolicLink().hasContent("PASSWORD=1");
        assertThat(home.resolve("shop/conf d/site")).hasContent("listen");
        assertThat(home.resolve("shop").toFile().list()).containsExactlyInAnyOrder(".env", "conf d");
        for (Path path : List.of(home, secret)) {
            assertThat(Files.getAttribute(path, "unix:uid")).isEqualTo(1234);
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                    .isEqualTo("rwx--x---");
        }
    }

    @Test
    void namesWhatIsTooLargeOrAbsentAndSavesTheRest() throws IOException {
        write("films/one", "x".repeat(AppSnapshots.FILES_BYTES_MAX));
        write("compose.yaml", "services:");
        Files.createSymbolicLink(home.resolve("system"), Path.of("/etc"));

        SavedPaths saved = saveAndLose("films", "gone", "system/hosts", "compose.yaml");

        assertThat(saved.getFailuresOrThrow(home + "/films")).contains("4 MiB");
        assertThat(saved.getFailuresOrThrow(home + "/system/hosts")).contains("operating system");
        assertThat(saved.getAbsentList()).containsExactly(home + "/gone");
        assertThat(PathRestorer.restore(saved).restored()).containsExactly(home + "/compose.yaml");
    }

    @Test
    void replacesNothingFollowsNoNewLinkAndContinuesAKilledRun() throws IOException {
        for (String path : List.of("compose.yaml", ".env", "conf/site")) {
            write(path, "old");
        }
        SavedPaths saved = saveAndLose("compose.yaml", ".env", "conf/site");
        Path edited = write("compose.yaml", "new");
        Path half = write(".skep-restored-path/.env", "o");
        Path other = Files.createDirectory(home.resolve("other"));
        Files.createSymbolicLink(home.resolve("conf"), other);

        assertThat(PathRestorer.restore(saved).warnings())
                .singleElement()
                .asString()
                .contains("symbolic link");

        assertThat(edited).hasContent("new");
        assertThat(home.resolve(".env")).hasContent("old");
        assertThat(half).doesNotExist();
        assertThat(other).isEmptyDirectory();
    }
}
