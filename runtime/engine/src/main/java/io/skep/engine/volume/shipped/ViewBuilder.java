package io.skep.engine.volume.shipped;

import io.skep.common.EngineException;
import io.skep.common.files.FileTree.Kind;
import io.skep.engine.volume.shipped.TreeComparison.Difference;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Builds a {@link VersionView}. A changed file is bind-mounted over the volume's. A directory that gains an entry would
 * need a mount point that others see, so it is replaced by a private one, with hard links to the volume's files and
 * bind mounts of its subdirectories.
 */
final class ViewBuilder implements TreeUpdate.Installer, Closeable {
    private static final int MOUNTS_MAX = 10_000;

    private final VersionView view;
    private final VolumeFiles volume;
    private final VolumeFiles files;
    private final VolumeFiles original;
    private final Set<String> privateDirectories = new HashSet<>();

    /** Whether each mounted path comes from the view or from the volume. */
    private final SortedMap<String, Boolean> mounts = new TreeMap<>();

    ViewBuilder(VersionView view, VolumeFiles volume) throws IOException {
        this.view = view;
        this.volume = volume;
        this.files = new VolumeFiles(Files.createDirectories(view.files()));
        this.original = new VolumeFiles(Files.createDirectories(view.original()));
    }

    /** Returns whether a file can be mounted over the volume's, and so needs no private directory. */
    static boolean replacesFile(Difference difference) {
        FileStatus status = difference.status();
        return status != null && status.isRegularFile() && difference.entry().kind() == Kind.FILE;
    }

    @Override
    public void install(OpenDirectory staging, String staged, Difference difference) throws IOException {
        String path = difference.entry().path();
        String parent = VolumeFiles.parent(path);
        String name = VolumeFiles.name(path);
        if (!replacesFile(difference)) {
            makePrivate(parent);
        }
        boolean directory = difference.entry().kind() == Kind.DIRECTORY;
        if (directory && privateDirectories.contains(path)) {
            return;
        }
        for (VolumeFiles tree : List.of(files, original)) {
            OpenDirectory in = tree.create(parent);
            in.delete(name);
            if (!directory) {
                in.createLink(name, staging, staged);
            }
        }
        mounts.remove(path);
        if (directory) {
            createDirectory(path, Objects.requireNonNull(staging.find(staged)));
        } else if (!privateDirectories.contains(parent)) {
            mount(path, true);
        }
    }

    /** Hides a file in a private directory. A directory stays, because others may still write to it. */
    @Override
    public void remove(String path, FileStatus status) throws IOException {
        if (status.isDirectory()) {
            return;
        }
        makePrivate(VolumeFiles.parent(path));
        for (VolumeFiles tree : List.of(files, original)) {
            tree.create(VolumeFiles.parent(path)).delete(VolumeFiles.name(path));
        }
    }

    /** Mounts an empty file over a regular one, which leaves its directory shared. */
    void mask(String path, FileStatus status) throws IOException {
        if (!status.isRegularFile() || mounts.containsKey(path)) {
            return;
        }
        String name = VolumeFiles.name(path);
        OpenDirectory in = files.create(VolumeFiles.parent(path));
        in.createFile(name).close();
        in.setOwner(name, status.uid(), status.gid());
        in.setMode(name, status.mode() & 0777);
        original.create(VolumeFiles.parent(path)).createLink(name, in, name);
        mount(path, true);
    }

    private void createDirectory(String path, FileStatus model) throws IOException {
        var _ = original.create(path);
        OpenDirectory created = files.create(path);
        created.setOwner(".", model.uid(), model.gid());
        created.setMode(".", model.mode() & ~FileStatus.TYPE_MASK);
        privateDirectories.add(path);
    }

    private void makePrivate(String path) throws IOException {
        if (privateDirectories.contains(path)) {
            return;
        }
        OpenDirectory real = volume.find(path);
        if (real == null) {
            makePrivate(VolumeFiles.parent(path));
            createDirectory(path, VolumeFiles.status(files.create(VolumeFiles.parent(path))));
            return;
        }
        if (!path.isEmpty() && privateDirectories.contains(VolumeFiles.parent(path))) {
            mounts.remove(path);
        } else {
            mount(path, true);
        }
        createDirectory(path, VolumeFiles.status(real));
        List<String> names = new ArrayList<>();
        real.list(names::add);
        for (String name : names) {
            mirror(real, path, name, real.find(name));
        }
    }

    private void mirror(OpenDirectory real, String directory, String name, @Nullable FileStatus status)
            throws IOException {
        String path = VolumeFiles.child(directory, name);
        if (status == null || privateDirectories.contains(path)) {
            return;
        }
        if (status.isDirectory()) {
            var _ = files.create(path);
            var _ = original.create(path);
            mount(path, false);
        } else if (mounts.remove(path) == null) {
            OpenDirectory in = files.create(directory);
            try {
                in.createLink(name, real, name);
                original.create(directory).createLink(name, in, name);
            } catch (LinuxException e) {
                if (e.errno() != LinuxException.ENOENT) {
                    throw e;
                }
            }
        }
    }

    private void mount(String path, boolean fromView) {
        mounts.put(path, fromView);
        if (mounts.size() > MOUNTS_MAX) {
            throw EngineException.invalid("this version differs in more than " + MOUNTS_MAX
                    + " places from the files of a running task; stop the other services that mount the directory,"
                    + " and deploy again");
        }
    }

    /** Makes the view take effect. */
    void finish() throws IOException {
        view.save(mounts);
    }

    @Override
    public void close() throws IOException {
        try (files) {
            original.close();
        }
    }
}
