package io.skep.image;

import io.skep.common.EngineException;
import io.skep.common.container.EnvironmentVariables;
import io.skep.common.image.MediaTypes;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.HealthConfig;
import io.skep.image.ImageStore.Variant;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/** Creates an image from a container: the layers of its image plus one layer with its changes. */
final class ImageCommit {
    /**
     * The options of a commit.
     *
     * @param name the name of the new image, if any
     * @param changes Dockerfile instructions to apply
     */
    record Options(Optional<Reference> name, Config config, String author, String comment, List<String> changes) {}

    private final ImageStore store;
    private final ImageArchives archives;

    ImageCommit(ImageStore store, ImageArchives archives) {
        this.store = store;
        this.archives = archives;
    }

    /** Creates the image and returns its id. The container should not write meanwhile. */
    String commit(ContainerRecord container, Options options, String created) throws InterruptedException {
        Map<String, Object> config = config(options.config(), ImageChanges.apply(options.changes()));
        Variant base = store.find(container.getImageId()).variant();
        Lease lease = store.lease("commit " + UUID.randomUUID());
        try {
            LayerStore.Diff change = store.layers().diff(container.getId(), lease.interceptor());
            List<String> diffIds = new ArrayList<>(base.config().diffIds());
            diffIds.add(change.diffId());
            List<ContentDescriptor> layers = new ArrayList<>(base.document().layers());
            layers.add(new ContentDescriptor(MediaTypes.OCI_LAYER + "+gzip", change.digest(), change.sizeBytes()));
            List<Object> history = new ArrayList<>();
            base.config().history().forEach(each -> history.add(step(each)));
            List<String> command = new ArrayList<>(container.getConfig().getEntrypointList());
            command.addAll(container.getConfig().getCmdList());
            history.add(step(new ImageConfig.History(
                    created, String.join(" ", command), options.author(), options.comment(), false)));
            Map<String, Object> document = new LinkedHashMap<>();
            document.put("created", created);
            put(document, "author", options.author());
            document.put("architecture", base.config().platform().architecture());
            document.put("os", base.config().platform().os());
            put(document, "variant", base.config().platform().variant());
            document.put("config", config);
            document.put("rootfs", Map.of("type", "layers", "diff_ids", diffIds));
            document.put("history", history);
            put(document, "comment", options.comment());
            return archives.create(new NewImage(document, layers), options.name(), lease);
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to commit container " + container.getName() + ": " + e.getMessage(), e);
        } finally {
            lease.release(false);
        }
    }

    private static Map<String, Object> step(ImageConfig.History history) {
        Map<String, Object> step = new LinkedHashMap<>();
        put(step, "created", history.created());
        put(step, "created_by", history.createdBy());
        put(step, "author", history.author());
        put(step, "comment", history.comment());
        if (history.empty()) {
            step.put("empty_layer", true);
        }
        return step;
    }

    private static void put(Map<String, Object> tree, String name, String text) {
        if (!text.isEmpty()) {
            tree.put(name, text);
        }
    }

    /** Returns the new image's configuration: the container's, with the changes applied. */
    private static Map<String, Object> config(Config config, Map<String, Object> changes) {
        Map<String, Object> tree = new LinkedHashMap<>();
        put(tree, "User", config.getUser());
        put(tree, "WorkingDir", config.getWorkingDir());
        put(tree, "StopSignal", config.getStopSignal());
        putList(tree, "Env", config.getEnvList());
        putList(tree, "Entrypoint", config.getEntrypointList());
        putList(tree, "Cmd", config.getCmdList());
        putList(tree, "OnBuild", config.getOnBuildList());
        putList(tree, "Shell", config.getShellList());
        putMap(tree, "Labels", config.getLabelsMap());
        putMap(tree, "ExposedPorts", keys(config.getExposedPortsList()));
        putMap(tree, "Volumes", keys(config.getVolumesList()));
        if (config.hasStopTimeout()) {
            tree.put("StopTimeout", config.getStopTimeout());
        }
        if (config.hasHealthcheck()) {
            tree.put("Healthcheck", healthcheck(config.getHealthcheck()));
        }
        changes.forEach((name, value) -> tree.merge(name, value, ImageCommit::merged));
        if (changes.containsKey("Entrypoint") && !changes.containsKey("Cmd")) {
            // The old Cmd held arguments for the old entrypoint.
            tree.remove("Cmd");
        }
        if (changes.get("Env") instanceof List<?> changed) {
            tree.put(
                    "Env",
                    EnvironmentVariables.merge(
                            config.getEnvList(),
                            changed.stream().map(String::valueOf).toList()));
        }
        return tree;
    }

    /** Merges maps, and replaces all other values. */
    private static Object merged(Object before, Object change) {
        if (before instanceof Map<?, ?> one && change instanceof Map<?, ?> other) {
            Map<Object, Object> both = new LinkedHashMap<>(one);
            both.putAll(other);
            return both;
        }
        return change;
    }

    private static void putList(Map<String, Object> tree, String name, List<String> list) {
        if (!list.isEmpty()) {
            tree.put(name, List.copyOf(list));
        }
    }

    private static void putMap(Map<String, Object> tree, String name, Map<String, ?> map) {
        if (!map.isEmpty()) {
            tree.put(name, map);
        }
    }

    private static Map<String, Object> keys(List<String> names) {
        Map<String, Object> keys = new LinkedHashMap<>();
        names.forEach(name -> keys.put(name, Map.of()));
        return keys;
    }

    private static Map<String, Object> healthcheck(HealthConfig check) {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put("Test", List.copyOf(check.getTestList()));
        Map<String, Long> numbers = new LinkedHashMap<>();
        numbers.put("Interval", check.getInterval());
        numbers.put("Timeout", check.getTimeout());
        numbers.put("StartPeriod", check.getStartPeriod());
        numbers.put("StartInterval", check.getStartInterval());
        numbers.put("Retries", (long) check.getRetries());
        numbers.forEach((name, number) -> {
            if (number != 0) {
                tree.put(name, number);
            }
        });
        return tree;
    }
}
