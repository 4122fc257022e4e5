package io.skep.api.backup;

import com.google.protobuf.ByteString;
import io.skep.apitypes.backup.RestoredParts;
import io.skep.common.EngineException;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.TreeArchive;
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

    /** Returns the paths that the host has in another version, or that did not exist at the time of the backup. */
    public static List<String> differing(SavedPaths saved) {
        return Stream.concat(
                        saved.getEntriesList().stream()
                                .filter(entry -> !entry.getTar().isEmpty() && !PathSaver.isUnchanged(entry))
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
            PathSwap.rename(path, PathSwap.unused(Path.of(path + suffix)));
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
