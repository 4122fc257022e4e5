package io.skep.build;

import io.skep.engine.Workbench;
import io.skep.engine.Workbench.Remembered;
import io.skep.engine.Workbench.Tree;
import io.skep.image.Images;
import io.skep.image.RemoteImage;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Json;
import io.skep.image.oci.Platform;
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
public final class SharedSteps implements AutoCloseable {
    /** What the list is called in the configuration of an image. */
    static final String FIELD = "io.skep.build.steps";

    private static final Logger LOG = LoggerFactory.getLogger(SharedSteps.class);

    private final List<RemoteImage> images = new ArrayList<>();
    private final Map<String, Found> steps = new HashMap<>();

    private record Found(LayerSource source, ContentDescriptor layer, String diffId, String created) {}

    /**
     * The cache record of an executed step.
     *
     * @param key the cache key, a digest of all inputs of the step
     * @param diffId the digest of the uncompressed layer
     */
    public record Made(String key, ContentDescriptor layer, String diffId, String created) {
        static Made of(String key, Tree tree, String created) {
            return new Made(key, tree.layers().getLast(), tree.diffIds().getLast(), created);
        }
    }

    /** Fetches a layer and applies it to a file system. */
    @FunctionalInterface
    public interface LayerSource {
        Tree fetch(Workbench bench, ContentDescriptor layer, String diffId, Tree on)
                throws IOException, InterruptedException;
    }

    /**
     * Takes in the steps of an image in a registry; returns how many there are.
     *
     * @param insecure whether the registry may lack TLS or a trusted certificate
     */
    public int add(Images from, String name, String login, boolean insecure) throws IOException, InterruptedException {
        RemoteImage image = from.open(name, login, insecure);
        images.add(image);
        return add(
                image.document(), image.layers(), (bench, layer, diffId, on) -> bench.fetch(image, layer, diffId, on));
    }

    /** Takes in the steps that the configuration of an image lists; returns how many there are. */
    public int add(Json document, List<ContentDescriptor> layers, LayerSource source) throws IOException {
        List<String> diffIds = document.object("rootfs").texts("diff_ids");
        List<Json> listed = document.objects(FIELD);
        for (Json step : listed) {
            int index = diffIds.indexOf(step.text("layer"));
            if (index >= 0 && index < layers.size()) {
                steps.put(
                        step.text("step"),
                        new Found(source, layers.get(index), diffIds.get(index), step.text("created")));
            }
        }
        return listed.size();
    }

    /** Returns the files after a step that was made elsewhere. */
    Optional<Remembered> find(String key, Tree on, Workbench bench) throws InterruptedException {
        Found found = steps.get(key);
        if (found == null) {
            return Optional.empty();
        }
        try {
            return Optional.of(new Remembered(
                    Downloads.await(() -> found.source().fetch(bench, found.layer(), found.diffId(), on)),
                    found.created()));
        } catch (IOException e) {
            LOG.info("build: failed to fetch cached layer, running the step instead: {}", e.getMessage());
            return Optional.empty();
        }
    }

    /** Embeds the cache records of an image's layers in its configuration. */
    public static void tell(Map<String, @Nullable Object> document, List<String> diffIds, List<Made> made) {
        List<Object> listed = new ArrayList<>();
        for (Made step : made) {
            if (diffIds.contains(step.diffId())) {
                Map<String, Object> entry = new LinkedHashMap<>();
                entry.put("step", step.key());
                entry.put("layer", step.diffId());
                entry.put("created", step.created());
                listed.add(entry);
            }
        }
        document.put(FIELD, listed);
    }

    /** Removes the cache records from an image configuration and returns them. */
    public static List<Made> take(Map<String, @Nullable Object> document, Tree files) throws IOException {
        List<Made> made = new ArrayList<>();
        for (Json step : Json.parse(Json.write(document)).objects(FIELD)) {
            int index = files.diffIds().indexOf(step.text("layer"));
            if (index >= 0) {
                made.add(new Made(
                        step.text("step"), files.layers().get(index), step.text("layer"), step.text("created")));
            }
        }
        document.remove(FIELD);
        return made;
    }

    /**
     * Returns the layers of steps as an image that only builds read.
     *
     * @param all whether those count that are not in the image that was built
     */
    public static Builder.Built cacheImage(Builder.Built built, boolean all) {
        Map<String, ContentDescriptor> layers = new LinkedHashMap<>();
        for (Made step : built.steps()) {
            if (all || built.files().diffIds().contains(step.diffId())) {
                layers.put(step.diffId(), step.layer());
            }
        }
        List<String> diffIds = List.copyOf(layers.keySet());
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("architecture", Platform.host().architecture());
        document.put("os", Platform.host().os());
        document.put("config", Map.of());
        document.put("rootfs", new TreeMap<>(Map.of("type", "layers", "diff_ids", diffIds)));
        tell(document, diffIds, built.steps());
        return new Builder.Built(document, new Tree(List.copyOf(layers.values()), diffIds), built.steps());
    }

    @Override
    public void close() {
        images.forEach(RemoteImage::close);
    }
}
