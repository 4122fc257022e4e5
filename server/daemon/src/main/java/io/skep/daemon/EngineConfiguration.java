package io.skep.daemon;

import io.skep.config.Configuration;
import io.skep.engine.EngineSettings;

/** Derives the engine's settings from the daemon's configuration. */
final class EngineConfiguration {
    private EngineConfiguration() {}

    static EngineSettings settings(Configuration configuration) throws StartException {
        Configuration.Engine wanted = configuration.engine();
        return new EngineSettings(
                configuration.dataRoot(),
                configuration.execRoot(),
                wanted.containerd(),
                RuntimeScripts.write(wanted.runtimes(), configuration.dataRoot().resolve("runtimes")),
                wanted.defaultRuntime(),
                wanted.cgroupParent(),
                wanted.registries(),
                wanted.networks(),
                wanted.containers(),
                wanted.buildCacheBytes(),
                wanted.sharedVolumeRoot(),
                wanted.cdiSpecDirectories());
    }
}
