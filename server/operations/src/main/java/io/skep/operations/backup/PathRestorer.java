package io.skep.operations.backup;

import com.google.protobuf.ByteString;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.RestoredParts;
import io.skep.common.EngineException;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.volume.HostPath;
import io.skep.linux.DiskSync;
import io.skep.linux.LinuxFiles;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Creates the paths of a {@link PathSaver} that this host lacks. Each appears whole or not at all. */
public final class PathRestorer {
    private static final String STAGED = ".skep-restored-path";

    private PathRestorer() {}

    /**
     * Returns the entries of {@link PathSaver#saveAsNamed} at the places that this host's links lead to, without those
     * that it has already.
     */
    public static SavedPaths onThisHost(SavedPaths saved) throws IOException {
        SavedPaths.Builder here = SavedPaths.newBuilder();
        for (String absent : saved.getAbsentList()) {
            here.addAbsent(located(absent).toString());
        }
        for (SavedPaths.Entry entry : saved.getEntriesList()) {
            if (!entry.getTar().isEmpty()
                    && PathSaver.saveAsNamed(new AppBackupCalls.Selection(List.of(entry.getPath()), List.of()))
                            .getEntriesList()
                            .stream()
                            .anyMatch(present -> present.getTar().equals(entry.getTar()))) {
                continue;
            }
            Path real = located(entry.getPath());
            SavedPaths.Entry.Builder moved =
                    here.addEntriesBuilder().setPath(real.toString()).setTar(entry.getTar());
            for (int i = entry.getParentsCount() - real.getNameCount() + 1; i < entry.getParentsCount(); i++) {
                moved.addParents(
                        i < 0 ? SavedPaths.Parent.newBuilder().setMode(0755).build() : entry.getParents(i));
            }
        }
        return here.build();
    }

    private static Path located(String name) throws IOException {
        Path path = Path.of(name);
        Path parent = path.getParent();
        return parent == null ? path : HostPath.resolve(parent).resolve(path.getFileName());
    }

    /** Returns only the entries that lead to other paths: directories without content, and symbolic links. */
    public static SavedPaths outlines(SavedPaths saved) {
        return SavedPaths.newBuilder()
                .addAllEntries(saved.getEntriesList().stream()
                        .filter(entry -> entry.getTar().isEmpty() || entry.getLink())
                        .toList())
                .build();
    }

    /** Returns the paths that the host has in another version, or that did not exist at the time of the backup. */
    public static List<String> differing(SavedPaths saved) {
        return Stream.concat(
                        saved.getEntriesList().stream()
                                .filter(entry ->
                                        !entry.getTar().isEmpty() && !entry.getLink() && !PathSaver.isUnchanged(entry))
                                .map(SavedPaths.Entry::getPath),
                        saved.getAbsentList().stream().filter(path -> Files.isRegularFile(Path.of(path))))
                .filter(path -> Files.exists(Path.of(path), LinkOption.NOFOLLOW_LINKS))
                .toList();
    }

    /** Like {@link #restore}, but first keeps each {@link #differing} path as old data with a suffix. */
    public static synchronized RestoredParts replace(SavedPaths saved, String suffix) throws IOException {
        for (String differing : differing(saved)) {
            Path path = Path.of(differing);
            PathSaver.requireOfApp(path);
            // It may have gone with its directory.
            if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
                PathSwap.rename(path, PathSwap.unused(Path.of(path + suffix)));
            }
        }
        return restore(saved);
    }

    /** Synchronized, because the staging directory has a fixed name, so that a second run removes a killed one's. */
    public static synchronized RestoredParts restore(SavedPaths saved) {
        List<String> restored = new ArrayList<>();
        List<String> warnings = new ArrayList<>();
        for (SavedPaths.Entry entry : saved.getEntriesList()) {
            try {
                Path path = Path.of(entry.getPath());
                if (entry.getTar().isEmpty()) {
                    createParents(path, entry.getParentsList());
                    continue;
                }
                PathSaver.requireOfApp(path);
                if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
                    createParents(path, entry.getParentsList());
                    extract(path, entry.getTar());
                    restored.add(entry.getPath());
                }
            } catch (IOException | IllegalArgumentException | EngineException e) {
                warnings.add(entry.getPath() + " is not restored: " + e.getMessage());
            }
        }
        return new RestoredParts(restored, warnings);
    }

    private static void createParents(Path path, List<SavedPaths.Parent> parents) throws IOException {
        for (int i = 0; i < parents.size(); i++) {
            SavedPaths.Parent parent = parents.get(i);
            Path directory = Path.of("/").resolve(path.subpath(0, i + 1));
            if (!Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) {
                create(directory, (staging, name) -> {
                    Path created = Files.createDirectory(staging.resolve(name));
                    LinuxFiles.setOwner(
                            created, Integer.toUnsignedLong(parent.getUid()), Integer.toUnsignedLong(parent.getGid()));
                    Files.setAttribute(created, "unix:mode", parent.getMode());
                });
            }
        }
    }

    private static void extract(Path path, ByteString tar) throws IOException {
        create(path, (staging, _) -> {
            try (ConfinedRoot root = ConfinedRoot.of(staging)) {
                TreeArchive.extract(root, "", tar.newInput(), true);
            }
        });
    }

    private interface Content {
        void write(Path staging, String name) throws IOException;
    }

    private static void create(Path path, Content content) throws IOException {
        try (ConfinedRoot.Entry place = PathSaver.open(path)) {
            ConfinedRoot.Entry staged = new ConfinedRoot.Entry(place.directoryFd(), STAGED);
            if (Files.exists(staged.path(), LinkOption.NOFOLLOW_LINKS)) {
                TreeArchive.delete(staged);
            }
            Files.createDirectory(
                    staged.path(), PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            int descriptor =
                    LinuxFiles.open(staged.path(), LinuxFiles.O_PATH | LinuxFiles.O_DIRECTORY | LinuxFiles.O_NOFOLLOW);
            try (ConfinedRoot.Entry inside = new ConfinedRoot.Entry(descriptor, place.name())) {
                content.write(ConfinedRoot.path(descriptor), place.name());
                DiskSync.fileSystem(ConfinedRoot.path(descriptor));
                Files.move(inside.path(), place.path());
                DiskSync.directory(ConfinedRoot.path(place.directoryFd()));
            } finally {
                TreeArchive.delete(staged);
            }
        }
    }
}
