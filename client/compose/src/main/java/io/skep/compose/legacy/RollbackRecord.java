package io.skep.compose.legacy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.StackRecords;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.PreviousVersion;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.spec.StackModel.DataKind;
import io.skep.http.JsonText;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The previous state of each object that a deploy changed, in the order of the changes. It stands in for the history on
 * managers before feature level 6, as a config of the stack, whose labels make them keep the files and versions it
 * names.
 */
record RollbackRecord(List<ServiceEntry> services, List<PreviousVersion> data) {
    static final RollbackRecord EMPTY = new RollbackRecord(List.of(), List.of());

    /** @param spec as the API shows it; empty if the deploy added the service */
    record ServiceEntry(String name, JsonView spec) {
        boolean wasAdded() {
            return spec.value() == null;
        }
    }

    boolean isEmpty() {
        return services.isEmpty() && data.isEmpty();
    }

    /** Returns the record of a stack; empty if it has none. */
    static RollbackRecord read(StackApi api, String stack) throws IOException {
        List<JsonView> configs = configs(api, stack);
        return configs.isEmpty() ? EMPTY : read(configs.getLast().at("Spec"));
    }

    private static RollbackRecord read(JsonView config) throws IOException {
        if (config.text("Data").isEmpty()) {
            throw new IOException("access denied: reading config " + config.text("Name") + " needs the operator role");
        }
        JsonView document = JsonView.read(Base64.getDecoder().decode(config.text("Data")));
        List<PreviousVersion> data = new ArrayList<>();
        for (DataKind kind : DataKind.values()) {
            for (JsonView entry : document.list(kind.field("s"))) {
                data.add(new PreviousVersion(kind, entry.text("Name"), entry.text("ID"), entry.texts("Labels")));
            }
        }
        return new RollbackRecord(
                document.list("Services").stream()
                        .map(entry -> new ServiceEntry(entry.text("Name"), entry.at("Spec")))
                        .toList(),
                data);
    }

    /** Stores this record in place of the stack's earlier one, whose entries stay if its deploy did not finish. */
    void save(StackApi api, String stack) throws IOException {
        List<JsonView> earlier = configs(api, stack);
        RollbackRecord first = earlier.isEmpty() || !isUnfinished(earlier.getLast())
                ? EMPTY
                : read(earlier.getLast().at("Spec"));
        new RollbackRecord(
                        firstOfEach(first.services, services, ServiceEntry::name),
                        firstOfEach(first.data, data, entry -> entry.kind() + " " + entry.name()))
                .replace(api, stack, earlier);
    }

    private static <T> List<T> firstOfEach(List<T> first, List<T> second, Function<T, String> key) {
        Map<String, T> all = new LinkedHashMap<>();
        Stream.concat(first.stream(), second.stream()).forEach(entry -> all.putIfAbsent(key.apply(entry), entry));
        return List.copyOf(all.values());
    }

    private static boolean isUnfinished(JsonView config) {
        return config.texts("Spec", "Labels").containsKey(SkepLabel.DEPLOY_UNFINISHED.key());
    }

    /** Notes that the stack works, so that the next deploy begins a new record. */
    static void finish(StackApi api, String stack) throws IOException {
        finish(api, stack, false);
    }

    /** @param again whether to renew the time of a record that is finished already */
    static void finish(StackApi api, String stack, boolean again) throws IOException {
        for (JsonView config : configs(api, stack)) {
            if (again || isUnfinished(config)) {
                Map<String, String> labels = new HashMap<>(config.texts("Spec", "Labels"));
                labels.remove(SkepLabel.DEPLOY_UNFINISHED.key());
                api.update(
                        "/configs/" + config.text("ID"),
                        Map.of("Name", config.text("Spec", "Name"), "Labels", labels),
                        "");
            }
        }
    }

    /** Returns when the recorded deploy finished, or {@link Instant#MAX} if it has not. */
    static Instant finishedAt(StackApi api, String stack) throws IOException {
        List<JsonView> configs = configs(api, stack);
        return configs.isEmpty() || isUnfinished(configs.getLast())
                ? Instant.MAX
                : Instant.parse(configs.getLast().text("UpdatedAt"));
    }

    private void replace(StackApi api, String stack, List<JsonView> earlier) throws IOException {
        Map<String, String> labels = new HashMap<>(Map.of(
                StackLabels.NAMESPACE,
                stack,
                SkepLabel.DEPLOY_UNFINISHED.key(),
                "true",
                SkepLabel.FILES_KEEP.key(),
                services.stream()
                        .flatMap(entry -> entry.spec().list(SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts").stream())
                        .flatMap(mount -> ShippedFiles.trees(mount.texts("VolumeOptions", "Labels")).stream())
                        .distinct()
                        .collect(Collectors.joining(",")),
                SkepLabel.VERSIONS_KEEP.key(),
                data.stream().map(PreviousVersion::id).collect(Collectors.joining(","))));
        labels.values().removeIf(String::isEmpty);
        api.post(
                "/configs/create",
                Map.of(
                        "Name", StackRecords.name(stack, earlier.isEmpty() ? 1 : number(earlier.getLast()) + 1),
                        "Labels", labels,
                        "Data", Base64.getEncoder().encodeToString(toJson().getBytes(UTF_8))));
        for (JsonView config : earlier) {
            api.deleteIfExists("/configs/" + config.text("ID"));
        }
    }

    private String toJson() {
        Map<String, Object> document = new HashMap<>();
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

    static void clear(StackApi api, String stack) throws IOException {
        for (String id : ids(api, stack)) {
            api.deleteIfExists("/configs/" + id);
        }
    }

    static List<String> ids(StackApi api, String stack) throws IOException {
        return configs(api, stack).stream().map(config -> config.text("ID")).toList();
    }

    /** Returns the record configs, oldest first. There are two if a client was interrupted while replacing one. */
    private static List<JsonView> configs(StackApi api, String stack) throws IOException {
        return api.list("configs", stack).stream()
                .filter(config -> StackRecords.isRecord(config.text("Spec", "Name"))
                        && config.text("Spec", "Name").equals(StackRecords.name(stack, number(config))))
                .sorted(Comparator.comparingLong(RollbackRecord::number))
                .toList();
    }

    private static long number(JsonView config) {
        return StackRecords.number(config.text("Spec", "Name"));
    }
}
