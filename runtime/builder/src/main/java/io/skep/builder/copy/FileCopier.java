package io.skep.builder.copy;

import io.skep.builder.copy.CopySources.Source;
import io.skep.builder.plan.BuildStep;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.SymlinkResolver;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.image.Compression;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.NewFileWriter;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Copies files into a file system with the semantics of COPY and ADD: a directory source means its contents, an
 * existing destination directory keeps its owner and mode, existing files are replaced, and timestamps, permissions and
 * capabilities are preserved.
 *
 * <p>The file system is mounted for this build only. Symbolic links in the destination path are resolved within its
 * root; links below the destination are never followed.
 */
public final class FileCopier {

    private static final int MADE_FILE_MODE = 0644;

    private record Inode(long fileSystem, long number) {}

    private final BuildStep.Copy step;
    private final MountedRoot target;
    private final @Nullable FileOwner owner;
    private final @Nullable ChmodMode mode;
    private final Instant now;
    private final boolean fromContext;
    private final Map<Inode, Path> linked = new HashMap<>();
    private final Map<Path, Instant> times = new HashMap<>();

    /**
     * Prepares a copy into a mounted file system.
     *
     * @param fromContext whether the files come from a client, whose user IDs are meaningless in the image
     */
    public FileCopier(BuildStep.Copy step, MountedRoot target, boolean fromContext, Instant now) throws IOException {
        this.step = step;
        this.target = target;
        this.owner = !step.owner().isEmpty()
                ? FileOwner.parse(step.owner(), target.root())
                : fromContext ? FileOwner.ROOT : null;
        this.mode = step.mode().isEmpty() ? null : new ChmodMode(step.mode());
        this.now = now;
        this.fromContext = fromContext;
    }

    /** Copies the sources, and extracts those that are archives if {@code unpack} is set. */
    public void copy(CopySources files, List<Source> sources, boolean unpack) throws IOException {
        for (Source source : sources) {
            // Hard links are preserved only within one source.
            linked.clear();
            if (step.parents()) {
                copyWithParents(files, source);
            } else if (source.status().isDirectory()) {
                directory(files, source);
            } else if (unpack && source.status().isFile() && isArchive(source.path())) {
                unpack(source.path());
            } else {
                Path to = destination(source.baseName());
                copyFile(source.path(), source.status(), to);
            }
        }
    }

    /** Writes the heredoc files and restores the timestamps of directories. */
    public void complete() throws IOException {
        for (BuildStep.Inline inline : step.inlines()) {
            if (inline.name().contains("/")) {
                throw new IOException(
                        "invalid heredoc name \"" + inline.name() + "\": expected a file name without a slash");
            }
            Path to = destination(inline.name());
            removeExisting(to);
            Files.write(to, inline.content().getBytes(StandardCharsets.UTF_8));
            applyMetadata(
                    to,
                    new Status(MADE_FILE_MODE, 0, 0, 0, java.nio.file.attribute.FileTime.from(now), 0, 0, 1, 0, 0),
                    false);
        }
        // Adding entries has changed the directories' modification times.
        for (Map.Entry<Path, Instant> each : times.entrySet()) {
            LinuxFiles.setModified(each.getKey(), each.getValue());
        }
    }

    /** Returns a file's destination: the target itself, or a path inside it if the target is a directory. */
    private Path destination(String name) throws IOException {
        String path = step.target();
        Path there = path.endsWith("/") ? directory(path) : SymlinkResolver.resolve(target.path(), path);
        if (Files.isDirectory(there, LinkOption.NOFOLLOW_LINKS)) {
            return there.resolve(FileNames.path(name));
        }
        return directory(inTree(there) + "/..").resolve(there.getFileName());
    }

    private String inTree(Path place) {
        return "/" + FileNames.decode(target.path().relativize(place));
    }

    /** Resolves a directory in the target file system, and creates it if necessary. */
    private Path directory(String path) throws IOException {
        return directory(path, mode != null && mode.isOctal() ? mode.apply(0, true) : ParentDirectories.MODE);
    }

    private Path directory(String path, int madeMode) throws IOException {
        try {
            return ParentDirectories.create(target.path(), path, step.owner().isEmpty() ? null : owner, madeMode);
        } catch (NotDirectoryException e) {
            throw new IOException("cannot copy to non-directory: " + e.getFile(), e);
        }
    }

    private static void setOwnerAndMode(Path path, FileOwner owner, int mode) throws IOException {
        Files.setAttribute(path, "unix:uid", owner.user(), LinkOption.NOFOLLOW_LINKS);
        Files.setAttribute(path, "unix:gid", owner.group(), LinkOption.NOFOLLOW_LINKS);
        if (!Files.isSymbolicLink(path)) {
            // Set the mode last, because chown clears the setuid bit.
            Files.setAttribute(path, "unix:mode", mode);
        }
    }

    private void directory(CopySources files, Source source) throws IOException {
        Path to = directory(step.target());
        times.put(to, source.status().modified().toInstant());
        files.walk(source, (file, path, status) -> put(file, status, to, path));
    }

