package io.skep.engine;

import io.skep.engine.record.HostConfig;
import io.skep.image.oci.RegistrySettings;
import io.skep.network.NetworkSettings;
import java.nio.file.Path;
import java.util.Map;

/**
 * What the engine is told.
 *
 * @param dataRoot folder of the daemon; the engine keeps everything under {@code engine} in it, a containerd of its own
 *     under {@code containerd}
 * @param execRoot where files are that end with the machine
 * @param containerd socket of a containerd that is there; empty for one that the engine starts
 * @param runtimes paths of the programs that run containers, by the name users give
 * @param defaultRuntime name of the one that is used unless a user says otherwise; empty for what is installed
 * @param cgroupParent where the cgroups of containers are made; empty for the default
 * @param registries how images are fetched and sent
 * @param networks what networks are like where nobody says
 * @param containers what containers are like where nobody says; what is not set there either is as with Docker
 * @param buildCacheBytes how much room may be taken by what is kept for builds to come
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
        long buildCacheBytes) {
    /** Room for what builds keep, unless a user says otherwise. */
    public static final long BUILD_CACHE_BYTES = 10L << 30;

    public EngineSettings {
        runtimes = Map.copyOf(runtimes);
    }
}
