package io.skep.engine.volume.shipped;

import io.skep.common.EngineException;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTreeReader;
import io.skep.common.files.FileTreeSource;
import io.skep.common.files.ShippedFiles;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.volume.shipped.AppliedVersion.Phase;
import io.skep.engine.volume.shipped.ShippedVersion.Edits;
import io.skep.engine.volume.shipped.TreeComparison.Difference;
import io.skep.linux.AtomicFiles;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives a container its version of the shipped files of one volume. Every step can be interrupted and repeated. The
 * caller runs one operation per volume at a time, on a platform thread.
 */
public final class ShippedVolume {
    private static final String INDEX = "index-";
    private static final String SEED_INDEX = "seed-index";
    private static final String STAGING = "staging-";

    /** Limits the retained downloads of versions that were never applied, such as those of failed deploys. */
    private static final int STAGED_VERSIONS_MAX = 4;

    private static final ContainerUser ROOT = new ContainerUser(0, 0, List.of(), "/");

    private final Path data;
    private final Path state;
    private final FileTreeSource source;
    private final String stack;

    /** How a container's version is isolated from running containers that use another version. */
    public enum Isolation {
        /** No such container is running, so the volume itself is updated. */
        NONE,
        /** New files are added to the volume, as a long-running task must share all directories. */
        CHANGED_FILES,
        /** The volume is not changed. */
        ALL_FILES
    }

    /**
     * The container that is about to start.
     *
     * @param soleWriter whether it can write to the volume, and no running container can
     */
    public record Consumer(
            String containerId, ContainerUser user, boolean writer, boolean soleWriter, Isolation isolation) {}

    public ShippedVolume(Path data, FileTreeSource source, String stack) {
        this.data = data;
        this.state = stateDirectory(data);
        this.source = source;
        this.stack = stack;
    }

    static Path stateDirectory(Path data) {
        return data.resolveSibling("shipped");
    }

    static Path indexFile(Path data, String tree) {
        return stateDirectory(data).resolve(INDEX + tree);
    }

    static Path seedIndex(Path data) {
        return stateDirectory(data).resolve(SEED_INDEX);
    }

    /** Gives another volume the indexes that belong to this data, so that files which were deleted do not return. */
    public static void copyIndexes(Path fromData, Path toData) throws IOException {
        if (!Files.isDirectory(stateDirectory(fromData))) {
            return;
        }
        Path state = Files.setAttribute(Files.createDirectories(stateDirectory(toData)), "unix:mode", 0700);
        try (DirectoryStream<Path> indexes =
                Files.newDirectoryStream(stateDirectory(fromData), "{" + INDEX + "*," + SEED_INDEX + "}")) {
            for (Path index : indexes) {
                Path copy = state.resolve(index.getFileName());
                if (!Files.exists(copy)) {
                    Files.createLink(copy, index);
                }
            }
        }
    }

    /**
     * Fills a volume that all containers mount read-only. If the tree has files that only their owner can read, they
     * belong to the first user, and each other user gets a copy.
     *
     * @param earlier the read-only volume of another version, which shares the files that have not changed
     */
    public void provideReadOnly(ShippedVersion version, String containerId, ContainerUser user, @Nullable Path earlier)
            throws IOException {
        AppliedVersion applied;
        try (OpenDirectory root = OpenDirectory.of(data)) {
            applied = AppliedVersion.read(root);
        }
        if (applied != null && applied.owner() != AppliedVersion.NO_OWNER && applied.owner() != user.uid()) {
            Path copy = Files.createDirectories(userCopy(data, user));
            new ShippedVolume(copy, source, stack)
                    .provideReadOnly(version, containerId, user, earlier == null ? null : userCopy(earlier, user));
            VersionView view = new VersionView(data, containerId);
            view.close();
            view.redirect(copy);
        } else if (applied == null || !applied.isComplete(version)) {
            boolean owned = hasPrivateFiles(index(version.tree()));
            ContainerUser owner = owned ? user : ROOT;
            long recordedOwner = owned ? user.uid() : AppliedVersion.NO_OWNER;
            if (isEmpty(data) && version.equals(new ShippedVersion(version.tree(), null, 0))) {
                try (VolumeFiles files = new VolumeFiles(data)) {
                    var _ = beginFill(files, version, owner, applied, recordedOwner);
                    fillWhole(files.root(), version.tree(), owner, earlier);
                    new AppliedVersion(Phase.COMPLETE, version.tree(), 0, recordedOwner, Edits.NONE)
                            .write(files.root());
                }
                deleteState(STAGING, List.of());
                return;
            }
            apply(version, new Consumer(containerId, owner, false, false, Isolation.NONE), recordedOwner, () -> {
                throw new IllegalArgumentException("a read-only tree cannot be overwritten");
            });
        }
    }

