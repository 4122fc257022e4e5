package io.skep.build;

import io.skep.build.dockerfile.Lines;
import io.skep.common.EngineException;
import io.skep.engine.Workbench;
import io.skep.image.ImageProgress;
import io.skep.image.Images;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** Resolves base images from the local image store, and pulls those that are missing. */
public final class EngineImages implements BaseImages {
    private final Images images;
    private final boolean pull;
    private final UnaryOperator<String> credentials;
    private final Consumer<ImageProgress> progress;
    private final Map<String, Images.Parts> found = new ConcurrentHashMap<>();
    private final Map<List<String>, Images.Parts> asked = new ConcurrentHashMap<>();

    /**
     * Looks into a store of images.
     *
     * @param pull whether registries are asked even for what is here
     * @param credentials returns the registry credentials for an image, in X-Registry-Auth format
     */
    public EngineImages(
            Images images, boolean pull, UnaryOperator<String> credentials, Consumer<ImageProgress> progress) {
        this.images = images;
        this.pull = pull;
        this.credentials = credentials;
        this.progress = progress;
    }

    @Override
    public BaseImage find(String name, String platform) throws InterruptedException {
        try {
            // Once, so that all stages begin with the same image.
            List<String> key = List.of(name, platform);
            Images.Parts parts = asked.get(key);
            if (parts == null) {
                parts = fetch(name, platform);
                asked.put(key, parts);
                found.put(parts.id(), parts);
            }
            return new BaseImage(parts.name(), parts.id(), parts.document().copy());
        } catch (EngineException e) {
            throw new BuildException(e.text(), Lines.NONE);
        }
    }

    private Images.Parts fetch(String name, String platform) throws InterruptedException {
        if (!pull) {
            try {
                return images.parts(name, platform);
            } catch (EngineException e) {
                if (e.kind() != EngineException.Kind.NOT_FOUND) {
                    throw e;
                }
            }
        }
        images.pull(name, platform, credentials.apply(name), progress);
        return images.parts(name, platform);
    }

    /** Returns the digest of the manifest of an image, if it was found here. */
    public Optional<String> manifestDigest(BaseImage image) {
        return Optional.ofNullable(found.get(image.id())).map(Images.Parts::manifestDigest);
    }

    /** Returns the files of an image that was found. */
    public Workbench.Tree tree(BaseImage image, Workbench bench) {
        Images.Parts parts = found.get(image.id());
        if (parts == null) {
            throw new IllegalStateException("base image " + image.name() + " has not been resolved");
        }
        return bench.tree(parts);
    }
}
