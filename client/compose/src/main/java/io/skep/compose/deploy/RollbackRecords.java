package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.JsonView;
import io.skep.common.StackRecords;
import io.skep.common.files.ShippedFiles;
import io.skep.common.label.SkepLabel;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Stores a stack's {@link RollbackRecord} in a config of the stack, whose content viewers cannot read. Its labels make
 * the managers keep the files and the old versions that it names.
 */
final class RollbackRecords {

    private final StackApi api;
    private final String stack;

    RollbackRecords(StackApi api, String stack) {
        this.api = api;
        this.stack = stack;
    }

    /** Returns the record of the last deployment; empty if there is none. */
    RollbackRecord latest() throws IOException {
        List<JsonView> configs = configs();
        return configs.isEmpty() ? RollbackRecord.EMPTY : read(configs.getLast());
    }

    /** Returns the record of earlier deployments that failed or were interrupted; empty if the last one finished. */
    RollbackRecord unfinished() throws IOException {
        List<JsonView> configs = configs();
        return configs.isEmpty() || !isUnfinished(configs.getLast()) ? RollbackRecord.EMPTY : read(configs.getLast());
    }

    /** Stores a record in place of the earlier ones. */
    void save(RollbackRecord record) throws IOException {
        List<JsonView> earlier = configs();
        Map<String, String> labels = new HashMap<>(Map.of(
                StackModel.NAMESPACE,
                stack,
                SkepLabel.DEPLOY_UNFINISHED.key(),
                "true",
                SkepLabel.FILES_KEEP.key(),
                trees(record),
                SkepLabel.VERSIONS_KEEP.key(),
                record.data().stream().map(RollbackRecord.DataEntry::id).collect(Collectors.joining(","))));
        labels.values().removeIf(String::isEmpty);
        api.post(
                "/configs/create",
                Map.of(
                        "Name", StackRecords.name(stack, earlier.isEmpty() ? 1 : number(earlier.getLast()) + 1),
                        "Labels", labels,
                        "Data",
                                Base64.getEncoder()
                                        .encodeToString(record.toJson().getBytes(UTF_8))));
        remove(earlier);
    }

    void finish() throws IOException {
        for (JsonView config : configs()) {
            if (isUnfinished(config)) {
                Map<String, String> labels = config.texts("Spec", "Labels");
                labels.remove(SkepLabel.DEPLOY_UNFINISHED.key());
                api.update("/configs/" + config.text("ID"), Map.of("Name", name(config), "Labels", labels), "");
            }
        }
    }

    void clear() throws IOException {
        remove(configs());
    }

    private void remove(List<JsonView> configs) throws IOException {
        for (JsonView config : configs) {
            api.deleteIfExists("/configs/" + config.text("ID"));
        }
    }

    /** Returns the record configs, oldest first. There are two if a client was interrupted while replacing one. */
    private List<JsonView> configs() throws IOException {
        return api.list("configs", stack).stream()
                .filter(config -> StackRecords.isRecord(name(config))
                        && name(config).equals(StackRecords.name(stack, number(config))))
                .sorted(Comparator.comparingLong(RollbackRecords::number))
                .toList();
    }

    private static RollbackRecord read(JsonView config) throws IOException {
        if (config.text("Spec", "Data").isEmpty()) {
            throw new IOException("access denied: reading config " + name(config) + " needs the operator role");
        }
        return RollbackRecord.of(JsonView.read(Base64.getDecoder().decode(config.text("Spec", "Data"))));
    }

    private static String trees(RollbackRecord record) {
        return record.services().stream()
                .flatMap(entry -> entry.spec().list(SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts").stream())
                .flatMap(mount -> ShippedFiles.trees(mount.texts("VolumeOptions", "Labels")).stream())
                .distinct()
                .collect(Collectors.joining(","));
    }

    private static boolean isUnfinished(JsonView config) {
        return !config.text("Spec", "Labels", SkepLabel.DEPLOY_UNFINISHED.key()).isEmpty();
    }

    private static String name(JsonView config) {
        return config.text("Spec", "Name");
    }

    private static long number(JsonView config) {
        return StackRecords.number(name(config));
    }
}
