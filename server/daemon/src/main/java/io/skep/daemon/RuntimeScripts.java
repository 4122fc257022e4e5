package io.skep.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.TreeMap;

/**
 * Writes a wrapper script for each OCI runtime that is configured with arguments, because containerd accepts only the
 * path of a binary.
 */
final class RuntimeScripts {
    private RuntimeScripts() {}

    /**
     * Writes the wrapper scripts.
     *
     * @param runtimes the commands by runtime name, optionally with arguments
     * @param directory must allow execution, unlike /run, which is often mounted noexec
     * @return the executables by runtime name
     */
    static Map<String, String> write(Map<String, String> runtimes, Path directory) throws StartException {
        Map<String, String> paths = new TreeMap<>(runtimes);
        for (Map.Entry<String, String> runtime : paths.entrySet()) {
            if (runtime.getValue().contains(" ")) {
                try {
                    Files.createDirectories(directory);
                    Path script = directory.resolve(runtime.getKey());
                    // Replace the script atomically, because a shim may be about to run it.
                    Path next = Files.createTempFile(directory, ".new", "");
                    Files.writeString(next, "#!/bin/sh\nexec " + runtime.getValue() + " \"$@\"\n");
                    Files.setPosixFilePermissions(next, PosixFilePermissions.fromString("rwx------"));
                    Files.move(next, script, StandardCopyOption.ATOMIC_MOVE);
                    runtime.setValue(script.toString());
                } catch (IOException e) {
                    throw new StartException(
                            "failed to write the wrapper script for runtime " + runtime.getKey() + ": "
                                    + e.getMessage(),
                            e);
                }
            }
        }
        return paths;
    }
}
