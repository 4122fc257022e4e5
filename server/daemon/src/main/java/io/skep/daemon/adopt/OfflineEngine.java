package io.skep.daemon.adopt;

import io.skep.config.Configuration;
import io.skep.engine.Engine;
import java.io.IOException;

/** Runs Skep's engine on the data directory of a stopped daemon, without an API and outside any swarm. */
public interface OfflineEngine {
    /** An action that needs the running engine. */
    interface Work {
        void run(Engine engine) throws IOException, InterruptedException;
    }

    void use(Configuration configuration, Work work) throws IOException, InterruptedException;
}
