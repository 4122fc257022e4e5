package io.skep.linux;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Finds the init process for containers that are started with {@code --init}. */
public final class InitPrograms {
    private static final List<String> INITS = List.of("docker-init", "tini-static", "tini", "catatonit");
    private static final List<String> DIRECTORIES =
            List.of("/usr/local/bin", "/usr/bin", "/usr/sbin", "/sbin", "/usr/libexec/docker", "/usr/libexec/podman");

    private InitPrograms() {}

    /** Returns the path of the preferred init that is installed, or empty. */
    public static String find() {
        for (String name : INITS) {
            for (String directory : DIRECTORIES) {
                Path program = Path.of(directory, name);
                if (Files.isExecutable(program)) {
                    return program.toString();
                }
            }
        }
        return "";
    }
}
