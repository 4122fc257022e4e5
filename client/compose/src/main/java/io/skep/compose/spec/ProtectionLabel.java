package io.skep.compose.spec;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/** Passes {@link ComposeProject#PROTECT} to the leader as a label of the services. The leader checks its options. */
final class ProtectionLabel {
    private ProtectionLabel() {}

    static StackModel.Service addTo(ComposeProject project, StackModel.Service service, boolean onlyJobs) {
        String value = value(project.root().get(ComposeProject.PROTECT));
        // Any change runs a job again.
        if (value.isEmpty() || (isJob(service) && !onlyJobs)) {
            return service;
        }
        Map<String, String> labels = new LinkedHashMap<>(new JsonView(service.spec()).texts("Labels"));
        labels.put(SkepLabel.PROTECT.key(), value);
        Map<String, Object> spec = new LinkedHashMap<>(service.spec());
        spec.put("Labels", labels);
        return new StackModel.Service(service.name(), service.origin(), spec, service.build());
    }

    static boolean isJob(StackModel.Service service) {
        JsonView spec = new JsonView(service.spec());
        return spec.has("Mode", "ReplicatedJob") || spec.has("Mode", "GlobalJob");
    }

    private static String value(ComposeNode given) {
        return switch (given.plain(UnaryOperator.identity())) {
            case null -> "";
            case Map<?, ?> options when options.isEmpty() -> "true";
            case Map<?, ?> options ->
                options.entrySet().stream()
                        .map(option -> option.getKey() + "=" + Objects.toString(option.getValue(), ""))
                        .sorted()
                        .collect(Collectors.joining(","));
            case Object other -> other.toString();
        };
    }
}
