package io.skep.engine.runtime;

import io.skep.common.EngineException;
import io.skep.common.container.OciMount;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.HostConfig;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Mounts the {@code /dev/shm} of containers with shareable IPC: a tmpfs on the host that exists while its owner runs.
 */
public final class SharedMemory {
    private static final Logger LOG = LoggerFactory.getLogger(SharedMemory.class);

    private SharedMemory() {}

    /** Returns the {@code /dev/shm} mount; empty if the container does not share IPC. */
    public static List<OciMount> activate(Path directory, ContainerRecord container) throws IOException {
        HostConfig host = container.getHostConfig();
        if (host.getIpcMode().equals("shareable")) {
            Path own = directory.resolve(container.getId());
            Files.createDirectories(own);
            LinuxFiles.unmount(own, LinuxFiles.MNT_DETACH);
            HostMounts.mount(
                    "shm",
                    own,
                    "tmpfs",
                    List.of("nosuid", "noexec", "nodev", "mode=1777", "size=" + host.getShmSize()));
            return bind(own);
        }
        if (host.getIpcMode().startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)) {
            Path others =
                    directory.resolve(host.getIpcMode().substring(HostConfigValidator.CONTAINER_MODE_PREFIX.length()));
            if (!Files.isDirectory(others)) {
                throw EngineException.conflict(
                        "cannot join IPC of a container that is not shareable: create it with --ipc shareable");
            }
            return bind(others);
        }
        return List.of();
    }

    private static List<OciMount> bind(Path source) {
        return List.of(new OciMount("/dev/shm", "bind", source.toString(), List.of("rbind", "rprivate")));
    }

    public static void deactivate(Path directory, ContainerRecord container) {
        if (!container.getHostConfig().getIpcMode().equals("shareable")) {
            return;
        }
        try {
            LinuxFiles.unmount(directory.resolve(container.getId()), LinuxFiles.MNT_DETACH);
            Files.deleteIfExists(directory.resolve(container.getId()));
        } catch (IOException e) {
            LOG.warn("container {}: failed to unmount shared memory: {}", container.getName(), e.getMessage());
        }
    }
}
