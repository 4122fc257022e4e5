package io.skep.control.command;

import io.skep.common.EngineException;
import io.skep.common.template.Template;
import io.skep.common.template.TemplateContext;
import io.skep.control.model.CommandException;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import java.util.Map;

/**
 * Validates the templates in a service spec, so that an update does not stop a task for a replacement that can never
 * start. It expands them with sample values, so a template that depends on the node may still fail there.
 *
 * <p>It runs on the leader's only control thread, so one spec gets {@value #WORK_MAX} units of work. Beyond that,
 * templates are only parsed.
 */
final class ServiceTemplateValidator {
    private static final String ID = "0123456789abcdefghijklmno";

    private static final int WORK_MAX = 100_000;

    private ServiceTemplateValidator() {}

    /**
     * Expands every field that supports templates.
     *
     * @throws CommandException INVALID_ARGUMENT for the first template that no engine can expand
     */
    static void check(ServiceSpec spec) {
        String name = spec.getAnnotations().getName();
        TemplateContext values = new TemplateContext(
                ID,
                name,
                spec.getAnnotations().getLabelsMap(),
                ID,
                "hostname",
                "x86_64",
                "linux",
                ID,
                name + ".1." + ID,
                "1");
        Template.Budget budget = new Template.Budget(WORK_MAX);
        ContainerSpec container = spec.getTask().getContainer();
        container.getEnvList().forEach(variable -> check(values, budget, "env", variable));
        check(values, budget, "hostname", container.getHostname());
        for (Mount mount : container.getMountsList()) {
            check(values, budget, "mounts", mount.getSource());
            check(values, budget, "mounts", mount.getTarget());
            Mount.VolumeOptions options = mount.getVolumeOptions();
            options.getLabelsMap().values().forEach(label -> check(values, budget, "mounts", label));
            options.getDriverConfig()
                    .getOptionsMap()
                    .values()
                    .forEach(option -> check(values, budget, "mounts", option));
        }
    }

    private static void check(TemplateContext values, Template.Budget budget, String what, String text) {
        try {
            values.expand(what, text, Map.of(), budget);
        } catch (EngineException e) {
            // A function that only Skep lacks may be meant for nodes that run Docker Engine.
            if (e.kind() != EngineException.Kind.NOT_IMPLEMENTED && e.kind() != EngineException.Kind.UNAVAILABLE) {
                throw new CommandException(CommandException.Code.INVALID_ARGUMENT, e.text());
            }
        }
    }
}
