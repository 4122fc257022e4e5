package io.skep.engine.container;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Kills the OCI hooks that outlive a killed runtime, whose children they are. They are identified by their working
 * directory, which is the container's bundle directory.
 */
final class OrphanedHooks {
    private static final Path PROCESSES = Path.of("/proc");

    private OrphanedHooks() {}

    /** Kills what runs in the folder that containerd had for a container; processes in the container are none of it. */
    static void kill(String containerId) throws IOException {
        try (DirectoryStream<Path> all = Files.newDirectoryStream(PROCESSES, "[0-9]*")) {
            for (Path each : all) {
                String folder = startedIn(each);
                // Containerd puts a dot before the name of what it is deleting.
                if (folder.contains("/" + containerId) || folder.contains("/." + containerId)) {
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
            // It has just ended.
            return "";
        }
    }
}
