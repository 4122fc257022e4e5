package io.skep.builder.context;

import io.skep.builder.plan.BuildStep;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** The files and secrets that a client provides to a build. */
@FunctionalInterface
public interface BuildContext extends BuildSecrets {
    /** Returns the context directory, which is fetched on the first call. */
    Path directory() throws IOException, InterruptedException;

    /**
     * Returns the directory of a named context, which is fetched on the first call.
     *
     * @param name the client's name for the directory
     */
    default Path directory(BuildStep.NamedContext files, String name) throws IOException, InterruptedException {
        throw new IOException("build context " + name + " was not provided by the client");
    }

    /** Returns a version string for a context directory. It stays the same across builds until the contents change. */
    default Optional<String> version(Path directory) {
        return Optional.empty();
    }
}
