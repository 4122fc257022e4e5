package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AdoptedVolumeTest {
    @TempDir
    private Path directory;

    private Path docker;
    private Path skep;

    @BeforeEach
    void createVolume() throws IOException {
        docker = Files.createDirectories(directory.toRealPath().resolve("docker/photos/_data"));
        skep = Files.createDirectories(directory.resolve("skep/photos/_data"));
        Files.writeString(docker.resolve("photo"), "whole");
    }

    private AdoptedVolume plan(Path skepVolumes, Path... binds) throws IOException {
        DockerSnapshot snapshot = new DockerSnapshot(new JsonView(Map.of(
                "Volumes", List.of(Map.of("Name", "photos", "Driver", "local", "Mountpoint", docker.toString())),
                "Containers",
                        List.of(Map.of(
                                "Mounts",
                                Stream.of(binds)
                                        .map(path -> Map.of("Type", "bind", "Source", path.toString()))
                                        .toList())))));
        AdoptedVolume planned =
                AdoptedVolume.plan(snapshot, skepVolumes).values().iterator().next();
        return AdoptedVolume.read(new JsonView(planned.json()));
    }

    private AdoptedVolume plan() throws IOException {
        return plan(directory.resolve("skep"));
    }

    @ParameterizedTest
    @CsvSource({
        "volumes,false",
        "volumes/db,false",
        "volumes/db/_data,false",
        "volumes/plex,true",
        "volumes/plex/config,true"
    })
    void dockersPathsHideNoMountedDirectory(String mounted, boolean hidden) throws IOException {
        Path root = directory.toRealPath().resolve("root");
        Files.createDirectories(root.resolve("volumes/db/_data"));
        Files.createDirectories(root.resolve("volumes/plex/config"));
        DockerSnapshot snapshot = new DockerSnapshot(new JsonView(Map.of(
                "Info",
                Map.of("DockerRootDir", root.toString()),
                "Containers",
                List.of(Map.of(
                        "Mounts",
                        List.of(Map.of(
                                "Type", "bind", "Source", root.resolve(mounted).toString())))))));

        assertThat(DockerPaths.obstacle(snapshot, skep, Map.of(), DockerPaths.strays(snapshot)))
                .isEqualTo(hidden ? "a container still needs " + root.resolve("volumes/plex") : "");
    }

    @Test
    void renamesInBothDirectionsAndCanBeRepeated() throws Exception {
        Object inode = Files.getAttribute(docker, "unix:ino");
        AdoptedVolume volume = plan();

        volume.take();
        volume.take();
        assertThat(docker).doesNotExist();
        assertThat(Files.getAttribute(skep, "unix:ino")).isEqualTo(inode);

        volume.giveBack();
        volume.giveBack();
        assertThat(skep).doesNotExist();
        assertThat(Files.getAttribute(docker, "unix:ino")).isEqualTo(inode);
    }

    @Test
    void copiesAcrossFileSystemsWithModesAndHardLinks() throws Exception {
        Path other = Files.createTempDirectory(Path.of("/dev/shm"), "skep");
        try {
            Files.createLink(docker.resolve("link"), docker.resolve("photo"));
            Files.setAttribute(docker, "unix:mode", 0710);
            assertThat(DataMove.canRename(docker, other)).isFalse();
            AdoptedVolume volume = plan(other);

            volume.take();
            assertThat(docker.getParent()).isEmptyDirectory();
            volume.giveBack();

            assertThat(other.resolve("photos")).isEmptyDirectory();
            assertThat(docker.resolve("link")).hasContent("whole");
            assertThat(Files.getAttribute(docker.resolve("link"), "unix:nlink")).isEqualTo(2);
            assertThat(Files.getAttribute(docker, "unix:mode")).isEqualTo(040710);
        } finally {
            AtomicFiles.deleteTree(other);
        }
    }

    @Test
    @Tag("privileged")
    void keepsTheSourceIfTheCopyLacksAnExtendedAttribute() throws Exception {
        Files.setAttribute(docker.resolve("photo"), "user:photos", new byte[] {'a'});
        Path other = Files.createDirectory(directory.resolve("other"));
        HostCommand.run("mount", "-t", "ramfs", "ramfs", other.toString());
        try {
            assertThatThrownBy(plan(other)::take).hasMessageContainingAll("photo", "extended attribute user.photos");

            assertThat(docker.resolve("photo")).hasContent("whole");
            assertThat(other.resolve("photos")).isEmptyDirectory();
        } finally {
            HostCommand.run("umount", other.toString());
        }
    }

    /** Each case has the directories that a crash has left in Docker's volume and in Skep's, with their content. */
    @ParameterizedTest
    @CsvSource({
        "_data, whole, _data, '', true",
        "_data, whole, _data.incoming, part, true",
        "_data.copied, whole, _data.incoming, whole, true",
        "_data.copied, part, _data, whole, true",
        "_data, whole, _data, '', false",
        "_data, whole, _data.incoming, part, false",
        "_data.copied, whole, _data.incoming, whole, false",
        "_data.copied, part, _data, whole, false",
        "_data.incoming, part, _data, whole, false",
        "_data.incoming, whole, _data.copied, whole, false",
        "_data, whole, _data.copied, part, false"
    })
    void resumesOrUndoesAfterACrash(String inDocker, String dockerText, String inSkep, String skepText, boolean resume)
            throws Exception {
        AdoptedVolume volume = plan();
        replace(docker, inDocker, dockerText);
        replace(skep, inSkep, skepText);

        if (resume) {
            volume.take();
        } else {
            volume.giveBack();
        }

        Path photo = (resume ? skep : docker).resolve("photo");
        assertThat(photo).hasContent("whole");
        try (Stream<Path> files = Files.walk(directory)) {
            assertThat(files.filter(Files::isRegularFile)).containsExactly(photo);
        }
    }

    private static void replace(Path data, String name, String text) throws IOException {
        AtomicFiles.deleteTree(data);
        Path created = Files.createDirectory(data.resolveSibling(name));
        if (!text.isEmpty()) {
            Files.writeString(created.resolve("photo"), text);
        }
    }

    @Test
    void neverReplacesOtherData() throws IOException {
        Files.writeString(skep.resolve("photo"), "other");

        assertThatThrownBy(plan()::take).hasMessageContaining("has other data");
        assertThatThrownBy(plan()::giveBack).hasMessageContaining("has other data");

        assertThat(docker.resolve("photo")).hasContent("whole");
        assertThat(skep.resolve("photo")).hasContent("other");
    }

    @Test
    void doesNotTakeAVolumeOnAMissingDiskForMoved() throws IOException {
        AdoptedVolume volume = plan();
        Files.move(directory.resolve("docker"), directory.resolve("unmounted"));

        assertThatThrownBy(volume::take).hasMessageContaining("mount its disk");
    }

    @Test
    void keepsThePathOfABindMountWorking() throws Exception {
        Path bind =
                Files.createSymbolicLink(directory.resolve("shortcut"), docker).resolve("photo");
        AdoptedVolume volume = plan(directory.resolve("skep"), bind);

        volume.take();
        volume.take();
        Files.writeString(skep.resolve("photo"), "new");
        assertThat(bind).hasContent("new");

        volume.giveBack();
        assertThat(Files.isSymbolicLink(docker)).isFalse();
        assertThat(bind).hasContent("new");
    }

    @Test
    void leavesDataBehindASymbolicLinkInPlace() throws Exception {
        Path disk = Files.move(docker, directory.toRealPath().resolve("disk"));
        Files.createSymbolicLink(docker, disk);
        AdoptedVolume volume = plan();

        volume.take();
        volume.giveBack();

        assertThat(volume.request().getDriverOptsMap()).containsEntry("device", disk.toString());
        assertThat(docker).isSymbolicLink();
        assertThat(disk.resolve("photo")).hasContent("whole");
    }

    @Test
    void choosesADataRootOnTheFileSystemOfDockersVolumes() throws IOException {
        Path root = Files.createDirectories(directory.toRealPath().resolve("big/docker"));
        Files.createDirectory(root.resolve("volumes"));
        Path elsewhere = Path.of("/dev/shm/skep");

        assertThat(DockerSettings.dataRootFor(root, skep)).isEqualTo(skep);
        assertThat(DockerSettings.dataRootFor(root, elsewhere)).isEqualTo(root.resolveSibling("skep"));
        // The owner's own directory of that name.
        Files.createDirectory(root.resolveSibling("skep"));
        assertThat(DockerSettings.dataRootFor(root, elsewhere)).isEqualTo(root.resolve("skep"));
    }
}
