package io.skep.engine.copy;

import io.skep.common.Digests;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Names and creates the directories in which both sides of a periodic copy keep their state. */
final class CopyDirectories {
    private static final int READABLE_CHARACTERS_MAX = 80;

    private CopyDirectories() {}

    /** Returns a unique file name for a root, which an owner can recognize on a disk without Skep. */
    static String name(String root) {
        String readable = root.replaceAll("[^A-Za-z0-9_]+", "-").replaceFirst("^-", "");
        return readable.substring(0, Math.min(readable.length(), READABLE_CHARACTERS_MAX)) + "."
                + HexFormat.of().formatHex(Digests.sha256().digest(root.getBytes(StandardCharsets.UTF_8)), 0, 8);
    }

    /** Creates a directory and its parents, for root only, so that they survive a power cut. */
    static void create(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            Path parent = Objects.requireNonNull(directory.toAbsolutePath().getParent());
            create(parent);
            Files.createDirectories(
                    directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            DiskSync.directory(parent);
        }
    }

    /** Returns the names in a directory, which need not exist. */
    static List<String> list(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.map(entry -> String.valueOf(entry.getFileName())).toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    static void deleteIfEmpty(Path directory) throws IOException {
        if (list(directory).isEmpty()) {
            Files.deleteIfExists(directory);
        }
    }

    /** Deletes all other entries of a directory. */
    static void retain(Path directory, Predicate<String> kept) throws IOException {
        for (String name : list(directory)) {
            if (!kept.test(name)) {
                AtomicFiles.deleteTree(directory.resolve(name));
            }
        }
    }
}
