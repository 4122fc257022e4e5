package io.skep.cli.service;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiObjects;
import io.skep.common.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The conditions of {@code depends_on} for a one-off command, which the leader does not hold back. */
public final class DependencyConditions {
    private final ApiClient api;

    /** Whether a dependency that has to be healthy or complete is required, by its name. */
    private final Map<String, Boolean> awaited = new LinkedHashMap<>();

    private final Set<String> earlierTasks = new HashSet<>();

    /** Create it before the dependencies are started, so that their earlier failures do not count. */
    public DependencyConditions(ApiClient api, JsonView spec) throws IOException {
        this.api = api;
        for (String entry : spec.text("Labels", SkepLabel.DEPENDS_ON.key()).split(",", -1)) {
            String[] parts = entry.strip().split(":", 2);
            if (parts.length == 2) {
                awaited.put(parts[0], !parts[1].endsWith("?"));
                if (api.find(ApiObjects.path("service", parts[0])).has("ID")) {
                    earlierTasks.addAll(TaskProgress.taskIds(api, parts[0]));
                }
            }
        }
    }

    public void await(CommandContext terminal) throws IOException, InterruptedException {
        List<String> unmet = new ArrayList<>();
        for (String name : awaited.keySet()) {
            if (progress(name).outcome() != TaskProgress.Outcome.DONE) {
                unmet.add(name);
            }
        }
        if (!unmet.isEmpty()) {
            new TaskWaitOptions().await(terminal, unmet, "starting dependency", this::progress);
        }
    }

    private TaskProgress progress(String name) throws IOException {
        TaskProgress progress = TaskProgress.ofStart(api, name, earlierTasks, true);
        if (progress.outcome() == TaskProgress.Outcome.PENDING) {
            // Unlike a deployment, Compose gives up on a container that is reported unhealthy.
            for (JsonView task : TaskProgress.current(TaskProgress.tasks(api, "service", name))) {
                if (task.text("Status", "WaitingReason").equals(JsonEnums.name(WaitingReason.HEALTH_CHECK))) {
                    progress = new TaskProgress(TaskProgress.Outcome.FAILED, task.text("Status", "Err"));
                }
            }
        }
        return progress.outcome() == TaskProgress.Outcome.FAILED && !awaited.getOrDefault(name, true)
                ? new TaskProgress(TaskProgress.Outcome.DONE, "optional, and skipped: " + progress.text())
                : progress;
    }
}