    /** Copies a source, and preserves its relative path below the target. */
    private void copyWithParents(CopySources files, Source source) throws IOException {
        Path to = directory(step.target());
        if (!source.targetPath().isEmpty()) {
            put(source.path(), source.status(), to, source.targetPath());
        }
        files.walk(source, (file, path, status) -> put(file, status, to, path));
    }

    private void put(Path file, Status status, Path to, String path) throws IOException {
        Path place = to.resolve(FileNames.path(path));

        if (!status.isDirectory()) {
            copyFile(file, status, place);
            return;
        }
        ensureDirectory(place);
        applyMetadata(place, status, true);
        times.put(place, status.modified().toInstant());
    }

    private void ensureDirectory(Path place) throws IOException {
        Status there = Status.find(place);
        if (there == null) {
            Files.createDirectory(place);
        } else if (!there.isDirectory()) {
            throw new IOException("cannot copy to non-directory: " + inTree(place));
        }
    }

    private void copyFile(Path from, Status status, Path to) throws IOException {
        Inode inode = new Inode(status.fileSystem(), status.inode());
        Path known = status.links() > 1 ? linked.get(inode) : null;
        if (known != null) {
            removeExisting(to);
            Files.createLink(to, known);
            return;
        }
        if (status.isFile()) {
            copyContents(from, status, to);
        } else {
            removeExisting(to);
            if (status.isLink()) {
                Files.createSymbolicLink(to, Files.readSymbolicLink(from));
            } else {
                LinuxFiles.makeNode(to, status.mode(), status.major(), status.minor());
            }
            applyMetadata(to, status, false);
        }
        if (status.links() > 1) {
            linked.put(inode, to);
        }
    }

    private void copyContents(Path from, Status status, Path to) throws IOException {
        int source = LinuxFiles.open(from, LinuxFiles.O_RDONLY | LinuxFiles.O_NOFOLLOW);
        try (NewFileWriter copy = replace(to)) {
            copy.copy(source, status.sizeBytes());
            FileOwner whom = ownerOf(status);
            byte[] capability = fromContext ? new byte[0] : LinuxFiles.extendedAttribute(source, LinuxFiles.CAPABILITY);
            copy.setMetadata(
                    whom.user(),
                    whom.group(),
                    modeOf(status, false),
                    capability.length == 0 ? Map.of() : Map.of(LinuxFiles.CAPABILITY, capability),
                    status.modified().toInstant());
        } finally {
            LinuxFiles.close(source);
        }
    }

    /** Tries to create the file without checking first, because it rarely exists. */
    private static NewFileWriter replace(Path path) throws IOException {
        try {
            return new NewFileWriter(path);
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.EEXIST) {
                throw e;
            }
            removeExisting(path);
            return new NewFileWriter(path);
        }
    }

    private static void removeExisting(Path to) throws IOException {
        Status there = Status.find(to);
        if (there == null) {
            return;
        }
        if (there.isDirectory()) {
            throw new IOException("cannot overwrite directory " + to.getFileName() + " with a file");
        }
        Files.deleteIfExists(to);
    }

    private FileOwner ownerOf(Status status) {
        return owner == null ? new FileOwner((int) status.uid(), (int) status.gid()) : owner;
    }

    private int modeOf(Status status, boolean isDirectory) {
        return mode == null ? status.mode() & 07777 : mode.apply(status.mode(), isDirectory);
    }

    private void applyMetadata(Path path, Status status, boolean isDirectory) throws IOException {
        FileOwner whom = ownerOf(status);
        int wanted = modeOf(status, isDirectory);
        // The copy usually has the right owner and mode already.
        Status made = Status.of(path, LinkOption.NOFOLLOW_LINKS);
        if (made.uid() != whom.user() || made.gid() != whom.group() || (made.mode() & 07777) != wanted) {
            setOwnerAndMode(path, whom, wanted);
        }
        LinuxFiles.setModified(path, status.modified().toInstant());
    }

    public static boolean isArchive(Path file) throws IOException {
        try (InputStream in = Compression.decompress(Files.newInputStream(file))) {
            return TreeArchive.isArchive(in.readNBytes(TreeArchive.BLOCK_BYTES));
        } catch (IOException e) {
            // The file only appeared to be compressed.
            return false;
        }
    }

    private void unpack(Path archive) throws IOException {
        Path directory = directory(step.target(), ParentDirectories.MODE);
        try (ConfinedRoot root = ConfinedRoot.of(directory);
                InputStream in = new BufferedInputStream(Compression.decompress(Files.newInputStream(archive)))) {
            // Without --chown, keep the owners from the archive.
            ContainerUser whom = owner == null || step.owner().isEmpty()
                    ? null
                    : new ContainerUser(
                            Integer.toUnsignedLong(owner.user()), Integer.toUnsignedLong(owner.group()), List.of(), "");
            TreeArchive.extract(root, "", in, false, whom);
        }
    }
}
