package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.containerd.LayerStore;
import io.skep.containerd.types.Mount;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.ConfinedRoot.Entry;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.file.LayeredFileReader;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.FileChange;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * Copies files from and to a container, with its volumes mounted, whether it is running or not.
 *
 * <p>Symbolic links are always resolved within the container's root.
 */
public final class ContainerFiles {
    private static final int CHANGED = 0;
    private static final int ADDED = 1;
    private static final int DELETED = 2;
    private static final long GO_DIRECTORY = 1L << 31;
    private static final long GO_LINK = 1L << 27;
    private static final long GO_DEVICE = 1L << 26;
    private static final long GO_PIPE = 1L << 25;
    private static final long GO_SOCKET = 1L << 24;
    private static final long GO_SET_USER = 1L << 23;
    private static final long GO_SET_GROUP = 1L << 22;
    private static final long GO_CHARACTER = 1L << 21;
    private static final long GO_STICKY = 1L << 20;

    private final ContainerContext context;
    private final Container container;
    private final ContainerRoot rootFileSystem;

    ContainerFiles(ContainerContext parts, Container container, ContainerRoot rootFileSystem) {
        this.context = parts;
        this.rootFileSystem = rootFileSystem;
        this.container = container;
    }

    /**
     * Metadata of a path in a container.
     *
     * @param name the last path component
     * @param mode encoded like Go's os.ChmodMode
     * @param linkTarget target of a symbolic link, as a container path; otherwise empty
     */
    public record PathStat(String name, long sizeBytes, long mode, Instant modified, String linkTarget) {}

    /** Returns the IDs of the users in the image's {@code /etc/passwd}, by name. */
    public Map<String, Long> users() throws IOException {
        return ContainerUser.all(new LayeredFileReader(context.layers().mounts(container.id())));
    }

    /** Returns whether the root file system has a path. It ignores the container's mounts. */
    public boolean has(String path) throws IOException {
        return new LayeredFileReader(context.layers().mounts(container.id()))
                .missing(path)
                .isEmpty();
    }

    /** An action on a container's root file system. */
    @FunctionalInterface
    interface RootAction<T> {
        T apply(ConfinedRoot root) throws IOException;
    }

    /** Receives the metadata of a path and a source that writes its archive. */
    @FunctionalInterface
    public interface ArchiveReceiver {
        void accept(PathStat stat, ArchiveSource source) throws IOException, InterruptedException;
    }

    /** Writes an archive. */
    @FunctionalInterface
    public interface ArchiveSource {
        void writeTo(OutputStream out) throws IOException;
    }

    private <T> T at(String path, RootAction<T> work, boolean readOnly) {
        if (path.isEmpty()) {
            throw EngineException.invalid("missing parameter: path");
        }
        try {
            return rootFileSystem.use(readOnly, true, work);
        } catch (NoSuchFileException | NotDirectoryException e) {
            throw EngineException.notFound("Could not find the file " + path + " in container " + container.id());
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to access " + path + " in container " + container.id() + ": " + e.getMessage(), e);
        }
    }

    private static boolean namesDirectory(String path) {
        return path.endsWith("/") || path.endsWith("/.");
    }

    public PathStat stat(String path) {
        return at(path, root -> stat(root, path), true);
    }

    private static PathStat stat(ConfinedRoot root, String path) throws IOException {
        try (Entry place = root.entry(path, namesDirectory(path))) {
            Status status = Status.of(place.path(), LinkOption.NOFOLLOW_LINKS);
            if (status.isFile() && !withoutKernelFiles(root).test(status.fileSystem())) {
                // The kernel generates the content on read, so the size is meaningless.
                throw new NoSuchFileException(path);
            }
            String clean = ConfinedRoot.clean(path);
            String target = "";
            if (status.isLink()) {
                try {
                    target = root.realPath(path);
                } catch (NoSuchFileException e) {
                    target = FileNames.decode(Files.readSymbolicLink(place.path()));
                }
            }
            return new PathStat(
                    clean.isEmpty() ? "/" : clean.substring(clean.lastIndexOf('/') + 1),
                    status.sizeBytes(),
                    goMode(status),
                    status.modified().toInstant(),
                    target);
        }
    }

    private static long goMode(Status status) {
        long mode = status.mode() & 0777;
        mode |= (status.mode() & 04000) != 0 ? GO_SET_USER : 0;
        mode |= (status.mode() & 02000) != 0 ? GO_SET_GROUP : 0;
        mode |= (status.mode() & 01000) != 0 ? GO_STICKY : 0;
        return mode
                | switch (status.kind()) {
                    case 0040000 -> GO_DIRECTORY;
                    case 0120000 -> GO_LINK;
                    case 0060000 -> GO_DEVICE;
                    case 0020000 -> GO_DEVICE | GO_CHARACTER;
                    case 0010000 -> GO_PIPE;
                    case 0140000 -> GO_SOCKET;
                    default -> 0;
                };
    }

    /** Passes a tar archive of a path to the receiver. Its top entry is named after the last path component. */
    public void read(String path, ArchiveReceiver receiver) throws InterruptedException {
        boolean done = at(
                path,
                root -> {
                    PathStat stat = stat(root, path);
                    LongPredicate enters = withoutKernelFiles(root);
                    try (Entry place = root.entry(path, namesDirectory(path))) {
                        receiver.accept(
                                stat,
                                out -> TreeArchive.write(
                                        place, stat.name().equals("/") ? "." : stat.name(), enters, out));
                        return true;
                    } catch (InterruptedException e) {
                        return false;
                    }
                },
                true);
        if (!done) {
            throw new InterruptedException();
        }
        container.emitEvent("archive-path", Map.of("path", path));
    }

