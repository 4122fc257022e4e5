package io.skep.builder;

import io.skep.builder.context.InterruptibleDownloads;
import io.skep.common.label.SkepLabel;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.engine.workspace.BuildWorkspace.CachedLayer;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.image.ImageDistribution;
import io.skep.image.RemoteImage;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Build cache imported from images in registries or client directories. The configuration of such an image maps cache
 * keys to its layers. A layer is fetched only on a cache hit.
 */
public final class ExternalCache implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ExternalCache.class);

    private final List<RemoteImage> images = new ArrayList<>();
    private final Map<String, ImportedLayer> steps = new HashMap<>();

    private record ImportedLayer(LayerSource source, ContentDescriptor layer, String diffId, String created) {}

    /**
     * The cache record of an executed step.
     *
     * @param key the cache key, a digest of all inputs of the step
     * @param diffId the digest of the uncompressed layer
     */
    public record CacheRecord(String key, ContentDescriptor layer, String diffId, String created) {
        static CacheRecord of(String key, Tree tree, String created) {
            return new CacheRecord(key, tree.layers().getLast(), tree.diffIds().getLast(), created);
        }
    }

    /** Fetches a layer and applies it to a file system. */
    @FunctionalInterface
    public interface LayerSource {
        Tree fetch(BuildWorkspace workspace, ContentDescriptor layer, String diffId, Tree on)
                throws IOException, InterruptedException;
    }

    /**
     * Imports the cache records of a registry image, and returns their number.
     *
     * @param insecure whether the registry may lack TLS or a trusted certificate
     */
    public int add(ImageDistribution registries, String name, String login, boolean insecure)
            throws IOException, InterruptedException {
        RemoteImage image = registries.open(name, login, insecure);
        images.add(image);
        return add(
                image.config(),
                image.layers(),
                (workspace, layer, diffId, on) -> workspace.fetch(image, layer, diffId, on));
    }

    /** Imports the cache records in an image configuration, and returns their number. */
    public int add(OciJson document, List<ContentDescriptor> layers, LayerSource source) throws IOException {
        List<String> diffIds = document.object("rootfs").strings("diff_ids");
        List<OciJson> listed = document.objects(SkepLabel.BUILD_STEPS.key());
        for (OciJson step : listed) {
            int index = diffIds.indexOf(step.string("layer"));
            if (index >= 0 && index < layers.size()) {
                steps.put(
                        step.string("step"),
                        new ImportedLayer(source, layers.get(index), diffIds.get(index), step.string("created")));
            }
        }
        return listed.size();
    }

    /** Fetches and applies the imported layer for a cache key. Empty on a miss or a failed download. */
    Optional<CachedLayer> find(String key, Tree on, BuildWorkspace workspace) throws InterruptedException {
        ImportedLayer found = steps.get(key);
        if (found == null) {
            return Optional.empty();
        }
        try {
            return Optional.of(new CachedLayer(
                    InterruptibleDownloads.await(
                            () -> found.source().fetch(workspace, found.layer(), found.diffId(), on)),
                    found.created()));
        } catch (IOException e) {
            LOG.info("build: failed to fetch cached layer, running the step instead: {}", e.getMessage());
            return Optional.empty();
        }
    }

    /** Embeds the cache records of an image's layers in its configuration. */
    public static void embedRecords(
            Map<String, @Nullable Object> document, List<String> diffIds, List<CacheRecord> made) {
        List<Object> listed = new ArrayList<>();
        for (CacheRecord step : made) {
            if (diffIds.contains(step.diffId())) {
                Map<String, Object> entry = new LinkedHashMap<>();
                entry.put("step", step.key());
                entry.put("layer", step.diffId());
                entry.put("created", step.created());
                listed.add(entry);
            }
        }
        document.put(SkepLabel.BUILD_STEPS.key(), listed);
    }

    /** Removes the cache records from an image configuration and returns them. */
    public static List<CacheRecord> extractRecords(Map<String, @Nullable Object> document, Tree files)
            throws IOException {
        List<CacheRecord> made = new ArrayList<>();
        for (OciJson step : OciJson.parse(OciJson.write(document)).objects(SkepLabel.BUILD_STEPS.key())) {
            int index = files.diffIds().indexOf(step.string("layer"));
            if (index >= 0) {
                made.add(new CacheRecord(
                        step.string("step"), files.layers().get(index), step.string("layer"), step.string("created")));
            }
        }
        document.remove(SkepLabel.BUILD_STEPS.key());
        return made;
    }

    /**
     * Returns a cache image that contains the layers of the build's steps.
     *
     * @param all whether to include layers that are not part of the built image
     */
    public static Builder.Result cacheImage(Builder.Result built, boolean all) {
        Map<String, ContentDescriptor> layers = new LinkedHashMap<>();
        for (CacheRecord step : built.steps()) {
            if (all || built.files().diffIds().contains(step.diffId())) {
                layers.put(step.diffId(), step.layer());
            }
        }
        List<String> diffIds = List.copyOf(layers.keySet());
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("architecture", OciPlatform.host().architecture());
        document.put("os", OciPlatform.host().os());
        document.put("config", Map.of());
        document.put("rootfs", new TreeMap<>(Map.of("type", "layers", "diff_ids", diffIds)));
        embedRecords(document, diffIds, built.steps());
        return new Builder.Result(document, new Tree(List.copyOf(layers.values()), diffIds), built.steps());
    }

    @Override
    public void close() {
        images.forEach(RemoteImage::close);
    }
}
