package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.compose.spec.StackModel;
import io.skep.http.DockerSnapshot;
import java.util.Map;

/** Gives containers the labels by which scripts find the project and the service of a Compose container. */
final class ProjectLabels {
    private ProjectLabels() {}

    /**
     * Returns whether a service gets them. Adding or removing a container label replaces the tasks, so a deployed
     * service stays as it is, and a new one follows its stack.
     */
    static boolean areWanted(String service, Map<String, DeployedService> deployed, boolean forCompose) {
        DeployedService current = deployed.get(service);
        if (current != null) {
            return areIn(current);
        }
        return deployed.isEmpty() ? forCompose : deployed.values().stream().anyMatch(ProjectLabels::areIn);
    }

    private static boolean areIn(DeployedService service) {
        Map<String, String> labels = service.spec().texts(SpecEdits.TASK, SpecEdits.CONTAINER, "Labels");
        return labels.containsKey(DockerSnapshot.PROJECT_LABEL) && labels.containsKey(DockerSnapshot.SERVICE_LABEL);
    }

    /** Leaves a label alone that the file sets. */
    static Map<String, Object> addTo(Map<String, Object> spec, String stack, StackModel.Service service) {
        Map<String, String> labels = new JsonView(spec).texts(SpecEdits.TASK, SpecEdits.CONTAINER, "Labels");
        labels.putIfAbsent(DockerSnapshot.PROJECT_LABEL, stack);
        labels.putIfAbsent(DockerSnapshot.SERVICE_LABEL, ServiceSelection.key(service));
        return SpecEdits.with(spec, labels, SpecEdits.TASK, SpecEdits.CONTAINER, "Labels");
    }
}
