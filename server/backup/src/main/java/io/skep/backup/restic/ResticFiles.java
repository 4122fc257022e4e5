package io.skep.backup.restic;

import io.skep.common.EngineException;
import io.skep.common.files.VolumeEntry;
import io.skep.common.json.JsonView;
import io.skep.wire.BackupRepository;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Single files of a volume's snapshot. Paths are relative to the volume's root, without dots and empty names.
 *
 * <p>Each restic process loads the repository's whole index, so few instances may be open in a daemon at a time.
 */
public final class ResticFiles implements AutoCloseable {
    private static final int OPEN_MAX = 2;
    private static final Semaphore OPEN = new Semaphore(OPEN_MAX, true);
    private static final int WAIT_SECONDS = 60;
    private static final Duration LIST_TIMEOUT = Duration.ofMinutes(30);

    private final Restic restic;
    private final String snapshot;
    private final boolean hasPath;
    /**
     * Without a path, the only entry of the snapshot. That of a bind has another name, which the first listing reveals.
     */
    private String root;

    /** A file's content, or a directory as a tar archive whose names start with its path in the snapshot. */
    @FunctionalInterface
    public interface ContentReader {
        void read(InputStream content) throws IOException;
    }

    /** An entry and its path in the snapshot, which starts with a slash. */
    public record Found(VolumeEntry entry, String location) {}

    private record Listing(String root, @Nullable VolumeEntry entry) {}

    /** Opens a {@linkplain ResticSnapshot#reference reference}. */
    public ResticFiles(BackupRepository repository, ResticDirectories directories, String snapshot)
            throws IOException, InterruptedException {
        if (!OPEN.tryAcquire(WAIT_SECONDS, TimeUnit.SECONDS)) {
            throw new EngineException(
                    EngineException.Kind.TOO_MANY_REQUESTS,
                    "the node is serving " + OPEN_MAX
                            + " other requests for files of backups; try again when one has finished");
        }
        try {
            this.restic = new Restic(repository, directories);
        } catch (IOException | RuntimeException e) {
            OPEN.release();
            throw e;
        }
        String[] parts = snapshot.split(":", 2);
        this.snapshot = parts[0];
        this.hasPath = parts.length == 2;
        this.root = hasPath ? parts[1] : "/_data";
    }

    /** Finds a path and, if it is a directory, passes its entries to a consumer. */
    public Found find(String path, boolean recursive, Consumer<VolumeEntry> entries)
            throws IOException, InterruptedException {
        Listing listing = list(location(path), recursive, entries);
        if (!hasPath && !listing.root().equals(root)) {
            root = listing.root();
            listing = list(location(path), recursive, entries);
        }
        VolumeEntry entry = listing.entry();
        if (entry == null) {
            throw VolumeEntry.notFound(path, "snapshot " + snapshot.substring(0, 8));
        }
        return new Found(entry, location(path));
    }

    private String location(String path) {
        return path.isEmpty() ? root : root + "/" + path;
    }

    private Listing list(String location, boolean recursive, Consumer<VolumeEntry> entries)
            throws IOException, InterruptedException {
        Listing listing = restic.executeOnce(
                LIST_TIMEOUT,
                List.of("ls", "--json", "--no-lock", "--recursive=" + recursive, snapshot, location),
                in -> parse(in, location, entries));
        if (listing.root().isEmpty()) {
            // restic 0.14 exits with 0 then.
            throw new ResticException("failed to read snapshot " + snapshot + "; run \"skep backup check\"");
        }
        return listing;
    }

    private static Listing parse(InputStream in, String location, Consumer<VolumeEntry> entries) throws IOException {
        BufferedReader lines = new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8));
        String top = "";
        VolumeEntry found = null;
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            JsonView node =
                    line.startsWith("{") ? JsonView.read(line.getBytes(StandardCharsets.UTF_8)) : JsonView.EMPTY;
            if (node.has("paths")) {
                String source = node.strings("paths").getFirst();
                top = "/" + source.substring(source.lastIndexOf('/') + 1);
            } else if (node.text("path").equals(location)) {
                found = entry(node);
            } else if (node.text("path").startsWith(location + "/")) {
                entries.accept(entry(node));
            }
        }
        return new Listing(top, found);
    }

    private static VolumeEntry entry(JsonView node) {
        VolumeEntry.Type type = switch (node.text("type")) {
            case "file" -> VolumeEntry.Type.FILE;
            case "dir" -> VolumeEntry.Type.DIRECTORY;
            case "symlink" -> VolumeEntry.Type.SYMLINK;
            default -> VolumeEntry.Type.SPECIAL;
        };
        // Go has setuid and setgid in bits 23 and 22, and the sticky bit in bit 20.
        long mode = node.number("mode");
        int permissions = (int) ((mode & 0777) | ((mode >> 12) & 06000) | ((mode >> 11) & 01000));
        return new VolumeEntry(
                node.text("name"),
                type,
                node.number("size"),
                permissions,
                node.number("uid"),
                node.number("gid"),
                OffsetDateTime.parse(node.text("mtime")).toInstant(),
                "");
    }

    public void read(Found found, ContentReader reader) throws IOException, InterruptedException {
        var _ = restic.executeOnce(
                Restic.TRANSFER_TIMEOUT, List.of("dump", "--quiet", "--no-lock", snapshot, found.location()), in -> {
                    reader.read(in);
                    return in.transferTo(OutputStream.nullOutputStream());
                });
    }

    /** Restores and verifies a path with its parents in an empty directory, and returns the volume's root there. */
    public Path restore(Found found, Path target) throws IOException, InterruptedException {
        var _ = restic.restoreEntry(snapshot, target, "--include", ResticPatterns.literal(found.location()));
        return target.resolve(root.substring(1));
    }

    @Override
    public void close() throws IOException {
        OPEN.release();
        restic.close();
    }
}
