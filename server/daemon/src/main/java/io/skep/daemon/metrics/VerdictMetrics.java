package io.skep.daemon.metrics;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.json.JsonEnums;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.verdict.ClusterApp;
import io.skep.control.data.verdict.Verdicts;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Writes the apps' verdicts. A stack has no ID, so it is labelled with the lowest ID of its services, and a project
 * with the ID of its recipe's record.
 */
final class VerdictMetrics {
    private record App(String name, boolean isStack) {}

    private final ClusterState state;
    private final boolean exposesNames;
    private final Map<App, String> serviceIds = new HashMap<>();

    VerdictMetrics(ClusterState state, boolean exposesNames) {
        this.state = state;
        this.exposesNames = exposesNames;
        for (ClusterApp app : ClusterApp.all(state)) {
            serviceIds.put(
                    new App(app.name(), app.isStack()),
                    Collections.min(app.services().stream().map(Service::getId).toList()));
        }
    }

    void write(Exposition out, Instant now) {
        List<AppVerdict> apps = Verdicts.of(state, now);
        out.gauge("skep_app_verdict", "What the loss of a node would do to an app");
        apps.forEach(app -> out.add(labels(app).and("verdict", JsonEnums.name(app.verdict())), 1));
        out.gauge("skep_app_failover_unattended", "Whether an app would survive the loss of a node without a command");
        apps.forEach(app -> out.add(labels(app), app.unattended()));
        out.gauge("skep_app_failover_loss_seconds", "Age of the periodic copy with which an app would return");
        apps.stream()
                .filter(app -> app.losesWritesSince() != null)
                .forEach(app -> out.add(labels(app), (double) app.lossSeconds()));
    }

    private MetricLabels labels(AppVerdict app) {
        VolumeRecord recipe =
                app.stack() ? null : ProtectedProjects.recipe(state, app.app()).orElse(null);
        if (recipe != null) {
            MetricLabels id = MetricLabels.of("project_id", recipe.getUid()).and("kind", "project");
            return exposesNames ? id.and("app", recipe.getProject().getName()) : id;
        }
        MetricLabels id = MetricLabels.of("service_id", serviceIds.getOrDefault(new App(app.app(), app.stack()), ""))
                .and("kind", app.stack() ? "stack" : "service");
        return exposesNames ? id.and("app", app.app()) : id;
    }
}
