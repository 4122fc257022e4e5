package io.skep.engine;

import io.skep.engine.runtime.Controllers;
import io.skep.image.oci.RegistrySettings;
import java.util.List;
import java.util.Map;

/**
 * What an engine is made of, as users are told.
 *
 * @param ready whether it has started; before that what is known of its programs is empty
 * @param containerdAddress where containerd listens
 * @param containerdVersion as containerd tells it
 * @param containerdCommit as containerd tells it
 * @param namespace of containerd in which the engine's containers are
 * @param snapshotter which keeps the file systems
 * @param logDrivers names of those that can keep what a container writes
 * @param logDriver that of containers whose users name none
 * @param runtimes paths of the programs that run containers, by name
 * @param runtimeVersion of the default runtime
 * @param runtimeCommit of the default runtime, or empty
 * @param securityOptions what containers are held back by, in Docker's words
 * @param init path of the program that is the first one with {@code --init}, or empty
 * @param initVersion of that program
 * @param initCommit of that program, or empty
 * @param registries how images are fetched and sent
 * @param controllers what containers can be limited in
 * @param warnings of what keeps containers from working, with the way out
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
        Controllers controllers,
        List<String> warnings) {
    public EngineDescription {
        logDrivers = List.copyOf(logDrivers);
        runtimes = Map.copyOf(runtimes);
        securityOptions = List.copyOf(securityOptions);
        warnings = List.copyOf(warnings);
    }
}
