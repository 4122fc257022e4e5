package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.stream.Stream;

/** Writes how many containers a service has, and when they start, restart and stop. */
final class LifecycleExport {
    private LifecycleExport() {}

    static void add(ExportedService service, boolean completed, ComposeMapping out) {

        out.put("restart", restart(service, completed)).put("depends_on", dependencies(service));
        if (!service.label(SkepLabel.SCHEDULE).isEmpty()) {
            out.put("profiles", List.of(StackComposeFile.JOBS_PROFILE));
            service.warn("has no schedule under Compose; start it with: docker compose run --rm " + service.key());
        }
        JsonView replicas = service.service().at("Spec", "Mode", "Replicated", "Replicas");
        if (replicas.number() > 1 && !canScale(service)) {
            service.warn("gets one container instead of " + replicas.number()
                    + ", because containers on one host cannot share a port or a name");
        } else if (replicas.has() && replicas.number() != 1) {
            out.always("scale", replicas.number());
        }
    }

    private static boolean canScale(ExportedService service) {
        return service.service().list("Spec", "EndpointSpec", "Ports").isEmpty()
                && Stream.of(SkepLabel.PORTS, SkepLabel.CONTAINER_NAME)
                        .allMatch(label -> service.label(label).isEmpty());
    }

    /** A service without a policy returns after a reboot of its node, so its container does too. */
    private static String restart(ExportedService service, boolean completed) {
        JsonView policy = service.task().at("RestartPolicy");
        JsonView mode = service.service().at("Spec", "Mode");
        long attempts = policy.number("MaxAttempts");
        String onFailure = attempts == 0 ? "on-failure" : "on-failure:" + attempts;
        boolean runsOnce = mode.has("ReplicatedJob") || mode.has("GlobalJob") || completed;
        return switch (policy.text("Condition")) {
            case "none" -> "no";
            case "on-failure" -> onFailure;
            default -> runsOnce ? onFailure : "unless-stopped";
        };
    }

    private static ComposeMapping dependencies(ExportedService service) {
        ComposeMapping dependencies = new ComposeMapping();
        for (String entry : service.entries(SkepLabel.DEPENDS_ON)) {
            String[] parts = entry.replace("?", "").split(":", 2);
            String key = service.keys().get(parts[0]);
            if (key == null) {
                service.warn("no longer waits for " + parts[0] + ", which is not in its project");
                continue;
            }
            ComposeMapping edge =
                    new ComposeMapping().put("condition", parts.length > 1 ? parts[1] : "service_started");
            dependencies.put(key, entry.endsWith("?") ? edge.always("required", false) : edge);
        }
        return dependencies;
    }
}
