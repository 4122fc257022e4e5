package io.skep.task.image;

import io.skep.image.ImageProgress;
import java.util.function.Consumer;

/** Pulls the images of tasks. */
public interface TaskImages {
    /**
     * Pulls the latest version of an image.
     *
     * @param image a name with a tag or a digest
     * @param registryAuth the registry credentials, as base64url of Docker's JSON; or empty
     * @throws EngineException if the pull fails; the caller may fall back to a local copy
     */
    void pull(String image, String registryAuth, Consumer<ImageProgress> progress) throws InterruptedException;

    /** Returns whether this node has an image. */
    boolean has(String image);
}
