package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.compose.spec.StackModel.DataKind;
import io.skep.http.JsonText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/** The previous state of each object that a deployment changes, in the order of the changes. */
record RollbackRecord(List<ServiceEntry> services, List<DataEntry> data) {
    static final RollbackRecord EMPTY = new RollbackRecord(List.of(), List.of());

    /** @param spec as the API shows it; empty if the deployment added the service */
    record ServiceEntry(String name, JsonView spec) {
        boolean wasAdded() {
            return spec.value() == null;
        }
    }

    /** @param id of the version that was current */
    record DataEntry(DataKind kind, String name, String id, Map<String, String> labels) {}

    boolean isEmpty() {
        return services.isEmpty() && data.isEmpty();
    }

    boolean has(DataKind kind, String name) {
        return data.stream()
                .anyMatch(entry -> entry.kind() == kind && entry.name().equals(name));
    }

    /** Adds the objects that only a later deployment changes. */
    RollbackRecord followedBy(RollbackRecord later) {
        return new RollbackRecord(
                firstOfEach(services, later.services, ServiceEntry::name),
                firstOfEach(data, later.data, entry -> entry.kind() + " " + entry.name()));
    }

    private static <T> List<T> firstOfEach(List<T> first, List<T> second, Function<T, String> key) {
        Map<String, T> all = new LinkedHashMap<>();
        Stream.concat(first.stream(), second.stream()).forEach(entry -> all.putIfAbsent(key.apply(entry), entry));
        return List.copyOf(all.values());
    }

    String toJson() {
        Map<String, Object> document = new LinkedHashMap<>();
        document.put(
                "Services",
                services.stream()
                        .map(entry -> entry.wasAdded()
                                ? Map.of("Name", entry.name())
                                : Map.of(
                                        "Name",
                                        entry.name(),
                                        "Spec",
                                        entry.spec().fields()))
                        .toList());
        for (DataKind kind : DataKind.values()) {
            document.put(
                    kind.field("s"),
                    data.stream()
                            .filter(entry -> entry.kind() == kind)
                            .map(entry -> Map.of("Name", entry.name(), "ID", entry.id(), "Labels", entry.labels()))
                            .toList());
        }
        return JsonText.compact(document);
    }

    static RollbackRecord of(JsonView document) {
        List<DataEntry> data = new ArrayList<>();
        for (DataKind kind : DataKind.values()) {
            for (JsonView entry : document.list(kind.field("s"))) {
                data.add(new DataEntry(kind, entry.text("Name"), entry.text("ID"), entry.texts("Labels")));
            }
        }
        return new RollbackRecord(
                document.list("Services").stream()
                        .map(entry -> new ServiceEntry(entry.text("Name"), entry.at("Spec")))
                        .toList(),
                data);
    }
}
