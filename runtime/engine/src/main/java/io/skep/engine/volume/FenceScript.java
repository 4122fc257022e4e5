package io.skep.engine.volume;

import io.skep.engine.runtime.CgroupParent;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the processes of {@code fence.sh}. It is a shell script because a JVM per task would cost tens of megabytes.
 *
 * <p>The processes leave the daemon's session and cgroup, so that signalling or freezing the daemon's systemd unit does
 * not reach them, and are exempt from the OOM killer if the daemon has CAP_SYS_RESOURCE.
 */
final class FenceScript {
    private static final Logger LOG = LoggerFactory.getLogger(FenceScript.class);
    private static final String NAME = "fence.sh";
    private static final int OUTPUT_BYTES_MAX = 1000;

    private final Path file;
    private final CgroupParent cgroups;
    private boolean installed;

    /** The command exited before the script ran. */
    static final class ExitedException extends IOException {
        final boolean silently;

        private ExitedException(String output) {
            super(output.isEmpty() ? "it exited at once" : output);
            this.silently = output.isEmpty();
        }
    }

    FenceScript(Path directory, CgroupParent cgroups) {
        this.file = directory.resolve(NAME);
        this.cgroups = cgroups;
    }

    /**
     * Starts the script and waits until it runs.
     *
     * @param wrapper the command that runs it, or none
     */
    Process start(List<String> wrapper, String... arguments) throws IOException {
        install();
        List<String> command = new ArrayList<>(List.of("setsid"));
        command.addAll(wrapper);
        command.addAll(List.of("/bin/sh", file.toString()));
        command.addAll(List.of(arguments));
        Process process = new ProcessBuilder(command)
                .directory(Path.of("/").toFile())
                .redirectErrorStream(true)
                .start();
        try (InputStream output = process.getInputStream()) {
            StringBuilder line = new StringBuilder();
            for (int c = output.read(); c >= 0 && c != '\n' && line.length() < OUTPUT_BYTES_MAX; c = output.read()) {
                line.append((char) c);
            }
            if (!line.toString().equals("ready")) {
                process.destroyForcibly();
                throw new ExitedException(line.toString());
            }
        }
        Stream.concat(Stream.of(process.toHandle()), process.children()).forEach(this::protect);
        return process;
    }

    private void protect(ProcessHandle process) {
        try {
            cgroups.adoptFenceProcess(process.pid());
        } catch (IOException e) {
            if (process.isAlive()) {
                LOG.warn(
                        "shared volumes: failed to move fence process {} out of the daemon's cgroup: {}",
                        process.pid(),
                        e.toString());
            }
        }
        try {
            Files.writeString(Path.of("/proc/" + process.pid() + "/oom_score_adj"), "-1000");
        } catch (IOException e) {
            LOG.debug("shared volumes: fence process {} keeps the daemon's OOM score: {}", process.pid(), e.toString());
        }
    }

    /** Replaces the file instead of rewriting it, because the shells of an earlier daemon may be reading it. */
    private synchronized void install() throws IOException {
        if (!installed) {
            try (InputStream script = Objects.requireNonNull(FenceScript.class.getResourceAsStream(NAME))) {
                Files.createDirectories(Objects.requireNonNull(file.getParent()));
                replace(file, new String(script.readAllBytes(), StandardCharsets.UTF_8));
            }
            installed = true;
        }
    }

    /** Replaces a file that the script reads, atomically. It need not survive a reboot. */
    static void replace(Path target, String content) throws IOException {
        Path temporary = target.resolveSibling(target.getFileName() + ".new");
        Files.writeString(temporary, content);
        Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
    }
}
