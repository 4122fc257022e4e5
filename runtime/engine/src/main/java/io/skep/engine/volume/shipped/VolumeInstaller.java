package io.skep.engine.volume.shipped;

import io.skep.common.files.FileTree.Kind;
import io.skep.engine.volume.shipped.TreeComparison.Difference;
import io.skep.engine.volume.shipped.TreeComparison.State;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenDirectory.Rename;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Renames staged files into a volume, so that each path has either its old or its new content. Removed files are set
 * aside.
 */
final class VolumeInstaller implements TreeUpdate.Installer {
    private final VolumeFiles files;
    private final Supplier<Path> newKeptDirectory;
    private final Durability durability;
    private final boolean filling;
    private @Nullable Path kept;

    /**
     * Creates an installer.
     *
     * @param newKeptDirectory creates the directory, on the same file system, that gets the files that are overwritten
     *     or removed
     * @param filling whether the volume was empty, so that it has no files to keep
     */
    VolumeInstaller(VolumeFiles files, Path data, Supplier<Path> newKeptDirectory, boolean filling) {
        this.filling = filling;
        this.files = files;
        this.newKeptDirectory = newKeptDirectory;
        this.durability = new Durability(data);
    }

    @Override
    public void install(OpenDirectory staging, String staged, Difference difference) throws IOException {
        String path = difference.entry().path();
        String name = VolumeFiles.name(path);
        try {
            OpenDirectory parent = files.create(VolumeFiles.parent(path));
            FileStatus compared = difference.status();
            if (difference.state() == State.CHANGED) {
                keep(parent, path);
                staging.rename(staged, parent, name, Rename.CREATE);
            } else if (compared == null) {
                staging.rename(staged, parent, name, Rename.CREATE);
            } else if (isUntouched(parent.find(name), compared)) {
                boolean directory = difference.entry().kind() == Kind.DIRECTORY;
                staging.rename(staged, parent, name, directory ? Rename.EXCHANGE : Rename.REPLACE);
                if (directory) {
                    staging.delete(staged);
                }
            }
            durability.sync(parent);
        } catch (VolumeFiles.BlockedException e) {
            // The application has just put something else there, and its changes win.
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.EEXIST && e.errno() != LinuxException.ENOENT) {
                throw new IOException(path + ": " + e.getMessage(), e);
            }
        }
    }

    @Override
    public void remove(String path, FileStatus status) throws IOException {
        String name = VolumeFiles.name(path);
        try {
            OpenDirectory parent = files.find(VolumeFiles.parent(path));
            if (parent == null) {
                return;
            } else if (status.isDirectory()) {
                parent.removeDirectory(name);
            } else if (isUntouched(parent.find(name), status)) {
                if (filling) {
                    parent.unlink(name);
                } else {
                    keep(parent, path);
                }
            }
            durability.sync(parent);
            files.closeLast();
        } catch (VolumeFiles.BlockedException e) {
            // The application has just put something else there, and its changes win.
        } catch (LinuxException e) {
            // A directory stays while it has files.
            if (!status.isDirectory() && e.errno() != LinuxException.ENOENT) {
                throw new IOException(path + ": " + e.getMessage(), e);
            }
        }
    }

    private static boolean isUntouched(@Nullable FileStatus now, FileStatus compared) {
        return now != null && now.inode() == compared.inode() && now.modified().equals(compared.modified());
    }

    private void keep(OpenDirectory parent, String path) throws IOException {
        if (kept == null) {
            kept = newKeptDirectory.get();
        }
        try (VolumeFiles aside = new VolumeFiles(kept)) {
            OpenDirectory target = aside.create(VolumeFiles.parent(path));
            String unused = VolumeFiles.name(path);
            // An interrupted update of a replicated volume may have kept this path already.
            while (target.find(unused) != null) {
                unused += "~";
            }
            parent.rename(VolumeFiles.name(path), target, unused, Rename.CREATE);
            durability.sync(target);
        }
    }

    /** Returns when the changes are on disk. */
    void finish() throws IOException {
        durability.finish();
    }
}
