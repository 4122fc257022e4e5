package io.skep.engine.container;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;

/**
 * Kills the OCI hooks that outlive a killed runtime, whose children they are. They are identified by their working
 * directory, which is the container's bundle directory.
 */
final class OrphanedHooks {
    private static final Path PROCESSES = Path.of("/proc");

    private OrphanedHooks() {}

    /** Kills the processes whose working directory is in a container's bundle. Container processes do not match. */
    static void kill(String containerId) throws IOException {
        // Containerd puts a dot before the name of a bundle that it is deleting, and the kernel appends " (deleted)".
        Pattern bundle = Pattern.compile(
                "/io\\.containerd\\.runtime\\.v2\\.task/[^/]+/\\.?" + Pattern.quote(containerId) + "(/| |$)");
        try (DirectoryStream<Path> all = Files.newDirectoryStream(PROCESSES, "[0-9]*")) {
            for (Path each : all) {
                if (bundle.matcher(startedIn(each)).find()) {
                    ProcessHandle.of(Long.parseLong(each.getFileName().toString()))
                            .ifPresent(ProcessHandle::destroyForcibly);
                }
            }
        }
    }

    private static String startedIn(Path process) {
        try {
            return Files.readSymbolicLink(process.resolve("cwd")).toString();
        } catch (IOException e) {
            // The process has just exited.
            return "";
        }
    }
}
