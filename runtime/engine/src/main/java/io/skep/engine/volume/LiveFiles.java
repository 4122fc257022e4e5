package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.common.files.DirectoryPage;
import io.skep.common.files.VolumeEntry;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.OldData;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.ConfinedRoot.Entry;
import io.skep.engine.file.HostMounts;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.OpenDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.charset.StandardCharsets;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotLinkException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The files of a volume that containers may be changing. A path is resolved one name at a time, from open directories
 * and without following links, so it cannot leave the volume.
 *
 * <p>Paths are {@linkplain ConfinedRoot#clean clean}. All methods block their platform thread.
 */
public final class LiveFiles {
    /** The name of the directory in which a path is restored before it is installed. */
    public static final String STAGING = ".skep-restore-path";

    private static final int NO_FOLLOW = LinuxFiles.O_PATH | LinuxFiles.O_NOFOLLOW;
    private static final int NAME_BYTES_MAX = 255;

    private final String volume;
    private final Path root;

    /** @param root a directory or, for a bind mount, a file */
    public LiveFiles(String volume, Path root) {
        this.volume = volume;
        this.root = root;
    }

    public static LiveFiles ofLocal(Volume volume) {
        if (!VolumeGeneration.appliesTo(volume)) {
            throw EngineException.invalid("volume " + volume.getName()
                    + " has a driver or a device; use \"skep cp\" with a service that mounts it");
        }
        return new LiveFiles(volume.getName(), Path.of(volume.getMountpoint()));
    }

    public static LiveFiles ofShared(String volume, SharedRoot shared) {
        return new LiveFiles(volume, shared.require().resolve(volume).resolve(LocalDriver.DATA));
    }

    public Path root() {
        return root;
    }

    public VolumeEntry describe(String path) throws IOException {
        try (Entry entry = resolve(path)) {
            VolumeEntry found = describe(entry);
            if (found == null) {
                throw notFound(path);
            }
            return found;
        }
    }

    /** Returns the entries of a directory that a page selects. */
    public List<VolumeEntry> list(String path, DirectoryPage<String> page) throws IOException {
        try (Entry place = resolve(path + "/");
                OpenDirectory directory = OpenDirectory.of(place.path())) {
            directory.list(name -> page.offer(displayed(name), name));
            List<VolumeEntry> entries = new ArrayList<>();
            for (String name : page.entries()) {
                VolumeEntry entry = describe(new Entry(place.directoryFd(), name));
                if (entry != null) {
                    entries.add(entry);
                }
            }
            return entries;
        }
    }

    private static String displayed(String name) {
        return new String(FileNames.encode(name), StandardCharsets.UTF_8);
    }

    private static @Nullable VolumeEntry describe(Entry entry) throws IOException {
        FileStatus status = FileStatus.find(entry.directoryFd(), entry.name());
        if (status == null) {
            return null;
        }
        VolumeEntry.Type type = switch (status.mode() & FileStatus.TYPE_MASK) {
            case FileStatus.TYPE_REGULAR -> VolumeEntry.Type.FILE;
            case FileStatus.TYPE_DIRECTORY -> VolumeEntry.Type.DIRECTORY;
            case FileStatus.TYPE_SYMLINK -> VolumeEntry.Type.SYMLINK;
            default -> VolumeEntry.Type.SPECIAL;
        };
        try {
            return new VolumeEntry(
                    displayed(entry.name()),
                    type,
                    status.isRegularFile() ? status.sizeBytes() : 0,
                    status.mode() & 07777,
                    status.uid(),
                    status.gid(),
                    status.modified(),
                    status.isSymlink() ? FileNames.decode(Files.readSymbolicLink(entry.path())) : "");
        } catch (NoSuchFileException | NotLinkException _) {
            return null;
        }
    }

    /** Copies a regular file, up to the size that it has now. */
    public void read(String path, OutputStream out) throws IOException {
        try (Entry entry = resolve(path)) {
            // Opening a device or a FIFO has side effects, so the type is checked first.
            int handle = LinuxFiles.openUnder(entry.directoryFd(), entry.name(), NO_FOLLOW);
            try {
                FileStatus status = FileStatus.of(handle);
                if (!status.isRegularFile()) {
                    throw new IOException(path + " is not a regular file");
                }
                copy(ConfinedRoot.path(handle), status.sizeBytes(), out);
            } finally {
                LinuxFiles.close(handle);
            }
        }
    }

    private static void copy(Path file, long sizeBytes, OutputStream out) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = new byte[64 << 10];
            for (long left = sizeBytes; left > 0; ) {
                int length = in.read(bytes, 0, (int) Math.min(left, bytes.length));
                if (length < 0) {
                    throw new IOException("the file was truncated during the download");
                }
                out.write(bytes, 0, length);
                left -= length;
            }
        }
    }

    /** Writes a directory as a tar archive, in which it has the given name. */
    public void archive(String path, String name, OutputStream out) throws IOException {
        try (Entry entry = resolve(path)) {
            TreeArchive.write(entry, name, _ -> true, out);
        }
    }

    /**
     * Moves a path from another tree on this file system into the volume, with the parent directories that are missing.
     *
     * @return the new path of what was there before, or the empty string
     */
    public String install(String path, LiveFiles staged) throws IOException {
        String moved = firstMissing(path);
        try (Entry target = resolve(moved);
                Entry source = staged.resolve(moved)) {
            var _ = staged.describe(path);
            VolumeEntry present = describe(target);
            String kept = "";
            if (present == null) {
                rename(source, target);
            } else {
                Entry aside = unusedSibling(target);
                replace(
                        source,
                        target,
                        aside,
                        !present.isDirectory() && !staged.describe(moved).isDirectory());
                kept = moved.substring(0, moved.lastIndexOf('/') + 1) + aside.name();
            }
            DiskSync.directory(ConfinedRoot.path(target.directoryFd()));
            return kept;
        }
    }

    /**
     * Like {@link #install}, from another file system, and from a tree that stays as it is. The path is first copied
     * into the volume, as an archive, whose extraction no container can redirect.
     */
    public String installCopy(String path, LiveFiles staged) throws IOException, InterruptedException {
        try (Closeable _ = this::deleteStaging) {
            deleteStaging();
            var _ = staged.describe(path);
            for (int end = 0; end >= 0; end = path.indexOf('/', end + 1)) {
                staged.copyTo(
                        path.substring(0, end),
                        _ -> false,
                        root,
                        STAGING + (end == 0 ? "" : "/") + path.substring(0, end));
            }
            staged.copyTo(path, _ -> true, root, STAGING + "/" + path);
            DiskSync.fileSystem(root);
            return install(path, new LiveFiles(volume, root.resolve(STAGING)));
        }
    }

    /**
     * Copies a path to an entry of a directory. The caller syncs that.
     *
     * @param enters as for {@link TreeArchive#write}
     */
    private void copyTo(String path, LongPredicate enters, Path directory, String name)
            throws IOException, InterruptedException {
        Pipe pipe = Pipe.open();
        FutureTask<Boolean> sender = new FutureTask<>(() -> {
            try (OutputStream out = Channels.newOutputStream(pipe.sink());
                    Entry entry = resolve(path)) {
                TreeArchive.write(entry, name, enters, out);
            }
            return true;
        });
        Thread.ofPlatform().daemon().name("volume-files-copy").start(sender);
        try (InputStream in = Channels.newInputStream(pipe.source());
                ConfinedRoot confined = ConfinedRoot.of(directory)) {
            TreeArchive.extract(confined, "", in, true);
            in.transferTo(OutputStream.nullOutputStream());
            sender.get();
        } catch (ExecutionException e) {
            throw new IOException(e.getCause());
        }
    }

    /**
     * Moves a path out of the volume. After a failure, the target is complete or missing.
     *
     * @param target a new path that no container can reach
     */
    public void moveOut(String path, Path target) throws IOException, InterruptedException {
        Path directory = Files.createDirectories(Objects.requireNonNull(target.getParent()));
        DiskSync.fileSystem(directory);
        try (Entry source = resolve(path)) {
            try {
                Files.move(source.path(), target, StandardCopyOption.ATOMIC_MOVE);
                DiskSync.directory(directory);
            } catch (AtomicMoveNotSupportedException _) {
                requireCopyable(root.resolve(FileNames.path(path)), directory);
                try (Closeable _ = () -> AtomicFiles.deleteTree(directory.resolve(STAGING))) {
                    copyTo(path, _ -> true, directory, STAGING);
                    DiskSync.fileSystem(directory);
                    Files.move(directory.resolve(STAGING), target, StandardCopyOption.ATOMIC_MOVE);
                }
                DiskSync.directory(directory);
                TreeArchive.delete(source);
            }
            DiskSync.directory(ConfinedRoot.path(source.directoryFd()));
        }
    }

    private static void requireCopyable(Path source, Path directory) throws IOException {
        if (HostMounts.all().stream().anyMatch(mount -> mount.target().startsWith(source))) {
            throw new IOException("another file system is mounted in it");
        }
        long sizeBytes = Volumes.sizeBytes(source);
        if (sizeBytes > Files.getFileStore(directory).getUsableSpace() / 2) {
            throw new IOException("its " + ByteSizes.format(sizeBytes)
                    + " would take more than half of the free space under data-root");
        }
    }

    private void deleteStaging() throws IOException {
        try (Entry staging = resolve(STAGING)) {
            if (describe(staging) != null) {
                TreeArchive.delete(staging);
            }
        }
    }

    /** Returns the first missing parent directory of a path, or else the path. Fails if a parent is no directory. */
    public String firstMissing(String path) throws IOException {
        for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1)) {
            String parent = path.substring(0, slash);
            try (Entry entry = resolve(parent)) {
                VolumeEntry found = describe(entry);
                if (found == null) {
                    return parent;
                } else if (!found.isDirectory()) {
                    throw EngineException.conflict(
                            "/" + parent + " is not a directory in volume " + volume + "; restore that path instead");
                }
            }
        }
        return path;
    }

    /** Network file systems cannot exchange two names, so a directory is missing between two renames. */
    private static void replace(Entry source, Entry target, Entry aside, boolean atomic) throws IOException {
        if (atomic) {
            Files.createLink(aside.path(), target.path());
        } else {
            rename(target, aside);
        }
        try {
            rename(source, target);
        } catch (IOException e) {
            if (atomic) {
                Files.delete(aside.path());
            } else {
                rename(aside, target);
            }
            throw e;
        }
    }

    private static void rename(Entry from, Entry to) throws IOException {
        Files.move(from.path(), to.path(), StandardCopyOption.ATOMIC_MOVE);
    }

    private static Entry unusedSibling(Entry entry) throws IOException {
        for (int attempt = 1; ; attempt++) {
            String suffix = OldData.replacedSuffix() + (attempt == 1 ? "" : "-" + attempt);
            String stem = entry.name();
            while (FileNames.encode(stem + suffix).length > NAME_BYTES_MAX) {
                stem = stem.substring(0, stem.offsetByCodePoints(stem.length(), -1));
            }
            if (FileStatus.find(entry.directoryFd(), stem + suffix) == null) {
                return new Entry(entry.directoryFd(), stem + suffix);
            }
        }
    }

    /** With a final slash, the entry is the open directory itself. */
    private Entry resolve(String path) throws IOException {
        try {
            Entry entry = new Entry(
                    LinuxFiles.open(root.resolveSibling("."), LinuxFiles.O_PATH), FileNames.decode(root.getFileName()));
            for (String name : path.isEmpty() ? new String[0] : path.split("/", -1)) {
                try (Entry parent = entry) {
                    if (name.equals("..") || FileNames.encode(name).length > NAME_BYTES_MAX) {
                        throw notFound(path);
                    }
                    String directory = parent.name().isEmpty() ? "." : parent.name();
                    entry = new Entry(
                            LinuxFiles.openUnder(parent.directoryFd(), directory, NO_FOLLOW | LinuxFiles.O_DIRECTORY),
                            name);
                }
            }
            return entry;
        } catch (LinuxException e) {
            if (List.of(LinuxException.ENOENT, LinuxException.ENOTDIR, LinuxException.ELOOP)
                    .contains(e.errno())) {
                throw notFound(path);
            }
            throw e;
        }
    }

    private EngineException notFound(String path) {
        return VolumeEntry.notFound(path, "volume " + volume);
    }
}
