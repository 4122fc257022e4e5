package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.compose.spec.StackModel.DataKind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;

/** Returns changed copies of service specs. */
public final class SpecEdits {
    public static final String TASK = "TaskTemplate";
    public static final String CONTAINER = "ContainerSpec";

    private SpecEdits() {}

    /** Returns a copy of an object with a value at a path of field names. */
    public static Map<String, Object> with(Map<String, ?> object, Object value, String... path) {
        Map<String, Object> copy = new LinkedHashMap<>(object);
        Map<String, ?> inner = new JsonView(object).fields(path[0]);
        copy.put(path[0], path.length == 1 ? value : with(inner, value, Arrays.copyOfRange(path, 1, path.length)));
        return copy;
    }

    /** Adds the IDs of secrets and configs, looking up each name with {@code ids}. An unknown name keeps its ID. */
    static Map<String, Object> withIds(Map<String, Object> spec, BiFunction<DataKind, String, String> ids) {
        Map<String, Object> result = spec;
        JsonView container = new JsonView(spec).at(TASK, CONTAINER);
        for (DataKind kind : DataKind.values()) {
            List<Object> references = new ArrayList<>();
            for (JsonView reference : container.list(kind.field("s"))) {
                String id = ids.apply(kind, reference.text(kind.field("Name")));
                references.add(with(
                        reference.fields(), id.isEmpty() ? reference.text(kind.field("ID")) : id, kind.field("ID")));
            }
            result = with(result, references, TASK, CONTAINER, kind.field("s"));
        }
        String credentials = container.text("Privileges", "CredentialSpec", "Config");
        String id = credentials.isEmpty() ? "" : ids.apply(DataKind.CONFIG, credentials);
        return id.isEmpty() ? result : with(result, id, TASK, CONTAINER, "Privileges", "CredentialSpec", "Config");
    }

    /**
     * Keeps the deployed order of the lists that Docker's versions sort differently or not at all. Otherwise the first
     * deployment after {@code docker stack deploy} could replace tasks for nothing.
     */
    static Map<String, Object> inDeployedOrder(Map<String, Object> spec, JsonView deployed) {
        Map<String, Object> result = ordered(
                spec,
                deployed,
                port -> List.of(port.at("TargetPort").value() + "", port.text("Protocol"), published(port))
                        .toString(),
                "EndpointSpec",
                "Ports");
        for (String references : List.of("Secrets", "Configs")) {
            result = ordered(result, deployed, item -> item.text("File", "Name"), TASK, CONTAINER, references);
        }
        return ordered(result, deployed, JsonView::text, TASK, CONTAINER, "Hosts");
    }

    private static String published(JsonView port) {
        return port.at("PublishedPort").value() instanceof Number number ? number.toString() : "0";
    }

    private static Map<String, Object> ordered(
            Map<String, Object> spec, JsonView deployed, Function<JsonView, String> identity, String... path) {
        Map<String, JsonView> wanted = new LinkedHashMap<>();
        List<JsonView> items = new JsonView(spec).list(path);
        items.forEach(item -> wanted.put(identity.apply(item), item));
        List<Object> ordered = new ArrayList<>();
        for (JsonView item : deployed.list(path)) {
            JsonView same = wanted.remove(identity.apply(item));
            if (same == null || same.value() == null) {
                return spec;
            }
            ordered.add(same.value());
        }
        return ordered.isEmpty() || ordered.size() < items.size() ? spec : with(spec, ordered, path);
    }
}
