package io.skep.engine;

import io.skep.common.image.RegistrySettings;
import io.skep.common.network.NetworkSettings;
import io.skep.engine.record.HostConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The engine's configuration.
 *
 * @param dataRoot the daemon's data directory; the engine uses {@code engine} in it, a managed containerd
 *     {@code containerd}
 * @param execRoot directory for runtime state that does not survive a reboot
 * @param containerd socket of an external containerd; empty to start a managed one
 * @param runtimes paths of the OCI runtimes, by name
 * @param defaultRuntime name of the default runtime; empty to choose among the installed ones
 * @param cgroupParent parent cgroup of containers; empty for the default
 * @param registries settings for pull and push
 * @param networks network defaults
 * @param containers container defaults; Docker's defaults apply to unset fields
 * @param buildCacheBytes size limit of the build cache
 * @param sharedVolumeRoot the directory of shared volumes, on a cluster file system
 * @param cdiSpecDirectories the directories of CDI specs; a later one takes precedence
 */
public record EngineSettings(
        Path dataRoot,
        Path execRoot,
        String containerd,
        Map<String, String> runtimes,
        String defaultRuntime,
        String cgroupParent,
        RegistrySettings registries,
        NetworkSettings networks,
        HostConfig containers,
        long buildCacheBytes,
        Optional<Path> sharedVolumeRoot,
        List<Path> cdiSpecDirectories) {
    /** Default size limit of the build cache. */
    public static final long BUILD_CACHE_BYTES = 10L << 30;

    public EngineSettings {
        runtimes = Map.copyOf(runtimes);
    }
}
