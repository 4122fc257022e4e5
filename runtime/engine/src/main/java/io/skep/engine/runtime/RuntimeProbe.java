package io.skep.engine.runtime;

import io.skep.linux.AtomicFiles;
import io.skep.linux.SearchPath;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks whether an OCI runtime can create a container on this host, with namespaces, mounts and cgroup limits. The
 * container is never started, so it needs no host binaries.
 */
final class RuntimeProbe {
    private static final Logger LOG = LoggerFactory.getLogger(RuntimeProbe.class);
    private static final int TIMEOUT_SECONDS = 10;
    private static final String NAME = "skep-trial";

    private final String program;
    private final Path directory;

    private RuntimeProbe(String program, Path directory) {
        this.program = program;
        this.directory = directory;
    }

    /**
     * Creates and deletes a test container.
     *
     * @param directory created and deleted by this call; must not be on a noexec mount
     * @param controlGroupParent parent of the container's cgroup
     */
    static boolean succeeds(String program, Path directory, String controlGroupParent) throws InterruptedException {
        try {
            AtomicFiles.deleteTree(directory);
            Path root = Files.createDirectories(directory.resolve("rootfs"));
            Files.createFile(
                    root.resolve("program"),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            Files.write(directory.resolve("config.json"), OciSpecification.json(specification(controlGroupParent)));
            RuntimeProbe trial = new RuntimeProbe(SearchPath.find(program).orElse(program), directory);
            boolean made = trial.run("create", "--bundle", directory.toString(), NAME);
            if (!made) {
                LOG.info(
                        "runtime {} cannot create containers on this host: {}",
                        program,
                        Files.readString(trial.output()).strip());
            }
            return trial.run("delete", "--force", NAME) && made;
        } catch (IOException e) {
            LOG.warn("failed to probe runtime {}: {}", program, e.getMessage());
            return false;
        } finally {
            try {
                AtomicFiles.deleteTree(directory);
            } catch (IOException e) {
                LOG.warn("failed to remove {}: {}", directory, e.getMessage());
            }
        }
    }

    private Path output() {
        return directory.resolve("output");
    }

    /** Output goes to a file, because the container inherits it and would hold a pipe open. */
    private boolean run(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(
                List.of(program, "--root", directory.resolve("state").toString()));
        command.addAll(List.of(arguments));
        Process process = new ProcessBuilder(command)
                .redirectInput(new File("/dev/null"))
                .redirectErrorStream(true)
                .redirectOutput(output().toFile())
                .start();
        try {
            return process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS) && process.exitValue() == 0;
        } finally {
            process.destroyForcibly();
        }
    }

    private static Map<String, Object> specification(String controlGroupParent) {
        return Map.of(
                "ociVersion",
                "1.0.2",
                "process",
                Map.of("user", Map.of("uid", 0, "gid", 0), "args", List.of("/program"), "cwd", "/"),
                "root",
                Map.of("path", "rootfs", "readonly", true),
                "mounts",
                List.of(
                        Map.of("destination", "/proc", "type", "proc", "source", "proc"),
                        Map.of("destination", "/dev", "type", "tmpfs", "source", "tmpfs")),
                "linux",
                Map.of(
                        "cgroupsPath",
                        Path.of("/", controlGroupParent, NAME).toString(),
                        "resources",
                        Map.of("devices", List.of(Map.of("allow", false, "access", "rwm"))),
                        "namespaces",
                        List.of(
                                Map.of("type", "pid"),
                                Map.of("type", "mount"),
                                Map.of("type", "ipc"),
                                Map.of("type", "uts"),
                                Map.of("type", "network"))));
    }
}
