package io.skep.engine.volume.shipped;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTreeReader;
import io.skep.engine.volume.shipped.TreeComparison.Difference;
import io.skep.engine.volume.shipped.TreeComparison.State;
import io.skep.linux.AtomicFiles;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The changes to a writable volume that an earlier version's trees cannot take back: added and removed files, and the
 * first update of a file that came from a seed or an import.
 *
 * <p>Each of the last {@value #VERSIONS_MAX} versions has a directory {@code undo-REVISION-HASH}. In it,
 * {@code KEY.added} or {@code KEY.saved} holds a path, and {@code KEY} is the saved file. A record precedes its change.
 */
final class UndoLog {
    private static final int VERSIONS_MAX = 10;
    private static final String PREFIX = "undo-";
    private static final String ADDED = ".added";
    private static final String SAVED = ".saved";

    private final VolumeFiles files;
    private final Path state;
    private final long revision;
    private final Path own;

    /** Opens the log for a version that is being applied. */
    UndoLog(VolumeFiles files, Path state, ShippedVersion version) {
        this.files = files;
        this.state = state;
        this.revision = version.edits().revision();
        this.own = state.resolve(PREFIX + revision + "-" + key(version.tree() + version.edits()));
    }

    private static String key(String text) {
        return Digests.of(text.getBytes(UTF_8)).substring("sha256:".length());
    }

    /** Returns an installer that records each change, and then passes it on. */
    TreeUpdate.Installer recording(TreeUpdate.Installer installer) {
        return revision == 0
                ? installer
                : new TreeUpdate.Installer() {
                    @Override
                    public void install(OpenDirectory staging, String name, Difference difference) throws IOException {
                        if (difference.status() == null || !difference.inAppliedVersion()) {
                            record(difference.entry().path(), difference.status());
                        }
                        installer.install(staging, name, difference);
                    }

                    @Override
                    public void remove(String path, FileStatus status) throws IOException {
                        record(path, status);
                        installer.remove(path, status);
                    }
                };
    }

    private void record(String path, @Nullable FileStatus present) throws IOException {
        String key = key(path);
        if ((present != null && present.isDirectory())
                || Files.exists(own.resolve(key + ADDED))
                || Files.exists(own.resolve(key), LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        Files.writeString(Files.createDirectories(own).resolve(key + (present == null ? ADDED : SAVED)), path);
        if (present == null) {
            return;
        }
        try (OpenDirectory directory = OpenDirectory.of(own)) {
            OpenDirectory parent = files.find(VolumeFiles.parent(path));
            if (parent != null) {
                directory.createLink(key, parent, VolumeFiles.name(path));
            }
        } catch (VolumeFiles.BlockedException e) {
            // The application has just replaced the directory.
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.ENOENT) {
                throw e;
            }
        }
    }

    /**
     * Takes back the changes of the versions that do not precede this one, except to files that the application has
     * changed since.
     *
     * @param indexes of this version, whose own update brings their files to the right content
     */
    void undoLater(List<Path> indexes, TreeUpdate.Installer installer) throws IOException {
        NavigableMap<String, Path> records = new TreeMap<>(FileTree::compare);
        for (Path version : versions().stream().filter(this::isLater).toList()) {
            try (DirectoryStream<Path> found = Files.newDirectoryStream(version, "*.*")) {
                for (Path record : found) {
                    String path = new String(Files.readAllBytes(record), UTF_8);
                    // A power loss may have cut the record short.
                    if (String.valueOf(record.getFileName()).startsWith(key(path))) {
                        records.putIfAbsent(path, record);
                    }
                }
            }
        }
        for (Path index : records.isEmpty() ? List.<Path>of() : indexes) {
            try (InputStream in = Files.newInputStream(index)) {
                FileTreeReader reader = new FileTreeReader(in);
                for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
                    if (records.containsKey(entry.path()) && files.status(entry.path()) != null) {
                        records.remove(entry.path());
                    }
                }
            }
        }
        // In this order, a directory is empty before it is removed or replaced.
        for (Map.Entry<String, Path> record : records.descendingMap().entrySet()) {
            FileMark.checkInterrupted();
            String path = record.getKey();
            FileStatus status = files.status(path);
            if (status != null && !files.isUnchanged(path, status)) {
                continue;
            }
            if (record.getValue().toString().endsWith(SAVED)) {
                restore(path, record.getValue().resolveSibling("."), status, installer);
            } else if (status != null) {
                installer.remove(path, status);
            }
        }
    }

    private void restore(String path, Path version, @Nullable FileStatus present, TreeUpdate.Installer installer)
            throws IOException {
        try (OpenDirectory directory = OpenDirectory.of(version)) {
            FileStatus saved = directory.find(key(path));
            if (saved == null) {
                return;
            }
            FileStatus status = present;
            if (status != null && status.isDirectory()) {
                installer.remove(path, status);
                status = null;
            }
            // An installer reads only the entry's path and kind.
            Entry entry = saved.isSymlink() ? Entry.symlink(path, "") : Entry.file(path, 0, 0, "");
            installer.install(
                    directory,
                    key(path),
                    new Difference(entry, status == null ? State.NEW : State.OUTDATED, status, null, false));
        }
    }

    /** Deletes the records that were undone, and those beyond the limit. */
    void prune() throws IOException {
        int kept = 0;
        for (Path version : versions().reversed()) {
            if (isLater(version) || ++kept > VERSIONS_MAX) {
                AtomicFiles.deleteTree(version);
            }
        }
    }

    /** Deletes all records, because the volume starts from scratch. */
    void clear() throws IOException {
        for (Path version : versions()) {
            AtomicFiles.deleteTree(version);
        }
    }

    /** Another version with the same revision is one that has failed or was rolled back. */
    private boolean isLater(Path version) {
        return revision(version) >= revision && !version.equals(own);
    }

    private static long revision(Path version) {
        return Long.parseLong(String.valueOf(version.getFileName()).split("-", 3)[1]);
    }

    /** Returns the versions' directories, oldest first. */
    private List<Path> versions() throws IOException {
        List<Path> versions = new ArrayList<>();
        if (Files.isDirectory(state)) {
            try (DirectoryStream<Path> found = Files.newDirectoryStream(state, PREFIX + "*")) {
                found.forEach(versions::add);
            }
        }
        versions.sort(Comparator.comparingLong(UndoLog::revision));
        return versions;
    }
}
