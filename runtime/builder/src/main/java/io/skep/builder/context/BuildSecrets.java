package io.skep.builder.context;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** The secrets and SSH agents that a client makes available to a build. */
public interface BuildSecrets {
    /** Those of a client that has no way to. */
    BuildSecrets NONE = new BuildSecrets() {};

    /**
     * Makes a socket behind which an SSH agent of the client's answers until it is closed; none if the client gives
     * none of that name, or has no way to.
     */
    default Optional<Closeable> forwardSshAgent(String id, Path socket) throws IOException {
        return Optional.empty();
    }

    /** Returns a secret; none if the client gives none of that name, or has no way to. */
    default Optional<byte[]> secret(String id) throws IOException {
        return Optional.empty();
    }
}
