package io.skep.build;

import io.skep.build.Sources.Source;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.file.Links;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.Root;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.image.Compression;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.NewFile;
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
final class TreeCopy {

    private static final int MADE_FILE_MODE = 0644;

    private record Inode(long fileSystem, long number) {}

    private final Step.Copy step;
    private final MountedRoot target;
    private final @Nullable Owner owner;
    private final @Nullable FileMode mode;
    private final Instant now;
    private final boolean fromContext;
    private final Map<Inode, Path> linked = new HashMap<>();
    private final Map<Path, Instant> times = new HashMap<>();

    /**
     * Takes a tree.
     *
     * @param fromContext whether the files come from a client, whose users mean nothing here
     */
    TreeCopy(Step.Copy step, MountedRoot target, boolean fromContext, Instant now) throws IOException {
        this.step = step;
        this.target = target;
        this.owner =
                !step.owner().isEmpty() ? Owner.parse(step.owner(), target.root()) : fromContext ? Owner.ROOT : null;
        this.mode = step.mode().isEmpty() ? null : new FileMode(step.mode());
        this.now = now;
        this.fromContext = fromContext;
    }

    /** @param unpack whether archives are unpacked */
    void copy(Sources files, List<Source> sources, boolean unpack) throws IOException {
        for (Source source : sources) {
            // Files are links of each other only within what was named once.
            linked.clear();
            if (step.parents()) {
                below(files, source);
            } else if (source.status().isFolder()) {
                folder(files, source);
            } else if (unpack && source.status().isFile() && isArchive(source.path())) {
                unpack(source.path());
            } else {
                Path to = place(source.lastName());
                file(source.path(), source.status(), to);
            }
        }
    }

    /** Writes the files that stand in the Dockerfile, and ends the copy. */
    void end() throws IOException {
        for (Step.Inline inline : step.inlines()) {
            if (inline.name().contains("/")) {
                throw new IOException(
                        "invalid heredoc name \"" + inline.name() + "\": expected a file name without a slash");
            }
            Path to = place(inline.name());
            clear(to);
            Files.write(to, inline.content().getBytes(StandardCharsets.UTF_8));
            finish(
                    to,
                    new Status(MADE_FILE_MODE, 0, 0, 0, java.nio.file.attribute.FileTime.from(now), 0, 0, 1, 0, 0),
                    false);
        }
        // What came into a folder has changed its time.
        for (Map.Entry<Path, Instant> each : times.entrySet()) {
            LinuxFiles.setModified(each.getKey(), each.getValue());
        }
    }

    /** Returns where a file goes: to the target itself, or into it when it is a folder. */
    private Path place(String name) throws IOException {
        String path = step.target();
        Path there = path.endsWith("/") ? folder(path) : Links.resolve(target.path(), path);
        if (Files.isDirectory(there, LinkOption.NOFOLLOW_LINKS)) {
            return there.resolve(FileNames.path(name));
        }
        return folder(inTree(there) + "/..").resolve(there.getFileName());
    }

    private String inTree(Path place) {
        return "/" + FileNames.text(target.path().relativize(place));
    }

    /** Returns a folder of the tree, which is made if it is not there. */
    private Path folder(String path) throws IOException {
        return folder(path, mode != null && mode.isNumber() ? mode.of(0, true) : Folders.MODE);
    }

    private Path folder(String path, int madeMode) throws IOException {
        try {
            return Folders.make(target.path(), path, step.owner().isEmpty() ? null : owner, madeMode);
        } catch (NotDirectoryException e) {
            throw new IOException("cannot copy to non-directory: " + e.getFile(), e);
        }
    }

    private static void own(Path path, Owner owner, int mode) throws IOException {
        Files.setAttribute(path, "unix:uid", owner.user(), LinkOption.NOFOLLOW_LINKS);
        Files.setAttribute(path, "unix:gid", owner.group(), LinkOption.NOFOLLOW_LINKS);
        if (!Files.isSymbolicLink(path)) {
            // After the owner: a change of owner takes the set-user-id bit away.
            Files.setAttribute(path, "unix:mode", mode);
        }
    }

    private void folder(Sources files, Source source) throws IOException {
        Path to = folder(step.target());
        times.put(to, source.status().modified().toInstant());
        files.walk(source, (file, path, status) -> put(file, status, to, path));
    }

    /** Copies something to its own path below the target. */
    private void below(Sources files, Source source) throws IOException {
        Path to = folder(step.target());
        if (!source.place().isEmpty()) {
            put(source.path(), source.status(), to, source.place());
        }
        files.walk(source, (file, path, status) -> put(file, status, to, path));
    }

