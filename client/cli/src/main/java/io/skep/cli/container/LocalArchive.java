package io.skep.cli.container;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.function.Consumer;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/** Converts between local files and the tar archives of the API's archive endpoints. */
final class LocalArchive {
    private static final boolean UNIX =
            FileSystems.getDefault().supportedFileAttributeViews().contains("unix");
    private static final LinkOption NO_FOLLOW = LinkOption.NOFOLLOW_LINKS;

    private final boolean keepsOwners;
    private final Consumer<String> warnings;

    LocalArchive(boolean keepsOwners, Consumer<String> warnings) {
        this.keepsOwners = keepsOwners;
        this.warnings = warnings;
    }

    /** Writes a file or a tree under a name; with an empty one, a directory's content. */
    void pack(Path source, String name, OutputStream out) throws IOException {
        TarArchiveOutputStream tar = new TarArchiveOutputStream(out, "UTF-8");
        tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
        tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_POSIX);
        add(tar, source, name);
        tar.finish();
    }

    private void add(TarArchiveOutputStream tar, Path path, String name) throws IOException {
        BasicFileAttributes file = Files.readAttributes(path, BasicFileAttributes.class, NO_FOLLOW);
        if (file.isOther()) {
            skip(path);
            return;
        }
        if (!name.isEmpty()) {
            tar.putArchiveEntry(entry(path, name, file));
            if (file.isRegularFile()) {
                Files.copy(path, tar);
            }
            tar.closeArchiveEntry();
        }
        if (file.isDirectory()) {
            try (DirectoryStream<Path> children = Files.newDirectoryStream(path)) {
                for (Path child : children) {
                    add(tar, child, (name.isEmpty() ? "" : name + "/") + child.getFileName());
                }
            }
        }
    }

    private TarArchiveEntry entry(Path path, String name, BasicFileAttributes file) throws IOException {
        TarArchiveEntry entry = file.isSymbolicLink()
                ? new TarArchiveEntry(name, TarConstants.LF_SYMLINK)
                : new TarArchiveEntry(file.isDirectory() ? name + "/" : name);
        if (file.isSymbolicLink()) {
            entry.setLinkName(Files.readSymbolicLink(path).toString());
        }
        entry.setSize(file.isRegularFile() ? file.size() : 0);
        entry.setModTime(file.lastModifiedTime());
        if (UNIX) {
            entry.setMode((int) Files.getAttribute(path, "unix:mode", NO_FOLLOW) & 07777);
            if (keepsOwners) {
                entry.setIds((int) Files.getAttribute(path, "unix:uid", NO_FOLLOW), (int)
                        Files.getAttribute(path, "unix:gid", NO_FOLLOW));
            }
        }
        return entry;
    }

    /**
     * Extracts an archive, whose first entry becomes the target. A container controls the content, so nothing is
     * written outside the target, or through a link in it.
     */
    void unpack(InputStream in, Path target) throws IOException {
        TarArchiveInputStream tar = new TarArchiveInputStream(in, "UTF-8");
        SequencedMap<Path, TarArchiveEntry> created = new LinkedHashMap<>();
        TarArchiveEntry entry = tar.getNextEntry();
        Path root = entry == null ? target : parse(entry.getName());
        for (; entry != null; entry = tar.getNextEntry()) {
            Path path = locate(target, root, entry.getName());
            if (Files.exists(path, NO_FOLLOW) && Files.isDirectory(path, NO_FOLLOW) != entry.isDirectory()) {
                throw new IOException(
                        "cannot overwrite " + path + " with a " + (entry.isDirectory() ? "directory" : "file"));
            } else if (entry.isDirectory()) {
                if (!Files.exists(path)) {
                    created.put(Files.createDirectory(path), entry);
                }
            } else if (entry.isFIFO() || entry.isBlockDevice() || entry.isCharacterDevice()) {
                skip(path);
            } else if (entry.isSymbolicLink()) {
                Files.deleteIfExists(path);
                Files.createSymbolicLink(path, Path.of(entry.getLinkName()));
            } else if (entry.isLink()) {
                Files.copy(
                        locate(target, root, entry.getLinkName()),
                        path,
                        NO_FOLLOW,
                        StandardCopyOption.REPLACE_EXISTING,
                        StandardCopyOption.COPY_ATTRIBUTES);
            } else {
                write(tar, path, entry);
            }
        }
        // Last, because a directory may be read-only, and its time changes with each file.
        for (Map.Entry<Path, TarArchiveEntry> directory : created.reversed().entrySet()) {
            setAttributes(directory.getKey(), directory.getValue());
        }
        // A truncated response fails only at its end.
        in.transferTo(OutputStream.nullOutputStream());
    }

    /** An interrupted copy must not replace a good file. */
    private void write(InputStream content, Path path, TarArchiveEntry entry) throws IOException {
        if (Files.exists(path, NO_FOLLOW)
                && Files.readAttributes(path, BasicFileAttributes.class, NO_FOLLOW)
                        .isOther()) {
            throw new IOException("cannot overwrite " + path + ", which is a device, socket or pipe");
        }
        Path partial = Files.createTempFile(Objects.requireNonNull(path.getParent()), ".skep-cp", "");
        try {
            try (OutputStream out = Files.newOutputStream(partial)) {
                content.transferTo(out);
            }
            setAttributes(partial, entry);
            Files.move(partial, path, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(partial);
        }
    }

    private static Path locate(Path target, Path root, String name) throws IOException {
        Path path = target.resolve(root.relativize(parse(name))).normalize();
        boolean inside = path.startsWith(target);
        for (Path parent = path.getParent(); parent != null && parent.startsWith(target); parent = parent.getParent()) {
            inside &= !Files.isSymbolicLink(parent);
        }
        if (!inside) {
            throw new IOException("refusing to write " + name + ", which leads out of " + target);
        }
        return path;
    }

    private static Path parse(String name) throws IOException {
        try {
            return Path.of("archive", name).normalize();
        } catch (InvalidPathException e) {
            throw new IOException("cannot create " + name + " on this computer; copy to - for a tar archive", e);
        }
    }

    private void setAttributes(Path path, TarArchiveEntry entry) throws IOException {
        Files.setLastModifiedTime(path, entry.getLastModifiedTime());
        if (UNIX) {
            if (keepsOwners) {
                Files.setAttribute(path, "unix:uid", (int) entry.getLongUserId());
                Files.setAttribute(path, "unix:gid", (int) entry.getLongGroupId());
            }
            Files.setAttribute(path, "unix:mode", entry.getMode() & 0777);
        }
    }

    private void skip(Path path) {
        warnings.accept("skipped " + path + ", which is a device, socket or pipe");
    }
}