    /** If this is interrupted after the first rename, an ordinary update adds the rest. */
    private void fillWhole(OpenDirectory root, String tree, ContainerUser owner, @Nullable Path earlier)
            throws IOException {
        Path whole = staging("whole-" + tree);
        try (TreeDownload download = new TreeDownload(source, stack, tree);
                EarlierTree shared = EarlierTree.open(earlier)) {
            new ReadOnlyTreeWriter(whole, owner, download, shared).write(index(tree));
        }
        try (OpenDirectory staged = OpenDirectory.of(whole)) {
            List<String> names = new ArrayList<>();
            staged.list(names::add);
            for (String name : names) {
                staged.rename(name, root, name, OpenDirectory.Rename.CREATE);
            }
        }
        root.sync();
    }

    private static Path userCopy(Path data, ContainerUser user) {
        return stateDirectory(data).resolve("users/" + user.uid() + "/data");
    }

    private Path staging(String tree) {
        return state.resolve(STAGING + tree);
    }

    private static boolean hasPrivateFiles(Path index) throws IOException {
        try (InputStream in = Files.newInputStream(index)) {
            FileTreeReader reader = new FileTreeReader(in);
            for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
                if ((entry.mode() >> 6 & 5 & ~entry.mode()) != 0) {
                    return true;
                }
            }
            return false;
        }
    }

    /**
     * Fills a writable volume if it is empty, and otherwise updates the files that the application has not changed.
     *
     * @param newKeptDirectory creates a directory on the same file system, for the files that are overwritten or
     *     removed
     */
    public void provide(ShippedVersion version, Consumer consumer, Supplier<Path> newKeptDirectory) throws IOException {
        apply(version, consumer, consumer.user().uid(), newKeptDirectory);
    }

    private void apply(ShippedVersion version, Consumer consumer, long owner, Supplier<Path> newKeptDirectory)
            throws IOException {
        new VersionView(data, consumer.containerId()).close();
        try (VolumeFiles files = new VolumeFiles(data)) {
            AppliedVersion applied = AppliedVersion.read(files.root());
            UndoLog undo = new UndoLog(files, state, version);
            if (isEmpty(data) && (applied == null || consumer.isolation() == Isolation.NONE)) {
                undo.clear();
                Files.deleteIfExists(seedIndex(data));
                applied = beginFill(files, version, consumer.user(), applied, owner);
            } else if (applied == null) {
                applied = new AppliedVersion(
                        Phase.UPDATING, AppliedVersion.NO_TREE, 0, AppliedVersion.NO_OWNER, Edits.NONE);
            }
            applied = giveToWriter(files, applied, consumer);
            long overwritten = Math.max(applied.overwrite(), lastOverwrite());
            boolean filling = applied.phase() == Phase.FILLING;
            boolean overwrite = !filling && version.seed() != null && version.overwrite() > overwritten;
            if (applied.isComplete(version) && !overwrite) {
                restoreState(version, overwritten);
                return;
            }
            if (!filling && !overwrite) {
                rememberSeed(version);
            }
            Updates updates = new Updates(files, version, applied, overwrite, undo);
            VolumeInstaller installer = new VolumeInstaller(files, data, newKeptDirectory, filling);
            Isolation isolation = consumer.isolation();
            if (!filling
                    && (isolation == Isolation.ALL_FILES || (isolation == Isolation.CHANGED_FILES && !overwrite))) {
                if (isolation == Isolation.CHANGED_FILES) {
                    applied.withPhase(Phase.UPDATING).write(files.root());
                }
                isolate(files, updates, consumer, installer, undo);
                return;
            }
            if (!filling) {
                applied.withPhase(Phase.UPDATING).write(files.root());
            }
            updates.run(consumer.user(), installer, filling ? installer : undo.recording(installer));
            installer.finish();
            overwritten = Math.max(overwritten, version.overwrite());
            new AppliedVersion(Phase.COMPLETE, version.tree(), overwritten, applied.owner(), version.edits())
                    .write(files.root());
            restoreState(version, overwritten);
            undo.prune();
            deleteState(STAGING, List.of());
            deleteState(INDEX, version.trees());
        }
    }

    private AppliedVersion beginFill(
            VolumeFiles files, ShippedVersion version, ContainerUser user, @Nullable AppliedVersion applied, long owner)
            throws IOException {
        if (applied == null) {
            try (InputStream in = Files.newInputStream(index(version.trees().getFirst()))) {
                Entry root = Objects.requireNonNull(new FileTreeReader(in).next());
                files.root().setOwner(".", user.uid(), user.gid());
                files.root().setMode(".", root.mode());
            }
        }
        AppliedVersion filling = applied == null
                ? new AppliedVersion(Phase.FILLING, AppliedVersion.NO_TREE, 0, owner, Edits.NONE)
                : applied.withPhase(Phase.FILLING);
        filling.write(files.root());
        return filling;
    }

    private void isolate(VolumeFiles files, Updates updates, Consumer consumer, VolumeInstaller installer, UndoLog undo)
            throws IOException {
        try (ViewBuilder view = new ViewBuilder(new VersionView(data, consumer.containerId()), files)) {
            if (consumer.isolation() == Isolation.ALL_FILES) {
                updates.run(consumer.user(), view, view);
            } else {
                updates.run(
                        consumer.user(),
                        new SharedDirectories(view, installer),
                        new SharedDirectories(view, undo.recording(installer)));
            }
            installer.finish();
            view.finish();
        }
    }

    /** The installer of {@link Isolation#CHANGED_FILES}. Running tasks keep every file that they have. */
    private record SharedDirectories(ViewBuilder view, TreeUpdate.Installer volume) implements TreeUpdate.Installer {
        @Override
        public void install(OpenDirectory staging, String name, Difference difference) throws IOException {
            (ViewBuilder.replacesFile(difference) ? view : volume).install(staging, name, difference);
        }

        @Override
        public void remove(String path, FileStatus status) throws IOException {
            view.mask(path, status);
        }
    }

    /** The steps to a version: the undo of later ones, the seed if that is due, the removals, and the other trees. */
    private final class Updates {
        private final VolumeFiles files;
        private final ShippedVersion version;
        private final AppliedVersion applied;
        private final boolean overwrite;
        private final UndoLog undo;

        Updates(VolumeFiles files, ShippedVersion version, AppliedVersion applied, boolean overwrite, UndoLog undo) {
            this.files = files;
            this.version = version;
            this.applied = applied;
            this.overwrite = overwrite;
            this.undo = undo;
        }

        /** @param undoable the installer for the changes that a rollback takes back */
        void run(ContainerUser user, TreeUpdate.Installer installer, TreeUpdate.Installer undoable) throws IOException {
            boolean filling = applied.phase() == Phase.FILLING;
            List<Path> indexes = new ArrayList<>();
            for (String tree : version.updatedTrees()) {
                indexes.add(index(tree));
            }
            undo.undoLater(indexes, installer);
            String seed = version.seed();
            if (seed != null && (filling || overwrite)) {
                try {
                    stage(seed, null, overwrite).install(user, installer);
                } catch (EngineException e) {
                    // A volume that was populated once may be legitimately empty, and its seed may no longer exist.
                    if (e.kind() != EngineException.Kind.NOT_FOUND
                            || overwrite
                            || applied.tree().equals(AppliedVersion.NO_TREE)) {
                        throw e;
                    }
                }
            }
            remove(undoable);
            for (String tree : version.updatedTrees()) {
                stage(tree, filling ? null : applied, false).install(user, undoable);
            }
        }

        private void remove(TreeUpdate.Installer installer) throws IOException {
            if (version.edits().removed().equals(AppliedVersion.NO_TREE)) {
                return;
            }
            List<String> paths = new ArrayList<>();
            try (InputStream in = Files.newInputStream(index(version.edits().removed()))) {
                FileTreeReader reader = new FileTreeReader(in);
                var _ = reader.next();
                for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
                    if (entry.mode() == ShippedFiles.REMOVED_MODE) {
                        paths.add(entry.path());
                    }
                }
            }
            for (String path : paths.reversed()) {
                FileMark.checkInterrupted();
                FileStatus status = files.status(path);
                if (status != null && files.isUnchanged(path, status)) {
                    installer.remove(path, status);
                }
            }
        }

        private TreeUpdate stage(String tree, @Nullable AppliedVersion previous, boolean all) throws IOException {
            TreeUpdate update = new TreeUpdate(files, index(tree), previous, staging(tree), all);
            if (stateFiles(STAGING).size() >= STAGED_VERSIONS_MAX) {
                deleteState(STAGING, version.trees());
            }
            try (TreeDownload download = new TreeDownload(source, stack, tree)) {
                update.stage(download);
            }
            return update;
        }
    }

    /** Creates a directory for a container's user, unless the container has something at that path. */
    public void provideSubpath(String subpath, String containerId, ContainerUser user) throws IOException {
        VersionView view = new VersionView(data, containerId);
        try (VolumeFiles files = new VolumeFiles(view.binds(subpath).getFirst().fromView() ? view.files() : data)) {
            if (files.find(subpath) == null) {
                OpenDirectory created = files.create(subpath);
                created.setOwner(".", user.uid(), user.gid());
                FileMark.of(Entry.directory(subpath, 0755)).write(created, ".");
            }
        } catch (VolumeFiles.BlockedException e) {
            // It is a file or a symlink, which the mount resolves.
        }
    }

    /**
     * Transfers ownership of the shipped files to a user who needs to write to them, unless the application has changed
     * the owner or the previous owner is still writing.
     */
    private static AppliedVersion giveToWriter(VolumeFiles files, AppliedVersion applied, Consumer consumer)
            throws IOException {
        ContainerUser user = consumer.user();
        long from = applied.owner();
        if (user.uid() == 0
                || user.uid() == from
                || !(from == 0 ? consumer.writer() : consumer.soleWriter())
                || VolumeFiles.status(files.root()).uid() != from) {
            return applied;
        }
        changeOwner(files.root(), from, user);
        files.root().setOwner(".", user.uid(), user.gid());
        AppliedVersion given = applied.withOwner(user.uid());
        given.write(files.root());
        return given;
    }

    private static void changeOwner(OpenDirectory directory, long from, ContainerUser user) throws IOException {
        List<String> names = new ArrayList<>();
        directory.list(names::add);
        for (String name : names) {
            FileStatus status = directory.find(name);
            if (status == null || FileMark.read(directory, name) == null) {
                continue;
            }
            if (status.uid() == from) {
                directory.setOwner(name, user.uid(), user.gid());
            }
            if (status.isDirectory()) {
                try (OpenDirectory below = directory.openDirectory(name)) {
                    changeOwner(below, from, user);
                }
            }
        }
    }

    private Path index(String tree) throws IOException {
        Path file = indexFile(data, tree);
        if (!Files.exists(file)) {
            Files.setAttribute(Files.createDirectories(state), "unix:mode", 0700);
            try (TreeDownload download = new TreeDownload(source, stack, tree)) {
                download.saveIndex(file);
            }
        }
        return file;
    }

    /** Also kept beside the data, so that an import or a restore of older data is not overwritten again. */
    private long lastOverwrite() throws IOException {
        Path file = state.resolve("overwrite");
        return Files.exists(file) ? Long.parseLong(Files.readString(file)) : 0;
    }

    /** Keeps the index of the first seed, which later versions need not name. */
    private void rememberSeed(ShippedVersion version) throws IOException {
        String seed = version.seed();
        if (seed != null && !Files.exists(seedIndex(data)) && Files.exists(indexFile(data, seed))) {
            Files.createLink(seedIndex(data), indexFile(data, seed));
        }
    }

    /** Recreates the files beside the data, which a move does not carry. A task does not need them to start. */
    private void restoreState(ShippedVersion version, long overwrite) throws IOException {
        rememberSeed(version);
        try {
            for (String tree : version.updatedTrees()) {
                var _ = index(tree);
            }
        } catch (EngineException e) {
            return;
        }
        if (overwrite > lastOverwrite()) {
            AtomicFiles.write(
                    state.resolve("overwrite"), Long.toString(overwrite).getBytes(StandardCharsets.US_ASCII));
        }
    }

    private List<Path> stateFiles(String prefix) throws IOException {
        try (Stream<Path> entries = Files.list(state)) {
            return entries.filter(path -> String.valueOf(path.getFileName()).startsWith(prefix))
                    .toList();
        }
    }

    private void deleteState(String prefix, List<String> keptTrees) throws IOException {
        for (Path path : stateFiles(prefix)) {
            if (keptTrees.stream().noneMatch(tree -> path.endsWith(prefix + tree))) {
                AtomicFiles.deleteTree(path);
            }
        }
    }

    private static boolean isEmpty(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.findAny().isEmpty();
        }
    }
}