    private void put(Path file, Status status, Path to, String path) throws IOException {
        Path place = to.resolve(FileNames.path(path));

        if (!status.isFolder()) {
            file(file, status, place);
            return;
        }
        requireFolder(place);
        finish(place, status, true);
        times.put(place, status.modified().toInstant());
    }

    private void requireFolder(Path place) throws IOException {
        Status there = Status.find(place);
        if (there == null) {
            Files.createDirectory(place);
        } else if (!there.isFolder()) {
            throw new IOException("cannot copy to non-directory: " + inTree(place));
        }
    }

    private void file(Path from, Status status, Path to) throws IOException {
        Inode inode = new Inode(status.fileSystem(), status.inode());
        Path known = status.links() > 1 ? linked.get(inode) : null;
        if (known != null) {
            clear(to);
            Files.createLink(to, known);
            return;
        }
        if (status.isFile()) {
            contents(from, status, to);
        } else {
            clear(to);
            if (status.isLink()) {
                Files.createSymbolicLink(to, Files.readSymbolicLink(from));
            } else {
                LinuxFiles.makeNode(to, status.mode(), status.major(), status.minor());
            }
            finish(to, status, false);
        }
        if (status.links() > 1) {
            linked.put(inode, to);
        }
    }

    private void contents(Path from, Status status, Path to) throws IOException {
        int source = LinuxFiles.open(from, LinuxFiles.O_RDONLY | LinuxFiles.O_NOFOLLOW);
        try (NewFile copy = replace(to)) {
            copy.copy(source, status.sizeBytes());
            Owner whom = ownerOf(status);
            byte[] capability = fromContext ? new byte[0] : LinuxFiles.extendedAttribute(source, LinuxFiles.CAPABILITY);
            copy.describe(
                    whom.user(),
                    whom.group(),
                    modeOf(status, false),
                    capability.length == 0 ? Map.of() : Map.of(LinuxFiles.CAPABILITY, capability),
                    status.modified().toInstant());
        } finally {
            LinuxFiles.close(source);
        }
    }

    /** Mostly nothing is there, so that is tried before anybody looks. */
    private static NewFile replace(Path path) throws IOException {
        try {
            return new NewFile(path);
        } catch (LinuxException e) {
            if (e.number() != LinuxException.EEXIST) {
                throw e;
            }
            clear(path);
            return new NewFile(path);
        }
    }

    private static void clear(Path to) throws IOException {
        Status there = Status.find(to);
        if (there == null) {
            return;
        }
        if (there.isFolder()) {
            throw new IOException("cannot overwrite directory " + to.getFileName() + " with a file");
        }
        Files.deleteIfExists(to);
    }

    private Owner ownerOf(Status status) {
        return owner == null ? new Owner((int) status.uid(), (int) status.gid()) : owner;
    }

    private int modeOf(Status status, boolean isFolder) {
        return mode == null ? status.mode() & 07777 : mode.of(status.mode(), isFolder);
    }

    private void finish(Path path, Status status, boolean isFolder) throws IOException {
        Owner whom = ownerOf(status);
        int wanted = modeOf(status, isFolder);
        // A copy mostly has both already.
        Status made = Status.of(path, LinkOption.NOFOLLOW_LINKS);
        if (made.uid() != whom.user() || made.gid() != whom.group() || (made.mode() & 07777) != wanted) {
            own(path, whom, wanted);
        }
        LinuxFiles.setModified(path, status.modified().toInstant());
    }

    static boolean isArchive(Path file) throws IOException {
        try (InputStream in = Compression.unpack(Files.newInputStream(file))) {
            return TreeArchive.isArchive(in.readNBytes(TreeArchive.BLOCK_BYTES));
        } catch (IOException e) {
            // It only looked as if it were packed.
            return false;
        }
    }

    private void unpack(Path archive) throws IOException {
        Path folder = folder(step.target(), Folders.MODE);
        try (Root root = Root.of(folder);
                InputStream in = new BufferedInputStream(Compression.unpack(Files.newInputStream(archive)))) {
            // Without --chown the archive says it.
            ContainerUser whom = owner == null || step.owner().isEmpty()
                    ? null
                    : new ContainerUser(
                            Integer.toUnsignedLong(owner.user()), Integer.toUnsignedLong(owner.group()), List.of(), "");
            TreeArchive.extract(root, "", in, false, whom);
        }
    }
}
