package io.skep.engine;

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
 * The first process of a container, known by a descriptor (pidfd) instead of its number: the kernel gives the number to
 * another process one day, the descriptor never means another one. So a signal can be sent without the runtime, whose
 * start costs more than all the rest of it. Not safe for use by several threads.
 */
final class ProcessDescriptor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessDescriptor.class);

    private final int descriptor;

    private ProcessDescriptor(int descriptor) {
        this.descriptor = descriptor;
    }

    /**
     * Takes hold of a process that has not been started yet, so that its number is still its own.
     *
     * @param containerId must be in the names of its cgroups: a containerd elsewhere may count processes differently
     * @return null when the kernel has no such descriptors (before Linux 5.3) or the process is another one
     */
    static @Nullable ProcessDescriptor of(int pid, String containerId) {
        try {
            ProcessDescriptor process = new ProcessDescriptor(LinuxProcesses.open(pid));
            if (isIn(pid, containerId)) {
                return process;
            }
            process.close();
        } catch (IOException e) {
            LOG.debug("signals for container {} go through the runtime: {}", containerId, e.getMessage());
        }
        return null;
    }

    private static boolean isIn(int pid, String containerId) {
        try {
            byte[] groups = Files.readAllBytes(Path.of("/proc", Integer.toString(pid), "cgroup"));
            return new String(groups, StandardCharsets.ISO_8859_1).contains(containerId);
        } catch (IOException e) {
            return false; // It is over.
        }
    }

    /**
     * Sends a signal.
     *
     * @return false when the process is over
     */
    boolean signal(int signal) throws IOException {
        try {
            LinuxProcesses.signal(descriptor, signal);
            return true;
        } catch (LinuxException e) {
            if (e.number() == LinuxException.ESRCH) {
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
