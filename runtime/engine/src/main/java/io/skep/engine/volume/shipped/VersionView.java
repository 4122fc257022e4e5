package io.skep.engine.volume.shipped;

import io.skep.linux.AtomicFiles;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenDirectory.Rename;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One container's version of a volume's shipped files, while running containers still use another version. The view is
 * mounted over parts of the volume; all other files are the volume's own.
 */
public final class VersionView {
    private final Path data;
    private final Path directory;

    /**
     * A bind mount of the view.
     *
     * @param path in the volume
     * @param fromView whether the source is under {@link #files}, or else the volume's own directory
     */
    public record Bind(String path, boolean fromView) {}

    public VersionView(Path data, String containerId) {
        this.data = data;
        this.directory = ShippedVolume.stateDirectory(data).resolve("views").resolve(containerId);
    }

    /** Returns the root of the view's own files. */
    public Path files() {
        return directory.resolve("files");
    }

    /** Holds hard links to the view's initial files, to detect which the container has replaced or deleted. */
    Path original() {
        return directory.resolve("original");
    }

    private Path list() {
        return directory.resolve("mounts");
    }

    public boolean exists() {
        return Files.exists(directory);
    }

    void save(SortedMap<String, Boolean> mounts) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        for (Map.Entry<String, Boolean> mount : mounts.entrySet()) {
            out.writeUTF(mount.getKey());
            out.writeBoolean(mount.getValue());
        }
        AtomicFiles.write(list(), bytes.toByteArray());
    }

    /** Makes the view show another directory in place of the whole volume. */
    void redirect(Path other) throws IOException {
        Files.createDirectories(directory);
        Files.createSymbolicLink(files(), other);
        save(new TreeMap<>(Map.of("", true)));
    }

    /**
     * Returns the mounts that show a path of the volume: first that of the path itself, then those below it. Without a
     * view, that is the volume's own path alone.
     */
    public List<Bind> binds(String subpath) throws IOException {
        List<Bind> binds = new ArrayList<>(List.of(new Bind(subpath, false)));
        if (!Files.exists(list())) {
            return binds;
        }
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(Files.readAllBytes(list())));
        while (in.available() > 0) {
            Bind bind = new Bind(in.readUTF(), in.readBoolean());
            if (VolumeFiles.isWithin(subpath, bind.path())) {
                binds.set(0, new Bind(subpath, bind.fromView()));
            } else if (VolumeFiles.isWithin(bind.path(), subpath)) {
                binds.add(bind);
            }
        }
        return binds;
    }

    /**
     * Merges the stopped container's writes from the view into the volume, and deletes the view. Safe to repeat after a
     * crash.
     */
    public void close() throws IOException {
        if (!exists()) {
            return;
        }
        if (Files.exists(list()) && Files.exists(original()) && Files.isDirectory(data)) {
            Durability durability = new Durability(data);
            try (VolumeFiles volume = new VolumeFiles(data);
                    VolumeFiles original = new VolumeFiles(original());
                    OpenDirectory files = OpenDirectory.of(files())) {
                new Merge(volume, original, durability).directory(files, "");
            }
            durability.finish();
        }
        AtomicFiles.delete(list());
        AtomicFiles.deleteTree(directory);
    }

    private record Merge(VolumeFiles volume, VolumeFiles original, Durability durability) {
        void directory(OpenDirectory view, String path) throws IOException {
            for (String name : names(original.find(path))) {
                if (view.find(name) == null) {
                    deleted(VolumeFiles.child(path, name));
                }
            }
            for (String name : names(view)) {
                FileStatus status = view.find(name);
                if (status != null) {
                    entry(view, VolumeFiles.child(path, name), status);
                }
            }
        }

        private void entry(OpenDirectory view, String path, FileStatus status) throws IOException {
            String name = VolumeFiles.name(path);
            FileStatus before = find(original, path);
            FileStatus real = find(volume, path);
            if (status.isDirectory() && (isDirectory(before) || isDirectory(real))) {
                if (before != null && !before.isDirectory()) {
                    forget(path);
                }
                try (OpenDirectory below = view.openDirectory(name)) {
                    directory(below, path);
                }
            } else if (!isSameFile(before, status) || isEdited(view, path, status, real)) {
                if (before != null && status.isDirectory()) {
                    deleted(path);
                }
                forget(path);
                OpenDirectory target = volume.create(VolumeFiles.parent(path));
                view.rename(name, target, name, Rename.REPLACE);
                durability.sync(target);
            }
        }

        /** Returns whether the container has edited a file of its version, and nobody has edited the volume's. */
        private boolean isEdited(OpenDirectory view, String path, FileStatus status, @Nullable FileStatus real)
                throws IOException {
            String name = VolumeFiles.name(path);
            return !isSameFile(real, status)
                    && FileMark.read(view, name) != null
                    && !FileMark.isPristine(view, name, status)
                    && (real == null || FileMark.isPristine(volume.create(VolumeFiles.parent(path)), name, real));
        }

        private void deleted(String path) throws IOException {
            FileStatus before = find(original, path);
            if (before != null && isSameFile(find(volume, path), before)) {
                OpenDirectory parent = volume.create(VolumeFiles.parent(path));
                parent.unlink(VolumeFiles.name(path));
                durability.sync(parent);
            }
        }

        /** Drops the original link, so that a repeated merge does not mistake a moved file for a deleted one. */
        private void forget(String path) throws IOException {
            OpenDirectory parent = original.find(VolumeFiles.parent(path));
            if (parent != null) {
                parent.delete(VolumeFiles.name(path));
            }
        }

        private static List<String> names(@Nullable OpenDirectory directory) throws IOException {
            List<String> names = new ArrayList<>();
            if (directory != null) {
                directory.list(names::add);
            }
            return names;
        }

        private static @Nullable FileStatus find(VolumeFiles tree, String path) throws IOException {
            try {
                OpenDirectory parent = tree.find(VolumeFiles.parent(path));
                return parent == null ? null : parent.find(VolumeFiles.name(path));
            } catch (VolumeFiles.BlockedException e) {
                return null;
            }
        }

        private static boolean isDirectory(@Nullable FileStatus status) {
            return status != null && status.isDirectory();
        }

        private static boolean isSameFile(@Nullable FileStatus one, FileStatus other) {
            return one != null && one.inode() == other.inode();
        }
    }
}
