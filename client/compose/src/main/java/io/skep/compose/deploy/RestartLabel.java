package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.spec.StackModel;
import java.util.Map;

/** Sets {@link SkepLabel#COMPOSE_RESTART}, because a spec cannot tell {@code always} from {@code unless-stopped}. */
final class RestartLabel {
    private static final String KEY = SkepLabel.COMPOSE_RESTART.key();

    private RestartLabel() {}

    static boolean isIn(JsonView spec) {
        return spec.at("Labels").has(KEY);
    }

    /** Leaves a job alone, and a label that the file sets. */
    static Map<String, Object> addTo(Map<String, Object> spec, StackModel.Service service) {
        JsonView given = new JsonView(spec);
        return isIn(given) || DeployedService.mode(given).endsWith("Job")
                ? spec
                : SpecEdits.with(spec, policy(service.origin()), "Labels", KEY);
    }

    private static String policy(ComposeNode service) {
        ComposeNode policy = service.get("deploy").get("restart_policy");
        String word = policy.isPresent()
                ? policy.get("condition").text()
                : service.get("restart").text().split(":", 2)[0];
        return switch (word) {
            case "always", "unless-stopped", "on-failure" -> word;
            case "any" -> "always";
            default -> word.isEmpty() && policy.isPresent() ? "always" : "no";
        };
    }
}
