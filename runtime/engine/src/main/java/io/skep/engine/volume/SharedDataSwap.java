package io.skep.engine.volume;

import io.skep.common.volume.OldData;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/**
 * Replaces the data of a shared volume with restored data, unless a writer has started since the swap was prepared.
 *
 * <p>A node that is cut off or paused may still be restoring after the leader has given up on it and started the next
 * writer. So both renames pass through a directory in {@code swaps}, which every writer removes before it starts. The
 * caller prepares the swap, confirms with the leader that the volume is still held, and then commits.
 *
 * <p>Methods may block in the kernel, and belong on a platform thread.
 */
public final class SharedDataSwap implements AutoCloseable {
    private static final String SWAPS = "swaps";
    private static final String NEW = "new";
    private static final String OLD = "old";

    private final Path home;
    private final Path data;
    private final Path directory;

    private SharedDataSwap(Path home, Path directory) {
        this.home = home;
        this.data = home.resolve(LocalDriver.DATA);
        this.directory = directory;
    }

    /** Returns the directory for downloads, beside a volume's data. Each restore empties it. */
    public static Path downloads(Path data) {
        return data.resolveSibling(".restore");
    }

    /** Cancels earlier swaps, and takes over a directory on the volume's file system as its next data. */
    public static SharedDataSwap prepare(Path data, Path restored) throws IOException {
        Path home = Objects.requireNonNull(data.getParent());
        cancelAll(home);
        Path directory = Files.createDirectories(
                home.resolve(SWAPS).resolve(UUID.randomUUID().toString()));
        rename(restored, directory.resolve(NEW));
        return new SharedDataSwap(home, directory);
    }

    /** Ensures that no prepared swap changes the volume's data any more, and undoes one that is half done. */
    static void cancelAll(Path home) throws IOException {
        List<Path> directories = new ArrayList<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(home.resolve(SWAPS))) {
            entries.forEach(directories::add);
        } catch (NoSuchFileException _) {
            return;
        }
        for (Path directory : directories) {
            new SharedDataSwap(home, directory).end();
        }
    }

    /** Installs the restored data. It takes two renames, because network file systems cannot exchange directories. */
    public void commit() throws IOException {
        try {
            if (Files.exists(data)) {
                rename(data, directory.resolve(OLD));
            }
            rename(directory.resolve(NEW), data);
        } catch (NoSuchFileException e) {
            throw new IOException("a task has started to write to the volume meanwhile; try again", e);
        }
        DiskSync.fileSystem(data);
    }

    /** Keeps the replaced data under a new name, or discards the restored data if it was not installed. */
    @Override
    public void close() throws IOException {
        end();
        AtomicFiles.deleteTree(discarded());
    }

    private Path discarded() {
        return downloads(data).resolve(directory.getFileName());
    }

    private Path unusedName() {
        return home.resolve(
                OldData.unused(LocalDriver.DATA + OldData.replacedSuffix(), name -> Files.exists(home.resolve(name))));
    }

    /** Removes the directory. Renaming it would not do, because an NFS client can still reach it by its handle. */
    private void end() throws IOException {
        Files.createDirectories(downloads(data));
        while (true) {
            renameIfExists(directory.resolve(NEW), discarded());
            // Checked first, because from then on the restoring node has no rename left to make.
            if (Files.exists(directory.resolve(OLD))) {
                renameIfExists(directory.resolve(OLD), Files.exists(data) ? unusedName() : data);
            }
            try {
                Files.deleteIfExists(directory);
                return;
            } catch (DirectoryNotEmptyException e) {
                // The restoring node has just made its next rename.
                if (!Files.exists(directory.resolve(OLD)) && !Files.exists(directory.resolve(NEW))) {
                    throw e;
                }
            }
        }
    }

    private static void renameIfExists(Path from, Path to) throws IOException {
        try {
            rename(from, to);
        } catch (NoSuchFileException _) {
            // Not there yet, or the other side has moved it.
        }
    }

    private static void rename(Path from, Path to) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
    }
}
