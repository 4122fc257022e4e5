package io.skep.operations.project;

import io.skep.backup.restic.Restic;
import io.skep.engine.copy.PartialTree;
import io.skep.linux.AtomicFiles;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SnapshotPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Restores parts of a recipe in one directory. Those of one snapshot share a restic process, which also keeps the hard
 * links between them.
 */
final class DownloadBatch {

    private final Path directory;
    /** By snapshot, the place of each tree. */
    private final Map<String, Map<PartialTree, Path>> trees = new LinkedHashMap<>();
    /** The places of the snapshots that have nothing else. */
    private final Map<Path, String> entries = new LinkedHashMap<>();

    private final List<Archive> archives = new ArrayList<>();
    private int places;

    private record Archive(ProjectRecipe.Sealed sealed, String key, Path file, List<Path> bulk, Path place) {}

    DownloadBatch(Path directory) {
        this.directory = directory;
    }

    Path directory() {
        return directory;
    }

    /** Returns an unused path, whose directory has nothing else. */
    Path newPlace() throws IOException {
        return Files.createDirectories(directory.resolve(Integer.toString(places++)))
                .resolve("_data");
    }

    /** Returns where the data will be. */
    Path add(ProjectRecipe.Data data) throws IOException {
        if (data.getPath().isEmpty()) {
            Path place = newPlace();
            entries.put(place, data.getVerdict().getSnapshot());
            return place;
        }
        return add(
                data.getVerdict().getSnapshot(),
                new PartialTree(Path.of(data.getPath()), Set.copyOf(data.getHolesList())));
    }

    /** Returns where the files will be. */
    Path add(ProjectRecipe.Sealed sealed, String key) throws IOException {
        List<Path> bulk = new ArrayList<>();
        for (SnapshotPath part : sealed.getBulkList()) {
            bulk.add(add(part));
        }
        archives.add(new Archive(sealed, key, add(sealed.getArchive()), bulk, newPlace()));
        return archives.getLast().place();
    }

    private Path add(SnapshotPath part) throws IOException {
        return add(part.getSnapshot(), new PartialTree(Path.of(part.getPath()), Set.of()));
    }

    private Path add(String snapshot, PartialTree tree) throws IOException {
        if (!tree.root().isAbsolute() || !tree.root().equals(tree.root().normalize())) {
            throw new IOException("the backup has the invalid path " + tree.root());
        }
        Path place = newPlace();
        trees.computeIfAbsent(snapshot, _ -> new LinkedHashMap<>()).put(tree, place);
        return place;
    }

    void run(Restic restic) throws IOException, InterruptedException {
        Path download = directory.resolve("download");
        for (Map.Entry<Path, String> entry : entries.entrySet()) {
            Files.move(restic.restoreEntry(entry.getValue(), Files.createDirectories(download)), entry.getKey());
        }
        for (Map.Entry<String, Map<PartialTree, Path>> snapshot : trees.entrySet()) {
            restic.restoreTrees(
                    snapshot.getKey(), List.copyOf(snapshot.getValue().keySet()), Files.createDirectories(download));
            // An inner tree first, which is in a hole of the outer one.
            for (Map.Entry<PartialTree, Path> tree : snapshot.getValue().entrySet().stream()
                    .sorted(Comparator.comparing((Map.Entry<PartialTree, Path> each) ->
                                    each.getKey().root())
                            .reversed())
                    .toList()) {
                move(inside(download, Path.of("/").relativize(tree.getKey().root())), tree.getValue());
            }
            AtomicFiles.deleteTree(download);
        }
        for (Archive archive : archives) {
            Path root = Path.of(archive.sealed().getPath());
            SealedArchives.extract(archive.file(), archive.key(), Files.createDirectories(download));
            Files.delete(archive.file());
            Files.move(download.resolve(root.getFileName()), archive.place());
            for (int i = 0; i < archive.bulk().size(); i++) {
                move(
                        archive.bulk().get(i),
                        inside(
                                archive.place(),
                                root.relativize(
                                        Path.of(archive.sealed().getBulk(i).getPath()))));
            }
        }
    }

    /** Resolves a path below downloaded files, whose symbolic links may lead anywhere on this host. */
    static Path inside(Path top, Path relative) throws IOException {
        Path path = top.resolve(relative);
        Path parent = Objects.requireNonNull(path.getParent());
        if (!path.equals(top)
                && !(path.equals(path.normalize())
                        && parent.toRealPath()
                                .equals(top.toRealPath()
                                        .resolve(top.relativize(parent))
                                        .normalize()))) {
            throw new IOException("the backup has a symbolic link where the directory of " + relative + " was");
        }
        return path;
    }

    /** Leaves the times of both directories as they were. */
    private static void move(Path from, Path to) throws IOException {
        Map<Path, FileTime> times = new HashMap<>();
        for (Path path : List.of(from, to)) {
            times.put(Objects.requireNonNull(path.getParent()), Files.getLastModifiedTime(path.getParent()));
        }
        Files.move(from, to);
        for (Map.Entry<Path, FileTime> time : times.entrySet()) {
            Files.setLastModifiedTime(time.getKey(), time.getValue());
        }
    }
}
