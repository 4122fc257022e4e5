package io.skep.compose.commit;

import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.sops.SopsDecryptor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.stream.Stream;

/**
 * The files of a commit. No path leads outside the checkout: symbolic links are resolved here, one name at a time, so
 * not even the existence of another file can be observed. The checkout must not change meanwhile.
 */
final class CheckoutFiles implements ProjectFiles {
    private static final int LINKS_MAX = 40;

    private final Path root;
    private final String directory;
    private final SopsDecryptor sops;
    private final LocalProjectFiles local;

    /** @param directory the project directory, relative to the root */
    CheckoutFiles(Path root, String directory, SopsDecryptor sops) {
        this.root = root;
        this.directory = directory;
        this.sops = sops;
        this.local = new LocalProjectFiles(root);
    }

    /** Gives all files the modes that git records, so that the daemon's umask affects neither images nor mounts. */
    static void normalizeModes(Path root) throws IOException {
        try (Stream<Path> tree = Files.walk(root)) {
            for (Path file : tree.filter(each -> !Files.isSymbolicLink(each)).toList()) {
                boolean executable = Files.getPosixFilePermissions(file).contains(PosixFilePermission.OWNER_EXECUTE);
                Files.setAttribute(file, "unix:mode", executable ? 0755 : 0644);
            }
        }
    }

    /** Returns the location of a path, without symbolic links. It need not exist. */
    Path resolve(String path) throws IOException {
        String relative = ProjectPaths.resolve(directory, path);
        if (!relative.startsWith(".") || relative.contains("\0")) {
            throw outside(path);
        }
        Deque<String> names = new ArrayDeque<>(List.of(relative.split("/", -1)));
        Path current = root;
        int links = 0;
        while (!names.isEmpty()) {
            String name = names.remove();
            Path next = current.resolve(name).normalize();
            if (!next.startsWith(root) || name.equals(".git")) {
                throw outside(path);
            }
            if (!Files.isSymbolicLink(next)) {
                current = next;
                continue;
            }
            Path target = Files.readSymbolicLink(next);
            // A name that is not UTF-8 would mean another file to the kernel than to this method.
            if (target.isAbsolute() || target.toString().contains("\ufffd")) {
                throw outside(path);
            }
            if (++links > LINKS_MAX) {
                throw new IOException("failed to read " + describe(path) + ": too many levels of symbolic links");
            }
            List.of(target.toString().split("/", -1)).reversed().forEach(names::push);
        }
        return current;
    }

    private IOException outside(String path) {
        return new IOException(
                describe(path) + " leads outside the repository; commit the file, and refer to it by a relative path");
    }

    /** A path outside counts as a file, so that reading it reports the cause, even if it is optional. */
    @Override
    public Kind kind(String path) {
        try {
            return local.kind(resolve(path).toString());
        } catch (IOException e) {
            return Kind.FILE;
        }
    }

    @Override
    public long size(String path) {
        try {
            return local.size(resolve(path).toString());
        } catch (IOException e) {
            return 0;
        }
    }

    @Override
    public int mode(String path) {
        try {
            return local.mode(resolve(path).toString());
        } catch (IOException e) {
            return 0;
        }
    }

    @Override
    public byte[] read(String path) throws IOException {
        Path file = resolve(path);
        if (!Files.isRegularFile(file)) {
            throw new IOException(
                    describe(path) + (Files.exists(file) ? " is not a file" : " does not exist in the commit"));
        }
        return local.read(file.toString());
    }

    @Override
    public byte[] readDecrypted(String path) throws IOException {
        return sops.decrypt(describe(path), read(path));
    }

    @Override
    public String describe(String path) {
        return ProjectPaths.resolve(directory, path).replaceFirst("^\\./", "");
    }

    /** The result may be opened only if {@link #resolve} accepts the path. */
    @Override
    public String absolute(String path) {
        return local.absolute(ProjectPaths.resolve(directory, path));
    }

    @Override
    public String directoryOf(String path) {
        return ProjectPaths.resolve(".", path + "/..");
    }
}
