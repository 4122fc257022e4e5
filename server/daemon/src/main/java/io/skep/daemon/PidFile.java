package io.skep.daemon;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The daemon's PID file. A stale file from a dead daemon is overwritten. */
final class PidFile implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PidFile.class);

    private final @Nullable Path path;

    private PidFile(@Nullable Path path) {
        this.path = path;
    }

    static PidFile write(Optional<Path> wanted) throws StartException {
        if (wanted.isEmpty()) {
            return new PidFile(null);
        }
        Path path = wanted.get();
        try {
            long other = read(path);
            if (other >= 0 && isDaemon(other)) {
                throw new StartException("pidfile " + path + " belongs to a running skepd (pid " + other
                        + "); stop it, or use a different --pidfile");
            }
            if (path.getParent() != null) {
                Files.createDirectories(path.getParent());
            }
            Files.writeString(path, Long.toString(ProcessHandle.current().pid()));
            return new PidFile(path);
        } catch (IOException e) {
            throw new StartException("failed to write pidfile " + path + ": " + DataDirectory.reason(e), e);
        }
    }

    @Override
    public void close() {
        try {
            if (path != null && read(path) == ProcessHandle.current().pid()) {
                Files.deleteIfExists(path);
            }
        } catch (IOException e) {
            LOG.warn("failed to remove pidfile {}", path, e);
        }
    }

    /** Returns the process id in the file, or -1 when there is none. */
    private static long read(Path path) throws IOException {
        try {
            return Long.parseLong(Files.readString(path).strip());
        } catch (NoSuchFileException | NumberFormatException _) {
            return -1;
        }
    }

    /**
     * Whether a process is skepd; after a reboot, another process may have the PID. A process whose command line is
     * unreadable is assumed to be skepd.
     */
    private static boolean isDaemon(long pid) {
        if (pid == ProcessHandle.current().pid()) {
            return false;
        }
        // ProcessHandle.Info has no arguments for a command line longer than a page.
        try {
            String commandLine = Files.readString(Path.of("/proc/" + pid + "/cmdline"), StandardCharsets.ISO_8859_1);
            return List.of(commandLine.split("\0", -1)).contains(Main.class.getName());
        } catch (IOException _) {
            return ProcessHandle.of(pid).isPresent();
        }
    }
}
