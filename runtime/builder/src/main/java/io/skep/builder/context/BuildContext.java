package io.skep.builder.context;

import io.skep.builder.plan.BuildStep;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** The files and secrets that a client provides to a build. */
@FunctionalInterface
public interface BuildContext extends BuildSecrets {
    /** Returns the folder they are in; fetches them at the first time. */
    Path directory() throws IOException, InterruptedException;

    /**
     * Returns a further folder of the client's; fetches it at the first time.
     *
     * @param name by which the client gave it
     */
    default Path directory(BuildStep.NamedContext files, String name) throws IOException, InterruptedException {
        throw new IOException("build context " + name + " was not provided by the client");
    }

    /** Returns a word for what is in one of these folders, which stays the same from build to build while that does. */
    default Optional<String> version(Path directory) {
        return Optional.empty();
    }
}
