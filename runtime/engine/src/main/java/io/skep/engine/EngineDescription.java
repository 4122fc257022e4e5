package io.skep.engine;

import io.skep.common.image.RegistrySettings;
import io.skep.engine.runtime.CgroupControllers;
import java.util.List;
import java.util.Map;

/**
 * The engine's components and capabilities, as reported to clients.
 *
 * @param ready whether the engine has started; until then, versions are empty
 * @param containerdAddress containerd's socket
 * @param containerdVersion as reported by containerd
 * @param containerdCommit as reported by containerd
 * @param namespace the containerd namespace of the engine's containers
 * @param snapshotter the containerd snapshotter in use
 * @param logDrivers names of the available log drivers
 * @param logDriver the default log driver
 * @param runtimes paths of the OCI runtimes, by name
 * @param runtimeVersion of the default runtime
 * @param runtimeCommit of the default runtime, or empty
 * @param securityOptions enabled security features, in Docker's format
 * @param init path of the binary for {@code --init}, or empty
 * @param initVersion of that binary
 * @param initCommit of that binary, or empty
 * @param registries settings for pull and push
 * @param controllers the available cgroup controllers
 * @param warnings problems that affect containers, each with its fix
 */
public record EngineDescription(
        boolean ready,
        String containerdAddress,
        String containerdVersion,
        String containerdCommit,
        String namespace,
        String snapshotter,
        boolean unifiedCgroups,
        List<String> logDrivers,
        String logDriver,
        Map<String, String> runtimes,
        String defaultRuntime,
        String runtimeVersion,
        String runtimeCommit,
        List<String> securityOptions,
        String init,
        String initVersion,
        String initCommit,
        RegistrySettings registries,
        CgroupControllers controllers,
        List<String> warnings) {
    public EngineDescription {
        logDrivers = List.copyOf(logDrivers);
        runtimes = Map.copyOf(runtimes);
        securityOptions = List.copyOf(securityOptions);
        warnings = List.copyOf(warnings);
    }
}
