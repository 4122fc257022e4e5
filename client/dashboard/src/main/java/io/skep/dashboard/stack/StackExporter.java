package io.skep.dashboard.stack;

import io.skep.common.JsonView;
import io.skep.compose.spec.StackModel;
import io.skep.yaml.YamlWriter;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Generates a Compose file from a running stack. The cluster stores no Compose text: it would be out of date after
 * {@code docker service update}, missing after {@code docker stack deploy}, and could hold secrets.
 */
final class StackExporter {
    private StackExporter() {}

    /**
     * Returns the file, or an empty text if the stack has no services.
     *
     * @param services the response of {@code GET /services}
     * @param networks the response of {@code GET /networks}
     */
    static String export(String stack, List<JsonView> services, List<JsonView> networks) {
        StackDeclarations declarations = new StackDeclarations(stack, networks);
        Map<String, ComposeMapping> exported = new TreeMap<>();
        for (JsonView service : services) {
            if (service.text("Spec", "Labels", StackModel.NAMESPACE).equals(stack)) {
                ServiceExporter exporter = new ServiceExporter(declarations, service.at("Spec"));
                exported.put(exporter.key(), exporter.export());
            }
        }
        ComposeMapping file = new ComposeMapping().put("services", exported);
        declarations.addTo(file);
        return exported.isEmpty() ? "" : YamlWriter.write(file.toMap());
    }
}