    /** Excludes the kernel file systems at /proc, /sys and /dev. */
    private static LongPredicate withoutKernelFiles(ConfinedRoot root) throws IOException {
        Set<Long> hollow = new HashSet<>();
        for (String directory : List.of("proc", "sys", "dev")) {
            try (Entry place = root.entry(directory, false)) {
                hollow.add(Status.of(place.path(), LinkOption.NOFOLLOW_LINKS).fileSystem());
            } catch (NoSuchFileException | NotDirectoryException e) {
                // Nothing to exclude.
            }
        }
        try (Entry place = root.entry("", true)) {
            hollow.remove(Status.of(place.path()).fileSystem());
        }
        return fileSystem -> !hollow.contains(fileSystem);
    }

    /**
     * Extracts an archive into a container directory.
     *
     * @param noOverwriteDirNonDir whether to reject replacing a directory with a non-directory, or vice versa
     * @param copyOwner whether to make the container's user, if set, the owner of all files
     */
    public void write(String path, InputStream archive, boolean noOverwriteDirNonDir, boolean copyOwner) {
        if (container.record().getHostConfig().getReadonlyRootfs() && !isUnderWritableMount(path)) {
            throw new EngineException(EngineException.Kind.FORBIDDEN, "container rootfs is marked read-only");
        }
        String user = container.record().getConfig().getUser();
        ContainerUser owner = copyOwner && !user.isEmpty()
                ? ContainerUser.find(
                        user, List.of(), new LayeredFileReader(context.layers().mounts(container.id())))
                : null;
        at(
                path,
                root -> {
                    int directory = root.open(ConfinedRoot.clean(path), LinuxFiles.O_PATH);
                    try {
                        if (!Files.isDirectory(ConfinedRoot.path(directory))) {
                            throw EngineException.invalid("extraction point is not a directory");
                        }
                    } finally {
                        LinuxFiles.close(directory);
                    }
                    TreeArchive.extract(root, ConfinedRoot.clean(path), archive, noOverwriteDirNonDir, owner);
                    return true;
                },
                false);
        container.emitEvent("extract-to-dir", Map.of("path", path));
    }

    private boolean isUnderWritableMount(String path) {
        Path wanted = FileNames.path("/" + ConfinedRoot.clean(path));
        return container.record().getMountsList().stream()
                .anyMatch(point -> point.getWritable() && wanted.startsWith(point.getDestination()));
    }

    /** Archives the container's root file system, without volumes and kernel file systems. */
    public void export(OutputStream out) throws IOException {
        rootFileSystem.use(true, false, root -> {
            try (Entry place = root.entry("", true)) {
                long own = Status.of(place.path()).fileSystem();
                TreeArchive.write(place, "", fileSystem -> fileSystem == own, out);
            }
            return true;
        });
        container.emitEvent("export", Map.of());
    }

    // ---- changes

    /** Returns the container's file changes relative to its image. */
    public List<FileChange> changes() {
        if (container.record().getState().getStatus() == ContainerStatus.DEAD) {
            throw EngineException.conflict("container " + container.id() + " is dead");
        }
        Mount mount = context.layers().mounts(container.id()).getFirst();
        if (!mount.getType().equals("overlay")) {
            throw new EngineException(
                    EngineException.Kind.NOT_IMPLEMENTED,
                    "listing container changes requires the overlayfs snapshotter");
        }
        List<FileChange> changes = new ArrayList<>();
        try {
            collect(LayerStore.upperDirectory(mount), LayerStore.lowerDirectories(mount), "", changes);
        } catch (IOException e) {
            throw EngineException.internal("failed to list container changes: " + e.getMessage(), e);
        }
        return changes;
    }

    private static void collect(Path directory, List<Path> lower, String at, List<FileChange> changes)
            throws IOException {
        List<Path> names = new ArrayList<>();
        try (DirectoryStream<Path> each = Files.newDirectoryStream(directory)) {
            each.forEach(names::add);
        }
        names.sort(null);
        for (Path file : names) {
            String name = at + "/" + FileNames.decode(file.getFileName());
            Status status = Status.of(file, LinkOption.NOFOLLOW_LINKS);
            boolean wasThere = existsInLayers(lower, name);
            boolean whiteout = status.kind() == 0020000 && status.device() == 0;
            if (whiteout && !wasThere) {
                continue;
            }
            changes.add(FileChange.newBuilder()
                    .setPath(name)
                    .setKind(whiteout ? DELETED : wasThere ? CHANGED : ADDED)
                    .build());
            if (status.isDirectory()) {
                // Everything in a new directory counts as added.
                collect(file, wasThere ? lower : List.of(), name, changes);
            }
        }
    }

    private static boolean existsInLayers(List<Path> lower, String name) throws IOException {
        for (Path layer : lower) {
            try {
                Status status = Status.find(layer.resolve(FileNames.path(name.substring(1))));
                if (status != null) {
                    return status.kind() != 0020000 || status.device() != 0;
                }
            } catch (LinuxException e) {
                return false;
            }
        }
        return false;
    }
}
