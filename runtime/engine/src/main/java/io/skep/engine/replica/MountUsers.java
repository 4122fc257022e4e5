package io.skep.engine.replica;

import io.skep.linux.KernelFile;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Finds the host's processes that keep a file system busy. It reads only {@code /proc}, so a freeze cannot block it.
 */
final class MountUsers {
    private static final int NAMES_MAX = 5;

    private MountUsers() {}

    /** Returns their names and IDs, or the empty string. */
    static String describe(Path mountPoint) {
        return ProcessHandle.allProcesses()
                .map(process -> Path.of("/proc", Long.toString(process.pid())))
                .filter(process -> uses(process, mountPoint))
                .limit(NAMES_MAX)
                .map(process ->
                        KernelFile.read(process + "/comm").text().strip() + " (pid " + process.getFileName() + ")")
                .collect(Collectors.joining(", "));
    }

    private static boolean uses(Path process, Path mountPoint) {
        List<Path> links =
                new ArrayList<>(List.of(process.resolve("cwd"), process.resolve("root"), process.resolve("exe")));
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(process.resolve("fd"))) {
            descriptors.forEach(links::add);
        } catch (IOException | DirectoryIteratorException _) {
            // It has ended.
            return false;
        }
        return links.stream().anyMatch(link -> leadsInto(link, mountPoint));
    }

    private static boolean leadsInto(Path link, Path mountPoint) {
        try {
            return Files.readSymbolicLink(link).startsWith(mountPoint);
        } catch (IOException _) {
            // The file has been closed.
            return false;
        }
    }
}
