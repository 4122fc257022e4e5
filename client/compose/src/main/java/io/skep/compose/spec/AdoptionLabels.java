package io.skep.compose.spec;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Keeps what an adoption has recorded about a service from one deployment to the next. */
final class AdoptionLabels {
    private AdoptionLabels() {}

    /** Also reports the variables that the service got from a shell, and would lose now. */
    static StackModel.Service keep(StackScope scope, StackModel.Service service) {
        Map<String, String> deployed = scope.deployed()
                .specs()
                .getOrDefault(service.name(), JsonView.EMPTY)
                .texts("Labels");
        for (String name : MountLabels.entries(deployed, SkepLabel.PROJECT_VARIABLES.key())) {
            if (scope.project().unsetVariables().stream()
                    .anyMatch(unset -> unset.name().equals(name))) {
                scope.diagnostics()
                        .error(
                                service.origin(),
                                "the variable " + name
                                        + " is not set, but had a value under Docker Compose; add it to .env. To see the values in use, run: skep exec "
                                        + service.name() + " env");
            }
        }
        Map<String, String> labels = new JsonView(service.spec()).texts("Labels");
        for (SkepLabel label :
                List.of(SkepLabel.PROJECT_FILES, SkepLabel.PROJECT_ENV_FILES, SkepLabel.PROJECT_VARIABLES)) {
            labels.computeIfAbsent(label.key(), deployed::get);
        }
        Map<String, Object> spec = new LinkedHashMap<>(service.spec());
        JsonView before = scope.deployed()
                .specs()
                .getOrDefault(service.name(), JsonView.EMPTY)
                .at("TaskTemplate");
        JsonView task = new JsonView(spec).at("TaskTemplate");
        List<String> local = MountLabels.entries(deployed, SkepLabel.PROJECT_LOCAL_MOUNTS.key()).stream()
                .filter(target -> source(task, target).equals(source(before, target)))
                .toList();
        if (!local.isEmpty() && !task.has("Placement", "Constraints")) {
            labels.put(SkepLabel.PROJECT_LOCAL_MOUNTS.key(), String.join(",", local));
            Map<String, @Nullable Object> placement = task.fields("Placement");
            placement.put("Constraints", before.strings("Placement", "Constraints"));
            Map<String, @Nullable Object> constrained = task.fields();
            constrained.put("Placement", placement);
            spec.put("TaskTemplate", constrained);
        }
        spec.put("Labels", labels);
        return new StackModel.Service(service.name(), service.origin(), spec, service.build());
    }

    /** Returns an empty string for an anonymous volume, which only the image may declare. */
    private static String source(JsonView task, String target) {
        return task.list("ContainerSpec", "Mounts").stream()
                .filter(mount -> MountLabels.normalized(mount.text("Target")).equals(target))
                .map(mount -> mount.text("Source"))
                .findFirst()
                .orElse("");
    }
}
