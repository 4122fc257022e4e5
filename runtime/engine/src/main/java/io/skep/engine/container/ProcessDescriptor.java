package io.skep.engine.container;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxProcesses;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A pidfd for a container's init process. Unlike a pid, it never refers to another process, so signals can be sent
 * without the OCI runtime, whose startup would dominate the cost. Not thread-safe.
 */
final class ProcessDescriptor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessDescriptor.class);

    private final int descriptor;

    private ProcessDescriptor(int descriptor) {
        this.descriptor = descriptor;
    }

    /**
     * Opens a pidfd for a process that is created but not started, so that its pid cannot have been reused.
     *
     * @param containerId must occur in its cgroup paths, because containerd may be in another PID namespace
     * @return null if the kernel lacks pidfds (before Linux 5.3) or the pid belongs to another process
     */
    static @Nullable ProcessDescriptor of(int pid, String containerId) {
        try {
            ProcessDescriptor process = new ProcessDescriptor(LinuxProcesses.open(pid));
            if (isIn(pid, containerId)) {
                return process;
            }
            process.close();
        } catch (IOException e) {
            LOG.debug(
                    "container {}: pidfd unavailable, signals go through the runtime: {}", containerId, e.getMessage());
        }
        return null;
    }

    private static boolean isIn(int pid, String containerId) {
        try {
            byte[] groups = Files.readAllBytes(Path.of("/proc", Integer.toString(pid), "cgroup"));
            return new String(groups, StandardCharsets.ISO_8859_1).contains(containerId);
        } catch (IOException e) {
            return false; // The process has exited.
        }
    }

    /**
     * Sends a signal.
     *
     * @return false if the process has exited
     */
    boolean signal(int signal) throws IOException {
        try {
            LinuxProcesses.signal(descriptor, signal);
            return true;
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.ESRCH) {
                return false;
            }
            throw e;
        }
    }

    @Override
    public void close() throws IOException {
        LinuxFiles.close(descriptor);
    }
}
