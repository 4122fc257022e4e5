package io.skep.common.template;

import io.skep.common.EngineException;
import java.util.Map;

/**
 * The values available to templates in a task spec, such as {@code {{.Node.Hostname}}}.
 *
 * @param serviceLabels the labels of the service, not of its containers
 * @param slot the replica number, or the node ID for a task of a global service
 */
public record TemplateContext(
        String serviceId,
        String serviceName,
        Map<String, String> serviceLabels,
        String nodeId,
        String nodeHostname,
        String nodeArchitecture,
        String nodeOs,
        String taskId,
        String taskName,
        String slot) {
    public TemplateContext {
        serviceLabels = Map.copyOf(serviceLabels);
    }

    /**
     * Expands a template.
     *
     * @param what names the template in errors
     * @param calls functions in addition to the built-in ones
     * @throws EngineException NOT_IMPLEMENTED if it uses a feature that Skep lacks, INVALID if no engine could expand
     *     it
     */
    public String expand(String what, String text, Map<String, Template.TemplateFunction> calls) {
        return expand(what, text, calls, Template.Budget.standard());
    }

    /** Expands a text within a budget, and fails with UNAVAILABLE when that is spent. */
    public String expand(
            String what, String text, Map<String, Template.TemplateFunction> calls, Template.Budget budget) {
        if (!text.contains("{{")) {
            return text;
        }
        try {
            return Template.expand(text, data(), calls, budget);
        } catch (EngineException e) {
            throw new EngineException(e.kind(), "expanding " + what + " failed: " + e.text());
        }
    }

    private Map<String, Object> data() {
        return Map.of(
                "Service",
                Map.of("ID", serviceId, "Name", serviceName, "Labels", serviceLabels),
                "Node",
                Map.of(
                        "ID",
                        nodeId,
                        "Hostname",
                        nodeHostname,
                        "Platform",
                        Map.of("Architecture", nodeArchitecture, "OS", nodeOs)),
                "Task",
                Map.of("ID", taskId, "Name", taskName, "Slot", slot));
    }
}
