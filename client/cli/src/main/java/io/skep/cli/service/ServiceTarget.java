package io.skep.cli.service;

import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import org.jspecify.annotations.Nullable;

/**
 * What a name on the command line stands for, as the API returns it.
 *
 * @param task null unless the name is that of one task
 */
public record ServiceTarget(JsonView service, @Nullable JsonView task) {
    public String id() {
        return service.text("ID");
    }

    public String name() {
        return service.text("Spec", "Name");
    }

    /** Returns the service's stack, or an empty string. */
    public String stack() {
        return service.text("Spec", "Labels", StackLabels.NAMESPACE);
    }

    /** Returns the name that the service has in its Compose file. */
    public String shortName() {
        return name().startsWith(stack() + "_") ? name().substring(stack().length() + 1) : name();
    }
}
