package io.skep.compose.edit;

import io.skep.common.container.EnvironmentVariables;
import io.skep.common.json.JsonView;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Applies the difference between two versions of a service's spec to the deployed one. Everything else stays as it
 * runs, such as a name, a number of replicas or an image that was changed outside the files.
 */
final class SpecMerge {
    /** The lists whose items are merged one by one, and what identifies an item. */
    private static final Map<String, Function<JsonView, String>> KEYS = Map.of(
            "Env", item -> EnvironmentVariables.name(item.text()),
            "Constraints", item -> item.text(),
            "Mounts", item -> item.text("Target"),
            "Networks", item -> item.text("Target"),
            "Secrets", item -> item.text("SecretName") + " " + item.text("File", "Name"),
            "Configs", item -> item.text("ConfigName") + " " + item.text("File", "Name"),
            "Ports",
                    item -> item.number("PublishedPort") + ":" + item.number("TargetPort")
                            + item.text("Protocol").replace("tcp", ""));

    /** Any other object that the edit removes goes as a whole, with the defaults that the cluster has added. */
    private static final Set<String> COLLECTIONS = Set.of("Labels", "EndpointSpec", "Placement");

    private SpecMerge() {}

    /** Takes specs that were parsed from JSON, so that equal numbers have equal types. */
    static Map<String, Object> merge(JsonView before, JsonView after, JsonView deployed) {
        Map<String, Object> merged = new LinkedHashMap<>();
        Set<String> names = new LinkedHashSet<>(after.fields().keySet());
        names.addAll(deployed.fields().keySet());
        for (String name : names) {
            Object value = field(name, before.at(name), after.at(name), deployed.at(name));
            if (value != null) {
                merged.put(name, value);
            }
        }
        return merged;
    }

    private static @Nullable Object field(String name, JsonView before, JsonView after, JsonView deployed) {
        Function<JsonView, String> key = KEYS.get(name);
        if (before.equals(after)) {
            return deployed.value();
        } else if (key != null && (before.value() instanceof List || after.value() instanceof List)) {
            return items(byKey(before, key), byKey(after, key), byKey(deployed, key));
        } else if (deployed.value() instanceof Map && (after.has() || COLLECTIONS.contains(name))) {
            return merge(before, after, deployed);
        }
        return after.value();
    }

    /** Keeps the order of the files, so that deploying them from a directory afterwards replaces no task. */
    private static List<Object> items(
            Map<String, JsonView> before, Map<String, JsonView> after, Map<String, JsonView> deployed) {
        Set<String> keys = new LinkedHashSet<>(after.keySet());
        keys.addAll(deployed.keySet());
        List<Object> items = new ArrayList<>();
        for (String key : keys) {
            Object item = (Objects.equals(before.get(key), after.get(key)) ? deployed : after)
                    .getOrDefault(key, JsonView.EMPTY)
                    .value();
            if (item != null) {
                items.add(item);
            }
        }
        return items;
    }

    private static Map<String, JsonView> byKey(JsonView list, Function<JsonView, String> key) {
        Map<String, JsonView> items = new LinkedHashMap<>();
        list.list().forEach(item -> items.put(key.apply(item), item));
        return items;
    }
}
