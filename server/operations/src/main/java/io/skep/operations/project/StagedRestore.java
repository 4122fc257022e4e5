package io.skep.operations.project;

import io.skep.certs.PrivateFiles;
import io.skep.common.text.ByteSizes;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.file.HostMounts;
import io.skep.engine.volume.VolumeStaging;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.ProjectJournal;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/** Brings each of the {@link RestoreChanges} to the file system where it will stay, and notes it in the journal. */
final class StagedRestore {
    private final ProjectHost host;

    private final ProjectJournal.Builder journal;
    private final ProjectRecipe recipe;
    /** By the mount and the subvolume in which a file can be renamed. */
    private final Map<String, DownloadBatch> batches = new LinkedHashMap<>();

    private final Map<DownloadBatch, Long> neededBytes = new HashMap<>();

    StagedRestore(ProjectHost host, ProjectJournal.Builder journal) {
        this.host = host;

        this.journal = journal;
        this.recipe = journal.getOrder().getRecipe();
    }

    /**
     * Takes the copies of a restore point. Those that can be renamed into place need neither time nor space, and are
     * not touched before the installation.
     */
    void take(RestoreChanges changes) throws IOException, InterruptedException {
        Map<DownloadBatch, Map<Path, Path>> copies = new LinkedHashMap<>();
        for (Map.Entry<ProjectRecipe.Data, RestoreChanges.Target> data : changes.data.entrySet()) {
            Path copy = Path.of(data.getKey().getPath());
            String source = data.getValue().source();
            if (!Files.exists(copy) || !copy.toRealPath().equals(copy)) {
                throw new IOException("its copy of " + source + " is missing; mount the disk that has " + copy);
            }
            if (disk(copy).equals(disk(workDirectory(source)))) {
                stage(copy.resolveSibling(".").normalize(), data.getValue(), copy);
            } else {
                DownloadBatch batch = batchFor(source, data.getKey().getBytes());
                Path place = batch.newPlace();
                copies.computeIfAbsent(batch, _ -> new LinkedHashMap<>()).put(copy, place);
                stage(batch.directory(), data.getValue(), place);
            }
        }
        for (Map.Entry<DownloadBatch, Map<Path, Path>> batch : copies.entrySet()) {
            requireSpace(batch.getKey());
            Path mirrored = Files.createDirectories(batch.getKey().newPlace());
            try (TreeMirror mirror = TreeMirror.of(
                    batch.getValue().keySet().stream()
                            .map(copy -> PartialTree.of(copy, List.of()))
                            .toList(),
                    mirrored)) {
                mirror.copyChanges(true, _ -> {});
            }
            int index = 0;
            for (Path place : batch.getValue().values()) {
                Files.move(mirrored.resolve(Integer.toString(index++)), place);
            }
            DiskSync.fileSystem(mirrored);
        }
    }

    /** Returns a note if it has put settings of the host into a folder. */
    Optional<String> download(RestoreChanges changes, RecipeDownloads downloads)
            throws IOException, InterruptedException {
        for (Map.Entry<ProjectRecipe.Data, RestoreChanges.Target> data : changes.data.entrySet()) {
            DownloadBatch batch = batchFor(data.getValue().source(), downloads.bytes(data.getKey()));
            stage(batch.directory(), data.getValue(), batch.add(data.getKey()));
        }
        Map<Path, Path> entries = new LinkedHashMap<>();
        Map<Path, Path> roots = new HashMap<>();
        for (Map.Entry<ProjectRecipe.Sealed, List<RestoreChanges.Target>> files : changes.files.entrySet()) {
            DownloadBatch batch =
                    batchFor(files.getKey().getPath(), files.getKey().getBytes());
            Path root = batch.add(files.getKey(), recipe.getSealedKey());
            for (RestoreChanges.Target entry : files.getValue()) {
                Path place = batch.newPlace();
                entries.put(place, Path.of(files.getKey().getPath()).relativize(Path.of(entry.source())));
                roots.put(place, root);
                stage(batch.directory(), entry, place).setEntry(true);
            }
        }
        for (ProjectRecipe.Sealed layer : changes.layers) {
            DownloadBatch batch = inDataRoot(layer.getBytes());
            stage(
                            batch.directory(),
                            new RestoreChanges.Target("", Set.of(), false),
                            batch.add(layer, recipe.getSealedKey()))
                    .setContainerId(layer.getContainerId());
        }
        Map<Path, Path> settings = new LinkedHashMap<>();
        for (ProjectRecipe.Sealed sealed : recipe.getSealedList()) {
            if (sealed.getKind() == ProjectRecipe.Sealed.Kind.SETTING
                    && journal.getOrder().getData().isEmpty()) {
                settings.put(
                        Path.of(sealed.getPath()), inDataRoot(sealed.getBytes()).add(sealed, recipe.getSealedKey()));
            }
        }
        for (DownloadBatch batch : batches.values()) {
            requireSpace(batch);
            batch.run(downloads.restic());
        }
        for (Map.Entry<Path, Path> entry : entries.entrySet()) {
            Path found = DownloadBatch.inside(Objects.requireNonNull(roots.get(entry.getKey())), entry.getValue());
            // It may have been deleted between the survey and the moment.
            if (Files.exists(found, LinkOption.NOFOLLOW_LINKS)) {
                Files.move(found, entry.getKey());
            }
        }
        Optional<String> note = settings.isEmpty() ? Optional.empty() : Optional.of(putAside(settings));
        for (DownloadBatch batch : batches.values()) {
            DiskSync.fileSystem(batch.directory());
        }
        return note;
    }

