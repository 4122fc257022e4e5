package io.skep.compose.export;

import io.skep.common.EngineException;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.template.TemplateContext;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The service that is being converted.
 *
 * @param keys the keys in the file of all services of the stack, by their names
 */
record ExportedService(
        String key, JsonView service, Map<String, String> keys, String hostname, Consumer<String> warnings) {
    JsonView task() {
        return service.at("Spec", "TaskTemplate");
    }

    JsonView container() {
        return task().at("ContainerSpec");
    }

    String label(SkepLabel label) {
        return service.text("Spec", "Labels", label.key()).strip();
    }

    /** Returns the entries of a label that separates them by commas. */
    List<String> entries(SkepLabel label) {
        return Stream.of(label(label).split(",", -1))
                .map(String::strip)
                .filter(entry -> !entry.isEmpty())
                .toList();
    }

    /** Expands a template as for the first replica. */
    String expand(String text) {
        String name = service.text("Spec", "Name");
        String id = service.text("ID");
        try {
            return new TemplateContext(
                            id, name, service.texts("Spec", "Labels"), hostname, hostname, "", "linux", id, name, "1")
                    .expand("a template", text, Map.of());
        } catch (EngineException _) {
            warn("has a template that cannot be expanded, which is written as it is");
            return text;
        }
    }

    void warn(String predicate) {
        warnings.accept("service " + key + " " + predicate);
    }

    void warnOfClusterFeatures() {
        new TreeMap<>(service.texts("Spec", "Labels")).forEach((label, names) -> {
            if (label.startsWith(SkepLabel.PREFIX + "proxy.") && label.endsWith(".host")) {
                warn("is no longer served at " + names + " by Skep's proxy; publish a port, or add a proxy");
            }
        });
        if (!label(SkepLabel.TLS_NAMES).isEmpty() || label(SkepLabel.TLS_TRUST).equals("true")) {
            warn("no longer gets certificate files from the cluster");
        }
        if (!label(SkepLabel.UPDATE).isEmpty()) {
            warn("is no longer checked for newer images");
        }
    }

    /** Returns the labels of an object, without those that an orchestrator sets. */
    static Map<String, String> ownLabels(JsonView object) {
        Map<String, String> labels = new TreeMap<>(object.texts("Labels"));
        labels.keySet()
                .removeIf(label -> Stream.of(SkepLabel.PREFIX, "com.docker.stack.", "com.docker.compose.")
                        .anyMatch(label::startsWith));
        return labels;
    }
}
