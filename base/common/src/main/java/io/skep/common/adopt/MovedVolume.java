package io.skep.common.adopt;

import io.skep.common.json.JsonView;
import java.util.Map;

/**
 * A volume that passes from one engine of a host to the other. It keeps its driver options.
 *
 * @param source its name in the engine that has it
 * @param target its name in the engine that gets it
 * @param labels its labels there
 */
public record MovedVolume(String source, String target, Map<String, String> labels) {
    public MovedVolume {
        labels = Map.copyOf(labels);
    }

    public static MovedVolume read(JsonView json) {
        return new MovedVolume(json.text("Source"), json.text("Target"), json.texts("Labels"));
    }

    public Map<String, Object> json() {
        return Map.of("Source", source, "Target", target, "Labels", labels);
    }
}
