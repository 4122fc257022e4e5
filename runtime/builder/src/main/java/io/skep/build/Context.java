package io.skep.build;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** What a client gives to a build: its files, and its secrets. */
@FunctionalInterface
public interface Context extends Logins {
    /** Returns the folder they are in; fetches them at the first time. */
    Path folder() throws IOException, InterruptedException;

    /**
     * Returns a further folder of the client's; fetches it at the first time.
     *
     * @param name by which the client gave it
     */
    default Path folder(Step.Files files, String name) throws IOException, InterruptedException {
        throw new IOException("the client gives no folder " + name);
    }

    /** Returns a word for what is in one of these folders, which stays the same from build to build while that does. */
    default Optional<String> version(Path folder) {
        return Optional.empty();
    }
}
