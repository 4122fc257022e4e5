package io.skep.task.container;

import io.skep.common.EngineException;
import io.skep.common.template.Template;
import io.skep.common.template.TemplateContext;
import io.skep.wire.Task;
import java.util.Map;

/** Expands the templates in a task spec. */
public final class TaskTemplates {
    private final TemplateContext values;

    public TaskTemplates(Task task, TaskNode node) {
        values = new TemplateContext(
                task.hasOneOff() ? task.getOneOff().getServiceId() : task.getServiceId(),
                task.getServiceAnnotations().getName(),
                task.getServiceAnnotations().getLabelsMap(),
                task.getNodeId(),
                node.hostname(),
                node.architecture(),
                node.os(),
                task.getId(),
                name(task),
                slot(task));
    }

    /** Returns the name of a task, which is that of its container. */
    public static String name(Task task) {
        if (!task.getAnnotations().getName().isEmpty()) {
            return task.getAnnotations().getName();
        }
        return task.getServiceAnnotations().getName() + "." + slot(task) + "." + task.getId();
    }

    /** A task of a global service has no slot, and uses its node ID instead. */
    private static String slot(Task task) {
        return task.getSlot() == 0 ? task.getNodeId() : Long.toUnsignedString(task.getSlot());
    }

    /**
     * Expands the templates in a text.
     *
     * @param what names the text in errors
     * @throws EngineException INVALID if a template cannot be expanded
     */
    public String expand(String what, String text) {
        return expand(what, text, Map.of());
    }

    /**
     * Expands a template in the task's spec.
     *
     * @param calls the functions available to the template
     */
    public String expand(String what, String text, Map<String, Template.TemplateFunction> calls) {
        try {
            return values.expand(what, text, calls);
        } catch (EngineException e) {
            throw EngineException.invalid(e.text());
        }
    }

    /** Expands the templates in the value of a NAME=VALUE environment variable. */
    String expandVariable(String variable) {
        int equals = variable.indexOf('=');
        return equals < 0
                ? variable
                : variable.substring(0, equals + 1) + expand("env", variable.substring(equals + 1));
    }
}