    private ProjectJournal.Staged.Builder stage(Path directory, RestoreChanges.Target target, Path tree) {
        return journal.addStagedBuilder()
                .setSource(target.source())
                .addAllHoles(target.holes())
                .setDirectory(directory.toString())
                .setTree(tree.toString());
    }

    private static String disk(Path path) throws IOException {
        return HostMounts.containing(path).target() + " " + Files.getAttribute(path, "unix:dev");
    }

    private Path workDirectory(String source) throws IOException {
        if (!source.startsWith("/")) {
            return host.engine().volumes().staging().scratch().toRealPath();
        }
        BoundPath path = BoundPath.ofMissing(source);
        PathSwap.createParents(path.real());
        return path.workDirectory();
    }

    private DownloadBatch batchFor(String source, long bytes) throws IOException {
        if (!source.startsWith("/")) {
            return inDataRoot(bytes);
        }
        Path beside = workDirectory(source);
        return batchIn(
                beside, () -> beside.resolve(".skep-restore-" + HostPathStaging.fileName(recipe.getName())), bytes);
    }

    private DownloadBatch inDataRoot(long bytes) throws IOException {
        VolumeStaging staging = host.engine().volumes().staging();
        return batchIn(
                staging.scratch().toRealPath(),
                () -> staging.openImport("project." + HostPathStaging.fileName(recipe.getName())),
                bytes);
    }

    private interface Place {
        Path directory() throws IOException;
    }

    private DownloadBatch batchIn(Path beside, Place place, long bytes) throws IOException {
        String disk = disk(beside);
        DownloadBatch batch = batches.get(disk);
        if (batch == null) {
            Path directory = place.directory();
            journal.addStagedBuilder().setDirectory(directory.toString());
            host.journals().write(recipe.getName(), journal.build());
            AtomicFiles.deleteTree(directory);
            HostPathStaging.createPrivate(directory);
            batch = new DownloadBatch(directory);
            batches.put(disk, batch);
        }
        neededBytes.merge(batch, bytes, Long::sum);
        return batch;
    }

    private void requireSpace(DownloadBatch batch) throws IOException {
        long needed = neededBytes.getOrDefault(batch, 0L);
        long free = Files.getFileStore(batch.directory()).getUsableSpace();
        if (needed > free) {
            throw new IOException("the restore needs " + ByteSizes.format(needed) + " in "
                    + HostMounts.containing(batch.directory()).target() + ", and only " + ByteSizes.format(free)
                    + " are free; free some space");
        }
    }

    private String putAside(Map<Path, Path> settings) throws IOException {
        Path folder = PathSwap.unused(host.engine().settings().dataRoot().resolve("restored-settings"));
        PrivateFiles.createDirectory(folder);
        for (Map.Entry<Path, Path> setting : settings.entrySet()) {
            // One name for each, so that no link in one of them leads the next elsewhere.
            Files.move(
                    setting.getValue(),
                    PathSwap.unused(folder.resolve(
                            setting.getKey().toString().substring(1).replace('/', '_'))));
        }
        return "the host's former settings, such as its crontabs, fstab and units, are in " + folder
                + "; none of them is in effect";
    }
}
