package io.skep.builder.context;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** The secrets and SSH agents that a client makes available to a build. */
public interface BuildSecrets {
    /** For clients that cannot provide secrets or SSH agents. */
    BuildSecrets NONE = new BuildSecrets() {};

    /**
     * Creates a socket that forwards to a client's SSH agent until the result is closed. Empty if the client provides
     * no agent with that ID.
     */
    default Optional<Closeable> forwardSshAgent(String id, Path socket) throws IOException {
        return Optional.empty();
    }

    /** Whether Git sources may use SSH. */
    default boolean allowsSsh() {
        return true;
    }

    /** Returns a secret, or empty if the client provides none with that ID. */
    default Optional<byte[]> secret(String id) throws IOException {
        return Optional.empty();
    }
}
