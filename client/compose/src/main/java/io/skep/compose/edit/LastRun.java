package io.skep.compose.edit;

import io.skep.common.json.JsonView;
import io.skep.compose.deploy.SpecEdits;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** What a removed stack's services had apart from its files, such as a name, a login or a newer image. */
final class LastRun {
    static final LastRun NONE = new LastRun(List.of());

    /** The rest of a spec refers to objects that were removed with the stack. */
    private static final List<List<String>> SETTINGS =
            List.of(List.of("EndpointSpec", "Ports"), List.of(SpecEdits.TASK, SpecEdits.CONTAINER, "Env"));

    private static final Pattern LABELS = Pattern.compile("io\\.skep\\.(proxy\\..*|ports|name|probe)");

    private final Map<String, JsonView> specs = new HashMap<>();

    LastRun(List<JsonView> specs) {
        specs.forEach(spec -> this.specs.put(spec.text("Name"), spec));
    }

    Optional<JsonView> of(String service) {
        return Optional.ofNullable(specs.get(service));
    }

    /** Returns the spec that the unedited files give a service, with the settings with which it last ran. */
    static JsonView appliedTo(JsonView fromFiles, JsonView last) {
        Map<String, String> labels = new TreeMap<>(fromFiles.texts("Labels"));
        labels.keySet().removeIf(LABELS.asMatchPredicate());
        last.texts("Labels").forEach((key, value) -> {
            if (LABELS.matcher(key).matches()) {
                labels.put(key, value);
            }
        });
        Map<String, Object> spec = SpecEdits.with(fromFiles.fields(), labels, "Labels");
        for (List<String> setting : SETTINGS) {
            String[] path = setting.toArray(String[]::new);
            spec = SpecEdits.with(spec, Objects.requireNonNullElse(last.at(path).value(), List.of()), path);
        }
        return new JsonView(spec);
    }
}
