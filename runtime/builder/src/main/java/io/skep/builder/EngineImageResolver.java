package io.skep.builder;

import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.plan.BaseImage;
import io.skep.builder.plan.BaseImageResolver;
import io.skep.builder.plan.BuildException;
import io.skep.common.EngineException;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.image.BuildImages;
import io.skep.image.ImageProgress;
import io.skep.image.Images;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** Resolves base images from the local image store, and pulls those that are missing. */
public final class EngineImageResolver implements BaseImageResolver {
    private final Images images;
    private final boolean pull;
    private final UnaryOperator<String> credentials;
    private final Consumer<ImageProgress> progress;
    private final Map<String, BuildImages.Components> byId = new ConcurrentHashMap<>();
    private final Map<List<String>, BuildImages.Components> byName = new ConcurrentHashMap<>();

    /**
     * Creates a resolver for one build.
     *
     * @param pull whether to check the registry even for images that exist locally
     * @param credentials returns the registry credentials for an image, in X-Registry-Auth format
     */
    public EngineImageResolver(
            Images images, boolean pull, UnaryOperator<String> credentials, Consumer<ImageProgress> progress) {
        this.images = images;
        this.pull = pull;
        this.credentials = credentials;
        this.progress = progress;
    }

    @Override
    public BaseImage resolve(String name, String platform) throws InterruptedException {
        try {
            // Resolve each name once, so that all stages use the same image.
            List<String> key = List.of(name, platform);
            BuildImages.Components parts = byName.get(key);
            if (parts == null) {
                parts = fetch(name, platform);
                byName.put(key, parts);
                byId.put(parts.id(), parts);
            }
            return new BaseImage(parts.name(), parts.id(), parts.config().copy());
        } catch (EngineException e) {
            throw new BuildException(e.text(), LineRange.NONE);
        }
    }

    private BuildImages.Components fetch(String name, String platform) throws InterruptedException {
        if (!pull) {
            try {
                return images.builds().components(name, platform);
            } catch (EngineException e) {
                if (e.kind() != EngineException.Kind.NOT_FOUND) {
                    throw e;
                }
            }
        }
        images.distribution().pull(name, platform, credentials.apply(name), progress);
        return images.builds().components(name, platform);
    }

    /** Returns an image's manifest digest, if this resolver resolved it. */
    public Optional<String> manifestDigest(BaseImage image) {
        return Optional.ofNullable(byId.get(image.id())).map(BuildImages.Components::manifestDigest);
    }

    /** Returns the file system of a resolved image. */
    public BuildWorkspace.Tree tree(BaseImage image, BuildWorkspace workspace) {
        BuildImages.Components parts = byId.get(image.id());
        if (parts == null) {
            throw new IllegalStateException("base image " + image.name() + " has not been resolved");
        }
        return workspace.tree(parts);
    }
}
