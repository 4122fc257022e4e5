package io.skep.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.TreeMap;

/**
 * A script for each runtime that is to be called with arguments of the user's: containerd takes the path of a program
 * and nothing else.
 */
final class RuntimeScripts {
    private RuntimeScripts() {}

    /**
     * Writes the scripts that are needed.
     *
     * @param runtimes programs by name, some with arguments behind them
     * @param folder where programs may be run; that for files of a running machine often forbids it
     * @return paths of programs by name
     */
    static Map<String, String> write(Map<String, String> runtimes, Path folder) throws StartException {
        Map<String, String> paths = new TreeMap<>(runtimes);
        for (Map.Entry<String, String> runtime : paths.entrySet()) {
            if (runtime.getValue().contains(" ")) {
                try {
                    Files.createDirectories(folder);
                    Path script = folder.resolve(runtime.getKey());
                    // Made beside it: a shim may be about to run the one that is there.
                    Path next = Files.createTempFile(folder, ".new", "");
                    Files.writeString(next, "#!/bin/sh\nexec " + runtime.getValue() + " \"$@\"\n");
                    Files.setPosixFilePermissions(next, PosixFilePermissions.fromString("rwx------"));
                    Files.move(next, script, StandardCopyOption.ATOMIC_MOVE);
                    runtime.setValue(script.toString());
                } catch (IOException e) {
                    throw new StartException(
                            "runtimes: the script of " + runtime.getKey() + " cannot be written: " + e.getMessage(), e);
                }
            }
        }
        return paths;
    }
}
