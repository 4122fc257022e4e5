package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** An entry of the label {@link SkepLabel#DEPENDS_ON}, such as {@code shop_db:service_healthy}. */
public record DependencyEntry(String text) {
    public static List<DependencyEntry> of(Map<String, ?> spec) {
        return Stream.of(new JsonView(spec)
                        .text("Labels", SkepLabel.DEPENDS_ON.key())
                        .split(",", -1))
                .filter(text -> !text.isBlank())
                .map(DependencyEntry::new)
                .toList();
    }

    public String service() {
        return text.strip().split("[:?]", 2)[0];
    }

    /** Returns whether the service must be healthy or have completed, and is not optional. */
    public boolean requiresReadiness() {
        return text.strip().endsWith(":service_healthy") || requiresCompletion();
    }

    boolean requiresCompletion() {
        return text.strip().endsWith(":service_completed_successfully");
    }
}
